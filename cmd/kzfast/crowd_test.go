//go:build linux

package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// The cost of a start and a reload is linear in the number of services, and services and users do not multiply it. The
// test compares CPU times with one another, so that neither the machine's speed nor its load decides the result.
//
//ci:sequential
func TestCrowdOfServices(t *testing.T) {
	testkit.Slow(t)
	const services, users = 800, 10000
	few, many := startAndReload(t, services/8, 1), startAndReload(t, services, 1)
	if many > 12*few {
		t.Errorf("8 times the services cost %v of CPU time instead of %v", many, few)
	}
	apart, together := many+startAndReload(t, 1, users), startAndReload(t, services, users)
	if together > 2*apart {
		t.Errorf("services and users cost %v of CPU time together, and %v apart", together, apart)
	}
}

// startAndReload runs a member whose services share one realm, and returns its CPU time. That includes the child process
// that checks the configuration.
func startAndReload(t *testing.T, services, userCount int) time.Duration {
	t.Helper()
	t.Setenv("XDG_RUNTIME_DIR", t.TempDir())
	dir, port := t.TempDir(), freeport.New(t)
	var member, users strings.Builder
	member.WriteString(`<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway">`)
	for i := range services {
		fmt.Fprintf(&member, `<service><name>s%d</name><accept>ws://localhost:%d/%[1]d</accept><type>echo</type><realm-name>all</realm-name>
<authorization-constraint><require-role>trader</require-role></authorization-constraint></service>`, i, port)
	}
	member.WriteString(`<security><realm><name>all</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme><login-modules><login-module>
<type>file</type><success>required</success><options><file>users.xml</file></options></login-module></login-modules></authentication></realm></security></gateway-config>`)
	users.WriteString(`<jaas-config xmlns="http://xmlns.kaazing.com/jaas-config/centurion"><role><name>trader</name></role>`)
	for i := range userCount {
		fmt.Fprintf(&users, "<user><name>u%d</name><password>p%[1]d</password><role-name>trader</role-name></user>", i)
	}
	users.WriteString("</jaas-config>")
	file := filepath.Join(dir, "member.xml")
	if err := errors.Join(os.WriteFile(file, []byte(member.String()), 0o600), os.WriteFile(filepath.Join(dir, "users.xml"), []byte(users.String()), 0o600)); err != nil {
		t.Fatal(err)
	}
	p := launch(t, false, "-config", file)
	p.waitFor("Started server successfully")
	go io.Copy(io.Discard, p.out)
	r := launch(t, false, "reload", "--config", file)
	if text := r.rest(); r.exit() != 0 || !strings.Contains(text, "reloaded") {
		t.Fatalf("exit status %d: %s", r.exit(), text)
	}
	if err := p.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	p.exit()
	cpu := p.ProcessState.UserTime() + p.ProcessState.SystemTime()
	t.Logf("%d services, %d users: %v", services, userCount, cpu)
	return cpu
}

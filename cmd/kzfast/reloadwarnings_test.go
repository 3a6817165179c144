//go:build linux

package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// write creates or replaces a file in the shell's directory.
func (s *shell) write(name, text string) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// discardLog reads the rest of a gateway's log, so that its small pipe does not fill up.
func (p *process) discardLog() {
	_ = p.out.SetReadDeadline(time.Time{})
	go func() { _, _ = io.Copy(io.Discard, p.out) }()
}

// The test is sequential: a program cannot be executed while a forked child still has it open for writing.
func TestReloadsAndUpgradesPrintTheWarningsOfCheck(t *testing.T) {
	testkit.Slow(t)
	s, addr, backend := newShell(t), freeport.At(t, "127.0.0.1"), freeport.At(t, "127.0.0.1")
	binary, file := s.program, filepath.Join(s.dir, "member.xml")
	s.install(t.TempDir())
	configure := func(loops int, services string) {
		s.write("member.xml", fmt.Sprintf(`<gateway-config xmlns:kz="urn:kzfast:config:1"><kz:gateway><kz:loops>%d</kz:loops></kz:gateway>
<service><name>echo</name><accept>ws://%s/echo</accept><type>echo</type></service>
%s</gateway-config>`, loops, addr, services))
	}
	doubtful := strings.NewReplacer("ADDR", addr, "LOCAL", strings.Replace(addr, "127.0.0.1", "localhost", 1), "BACKEND", backend, "ROOT", t.TempDir()).Replace(`
<service><name>site</name><accept>http://ADDR/</accept><type>directory</type><properties><directory>ROOT</directory></properties></service>
<service><name>api</name><accept>http://ADDR/api</accept><connect>http://BACKEND</connect><type>http.proxy</type></service>
<kz:pool><name>app</name><connect>http://BACKEND</connect><properties><kz:connect.probe>/health</kz:connect.probe></properties></kz:pool>
<service><name>a</name><accept>http://ADDR/a</accept><connect>pool://app/a</connect><type>http.proxy</type></service>
<service><name>b</name><accept>http://LOCAL/b</accept><connect>pool://app/b</connect><type>http.proxy</type></service>`)
	configure(1, "")
	p, _ := s.start("", "run", "--config", file)
	p.discardLog()

	configure(1, doubtful)
	want := warningsIn(s.expect(0, "0 error(s)", "check", "--resolve", file))
	for _, part := range []string{"<directory>", "its health check sends Host", "note: "} {
		if !strings.Contains(strings.Join(want, "\n"), part) {
			t.Fatalf("check says nothing about %q: %q", part, want)
		}
	}
	expect := func(result string, args ...string) {
		t.Helper()
		if got := warningsIn(s.expect(0, result, args...)); !slices.Equal(got, want) {
			t.Errorf("kzfast %s printed\n%q, want\n%q", strings.Join(args, " "), got, want)
		}
	}
	expect("in the running process", "reload", "--dry-run")
	expect("reloaded", "reload")
	s.expect(0, "<directory>", "events") // The Command Center shows the same events.
	configure(2, doubtful)
	expect("would re-execute itself", "reload", "--dry-run")
	expect("reloaded", "reload")
	expect("has replaced", "upgrade", "--watch", "0s", binary)

	var results []api.Reload
	err := json.Unmarshal([]byte(s.expect(0, "", "reload", "--format", "json")), &results)
	if err != nil || len(results) != 1 || !slices.Equal(warningsIn(strings.Join(results[0].Warnings, "\n")), want) {
		t.Errorf("the API returned %+v, %v; want the warnings %q", results, err, want)
	}

	configure(2, "")
	want = nil
	expect("reloaded", "reload")
}

func TestNewHomeHasNoWarningsThatAReloadWouldRepeat(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	s.expect(0, "", "init", "home")
	if got := warningsIn(s.expect(0, "0 error(s)", "check", "--resolve", "home/conf/gateway-config.xml")); len(got) > 0 {
		t.Errorf("got %q", got)
	}
}

// warningsIn returns the warnings and notes in a command's output, sorted.
func warningsIn(output string) []string {
	lines := slices.DeleteFunc(strings.Split(output, "\n"), func(line string) bool {
		return !strings.Contains(line, "] warning: ") && !strings.HasPrefix(line, "note: ")
	})
	slices.Sort(lines)
	return lines
}

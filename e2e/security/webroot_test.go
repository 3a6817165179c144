//go:build linux

package security

import (
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TestSecretsInAWebRoot serves the folder that has the configuration and the key.
func TestSecretsInAWebRoot(t *testing.T) {
	t.Parallel()
	if got := exposures(t, harness.Kzfast(t)); len(got) > 0 {
		t.Errorf("exposed: %q", got)
	}
}

// exposures returns the steps in which program serves a secret, or does not warn of it.
func exposures(t *testing.T, program string) (steps []string) {
	r := harness.NewRig(t, 1)
	m := r.Members[0]
	m.Program = program
	in := func(name string) string { return filepath.Join(r.Dir, name) }
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	makeKey := func(name string) {
		store, authority := harness.MakeCertificate(t, m.IP)
		must(os.WriteFile(in(name), harness.ReadFile(t, store), 0o600))
		must(os.WriteFile(in("ca.pem"), harness.ReadFile(t, authority), 0o600))
	}
	config := func(key string) string {
		return harness.Svc("files", "directory", "http", "/", "", harness.Props("directory", "file://"+r.Dir)) +
			`<xi:include xmlns:xi="http://www.w3.org/2001/XInclude" href="part.xml"/>` +
			harness.Svc("page", "http.response", "http", "/page", "", harness.Props("kz:body.file", "body.txt")) +
			"<security><keystore><file>" + key + "</file></keystore><truststore><file>ca.pem</file></truststore></security>"
	}
	status := func(name string) int {
		res, err := http.Get("http://" + m.Addr() + "/" + name)
		must(err)
		must(res.Body.Close())
		return res.StatusCode
	}
	try := func(step, name string) {
		if status(name) != http.StatusNotFound {
			steps = append(steps, step)
		}
	}

	makeKey("key.pem")
	must(os.WriteFile(in("body.txt"), []byte("public"), 0o600))
	must(os.WriteFile(in("part.xml"), []byte("<service><name>echo</name><accept>wss://"+m.IP+":"+harness.Itoa(harness.FreePort())+
		"/</accept><type>echo</type></service>"), 0o600))
	r.Run(0, config("key.pem"))
	if said := harness.Output(t, exec.Command(program, "check", in(m.Name+".xml"))); !strings.Contains(said, "key.pem (a private key)") {
		steps = append(steps, "check")
	}
	try("key", "key.pem")
	try("configuration", m.Name+".xml")
	try("include", "part.xml")
	must(os.Symlink("key.pem", in("soft.txt")))
	try("symbolic link", "soft.txt")
	must(os.Link(in("key.pem"), in("hard.txt")))
	try("hard link", "hard.txt")

	makeKey("next.pem")
	must(os.Rename(in("next.pem"), in("key.pem")))
	try("renewed key", "key.pem")

	makeKey("other.pem")
	for range 3 { // no configuration names it yet
		if got := status("other.pem"); got != http.StatusOK {
			t.Errorf("other.pem: got %d, want 200", got)
		}
	}
	m.Reload()
	try("replaced key", "hard.txt")
	r.WriteConfig(m, config("other.pem"))
	m.Reload()
	try("key of a reload", "other.pem")

	for _, name := range []string{"ca.pem", "body.txt", "page"} {
		if got := status(name); got != http.StatusOK {
			t.Errorf("%s: got %d, want 200", name, got)
		}
	}
	return steps
}

// No request can tell that a served file has become the key, if it has another name and folder. The periodic scan does.
//
//ci:slow
func TestServedFileThatBecomesTheKeyIsHidden(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	store, _ := harness.MakeCertificate(t, r.Members[0].IP)
	web, link := t.TempDir(), filepath.Join(r.Dir, "key.pem")
	next := filepath.Join(web, "next.txt")
	if err := errors.Join(os.Symlink(store, link), os.WriteFile(next, harness.ReadFile(t, store), 0o600)); err != nil {
		t.Fatal(err)
	}
	m := r.Run(0, harness.Svc("files", "directory", "http", "/", "", harness.Props("directory", "file://"+web))+
		"<security><keystore><file>key.pem</file></keystore></security>")
	gets := func(status int) bool {
		res, err := http.Get("http://" + m.Addr() + "/next.txt")
		return err == nil && res.Body.Close() == nil && res.StatusCode == status
	}
	if !gets(http.StatusOK) {
		t.Fatal("the copy of the key is not served")
	}
	if err := errors.Join(os.Remove(link), os.Symlink(next, link)); err != nil {
		t.Fatal(err)
	}
	harness.Eventually(t, harness.Patience, func() bool { return gets(http.StatusNotFound) }, "the key is still served")
}

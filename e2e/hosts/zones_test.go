//go:build linux

package hosts

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TestCheckWarnsOfAZoneInABackendURL also runs release 1.8.0, which is silent. No client asks for the backend.
func TestCheckWarnsOfAZoneInABackendURL(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	m := r.Run(0, harness.Svc("app", "http.proxy", "http", "/app/", "<connect>http://[fe80::1%25lo]:9/</connect>", "")+
		harness.Svc("echo", "echo", "ws", "/echo", "", ""))
	c := m.Connect(t, "/echo")
	c.Says(t, "the other services work")
	c.Hears(t, "the other services work")
	warns := func(program string) bool {
		said := harness.Output(t, exec.Command(program, "check", filepath.Join(r.Dir, m.Name+".xml")))
		return strings.Contains(said, "cannot work: an IPv6 zone")
	}
	if !warns(harness.Kzfast(t)) {
		t.Error("check does not warn")
	}
	if warns(harness.Release180.Program(t)) {
		t.Error("1.8.0 warns too")
	}
}

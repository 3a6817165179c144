//go:build linux

package hosts

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The warning comes although no client asks for the backend.
func TestCheckWarnsOfAZoneInABackendURL(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	m := r.Run(0, harness.Svc("app", "http.proxy", "http", "/app/", "<connect>http://[fe80::1%25lo]:9/</connect>", "")+
		harness.Svc("echo", "echo", "ws", "/echo", "", ""))
	c := m.Connect(t, "/echo")
	c.Says(t, "the other services work")
	c.Hears(t, "the other services work")
	said := harness.Output(t, exec.Command(harness.Kzfast(t), "check", filepath.Join(r.Dir, m.Name+".xml")))
	if !strings.Contains(said, "cannot work: an IPv6 zone") {
		t.Errorf("check does not warn:\n%s", said)
	}
}

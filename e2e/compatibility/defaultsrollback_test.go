//go:build linux

package compatibility

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// Release 1.3.0 ignores the version of the defaults, and would silently apply its own.
func TestReleasesRollbackCannotChangeDefaults(t *testing.T) {
	t.Parallel()
	old, r := harness.Release130.Program(t), harness.NewRig(t, 1)
	m := r.Members[0]
	m.Install(harness.Kzfast(t))
	m.Env = append(m.Env, "KZFAST_DEFAULTS=1.4")
	r.Run(0, harness.Svc("echo", "echo", "ws", "/", "", ""))

	said, err := m.Try("upgrade", old, "--watch", "10ms")
	if err == nil || !strings.Contains(said, "release 1.3.0 ignores kz:defaults") || !strings.Contains(said, "<ws.maximum.message.size> is 32M instead of 128k") {
		t.Fatalf("got %v: %s", err, said)
	}

	r.WriteConfig(m, harness.Svc("echo", "echo", "ws", "/", "", harness.Options("ws.maximum.message.size", "32M"))+
		harness.Elements("kz:gateway", harness.Elements("kz:log.timestamps", "enabled")))
	// Release 1.3.0 lacks some options that the version sets, so the file has to give the version up, as the error says.
	file := filepath.Join(r.Dir, m.Name+".xml")
	text := strings.Replace(string(harness.ReadFile(t, file)), "<gateway-config ", `<gateway-config kz:defaults="1.3" `, 1)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	m.Upgrade(harness.Kzfast(t), old)
}

func TestReleasesRunWhatNewWritesWithOldDefaults(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "member.xml")
	harness.Output(t, exec.Command(harness.Kzfast(t), "new", file, "--defaults", "1.3", "--files", t.TempDir(), "--behind", "/api/=http://localhost:3000/,/ws=ws://localhost:4000"))
	if said := harness.Output(t, exec.Command(harness.Release130.Program(t), "check", file)); strings.Contains(said, "ignored") {
		t.Error(said)
	}
}

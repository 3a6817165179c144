//go:build linux

package security

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TestWithSSLyze lets sslyze look for faults in a wss accept with default settings.
func TestWithSSLyze(t *testing.T) {
	t.Parallel()
	packages, err := harness.ScannerPackages()
	if err != nil {
		t.Skip(err)
	}
	f := harness.NewFleet(t, harness.FleetSpec{Members: 1})
	m := f.Members[0]
	store, authority := harness.MakeCertificate(t, m.IP)
	file := filepath.Join(f.Dir, "member.xml")
	if err := os.WriteFile(file, fmt.Appendf(nil, `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway">
<service><name>echo</name><accept>wss://%s/echo</accept><type>echo</type></service>
<security><keystore><file>%s</file></keystore></security></gateway-config>`, m.Addr(), store), 0o600); err != nil {
		t.Fatal(err)
	}
	m.Process = harness.Start(t, f.Dir, m.Name, nil, harness.Kzfast(t), "-config", file)
	m.WaitFor(harness.Started, 0, harness.Patience)
	cmd := exec.Command("python3", "sslyze/scan.py", m.IP, harness.Itoa(f.Port), authority)
	cmd.Env = append(os.Environ(), "PYTHONPATH="+packages, "PYTHONWARNINGS=ignore", "PYTHONDONTWRITEBYTECODE=1")
	if found := harness.Output(t, cmd); found != "nothing to fault" {
		t.Errorf("sslyze finds fault with the defaults:\n%s", found)
	}
}

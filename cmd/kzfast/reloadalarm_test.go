//go:build linux

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestFailedReloadRaisesAnAlarmUntilOneSucceeds(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	file, addr := filepath.Join(s.dir, "member.xml"), freeport.At(t, "127.0.0.1")
	write := func(serviceType string) {
		text := "<gateway-config><service><name>a</name><accept>ws://" + addr + "/</accept><type>" + serviceType + "</type></service></gateway-config>"
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	isRaised := func() bool {
		said, _ := s.command("alarms", "--config", file, "--format", "json").Output() // whose status is 1 with an alarm
		if !strings.Contains(string(said), `"items"`) {
			t.Fatalf("kzfast alarms said %q", said)
		}
		return strings.Contains(string(said), `"reload_failed"`)
	}
	write("echo")
	s.start("", "run", "--config", file)

	write("ecko")
	s.expect(exitFailed, "ecko", "reload", "--config", file)
	testkit.Eventually(t, "the alarm", isRaised)
	write("echo")
	s.expect(0, "", "reload", "--dry-run", "--config", file)
	s.expect(1, "reload failed", "doctor", "--config", file)
	s.expect(0, "reloaded", "reload", "--config", file)
	testkit.Eventually(t, "the end of the alarm", func() bool { return !isRaised() })
}

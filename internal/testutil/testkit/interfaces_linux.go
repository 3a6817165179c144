package testkit

import (
	"os/exec"
	"strings"
	"testing"
)

// WithInterfaces runs body in a network namespace of its own, as [WithPorts] does. body changes that network with ip, whose
// arguments are commands of iproute2.
func WithInterfaces(t *testing.T, body func(ip func(commands ...string))) {
	t.Helper()
	if _, err := exec.LookPath("ip"); err != nil {
		t.Skip("needs the program ip, of iproute2")
	}
	WithPorts(t, 32768, 60999, func() {
		body(func(commands ...string) {
			t.Helper()
			cmd := exec.CommandContext(t.Context(), "ip", "-batch", "-")
			cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
			out, err := cmd.CombinedOutput()
			if strings.Contains(string(out), "Unknown device type") {
				t.Skipf("the kernel lacks a kind of interface: %s", out)
			}
			if err != nil {
				t.Fatalf("ip %q: %v: %s", commands, err, out)
			}
		})
	})
}

//go:build linux

package e2e

import (
	"os"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The children of a started process, such as the workers of nginx, end with the test.
func TestChildrenEndWithTheTest(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]string{
		"parent runs":      `sleep 600 & echo $!; wait`,
		"parent has ended": `sleep 600 & echo $!`,
	} {
		var child string
		t.Run(name, func(t *testing.T) {
			p := harness.Start(t, t.TempDir(), "sh", nil, "sh", "-c", script)
			p.WaitFor("\n", 0, harness.Patience)
			child = strings.TrimSpace(p.Text(0))
			if !strings.HasSuffix(script, "wait") {
				p.Exit(harness.Patience)
			}
		})
		harness.Eventually(t, harness.Patience, func() bool {
			stat, err := os.ReadFile("/proc/" + child + "/stat")
			return err != nil || strings.Contains(string(stat), ") Z ")
		}, "%s: the child did not end", name)
	}
}

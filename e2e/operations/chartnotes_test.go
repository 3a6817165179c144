//go:build linux

package operations

import (
	"strings"
	"testing"
)

func TestWithHelmNotesPrintTheTimeout(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"replicas=3":                 "--timeout 675s\n",
		"replicas=2,drainSeconds=20": "--timeout 250s\n",
		"autoscaling.enabled=true":   "--timeout 2250s\n",
	} {
		out, err := helm(t, "install", "kzfast", chart, "--dry-run=client", "--set", values)
		if _, notes, _ := strings.Cut(out, "NOTES:"); err != nil || !strings.Contains(notes, want) {
			t.Errorf("%s: %v; want %q in:\n%s", values, err, want, out)
		}
	}
}

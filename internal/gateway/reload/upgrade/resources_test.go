package upgrade

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/util/memory"
)

func TestUpgradeMustFitInMemory(t *testing.T) {
	const mib = 1 << 20
	usage := memory.Usage{Source: memory.ControlGroup, Limit: 256 * mib, Used: 226 * mib}
	for name, tc := range map[string]struct {
		stats engine.Stats
		want  string // in the error; "" for none
	}{
		"fits":                 {engine.Stats{Conns: 20_000}, ""},
		"too many connections": {engine.Stats{Conns: 30_000}, "30000 connections need about"},
		"too much is queued":   {engine.Stats{Conns: 10, Pending: 10 * mib}, "control group"},
	} {
		err := checkFit(usage, tc.stats)
		if (err == nil) != (tc.want == "") || err != nil && !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: %v, want %q", name, err, tc.want)
		}
	}
}

package upgrade

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/gateway/reload/dryrun"
	"github.com/kzfast/kzfast/internal/util/memory"
)

func TestUpgradeMustFitInMemory(t *testing.T) {
	const mib = 1 << 20
	usage := memory.Usage{Source: memory.ControlGroup, Limit: 256 * mib, Used: 226 * mib}
	for name, tc := range map[string]struct {
		reads byte
		stats engine.Stats
		want  string // in the error; "" for none
	}{
		"fits":                 {2, engine.Stats{Conns: 20_000}, ""},
		"too many connections": {2, engine.Stats{Conns: 30_000}, "30000 connections need about"},
		"too much is queued":   {2, engine.Stats{Conns: 10, Pending: 10 * mib}, "control group"},
		"downgrade":            {0, engine.Stats{Conns: 20_000}, "drain the member"},
	} {
		err := checkFit(&dryrun.Plan{Reads: tc.reads}, usage, tc.stats)
		if (err == nil) != (tc.want == "") || err != nil && !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: %v, want %q", name, err, tc.want)
		}
	}
}

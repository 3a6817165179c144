//go:build linux

package proxy

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// TestBackEndHandsOver restarts the back ends of a proxy under its clients: none is closed, each message is taken once
// and in order, and the next back end goes on counting where the last one has stopped.
//
//ci:must-run // clients stay when the back end of their proxy is restarted
func TestBackEndHandsOver(t *testing.T) {
	t.Parallel()
	const clients, pace = 200, 200 * time.Millisecond
	for _, part := range []struct {
		name  string
		backs int
		end   func(*backend.Handover, int)
	}{
		{"three", 3, (*backend.Handover).Stop},
		{"one", 1, (*backend.Handover).Stop},
		{"reload", 3, (*backend.Handover).StopInReload},
	} {
		t.Run(part.name, func(t *testing.T) {
			t.Parallel()
			h := backend.NewHandover(t, part.backs, clients, pace, "kz:handover", "resume", "kz:connect.policy", "least-connections")
			var all backend.Noticed
			for i := range 3 {
				all.Add(h.Restart(i%part.backs, part.end))
			}
			h.Settle()
			all.Add(h.Look())
			if all.Silence = 0; all != (backend.Noticed{}) {
				t.Errorf("%sthe clients noticed it: %v", integrity.MarkIf(all.Missing+all.Doubled+all.Forgotten > 0), all)
			}
			if got := h.Backs.Taken(h.Askers); got != (backend.Faults{}) {
				t.Errorf(integrity.Marker+"messages: %+v", got)
			}
		})
	}
	t.Run("kill", func(t *testing.T) {
		t.Parallel()
		h := backend.NewHandover(t, 3, clients, pace, "kz:handover", "any-end", "kz:connect.policy", "least-connections")
		var all backend.Noticed
		for i := range 3 {
			all.Add(h.Restart(i, (*backend.Handover).Kill))
		}
		h.Settle()
		if got := h.Backs.Taken(h.Askers); all.Closed+all.Doubled+got.Doubled+got.Disordered > 0 {
			t.Errorf("%sthe clients noticed it: %v; messages: %+v", integrity.MarkIf(all.Doubled+got.Doubled+got.Disordered > 0), all, got)
		}
	})
}

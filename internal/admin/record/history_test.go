package record

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

var noon = time.Date(2026, 12, 24, 12, 0, 0, 0, time.UTC)

func TestHistoryHasGaps(t *testing.T) {
	h := NewHistory(new(KeptHistory))
	h.Add(noon, &api.Figures{Files: 1})
	h.Add(noon.Add(3*time.Second), &api.Figures{Files: 4})
	_, _, values := h.Series("files", 5*time.Minute)
	if last := values[296:]; *last[0] != 1 || last[1] != nil || last[2] != nil || *last[3] != 4 {
		t.Errorf("%v", last)
	}
	h.Add(noon.Add(-time.Hour), &api.Figures{Files: 2}) // the clock was set back
	if _, _, values = h.Series("files", 5*time.Minute); values[298] != nil || *values[299] != 2 {
		t.Errorf("%v", values[296:])
	}
	if n := h.LastMinute("files"); n != 2 {
		t.Errorf("%v in the last minute", n)
	}
}

func TestHistoryOutlastsUpgradesAndRollbacks(t *testing.T) {
	h := NewHistory(new(KeptHistory))
	h.Add(noon, &api.Figures{Files: 1})
	h.Add(noon.Add(time.Second), &api.Figures{Files: 1, OpenedTotal: 5, ServerErrorsTotal: 7})
	k := h.Keep()
	if last := k.Figures[len(k.Figures)-1]; last != "loopLag" {
		t.Errorf("the figures end with %s, unlike those of release 1.9.0", last)
	}
	if got := NewHistory(&k).LastMinute("serverErrors"); got != 7 {
		t.Errorf("%v server errors, want 7", got)
	}
}

package alarms

import (
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/record"
)

func TestAlarmsHideSecrets(t *testing.T) {
	a := New(Options{}, Kept{})
	a.update(time.Now(), []cause{{Alarm: api.Alarm{Name: "back_end_down", Text: "ws://example.com/?code=geheim is down"}}}, &record.Journal{})
	for _, list := range [][]api.Alarm{a.Raised(), a.Pending()} {
		if len(list) != 1 || strings.Contains(list[0].Text, "geheim") {
			t.Errorf("operators read %+v", list)
		}
	}
}

var noon = time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC)

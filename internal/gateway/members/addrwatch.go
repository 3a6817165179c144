package members

import (
	"fmt"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

const (
	addrPollInterval = 10 * time.Second
	movedAfter       = 3 // consecutive polls that show a different address
)

// An addrWatcher holds the address at which the others reach this member, if it differs from the advertised one.
type addrWatcher struct{ elsewhere atomic.Pointer[netip.Addr] }

// watch polls that address, and calls Moved when the others reach this member there instead of at the advertised one.
func (w *addrWatcher) watch(m *Members) {
	for mismatches := 0; m.Tasks.Ctx.Err() == nil; m.Tasks.Pause(addrPollInterval) {
		at := m.Joined.Elsewhere()
		if !at.IsValid() {
			mismatches = 0
			w.elsewhere.Store(nil)
			continue
		}
		mismatches++
		if mismatches == movedAfter {
			m.Log.Warn("member reached elsewhere", "member", m.ID, "addr", at.String())
			w.elsewhere.Store(&at)
			m.Moved()
		}
	}
}

// troubles returns an alarm while the others do not reach this member at its advertised address.
func (w *addrWatcher) troubles(member string) []api.Trouble {
	at := w.elsewhere.Load()
	if at == nil {
		return nil
	}
	return []api.Trouble{{Alarm: api.Alarm{
		Name: "member_address", Severity: api.Warning, About: member,
		Text:   fmt.Sprintf("the other members reach %s at %s, but it advertises a different address", member, at),
		Remedy: "run 'kzfast reload' on that member, or set the address in <kz:advertise>",
	}}}
}

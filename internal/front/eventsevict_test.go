package front

import (
	"slices"
	"testing"

	"github.com/kzfast/kzfast/wsproto"
)

// An upgrade evicts an event stream over HTTP/2. A backend would take 1000 for the delivery of its events.
func TestEvictedEventStreamConfirmsOnlyWhatHasArrived(t *testing.T) {
	for pending, want := range []wsproto.Code{wsproto.CodeNormal, wsproto.CodeGoingAway} {
		w, l := newTestWorker()
		route, service := eventsRoute()
		c, s, _ := follow(t, w, route, "/sse")
		s.SendFrame(text("event"))
		c.pending = pending
		s.Evict()
		l.advance(0)
		if !slices.Equal(service.closed, []wsproto.Code{want}) {
			t.Errorf("with %d bytes under way, the service is told %v, want %v", pending, service.closed, want)
		}
	}
}

package datagrams

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

func TestBurstsOutlastABusyLoopAndAPause(t *testing.T) {
	for _, isPaused := range []bool{false, true} {
		r, h := newRig(t, 2), new(heard)
		c, _ := r.connect(1, h.Data)
		var sent []string
		r.settled(func() {
			c.paused = isPaused
			for i := range 20 * 90 {
				sent = append(sent, fmt.Sprintf("%1400d", i))
				r.received([]byte(sent[i]), c.flow(), true)
			}
		})
		r.settled(c.Resume)
		r.settled(func() {
			if !slices.Equal(h.data, sent) || r.queued.Load() != 0 {
				t.Errorf(integrity.Marker+"paused %v: %d of %d have arrived, and %d bytes are queued", isPaused, len(h.data), len(sent), r.queued.Load())
			}
		})
	}
}

func TestDatagramsBeyondTheQueuesAreCounted(t *testing.T) {
	const clients, each = 10, 100
	r, data, held := newRig(t, 2), make([]byte, 60_000), 0
	for i := range clients {
		c, _ := r.connect(i, nil)
		r.settled(func() {
			c.Pause()
			for range each {
				r.received(data, c.flow(), true)
			}
		})
		r.settled(func() {
			if held += len(c.held); c.size == 0 || c.size > maxClientQueue {
				t.Errorf("%d bytes are held for a client", c.size)
			}
		})
	}
	r.settled(func() {
		if dropped := int(r.Counts.dropped.Load()); held+dropped != clients*each || held*len(data) > maxSocketQueue+clients*minClientQueue {
			t.Errorf("%d are held, and %d dropped", held, dropped)
		}
		for _, list := range r.clients.byRemote {
			list[0].Close()
		}
		if r.queued.Load() != 0 || strings.Count(r.log.String(), "datagrams dropped") != 1 {
			t.Errorf("%d bytes are left; the log has:\n%s", r.queued.Load(), r.log.String())
		}
	})
}

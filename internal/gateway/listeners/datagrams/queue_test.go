package datagrams

import (
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
)

// A busySocket has a loop that runs only when the test lets it.
type busySocket struct {
	*Socket
	loop looptest.Loop[session.Transport]
	log  strings.Builder
}

func newBusySocket() *busySocket {
	s := new(busySocket)
	o := Options{Idle: time.Minute, Counts: new(Counts), Log: slog.New(slog.NewTextHandler(&s.log, nil))}
	s.Socket = &Socket{Options: o}
	return s
}

func (s *busySocket) newClient(isPaused bool) (*Client, *heard) {
	addr, h := netip.AddrPortFrom(netip.IPv6Loopback(), uint16(s.clients.count)), new(heard)
	s.Resume(&KeptClient{Client: addr, Paused: isPaused}, &session.Worker{Loop: &s.loop}, func(session.Transport) session.Handler { return h })
	return s.clients.byRemote[addr][0], h
}

func TestBurstsOutlastABusyLoopAndAPause(t *testing.T) {
	for _, isPaused := range []bool{false, true} {
		s := newBusySocket()
		c, h := s.newClient(isPaused)
		var sent []string
		for i := range 20 * 90 {
			sent = append(sent, fmt.Sprintf("%1400d", i))
			s.received([]byte(sent[i]), c.flow())
		}
		s.loop.Settle()
		c.Resume()
		if s.loop.Settle(); !slices.Equal(h.data, sent) || s.queued.Load() != 0 {
			t.Errorf(integrity.Marker+"paused %v: %d of %d have arrived, and %d bytes are queued", isPaused, len(h.data), len(sent), s.queued.Load())
		}
	}
}

func TestDatagramsBeyondTheQueuesAreCounted(t *testing.T) {
	const clients, each = 10, 100
	s, data, held := newBusySocket(), make([]byte, 60_000), 0
	for range clients {
		c, _ := s.newClient(true)
		for range each {
			s.received(data, c.flow())
		}
		if s.loop.Settle(); c.size == 0 || c.size > maxClientQueue {
			t.Errorf("%d bytes are held for a client", c.size)
		}
		held += len(c.held)
	}
	if dropped := int(s.Counts.dropped.Load()); held+dropped != clients*each || held*len(data) > maxSocketQueue+clients*minClientQueue {
		t.Errorf("%d are held, and %d dropped", held, dropped)
	}
	for _, list := range s.clients.byRemote {
		list[0].Close()
	}
	if s.queued.Load() != 0 || strings.Count(s.log.String(), "datagrams dropped") != 1 {
		t.Errorf("%d bytes are left; the log has:\n%s", s.queued.Load(), s.log.String())
	}
}

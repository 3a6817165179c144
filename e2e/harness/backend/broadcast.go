//go:build linux

package backend

import (
	"net"
	"sync"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// A Station is a back end of broadcast services: what it says all its
// connections hear.
type Station struct {
	*harness.Server
	mu   sync.Mutex
	here map[net.Conn]bool
}

func NewStation(t *testing.T, ip string) *Station {
	s := &Station{here: make(map[net.Conn]bool)}
	s.Server = harness.NewServer(t, ip, func(c net.Conn) {
		defer c.Close()
		s.set(c, true)
		c.Read(make([]byte, 1))
		s.set(c, false)
	})
	return s
}

func (s *Station) set(c net.Conn, here bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if here {
		s.here[c] = true
	} else {
		delete(s.here, c)
	}
}

func (s *Station) listeners() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.here)
}

// Say sends to every listener; what was said before it returns is on its way.
func (s *Station) Say(p []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.here {
		_ = c.SetWriteDeadline(harness.Deadline())
		c.Write(p)
	}
}

// Heard waits for n listeners.
func (s *Station) Heard(n int) {
	s.T.Helper()
	harness.Eventually(s.T, harness.Patience, func() bool { return s.listeners() == n }, "the station has not %d listeners", n)
}

// All wants the same message at every listener.
func All(t *testing.T, list []harness.Listener, want string) {
	t.Helper()
	for _, l := range list {
		if got, err := l.Next(); err != nil || got != want {
			t.Fatalf("%s%s: got %.60q, %v; want %.60q", integrity.MarkRead(err), l.Name, got, err, want)
		}
	}
}

// BroadcastOf is a broadcast service for WebSockets at path and for events at
// /events + path.
func BroadcastOf(path, connect string, properties ...string) string {
	body := "<accept>sse://{ip}:{port}/events" + path + "</accept><connect>" + connect + "</connect>"
	more := ""
	if len(properties) > 0 {
		more = harness.Props(properties...)
	}
	return harness.Svc("broadcast "+path, "broadcast", "ws", path, body, more)
}

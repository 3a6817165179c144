package cluster

import (
	"errors"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/internal/snapshot/formats"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

const (
	linkDialTimeout = time.Second
	redialFirst     = 50 * time.Millisecond
	redialSlow      = 2 * time.Second
)

// links keeps one connection to each online member: the lower name dials.
type links struct {
	self   life
	keys   [][]byte // for greetings
	dial   func(addr string, timeout time.Duration) (*stream, error)
	report func(to life, up bool) // may repeat itself
	loaded func(of life, load []byte)
	paused func(of life, d time.Duration) // its silence is no death for d from now
	log    *slog.Logger
	begun  time.Time              // all links wake together, counted from here
	load   atomic.Pointer[[]byte] // our latest load sample

	writing  sync.RWMutex // keeps a heartbeat from following the announcement of a pause
	pauseEnd time.Time    // guarded by writing

	mu     sync.Mutex
	closed bool
	byName map[string]*link
	wg     sync.WaitGroup
}

// A link is kept to one life of a member.
type link struct {
	to   life
	done chan struct{} // the member is gone

	// Guarded by links.mu.
	conn  *stream
	found bool // a connection had the member's own address at its other end
}

// add begins to keep a link to a member that came online. s is the connection to it that
// the old process has had, nil when there was none.
func (l *links) add(to life, s *stream) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || l.byName[to.name] != nil {
		return
	}
	k := &link{to: to, done: make(chan struct{})}
	l.byName[to.name] = k
	if s != nil {
		k.see(s)
	}
	l.wg.Go(func() {
		if s != nil {
			l.serve(k, s)
			s.Close()
		}
		if l.self.name < to.name {
			l.keep(k)
		}
	})
}

// remove ends the link to a member that is gone, without a word.
func (l *links) remove(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if k := l.byName[name]; k != nil {
		l.drop(k)
	}
}

func (l *links) drop(k *link) {
	delete(l.byName, k.to.name)
	close(k.done)
	if k.conn != nil {
		k.conn.Conn.Close()
	}
}

// close ends every link; wg tells when those we dialled have ended.
func (l *links) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	for _, k := range l.byName {
		l.drop(k)
	}
}

// keep dials until the member is gone. A member that refuses two calls in a row is
// down, even if there was no link yet: those who join meet the newly dead in gossip.
func (l *links) keep(k *link) {
	refused := 0
	for retries := 0; ; retries++ {
		begun := time.Now()
		if err := l.connect(k); !errors.Is(err, syscall.ECONNREFUSED) {
			refused = 0
		} else if refused++; refused == 2 {
			l.report(k.to, false)
		}
		if time.Since(begun) > 2*redialSlow {
			retries = 0
		}
		wait := tasks.Backoff(redialFirst, redialSlow, retries)
		select {
		case <-k.done:
			return
		case <-time.After(wait + rand.N(wait/2)):
		}
	}
}

// connect dials once and serves the link until it breaks. The error says why there
// was none.
func (l *links) connect(k *link) error {
	s, err := l.dial(k.to.name, linkDialTimeout)
	if err != nil {
		return err
	}
	defer s.Close()
	if err := greet(s, formats.Greeting.Writes, newNonce(), l.keys[0], l.self, k.to); err != nil {
		l.log.Debug("link refused", "member", idOf(k.to.name), "err", err)
		return err
	}
	l.serve(k, s)
	return nil
}

// accept takes over incoming links with that first byte, and serves each until it breaks.
func (l *links) accept(first byte) func(*stream) {
	return func(s *stream) {
		defer s.Close()
		from, err := welcome(s, first, newNonce(), l.keys, l.self, l.expected)
		if err != nil {
			l.log.Debug("link refused", "from", host(s.RemoteAddr()), "err", err)
			return
		}
		l.mu.Lock()
		k := l.byName[from.name]
		l.mu.Unlock()
		if k != nil && k.to == from {
			l.serve(k, s)
		}
	}
}

// expected gives the instance of a name that dials us.
func (l *links) expected(name string) (uint64, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	k := l.byName[name]
	if k == nil || l.self.name < name {
		return 0, false
	}
	return k.to.instance, true
}

// serve exchanges heartbeats on s until it breaks.
func (l *links) serve(k *link, s *stream) {
	s.trust()
	if !l.take(k, s) {
		return
	}
	err := l.beat(k, s)
	s.Conn.Close()
	l.paused(k.to, 0) // a link outlives an upgrade, but not its process
	l.tell(k, s, false)
	l.log.Debug("link broken", "member", idOf(k.to.name), "err", err)
}

// take makes s the connection of a link, replacing an older one.
func (l *links) take(k *link, s *stream) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byName[k.to.name] != k {
		return false
	}
	if k.conn != nil {
		k.conn.Conn.Close()
	}
	k.conn = s
	k.see(s)
	l.report(k.to, true)
	return true
}

// see notes whether a connection leads to the member's own address. The caller holds links.mu.
func (k *link) see(s *stream) {
	if a, ok := parseName(k.to.name); ok && host(s.RemoteAddr()) == a.Addr().String() {
		k.found = true
	}
}

// tell reports what s shows of its member, unless another connection has taken
// its place.
func (l *links) tell(k *link, s *stream, up bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byName[k.to.name] == k && k.conn == s {
		l.report(k.to, up)
	}
}

// found reports whether a link has shown that a member is where it says.
func (l *links) found(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	k := l.byName[name]
	return k != nil && k.found
}

//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"math"
	"net/netip"
	"sync"
	"time"
)

// Every loop keeps idle conns to every HTTP backend, and a sentinel costs a system call and a probe a second. So only
// one watch with an idle sentinel, the leader, samples it. The others follow the leader while the server responds and
// their own sentinels stay idle. They are woken when the leader's sentinel falls silent or ends.

// An Idler is the handler of a dialed conn that may be kept open for later use.
type Idler interface {
	// IsIdle reports whether no client uses the conn at present.
	IsIdle() bool
}

// A serverTable holds what the loops together know about the servers that they watch. Safe for any goroutine.
type serverTable struct {
	mu     sync.Mutex // guards the map and its values
	byAddr map[netip.AddrPort]*watchedServer
}

type watchedServer struct {
	watches int
	leader  *serverWatch  // or nil
	lastAck time.Duration // by Engine.elapsed; 0 before the first

	sampled map[*serverWatch]time.Duration // the latest sample of each watch that is not a follower
}

// SilentFor returns how long ago the server at addr last acknowledged anything on a watched conn of any loop, or the
// longest duration if that is not known. Samples are a second apart, and so are the probes of a quiet conn, so the
// result for a working server can reach 2 s. The time by which a sample is late does not count. Safe for any goroutine.
func (e *Engine) SilentFor(addr netip.AddrPort) time.Duration {
	t, now := &e.servers, e.elapsed()
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.byAddr[addr]
	if s == nil || s.lastAck == 0 {
		return math.MaxInt64
	}
	knownUntil := now
	for _, at := range s.sampled { // a late loop may be the only one that has an acknowledgment to report
		knownUntil = min(knownUntil, at+time.Second)
	}
	return max(knownUntil-s.lastAck, 0)
}

// join counts a new watch. The other methods may be called for it until it leaves.
func (t *serverTable) join(w *serverWatch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byAddr == nil {
		t.byAddr = make(map[netip.AddrPort]*watchedServer)
	}
	if t.byAddr[w.addr] == nil {
		t.byAddr[w.addr] = &watchedServer{sampled: make(map[*serverWatch]time.Duration)}
	}
	t.byAddr[w.addr].watches++
}

func (t *serverTable) leave(w *serverWatch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.byAddr[w.addr]
	delete(s.sampled, w)
	if s.watches--; s.watches == 0 {
		delete(t.byAddr, w.addr)
	}
}

func (t *serverTable) noteSample(w *serverWatch, at time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.byAddr[w.addr].sampled[w] = at
}

// noteFollower records that no further samples of w are due.
func (t *serverTable) noteFollower(w *serverWatch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.byAddr[w.addr].sampled, w)
}

func (t *serverTable) noteAck(w *serverWatch, at time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.byAddr[w.addr]
	s.lastAck = max(s.lastAck, at)
}

// hasOtherLeader reports whether w has a leader to follow, to which the server has lately responded. Without any leader,
// w becomes that.
func (t *serverTable) hasOtherLeader(w *serverWatch, now time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.byAddr[w.addr]
	if s.leader == nil {
		s.leader = w
	}
	return s.leader != w && s.lastAck != 0 && now-s.lastAck < stalledAfter
}

func (t *serverTable) resign(w *serverWatch) (wasLeader bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.byAddr[w.addr]
	if s.leader != w {
		return false
	}
	s.leader = nil
	return true
}

// follow reports whether w may skip this sample. If so, its sentinel gets no more probes.
func (w *serverWatch) follow() bool {
	hasWork := w.needed || w.alerted || w.warned || w.control.isOpen() || w.samples%pruneEvery == 0
	if hasWork || !w.isOpen(w.sentinel) {
		return false
	}
	h, mayIdle := w.sentinel.topHandler().(Idler)
	if e := w.loop.engine; !mayIdle || !h.IsIdle() || !e.servers.hasOtherLeader(w, e.elapsed()) {
		return false
	}
	w.reliesUntil = w.loop.engine.now() + sampleTicks + ticks(stalledAfter)
	if !w.isFollower {
		w.isFollower = true
		w.loop.engine.servers.noteFollower(w)
		w.stopProbing(w.sentinel)
	}
	return true
}

// stopFollowing resumes the probes of a follower's sentinel, which is in that state. If the leader's has fallen silent,
// this one counts as stalled until it is acknowledged.
func (w *serverWatch) stopFollowing(state ackState) {
	if w.isFollower && w.sentinel != nil {
		w.setSentinel(w.sentinel, state)
	}
	if w.warned {
		w.progress = w.loop.engine.now() - ticks(stalledAfter)
	}
	w.isFollower, w.warned = false, false
}

// resign wakes the followers of w, if it is the leader.
func (w *serverWatch) resign() {
	if !w.loop.engine.servers.resign(w) {
		return
	}
	isSilent := w.alerted
	for _, l := range w.loop.engine.loop {
		l.Post(func() { l.servers[w.addr].onLeaderLost(isSilent) })
	}
}

// onLeaderLost samples at once if w, which may be nil, has relied on the leader.
func (w *serverWatch) onLeaderLost(isSilent bool) {
	if w == nil || !w.isFollower && w.loop.engine.now() >= w.reliesUntil {
		return
	}
	if w.timer.Stop() { // otherwise a sweep is in progress
		w.warned = isSilent
		w.sample()
	}
}

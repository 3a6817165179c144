package proxy

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/wsproto"
)

// A pool holds one event loop's backend connections that have no client: pre-opened ones, and those that still deliver
// the data of a client that has disconnected.
type pool struct {
	ready   []*idleConn
	dialing int
	retry   bool // A refill is scheduled.
	stopped bool // No more connections are opened in advance.

	orphans   map[*pair]struct{} // orphans has the pairs whose clients have left. It is allocated on first use.
	replaying []*pair            // replaying has the pairs whose replay buffers are not empty.
}

// refillDelay is the backoff before the pool is refilled after a pre-opened connection has failed or closed.
const refillDelay = time.Second

// postToPools runs job on each event loop, if the service is configured to open backend connections in advance.
func (s *Service) postToPools(job func(*session.Worker)) {
	if s.o.Strategy != mode.Prepared || s.o.Workers == nil {
		return
	}
	for _, w := range s.o.Workers() {
		w.Loop.Post(func() { job(w) })
	}
}

// take gives the session p a pre-opened backend connection, or dials if none is idle, and then refills the pool. Only
// raw streams are pre-opened, because a WebSocket handshake needs the client's subprotocol.
func (s *Service) take(p *pair) {
	w := p.client.Worker()
	q := &s.pools[w.Index]
	if n := len(q.ready); n > 0 {
		r := q.ready[n-1]
		q.ready[n-1] = nil
		q.ready = q.ready[:n-1]
		s.prepared.Add(-1)
		p.adopt(r)
	} else {
		p.dial()
	}
	s.refill(w)
}

// share returns how many pre-opened backend connections the given event loop should hold, which is at least one.
func (s *Service) share(loop int) int {
	loops := len(s.pools)
	n := s.o.Prepared / loops
	if loop < s.o.Prepared%loops {
		n++
	}
	return max(n, 1)
}

// prepares reports whether s should keep pre-opened backend connections in q.
func (s *Service) prepares(q *pool) bool {
	first := &s.o.Targets[0]
	return s.o.Strategy == mode.Prepared && first.WebSocket == nil && !transport.CarriesDatagrams(first.Path) && !q.stopped && s.active.Load() == s
}

func (s *Service) refill(w *session.Worker) {
	q := &s.pools[w.Index]
	want := s.share(w.Index)
	if !s.prepares(q) {
		return
	}
	for len(q.ready)+q.dialing < want {
		r := &idleConn{s: s, w: w, lease: s.upstreams.NewLease(upstream.Request{Framed: true})}
		q.dialing++
		r.attempt().Start()
		if r.unserved {
			return
		}
	}
}

// empty closes the pre-opened backend connections of the event loop of w, and stops opening more.
func (s *Service) empty(w *session.Worker) {
	s.pools[w.Index].stopped = true
	for _, r := range s.takeIdleConns(w.Index) {
		r.ch.Close(wsproto.CodeNormal, "")
	}
}

// takeIdleConns removes and returns all pre-opened connections in the pool of a loop.
func (s *Service) takeIdleConns(loop int) []*idleConn {
	q := &s.pools[loop]
	list := q.ready
	q.ready = nil
	s.prepared.Add(-int64(len(list)))
	return list
}

// addIdleConn adds a pre-opened connection to the pool of its loop. It closes the connection instead if s pre-opens
// none, or if the endpoint is drained or no longer configured.
func (s *Service) addIdleConn(r *idleConn) {
	q := &s.pools[r.w.Index]
	r.s = s
	r.lease.Migrate(s.upstreams)
	if !s.prepares(q) || r.lease.Endpoint().Drained() || !slices.Contains(s.upstreams.Endpoints(), r.lease.Endpoint()) {
		r.ch.Close(wsproto.CodeNormal, "")
		return
	}
	q.ready = append(q.ready, r)
	s.prepared.Add(1)
}

// An idleConn is a backend connection that was opened in advance, and waits for a client.
type idleConn struct {
	session.Terminal
	s        *Service
	w        *session.Worker
	ch       *session.Stream
	greeting []byte // greeting buffers what the backend sends before a client arrives.
	up       bool
	unserved bool
	lease    upstream.Lease
	began    time.Time
}

func (r *idleConn) attempt() upstream.Attempt {
	return upstream.Attempt{Lease: &r.lease, Loop: r.w.Loop, Caller: r}
}

// OnAcquired reports whether to go on with the pool's selection. It declines a backend that is reached through another
// cluster member.
func (r *idleConn) OnAcquired(err error) bool {
	if err == nil && r.lease.Endpoint().IsRelayed() { // No connection is prepared through another member. Clients dial on demand instead.
		r.OnUnserved(nil)
		return false
	}
	return true
}

// BeginWait reports false, because pre-opening a connection never queues for a backend.
func (r *idleConn) BeginWait() (time.Time, bool) { return time.Time{}, false }

// Dial starts a non-blocking connection to the selected backend.
func (r *idleConn) Dial() {
	r.began = time.Now()
	session.DialStream(r.w, r.lease.DialInfo(r.s.o.Targets[r.lease.Backend().Index].Path), r)
}

// MayRetry reports whether the service still wants a pre-opened connection after a failed dial, and abandons it if not.
func (r *idleConn) MayRetry(err error) bool {
	prepares := r.s.prepares(&r.s.pools[r.w.Index])
	if !prepares {
		r.OnUnserved(err)
	}
	return prepares
}

// OnUnserved abandons the attempt to pre-open a connection, and frees its backend slot.
func (r *idleConn) OnUnserved(error) {
	r.lease.Release()
	r.unserved = true
	r.s.pools[r.w.Index].dialing--
}

// Connected implements [session.Receiver]. The connection is read from, so
// that its end is noticed before a client gets it.
func (r *idleConn) Connected(ch session.Channel) {
	r.ch, r.up = streamOf(ch), true
	r.lease.Connected(time.Since(r.began))
	r.s.pools[r.w.Index].dialing--
	r.s.active.Load().addIdleConn(r)
}

// Frame buffers a greeting that the backend sends on an unused connection, and pauses reading until a client arrives.
func (r *idleConn) Frame(ch session.Channel, f *wsproto.Frame) {
	r.greeting = append(r.greeting, f.Data...)
	ch.Pause()
}

// Drained does nothing, because nothing is written to an unused connection.
func (r *idleConn) Drained(session.Channel) {}

// Closed handles the end of an unused connection, or a failed dial, and schedules a refill of the pool.
func (r *idleConn) Closed(ch session.Channel, _ wsproto.Code, _ []byte) {
	q := &r.s.pools[r.w.Index]
	if !r.up {
		r.attempt().Fail(upstream.Unreachable, causeOf(streamOf(ch)))
		if !r.unserved {
			return
		}
	}
	r.lease.Release()
	if i := slices.Index(q.ready, r); i >= 0 {
		q.ready = slices.Delete(q.ready, i, i+1)
		r.s.prepared.Add(-1)
	}
	if !q.retry && !q.stopped {
		q.retry = true
		r.w.Loop.After(refillDelay, func() {
			q.retry = false
			r.s.active.Load().refill(r.w)
		})
	}
}

// CloseIdle closes the unused, pre-opened connections to backends that are being taken out of service, and opens
// replacements. It is safe for any goroutine.
func (s *Service) CloseIdle() { s.postToPools(s.closeDrained) }

func (s *Service) closeDrained(w *session.Worker) {
	q := &s.pools[w.Index]
	all := q.ready
	q.ready = nil
	for _, r := range all {
		if r.lease.Endpoint().Drained() {
			s.prepared.Add(-1)
			r.ch.Close(wsproto.CodeNormal, "")
		} else {
			q.ready = append(q.ready, r)
		}
	}
	s.refill(w)
}

// Lease returns the session's reservation in the backend pool, which identifies the backend that it uses.
func (p *pair) Lease() *upstream.Lease { return &p.lease }

// OutlastsBackend reports whether the client stays connected and gets another backend if its backend connection is
// lost.
func (p *pair) OutlastsBackend() bool { return p.handover != nil && p.s.o.Handover == mode.OnAnyEnd }

package httpproxy

import (
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
)

// A pool has the connections of one loop that wait for a request, the latest used last.
type pool struct {
	idle   []*connection
	room   int           // places of its own
	shared *atomic.Int64 // free places that any loop may borrow
	closed bool

	avoid *upstream.Endpoint // has just lost the request that is being retried

	answer http1.Response // scratch, as the next
	fields []http1.Field
}

// newPools returns the pools of all loops, with room for most connections together. Half of the places are divided among
// the loops and need no synchronization. The rest go to whichever loop needs them, as a share of many loops is tiny.
func newPools(loops, most int) []pool {
	pools, own, shared := make([]pool, loops), most/2/loops, new(atomic.Int64)
	shared.Store(int64(most - own*loops))
	for i := range pools {
		pools[i].room, pools[i].shared = own, shared
	}
	return pools
}

// freshTime is how long a connection may have waited for a request that must not be sent twice: some
// servers end idle connections after two seconds without a word.
const freshTime = time.Second

// take returns a connection for the request of v, with the result of acquiring its lease. The connection is an idle
// one, or has yet to be dialed.
func (s *site) take(v session.Visit) (c *connection, err error) {
	h, w, lease := s.h, v.Worker(), s.newLease(v)
	p := &h.pools[w.Index]
	own, attached := v.Attached().(*connection)
	attached = attached && own.h == h
	if attached && own.connected && own.v == nil {
		c = own
		lease.AcquireAt(own.lease.Endpoint())
	} else {
		err = lease.AcquireAvoiding(p.avoid)
	}
	if err == nil && !attached && !v.Repeated() {
		c = h.idle(p, lease.Endpoint(), v, !v.Request().CanRetry())
	}
	switch {
	case c != nil:
		lease.Reuse(&c.lease)
	case err == nil:
		c = &connection{h: h, pool: p, w: w, back: &h.backEnds[lease.Backend().Index]}
	default:
		c = &connection{h: h, pool: p, w: w, back: &h.backEnds[0]}
	}
	c.lease = lease
	return c, err
}

// idle gives a connection to an endpoint that waits for a request; nil when there is none. One through a tunnel is for
// the address that the inner gateway was told.
func (h *Handler) idle(p *pool, at *upstream.Endpoint, v session.Visit, once bool) *connection {
	var client netip.Addr
	if h.backEnds[at.Backend.Index].Reversed {
		client = v.RemoteAddr().Addr()
	}
	for i := len(p.idle) - 1; i >= 0; i-- {
		c := p.idle[i]
		switch {
		case c.lease.Endpoint() != at || c.client != client:
		case h.o.Trust != nil && c.trust != h.o.Trust(), client.IsValid() && session.Retired(c.t):
			c.leave()
		case once && c.w.Loop.Now().Sub(c.since) > freshTime:
			return nil
		default:
			p.removeAt(i)
			return c
		}
	}
	return nil
}

// put keeps c for the next request. One that is for a single client takes the place of the oldest, whose client is less
// likely to ask again.
func (p *pool) put(c *connection) {
	fits := !p.closed && p.reserve()
	if !fits && c.client.IsValid() && len(p.idle) > 0 {
		p.idle[0].leave()
		fits = p.reserve()
	}
	if !fits {
		c.leave()
		return
	}
	p.idle = append(p.idle, c)
	c.t.SetTimeout(c.patience)
}

func (p *pool) remove(c *connection) {
	if i := slices.Index(p.idle, c); i >= 0 {
		p.removeAt(i)
	}
}

// reserve takes a place for one more idle connection, and reports whether there was one.
func (p *pool) reserve() bool {
	if len(p.idle) < p.room || p.shared.Add(-1) >= 0 {
		return true
	}
	p.shared.Add(1)
	return false
}

func (p *pool) removeAt(i int) {
	if len(p.idle) > p.room {
		p.shared.Add(1)
	}
	p.idle = slices.Delete(p.idle, i, i+1)
}

func (p *pool) empty() {
	p.closed = true
	for len(p.idle) > 0 {
		p.idle[len(p.idle)-1].leave()
	}
}

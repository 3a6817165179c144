package accept

import (
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
)

// A connection that is not restored after a reload has no handler, so its client would wait forever. It is closed here,
// so that the client reconnects.

// lost counts the connections that were not restored, and the clients among them.
type lost struct{ streams, clients int }

// A restoring is a connection whose restore has started.
type restoring struct {
	number int
	t      session.Transport
}

// Try runs fn, which restores one session. If fn panics, Try closes that session's connections and returns false.
func (p *Passage) Try(fn func()) bool {
	p.restoring = p.restoring[:0]
	if p.Panics.Run("reload", func() error { fn(); return nil }) == nil {
		return true
	}
	for _, b := range p.restoring {
		p.lose(b.number)
		b.t.Abort()
	}
	return false
}

// tracked wraps open so that Try can close the stream after a panic.
func (p *Passage) tracked(number int, open func(session.Transport) session.Handler) func(session.Transport) session.Handler {
	return func(t session.Transport) session.Handler {
		p.track(number, t)
		return open(t)
	}
}

func (p *Passage) track(number int, t session.Transport) {
	p.restoring = append(p.restoring, restoring{number, t})
	t.SetHandler(session.Ignore{}) // until the real handler is set
}

func (p *Passage) lose(number int) {
	p.lost.streams++
	if s := &p.Streams[number]; s.Conn.Port.IsValid() && !s.Nobody || s.UDP != nil {
		p.lost.clients++
	}
}

// dropRest closes the connections that were not restored.
func (p *Passage) dropRest() {
	for i := range p.Streams {
		if p.Resumed[i] {
			continue
		}
		p.lose(i)
		if p.Streams[i].UDP == nil {
			p.Loop.Continue(&p.Streams[i].Conn, nil, func(c *engine.Conn) engine.Handler {
				// A reset keeps the peer from mistaking a partial response or upload for a complete one.
				if c.Accepted() {
					c.Abort()
				} else {
					c.CloseWithReset()
					c.CloseFast()
				}
				return session.Ignore{}
			})
		}
	}
	for _, x := range p.carried {
		x.Abandon()
	}
}

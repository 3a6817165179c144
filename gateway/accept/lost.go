package accept

import (
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/session"
)

// Nobody looks after a connection that does not go on after a reload, so its client would wait for ever. It is
// closed here, and comes back.

// lost counts connections that did not go on, and the clients among them.
type lost struct{ streams, clients int }

// A begun is a stream that somebody has begun to go on with.
type begun struct {
	number int
	t      session.Transport
}

// Try runs fn, which goes on with one conversation. If it panics, it reports false, and the streams of that
// conversation are closed.
func (p *Passage) Try(fn func()) bool {
	p.begun = p.begun[:0]
	if p.Panics.Run("reload", func() error { fn(); return nil }) == nil {
		return true
	}
	for _, b := range p.begun {
		p.lose(b.number)
		b.t.Abort()
	}
	return false
}

// noting is open for a stream that Try closes if it has to.
func (p *Passage) noting(number int, open func(session.Transport) session.Handler) func(session.Transport) session.Handler {
	return func(t session.Transport) session.Handler {
		p.note(number, t)
		return open(t)
	}
}

func (p *Passage) note(number int, t session.Transport) {
	p.begun = append(p.begun, begun{number, t})
	t.SetHandler(session.Ignore{}) // until it has got one
}

func (p *Passage) lose(number int) {
	p.lost.streams++
	if s := &p.Streams[number]; s.Conn.Port.IsValid() && !s.Nobody || s.UDP != nil {
		p.lost.clients++
	}
}

// dropRest closes the connections that nobody goes on with.
func (p *Passage) dropRest() {
	for i := range p.Streams {
		if p.Resumed[i] {
			continue
		}
		p.lose(i)
		if p.Streams[i].UDP == nil {
			p.Loop.Continue(&p.Streams[i].Conn, nil, func(c *engine.Conn) engine.Handler {
				if c.Accepted() { // a response may be under way
					c.Abort()
				}
				return nil
			})
		}
	}
	for _, x := range p.carried {
		x.Abandon()
	}
}

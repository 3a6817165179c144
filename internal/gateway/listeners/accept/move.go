package accept

import (
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
)

// An accepted is a client's connection: a socket, or TLS over one.
type accepted interface {
	session.Transport
	Loop() *engine.Loop
	Move(to *engine.Loop, prefix []byte)
}

// Move continues a connection on another loop, where the session lives that
// its request is for.
func (ls *Listeners) Move(t session.Transport, p *front.Port, loop int, prefix []byte) {
	m := t.(accepted)
	if s, ok := streamOf(t); ok {
		var err error
		if m, err = s.pair(); err != nil {
			s.Abort()
			return
		}
	}
	m.SetHandler(&arrival{ls: ls, t: m, port: p})
	m.Move(ls.Engine.Loop(loop), prefix)
}

// An arrival is a connection between two loops. Its worker there opens it
// anew; what it had not served before is the first it reads.
type arrival struct {
	session.Ignore // nothing is read on the way

	ls   *Listeners
	t    session.Transport
	port *front.Port
}

// Moved implements [engine.Moved].
func (a *arrival) Moved(l *engine.Loop) {
	a.t.SetHandler(a.ls.Workers[l.Index()].Open(a.t, a.port))
}

// Loop lends an engine loop to the sessions on it.
type Loop struct{ *engine.Loop }

// After implements [session.Loop].
func (l Loop) After(d time.Duration, fn func()) (stop func()) {
	t := l.Loop.After(d, fn)
	return func() { t.Stop() }
}

// AfterRealTime implements [session.Loop].
func (l Loop) AfterRealTime(d time.Duration, fn func()) (stop func()) {
	t := l.Loop.AfterRealTime(d, fn)
	return func() { t.Stop() }
}

// Dial implements [session.Loop].
func (l Loop) Dial(to session.DialInfo, open func(session.Transport) session.Handler) {
	dialer.Dial(l.Loop, to, open)
}

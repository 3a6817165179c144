package front

import "github.com/kzfast/kzfast/internal/session"

// A liveness applies ws.inactivity.timeout to a WebSocket that passes through a site: a client that was silent for half
// of the timeout is pinged, and one that stays silent for the other half is closed. Its Pong reaches the backend, which
// has to ignore it (RFC 6455 §5.5.3).
type liveness struct {
	heard  bool // since the last look
	silent int  // looks in a row at which the client had not been heard
	stop   func()

	reading session.ReadProgress
}

// looksPerTimeout is how often a client is looked at within the timeout. More would be more exact, and cost more.
const looksPerTimeout = 4

// watchSilence starts the timer, or follows a reload that has changed the timeout.
func (b *bridge) watchSilence() {
	b.stopWatching()
	if b.frames.state == passOpen && b.entry.Tally.Carrier != session.Relays && b.entry.Route().Options.Inactivity > 0 {
		b.liveness = new(liveness)
		b.lookLater()
	}
}

func (b *bridge) stopWatching() {
	if b.liveness != nil {
		b.liveness.stop()
		b.liveness = nil
	}
}

func (b *bridge) lookLater() {
	b.liveness.stop = b.entry.Worker().Loop.After(b.entry.Route().Options.Inactivity/looksPerTimeout, b.look)
}

func (b *bridge) look() {
	l := b.liveness
	if b.frames.state != passOpen || b.client.Conn == nil || b.server.Conn == nil {
		return
	}
	// A client is excused while we do not read from it, and while the Ping cannot reach it. The send timeout bounds the latter.
	if l.silent++; l.heard || l.reading.Look(b.entry.Worker(), b.conn) || b.server.Conn.Over() || b.conn.Over() || b.frames.pingOwed {
		l.heard, l.silent = false, 0
	}
	switch l.silent {
	case looksPerTimeout / 2:
		b.frames.ping(b.conn)
	case looksPerTimeout:
		b.entry.Ends(session.ByIdling)
		b.cutBoth()
		return
	}
	b.lookLater()
}

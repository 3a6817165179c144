//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"errors"
	"io"
)

// A closing conn reads and discards its peer's input, because many clients read their response only once they have sent
// the whole request, and unread input would turn our FIN into a reset. Discarding is paced, so that a peer which never
// stops costs little: a conn that has used its quota is paused until the next tick.
const (
	// connDiscardQuota, in bytes per tick, is 10 MiB/s. It lets an upload of 300 MiB finish within the default
	// LingerTime.
	connDiscardQuota = 1 << 20
	// loopDiscardQuota is for all conns of a loop together. Beyond it, each gets one read per tick.
	loopDiscardQuota = 4 << 20
	// minDiscardCharge is what a read counts as at least, since the system call costs more than a few bytes do.
	minDiscardCharge = 4 << 10
)

// A discardPacer counts what the closing conns of a loop have discarded in the current tick.
type discardPacer struct {
	byConn map[*Conn]int // nil unless the end of the tick is awaited
	total  int
}

// A Discarder is a [Handler] whose peer has no reason to send much to a closing conn.
type Discarder interface {
	// Discarded is lent bytes that were discarded. If it reports false, the conn is reset. Over TLS, a [Lingerer] gets
	// only application data, or nil for input that cannot be decrypted. Any other handler gets the ciphertext.
	Discarded(p []byte) (goOn bool)
}

// discarded notes input that has come after Close. It may overwrite p.
func (c *Conn) discarded(p []byte) {
	isFarewell := c.flags&flagHeard == 0 && len(p) < minDiscardCharge // such as a Close frame or a close_notify
	c.flags |= flagHeard
	t, isTLS := c.handler.(*TLS)
	switch _, isStream := c.lingerTime(); {
	case !isTLS || !isStream:
		c.refuse(p)
	case t.ours():
		t.discardRecords(p)
	default:
		t.discardWithLibrary(p)
	}
	if !isFarewell && c.flags&flagDead == 0 {
		c.Loop().paceDiscarding(c, max(len(p), minDiscardCharge))
	}
}

// refuse tells the handler of a closing conn that the peer has sent data.
func (c *Conn) refuse(data []byte) {
	if h, ok := c.topHandler().(Discarder); ok && !h.Discarded(data) {
		c.fail(nil)
		return
	}
	c.refuseInput(c.Loop())
}

// discardRecords decrypts the input of a closing conn, because only a record's content tells data from a close_notify.
func (t *TLS) discardRecords(p []byte) {
	l := t.c.Loop()
	if k := t.part; k != nil {
		if t.extendPart(p) {
			return
		}
		p, t.part = l.join(k, p), nil
		defer l.dropPart(k)
	}
	data, rest, err := t.records.open(&l.keysOf(t).rx, p)
	if err == nil && len(rest) > 0 {
		t.part = l.keepPart(rest)
	}
	if len(data) > 0 || err != nil && !errors.Is(err, io.EOF) {
		t.c.refuse(data)
	}
}

// discardWithLibrary is discardRecords for a conn whose record layer is that of crypto/tls.
func (t *TLS) discardWithLibrary(p []byte) {
	if t.lib.meet != nil { // the handshake has not finished
		t.c.refuse(nil)
		return
	}
	t.lib.add(p)
	data := t.c.Loop().decrypted(t.c)
	var err error
	for err == nil && t.c.flags&flagDead == 0 {
		var n int
		if n, err = t.lib.conn.Read(data); n > 0 {
			t.c.refuse(data[:n])
		}
	}
	t.lib.in, t.lib.lent = nil, false // crypto/tls has copied what it still needs
	if err != nil && !errors.Is(err, io.EOF) && !errors.As(err, new(wouldBlock)) {
		t.c.refuse(nil)
	}
}

// topHandler returns the handler of c, or that of the TLS over it.
func (c *Conn) topHandler() Handler {
	if t, ok := c.handler.(*TLS); ok {
		return t.up
	}
	return c.handler
}

// paceDiscarding charges c with n bytes, and pauses it if a quota is used up.
func (l *Loop) paceDiscarding(c *Conn, n int) {
	p := &l.discards
	if p.byConn == nil {
		p.byConn = make(map[*Conn]int)
		l.afterTicks(1, l.resumeDiscarding)
	}
	p.byConn[c] += n
	p.total += n
	if p.byConn[c] >= connDiscardQuota || p.total >= loopDiscardQuota {
		c.flags |= flagPaused
		c.touch()
	}
}

func (l *Loop) resumeDiscarding() {
	for c := range l.discards.byConn {
		if c.flags&flagDead == 0 {
			c.Resume()
		}
	}
	l.discards = discardPacer{}
}

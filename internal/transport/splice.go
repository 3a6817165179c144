package transport

import "time"

// [Splice] pipes two connections of one event loop into each other, with backpressure and half-close.
//
//	a.Conn ──▶ a.Data ──▶ b.Conn
//	a.Conn ◀── b.Data ◀── b.Conn
//
// Each [SpliceEnd] is the handler of its connection. A caller that needs to count or filter the bytes, or to act after
// the close, embeds or wraps the SpliceEnd. A splice copies nothing and starts no goroutine.

// A SpliceConn is the subset of [Transport] that a splice needs.
type SpliceConn interface {
	Send(p []byte)
	Congested() bool
	Sending() bool
	Pause()
	Resume()
	Close()
	CloseWrite() bool
	CloseWithReset()
	Abort()
	SetTimeout(d time.Duration)
}

// A SpliceEnd is one side of a splice.
type SpliceEnd struct {
	// Conn is this side's connection, or nil once it has closed.
	Conn SpliceConn
	// Framed says that Conn's protocol can detect truncation by itself. If the other side fails, Conn is then closed
	// after its queued data has been sent, instead of being reset.
	Framed bool
	// Linger is how long Conn may be silent after the other side has half-closed; 0 is no limit.
	Linger time.Duration
	// SawEOF says that Conn's peer has half-closed. It is exported for snapshots.
	SawEOF bool

	peer *SpliceEnd
}

// Splice makes a and b the two sides of a splice.
func Splice(a, b *SpliceEnd) { a.peer, b.peer = b, a }

// Data forwards p, and stops reading while the other side has too much queued.
func (e *SpliceEnd) Data(p []byte) {
	to := e.peer.Conn
	if to == nil {
		return
	}
	to.Send(p)
	if to.Congested() && e.Conn != nil {
		e.Conn.Pause()
	}
	e.restartLinger()
}

// Drained resumes reading from the other side.
func (e *SpliceEnd) Drained() {
	if from := e.peer.Conn; from != nil {
		from.Resume()
		e.peer.restartLinger()
	}
}

// EOF forwards a half-close to the other side. It closes both sides if both have now half-closed, or if the other side
// does not support half-close.
func (e *SpliceEnd) EOF() {
	e.SawEOF = true
	if to := e.peer.Conn; to == nil || e.peer.SawEOF || !to.CloseWrite() {
		e.Close()
		return
	}
	e.peer.restartLinger()
}

func (e *SpliceEnd) restartLinger() {
	if e.peer.SawEOF && e.Linger > 0 && e.Conn != nil {
		e.Conn.SetTimeout(e.Linger)
	}
}

// Timeout closes a half-closed splice that has been idle, unless it is idle only because of backpressure. The side
// that has half-closed is reset, unless it is Framed: it would take a FIN for the end of the data.
func (e *SpliceEnd) Timeout() {
	if to := e.peer.Conn; to != nil && to.Congested() && e.peer.SawEOF {
		e.restartLinger()
		return
	}
	if to := e.peer; to.Conn != nil && to.SawEOF && !to.Framed {
		to.Conn.CloseWithReset()
	}
	e.Close()
}

// ReadsToEnd asks the transport to deliver everything that the peer has sent, even if writing to the peer fails.
func (e *SpliceEnd) ReadsToEnd() {}

// LingerTime asks the transport to reset a peer that keeps writing after the other side has closed, unless e is Framed.
func (e *SpliceEnd) LingerTime() (time.Duration, bool) { return 0, !e.Framed }

// Closed ends the other side too. An error before the end of the stream is passed on as a reset, so that a truncated
// stream never looks complete.
func (e *SpliceEnd) Closed(err error) {
	e.Conn = nil
	switch to := e.peer; {
	case to.Conn == nil:
	case err != nil && !to.Framed && !e.SawEOF:
		to.Conn.Abort()
	default:
		to.Conn.Close()
	}
}

// ClosedAfterData is like [SpliceEnd.Closed], but sends the queued data before it forwards a reset. If a write fails
// after a half-close, the side that sent the data is reset too.
func (e *SpliceEnd) ClosedAfterData(err error) {
	if to := e.peer.Conn; to != nil && err != nil {
		to.CloseWithReset()
		err = nil
	}
	e.Closed(err)
}

// Close closes both sides after their queued data has been sent.
func (e *SpliceEnd) Close() {
	for _, c := range [...]SpliceConn{e.Conn, e.peer.Conn} {
		if c != nil {
			c.Close()
		}
	}
}

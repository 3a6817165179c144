package session

import (
	"errors"
	"net/netip"
	"time"
)

// The optional methods of a [Transport]. A transport that lacks one turns a feature off silently, so each type asserts at
// compile time which it has, and one that stands on another transport embeds a [Layer].

// A CloseWriter can half-close its connection, behind what is queued.
type CloseWriter interface{ CloseWrite() }

// A Resetter can close its connection with a reset, behind what is queued.
type Resetter interface{ CloseWithReset() }

// An EOFReporter knows whether its peer has half-closed the connection.
type EOFReporter interface{ HasEOF() bool }

// A SendReporter knows whether its peer has yet to receive bytes; see [Sending].
type SendReporter interface{ Sending() bool }

// A BacklogReporter knows how its peer gets on with what was written.
type BacklogReporter interface {
	// Backlog reports whether bytes wait for the peer to make room, and a mark that grows as the peer receives them.
	Backlog() (mark int64, isBehind bool)
}

// An AckReporter knows whether the host of its peer acknowledges what is sent.
type AckReporter interface {
	// Unanswered returns the time since the peer's latest packet while retransmissions fail, and otherwise 0.
	Unanswered() time.Duration
}

// A ResetChecker can notice a reset while it is paused; see [CheckReset].
type ResetChecker interface{ CheckReset() bool }

// An Addresser knows the address to which its client has connected.
type Addresser interface{ LocalAddr() netip.AddrPort }

// A Controller gives access to its socket, to set options.
type Controller interface {
	Control(fn func(fd int) error) error
}

// A FileSender may be able to send a file without copying it.
type FileSender interface {
	// SendFile sends up to n bytes of the file fd from offset, and queues nothing: if it sends none, Handler.Drained or
	// Handler.Closed follows. After [errors.ErrUnsupported] the caller has to read and Write the bytes.
	// With n = 0 it only tells whether it is supported.
	SendFile(fd int, offset int64, n int) (sent int, err error)
}

// A SpliceSink may be able to take bytes from another socket without copying them.
type SpliceSink interface {
	// SpliceFrom moves up to n bytes from the socket fd, which a [Splicer] was given, behind what has been written. It
	// moves none if there are none, if it cannot, or if it finds that the transport is Over.
	SpliceFrom(fd, n int) (moved int)
}

// A Splicer is a [Handler] that passes bytes on unchanged. While they arrive in bulk on a plain socket, Splice is called
// before each read, and may give that socket to a [SpliceSink]. Data gets whatever is not moved.
type Splicer interface{ Splice(fd int) (moved int) }

// A Placeholder stands for a connection whose TLS handshake may still be running. Once it is connected, Socket returns
// the real one.
type Placeholder interface{ Socket() Transport }

// An Accepted transport has the optional methods that are asked of a client's connection.
type Accepted interface {
	Transport
	EOFReporter
	SendReporter
	BacklogReporter
	ResetChecker
	Addresser
	Controller
}

// An Outgoing transport has those that are asked of a connection to a backend or another member.
type Outgoing interface {
	Transport
	EOFReporter
	SendReporter
	// Verify probes the peer. The transport fails soon if that is gone.
	Verify()
	// Retired reports whether the transport must not be reused, because its tunnel takes no new clients.
	Retired() bool
}

// A Layer passes the optional methods on to the transport below, or does nothing if that lacks them. It leaves out
// CloseWrite, SendFile and SpliceFrom, which would bypass whatever the embedding type does to the bytes.
type Layer struct{ Transport }

var (
	_ = []Accepted{Layer{}, (*Throttle)(nil), (*datagramStream)(nil)}
	_ = []Outgoing{Layer{}, (*datagramStream)(nil)}
	_ = []CloseWriter{(*Throttle)(nil)}
)

// HasEOF implements [EOFReporter].
func (w Layer) HasEOF() bool {
	t, ok := w.Transport.(EOFReporter)
	return ok && t.HasEOF()
}

// CloseWithReset implements [Resetter].
func (w Layer) CloseWithReset() {
	if t, ok := w.Transport.(Resetter); ok {
		t.CloseWithReset()
	}
}

// Sending implements [SendReporter].
func (w Layer) Sending() bool { return Sending(w.Transport) }

// Backlog implements [BacklogReporter], if need be by the queue alone.
func (w Layer) Backlog() (mark int64, isBehind bool) {
	if t, ok := w.Transport.(BacklogReporter); ok {
		return t.Backlog()
	}
	return -int64(w.Pending()), w.Pending() > 0
}

// Unanswered implements [AckReporter].
func (w Layer) Unanswered() time.Duration {
	if t, ok := w.Transport.(AckReporter); ok {
		return t.Unanswered()
	}
	return 0
}

// CheckReset implements [ResetChecker].
func (w Layer) CheckReset() bool { return CheckReset(w.Transport) }

// LocalAddr implements [Addresser].
func (w Layer) LocalAddr() netip.AddrPort { return LocalAddr(w.Transport) }

// Control implements [Controller].
func (w Layer) Control(fn func(fd int) error) error {
	if t, ok := w.Transport.(Controller); ok {
		return t.Control(fn)
	}
	return errors.ErrUnsupported
}

// Verify implements [Outgoing].
func (w Layer) Verify() {
	if t, ok := w.Transport.(Outgoing); ok {
		t.Verify()
	}
}

// Retired implements [Outgoing].
func (w Layer) Retired() bool { return Retired(w.Transport) }

// Sending reports whether the peer of t has yet to receive bytes that were written. The send timeout of t bounds how
// long that lasts without progress, so nobody above needs a timer for it.
func Sending(t Transport) bool {
	s, ok := t.(SendReporter)
	return ok && s.Sending()
}

// CheckReset ends t if its peer has reset the connection, which a paused transport does not notice. If it reports true,
// Handler.Closed follows.
func CheckReset(t Transport) bool {
	c, ok := t.(ResetChecker)
	return ok && c.CheckReset()
}

// LocalAddr returns the address to which the client of t has connected, or the zero address if that is not known.
func LocalAddr(t Transport) netip.AddrPort {
	if t, ok := t.(Addresser); ok {
		return t.LocalAddr()
	}
	return netip.AddrPort{}
}

// Retired reports whether t leads to an inner gateway that takes no new clients.
func Retired(t Transport) bool {
	r, ok := t.(Outgoing)
	return ok && r.Retired()
}

// CloseWrite half-closes t, and reports whether t supports that.
func CloseWrite(t Transport) bool {
	half, ok := t.(CloseWriter)
	if ok {
		half.CloseWrite()
	}
	return ok
}

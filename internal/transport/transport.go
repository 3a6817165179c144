// Package transport defines a connection as the packages above the engine see it. No method is optional: a base transport
// embeds [Defaults], and a wrapper embeds the [Transport] below it, so the compiler forwards whatever it does not override.
package transport

import (
	"errors"
	"math"
	"net/netip"
	"time"
)

// A Transport is the byte stream under a session: a socket, or TLS over one.
// All its methods are called on the stream's loop. The engine's Conn is one.
type Transport interface {
	// Write queues a copy of p; everything queued in one turn of the loop
	// leaves in one system call at its end.
	Write(p []byte)
	// Send writes p at once when nothing is queued and copies what the
	// kernel did not take.
	Send(p []byte)
	// Lend is Send for bytes that never change again: they are queued as they
	// are, once for however many streams.
	Lend(p []byte)
	// Pending is the number of bytes queued for the peer.
	Pending() int
	// Over reports that Pending passed the high-water mark and has not yet
	// fallen to the low-water mark; Handler.Drained tells when it has.
	Over() bool
	// SetHighWater sets the high-water mark in bytes, half of which is the
	// low-water mark; 0 restores the engine's.
	SetHighWater(n int)
	// SetLimit sets the number of queued bytes at which the stream is reset;
	// 0 restores the engine's.
	SetLimit(n int)
	// Pause and Resume take away and restore the interest in reading.
	Pause()
	Resume()
	// Close flushes, then closes in order; Abort resets. Handler.Closed
	// follows from the loop, never from inside the call.
	Close()
	// CloseFast is Close for the last answer to a peer that has said all it
	// will: the peer's end is not awaited.
	CloseFast()
	Abort()
	// SetTimeout arms the one timer of the stream; 0 disarms it.
	SetTimeout(d time.Duration)
	// SetHandler makes h receive all further events.
	SetHandler(h Handler)
	// RemoteAddr is the address of the backend, or of the client even if a proxy stands in between.
	RemoteAddr() netip.AddrPort

	// The remaining methods have [Defaults].

	// Peer says who the client is. It makes no system call.
	Peer() Peer
	// LocalAddr is the address to which the client has connected, or zero if that is unknown.
	LocalAddr() netip.AddrPort
	// HasEOF reports whether the peer has half-closed the connection.
	HasEOF() bool
	// Sending reports whether the peer has yet to receive bytes that were written. The send timeout bounds how long that
	// lasts without progress, so callers need no timer for it.
	Sending() bool
	// Backlog reports whether bytes wait for the peer to make room, and a mark that grows as the peer receives them.
	Backlog() (mark int64, isBehind bool)
	// Unanswered returns the time since the peer's latest packet while retransmissions fail, and otherwise 0.
	Unanswered() time.Duration
	// WriteSize is the most bytes that a handler should write at once, if it can choose.
	WriteSize() int
	// Retired reports whether the transport must not be reused, because its tunnel takes no new clients.
	Retired() bool
	// Receipts returns those of a tunnel's stream. For any other transport they do nothing.
	Receipts() Receipts
	// Verify probes the peer. The transport fails soon if the peer is gone.
	Verify()
	// CheckReset looks for a reset, which a paused transport does not notice. If it reports true, Handler.Closed follows.
	CheckReset() bool
	// CloseWithReset ends the connection with a reset behind what is queued, if it can. Close must follow.
	CloseWithReset()
	// ResetStream ends an HTTP/2 stream with an error code of RFC 9113 §7. Other transports report false.
	ResetStream(code uint32) bool
	// Control calls fn with the socket, to set options. It fails if the transport has no socket of its own.
	Control(fn func(fd int) error) error

	// A [Filter] refuses the remaining methods: it may cut up its input, and the others bypass Write and Close.

	// DeliversWholeReads reports whether one call of Handler.Data brings all that a read from the socket has returned.
	DeliversWholeReads() bool
	// CloseWrite half-closes the connection behind what is queued. It reports false if the transport cannot.
	CloseWrite() bool
	// SendFile sends up to n bytes of the file fd from offset, and queues nothing: if it sends none, Handler.Drained or
	// Handler.Closed follows. After [errors.ErrUnsupported] the caller has to read and Write the bytes.
	// With n = 0 it only tells whether it is supported.
	SendFile(fd int, offset int64, n int) (sent int, err error)
	// SpliceFrom moves up to n bytes from the socket fd, which an engine.Splicer was given, behind what has been written.
	// It moves none if there are none, if it cannot, or if it finds that the transport is Over.
	SpliceFrom(fd, n int) (moved int)
}

// Defaults implements the abilities that a [Transport] may lack. It takes no memory unless it is a struct's last field.
type Defaults struct{}

func (Defaults) Peer() Peer                            { return Peer{} }
func (Defaults) LocalAddr() netip.AddrPort             { return netip.AddrPort{} }
func (Defaults) HasEOF() bool                          { return false }
func (Defaults) Sending() bool                         { return false }
func (Defaults) Backlog() (int64, bool)                { return 0, false }
func (Defaults) Unanswered() time.Duration             { return 0 }
func (Defaults) WriteSize() int                        { return math.MaxInt }
func (Defaults) Retired() bool                         { return false }
func (Defaults) Receipts() Receipts                    { return noReceipts{} }
func (Defaults) Verify()                               {}
func (Defaults) CheckReset() bool                      { return false }
func (Defaults) CloseWithReset()                       {}
func (Defaults) ResetStream(uint32) bool               { return false }
func (Defaults) Control(func(int) error) error         { return errors.ErrUnsupported }
func (Defaults) DeliversWholeReads() bool              { return false }
func (Defaults) CloseWrite() bool                      { return false }
func (Defaults) SendFile(int, int64, int) (int, error) { return 0, errors.ErrUnsupported }
func (Defaults) SpliceFrom(int, int) int               { return 0 }

// A Filter is embedded by a wrapper that changes, holds or meters bytes. It refuses whatever would bypass that wrapper.
type Filter struct{ Transport }

func (Filter) DeliversWholeReads() bool              { return false }
func (Filter) CloseWrite() bool                      { return false }
func (Filter) SendFile(int, int64, int) (int, error) { return 0, errors.ErrUnsupported }
func (Filter) SpliceFrom(int, int) int               { return 0 }

// A Handler receives the events of one [Transport], on its loop.
type Handler = interface {
	// Data lends received bytes. p is the loop's buffer: the callee may change it,
	// and must copy what it keeps beyond its return.
	Data(p []byte)
	// EOF says that the peer sends no more; bytes may still be written to it. A
	// handler with nothing more to send calls Close.
	EOF()
	// Drained says that Over was true and the queue has fallen to LowWater.
	Drained()
	// Timeout says that the timer set by SetTimeout fired; it is disarmed.
	Timeout()
	// Closed is called exactly once, after everything else. err is nil when the
	// conn ended because we closed it.
	Closed(err error)
}

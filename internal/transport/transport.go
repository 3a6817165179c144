// Package transport defines a connection as the packages above the engine see it. No method is optional: a base
// transport embeds [Defaults], and a wrapper embeds the [Transport] below it, so the compiler forwards whatever it does
// not override.
//
// The package also has what the engine shares with those packages: [DialInfo], [Splice] and [IdleBudget].
package transport

import (
	"errors"
	"math"
	"net/netip"
	"time"
)

// A Transport is the byte stream under a session, such as a socket or a TLS connection. Its methods must be called on
// its event loop. The engine's Conn implements it.
type Transport interface {
	// Write queues a copy of p. All writes of one turn of the loop are sent in one system call at the end of the turn.
	Write(p []byte)
	// Send writes p at once if nothing is queued, and queues a copy of any bytes that the kernel does not accept.
	Send(p []byte)
	// Lend is like Send, but queues p without copying it, so many streams can share it. p must never be modified again.
	Lend(p []byte)
	// Pending is the number of bytes queued for the peer.
	Pending() int
	// Congested reports whether the send queue has exceeded the high-water mark, and has not yet fallen to the
	// low-water mark. Handler.Drained is called when it does.
	Congested() bool
	// SetHighWater sets the high-water mark in bytes. The low-water mark is half of it. Zero restores the engine's
	// default.
	SetHighWater(n int)
	// SetLimit sets the number of queued bytes at which the stream is reset. Zero restores the engine's default.
	SetLimit(n int)
	// Pause stops reading from the peer, and Resume continues.
	Pause()
	Resume()
	// Close sends the queued data and closes gracefully, while Abort resets the connection. Handler.Closed is called
	// later by the loop, never from inside the call.
	Close()
	// CloseFast is like Close, but does not wait for the peer's FIN. Use it when the peer has nothing more to send.
	CloseFast()
	Abort()
	// SetTimeout sets the stream's only timer to call Handler.Timeout after d. Zero cancels it.
	SetTimeout(d time.Duration)
	// SetHandler makes h receive all further events.
	SetHandler(h Handler)
	// RemoteAddr is the address of the backend, or of the client even if a proxy stands in between.
	RemoteAddr() netip.AddrPort

	// [Defaults] implements the remaining methods.

	// Peer returns what is known about the client's identity. It makes no system call.
	Peer() Peer
	// LocalAddr is the address to which the client has connected, or zero if that is unknown.
	LocalAddr() netip.AddrPort
	// HasEOF reports whether the peer has half-closed the connection.
	HasEOF() bool
	// Sending reports whether the peer has yet to receive bytes that were written. The send timeout bounds how long
	// that lasts without progress, so callers need no timer for it.
	Sending() bool
	// Backlog reports whether output is blocked because the peer reads too slowly. mark grows as the peer receives
	// data.
	Backlog() (mark int64, isBehind bool)
	// Unanswered returns the time since the peer's latest packet if TCP retransmissions to the peer are going
	// unanswered. Otherwise it returns 0.
	Unanswered() time.Duration
	// WriteSize returns the preferred maximum size of one write, in bytes.
	WriteSize() int
	// Retired reports whether the transport must not be reused, because its tunnel takes no new clients.
	Retired() bool
	// Receipts returns the delivery receipts of a reverse tunnel's stream. Other transports return an implementation
	// that does nothing.
	Receipts() Receipts
	// Verify probes the peer. The transport fails soon if the peer is gone.
	Verify()
	// CheckReset reports whether the peer has reset the connection, which a paused transport would not notice. If so,
	// Handler.Closed follows.
	CheckReset() bool
	// CloseWithReset makes the connection end with a reset after the queued data, if the transport supports that. The
	// caller must then call Close.
	CloseWithReset()
	// ResetStream ends an HTTP/2 stream with an error code of RFC 9113 §7. Other transports report false.
	ResetStream(code uint32) bool
	// Control calls fn with the socket, to set options. It fails if the transport has no socket of its own.
	Control(fn func(fd int) error) error

	// A [Filter] disables the remaining methods. It may split the reads that it delivers, and CloseWrite, SendFile and
	// SpliceFrom would bypass its Write and Close.

	// DeliversWholeReads reports whether each call of Handler.Data delivers the whole result of one socket read.
	DeliversWholeReads() bool
	// CloseWrite half-closes the connection after the queued data. It reports false if the transport cannot half-close.
	CloseWrite() bool
	// SendFile sends up to n bytes of the file fd from offset, and queues nothing: if it sends none, Handler.Drained or
	// Handler.Closed follows. After [errors.ErrUnsupported] the caller has to read and Write the bytes.
	// With n = 0 it only tells whether it is supported.
	SendFile(fd int, offset int64, n int) (sent int, err error)
	// SpliceFrom splices up to n bytes from the socket fd, which was passed to an engine.Splicer, after the data
	// written so far. It returns 0 if no input is available, splicing is unsupported, or the send queue is full.
	SpliceFrom(fd, n int) (moved int)
}

// Defaults provides default implementations of the [Transport] methods that not every transport supports. Do not embed
// it as a struct's last field, where Go pads a zero-size field.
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

// A Filter is embedded by a wrapper that changes, buffers or rate-limits bytes. It disables the methods that would
// bypass the wrapper.
type Filter struct{ Transport }

func (Filter) DeliversWholeReads() bool              { return false }
func (Filter) CloseWrite() bool                      { return false }
func (Filter) SendFile(int, int64, int) (int, error) { return 0, errors.ErrUnsupported }
func (Filter) SpliceFrom(int, int) int               { return 0 }

// A Handler receives the events of one [Transport], on its loop.
type Handler = interface {
	// Data delivers received bytes. p is the loop's read buffer: the handler may modify it, but must not retain it.
	Data(p []byte)
	// EOF is called when the peer has finished sending. Writing is still possible; a handler with nothing more to send
	// calls Close.
	EOF()
	// Drained is called when a congested send queue has fallen to the low-water mark.
	Drained()
	// Timeout is called once when the timer of SetTimeout fires.
	Timeout()
	// Closed is the last call, and comes exactly once. err is nil if the gateway closed the connection.
	Closed(err error)
}

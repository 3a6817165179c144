package session

import (
	"github.com/kzfast/kzfast/wsproto"
)

// A Channel is a session that carries messages to and from a service. It is a plain, resumable or emulated WebSocket,
// an event stream, a TCP connection or a UDP session.
type Channel interface {
	Session
	// SendFrame sends a message, a message fragment, or one chunk of a frame. It neither modifies nor retains f, so
	// f.Data may alias a received frame.
	SendFrame(f *wsproto.Frame)
	// SendShared sends m, a batch of messages that is broadcast to many channels.
	SendShared(m *Shared)
	// Congested reports whether the send queue is above its high-water mark. Receiver.Drained is called when it has
	// room again.
	Congested() bool
	// SetHighWater sets the number of queued bytes above which Congested reports true. Zero selects the engine's
	// default.
	SetHighWater(n int)
	// Pause stops reading from the peer, and Resume continues. Up to one read buffer of data may still be delivered
	// after Pause.
	Pause()
	Resume()
	// CloseWrite ends the sending direction after the queued data, such as with a Close frame or a FIN. The peer's
	// messages are still delivered until it closes too, which Receiver.Closed reports. CloseWrite returns false if the
	// direction is already closing.
	CloseWrite(code wsproto.Code, reason string) bool
	// Confirm completes a close that the peer began and a [Pair] forwarded. This tells the peer that all its messages
	// were delivered. reason is the close reason that the peer sent.
	Confirm(reason string)
	// Abort closes the session at once, and drops the queued data.
	Abort()
	// Follows reports whether the client has asked for position markers, with which it can resume a feed; see
	// [Positions].
	Follows() bool
	// Link returns the WebSocket connection that currently carries the session, or nil if there is none.
	Link() Channel
}

// A Receiver handles the events of one session for a service. A stateless service may use one Receiver for all
// sessions.
type Receiver interface {
	// Frame delivers a message, fragment or chunk. f and f.Data are valid
	// until Frame returns, and the receiver may overwrite f.Data. A frame that
	// fits the loop's read buffer arrives whole; only larger ones come in chunks.
	Frame(ch Channel, f *wsproto.Frame)
	// Drained is called when the send queue of ch, which was above its high-water mark, has room again.
	Drained(ch Channel)
	// Closed is called exactly once, as the last call. code and reason are those that the peer sent; if it sent none,
	// code describes how the connection ended. reason is valid until Closed returns.
	Closed(ch Channel, code wsproto.Code, reason []byte)

	// Connected is called when a connection to a backend has been established.
	Connected(ch Channel)
	// Pair returns the receiver as a [Pair] if it joins a client to a backend, and nil otherwise.
	Pair() Pair
	// IsWaiting reports whether a reload must postpone moving the session, as during a dial. Snapshot returns the
	// receiver's state for a binary upgrade, and false if it cannot be saved.
	IsWaiting() bool
	Snapshot(p Passage) (snapshot any, ok bool)
}

// Terminal provides the default methods of a [Receiver] that consumes messages itself, and does not proxy them.
type Terminal struct{}

// Connected does nothing, because a receiver that does not proxy dials no backend.
func (Terminal) Connected(Channel) {}

// Pair returns nil, because the session is not proxied.
func (Terminal) Pair() Pair { return nil }

// IsWaiting reports false: a reload may move the session at any time.
func (Terminal) IsWaiting() bool { return false }

// Snapshot reports false: by default, the session cannot be saved for a binary upgrade.
func (Terminal) Snapshot(Passage) (any, bool) { return nil, false }

// A Service accepts the sessions of one or more accept URIs.
type Service interface {
	// Open starts serving a new session, and may send on ch at once. To refuse the client, it closes ch and returns
	// nil.
	Open(ch Channel, o *Request) Receiver
}

package session

import (
	"github.com/kzfast/kzfast/wsproto"
)

// A Channel is a session that carries messages to and from a service: a WebSocket, a resumable or an emulated one, an
// event stream, a TCP connection or datagrams.
type Channel interface {
	Session
	// SendFrame sends a message, a fragment of one, or a chunk of a frame
	// whose other chunks follow or went before. The frame is only read, and
	// only during the call; its Data may alias what the service was given.
	SendFrame(f *wsproto.Frame)
	// SendShared sends a message that goes to many channels.
	SendShared(m *Shared)
	// Over reports whether the bytes queued for the client have passed the
	// high-water mark; Receiver.Drained tells the end of it.
	Over() bool
	// SetHighWater moves the mark of Over, in bytes; 0 is the engine's.
	SetHighWater(n int)
	// Pause stops delivery from the client, Resume continues it. What was
	// read already may still be delivered, at most one read buffer.
	Pause()
	Resume()
	// CloseWrite ends our direction behind what is queued, in the way of the carrier. The peer's messages are delivered until
	// it answers, and Receiver.Closed has its answer. It reports false if our direction is ending already.
	CloseWrite(code wsproto.Code, reason string) bool
	// Confirm tells a peer whose close a [Pair] has forwarded that all its messages were delivered, and closes. reason is its own.
	Confirm(reason string)
	// Abort cuts the session, and drops what is queued.
	Abort()
	// Follows reports whether the client has opted in to [Positions].
	Follows() bool
	// Link returns the WebSocket that carries the session's pings at the moment, or nil.
	Link() Channel
}

// A Receiver is a service's side of one conversation, or one value for all
// conversations of a service that keeps no state.
type Receiver interface {
	// Frame delivers a message, fragment or chunk. f and f.Data are valid
	// until Frame returns, and the receiver may overwrite f.Data. A frame that
	// fits the loop's read buffer arrives whole; only larger ones come in chunks.
	Frame(ch Channel, f *wsproto.Frame)
	// Drained says that ch.Over has become false again.
	Drained(ch Channel)
	// Closed is the last call and comes exactly once. code and reason are
	// the peer's, or the code that describes how the stream ended; reason is
	// valid until Closed returns.
	Closed(ch Channel, code wsproto.Code, reason []byte)

	// Connected says that a dialed channel has been connected.
	Connected(ch Channel)
	// Pair returns the receiver as a [Pair] if it joins a client to a backend, and nil otherwise.
	Pair() Pair
	// IsWaiting and Keep are those of [Session].
	IsWaiting() bool
	Keep(p Passage) (kept any, ok bool)
}

// Terminal is embedded by a [Receiver] that is itself the final end of its messages.
type Terminal struct{}

// Connected implements [Receiver], as the following methods do.
func (Terminal) Connected(Channel)        {}
func (Terminal) Pair() Pair               { return nil }
func (Terminal) IsWaiting() bool          { return false }
func (Terminal) Keep(Passage) (any, bool) { return nil, false }

// A Service accepts the conversations of one or more accept URIs.
type Service interface {
	// Open begins a conversation. The service may send at once. A nil
	// Receiver refuses: the channel was closed by the service.
	Open(ch Channel, o *Request) Receiver
}

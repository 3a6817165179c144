package session

import (
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/wsproto"
)

// A Channel is one conversation with a client as a service sees it, whatever
// carries it: a WebSocket, one inside an extended handshake, an emulated one,
// an event stream or a TCP connection.
type Channel interface {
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
	// Close ends the conversation in order, after what is queued. Abort
	// cuts it.
	Close(code wsproto.Code, reason string)
	Abort()
	// Worker is the loop's worker, for dialling and timers.
	Worker() *Worker
	// RemoteAddr is the client's address.
	RemoteAddr() netip.AddrPort
}

// A Receiver is a service's side of one conversation, or one value for all
// conversations of a service that keeps no state.
type Receiver interface {
	// Frame delivers a message, fragment or chunk. f and f.Data are valid
	// until Frame returns. A frame that fits the loop's read buffer arrives
	// whole; only larger ones come in chunks.
	Frame(ch Channel, f *wsproto.Frame)
	// Drained says that ch.Over has become false again.
	Drained(ch Channel)
	// Closed is the last call and comes exactly once. code and reason are
	// the peer's, or the code that describes how the stream ended; reason is
	// valid until Closed returns.
	Closed(ch Channel, code wsproto.Code, reason []byte)
}

// A Service accepts the conversations of one or more accept URIs.
type Service interface {
	// Open begins a conversation. The service may send at once. A nil
	// Receiver refuses: the channel was closed by the service.
	Open(ch Channel, o *Open) Receiver
}

// An Open says how a conversation came about. It is valid until Service.Open
// returns.
type Open struct {
	Protocol  string // subprotocol agreed on; empty for none
	Principal string // authenticated user; empty for none
	// Roles are those of the user.
	Roles []string
	// Expires is when what the user has logged in with ends; zero for never.
	Expires time.Time
	// Ticket is what the route's guard knows of the login; nil for nothing.
	Ticket any
	// Origin is that of the page that the client runs in; nil for none.
	Origin []byte
	// Client is the connection on which the client asked for the conversation.
	Client Transport
	// Deflate says that the client and we may compress messages; see [PassDeflated].
	Deflate bool
	// Fields are the header lines of the client's request, lent; nil for a client that sends none.
	Fields []http1.Field
	// Query is that of the client's request as it was sent, lent.
	Query []byte
	// Since is what a client that comes back says of its place in a feed; nil for one that does not follow places.
	// See [Places].
	Since []byte
	// Request takes the place of Fields and Query behind an extended handshake, if the service needs it; nil otherwise.
	Request *Request
	// Begun is what an [Asker] has given with the answer that begins the conversation.
	Begun any
	// Vendor says that the client came by the extended handshake, which only
	// KAAZING Gateway's do: they expect the close codes that KAAZING Gateway sent.
	Vendor bool
}

// A Wrapper is a [Receiver] that stands between a conversation and the receiver of its service.
type Wrapper interface{ Unwrap() Receiver }

// Served is what a service has made for a conversation: its [Receiver], or its [Visitor]; nil for one that no service
// has, as those that go on at another member.
func Served(c Conversation) any {
	served := outermost(c)
	for {
		w, ok := served.(Wrapper)
		if !ok {
			return served
		}
		served = w.Unwrap()
	}
}

// outermost is [Served] with any [Wrapper] around it.
func outermost(c Conversation) any {
	if s, ok := c.(interface{ Served() any }); ok {
		return s.Served()
	}
	return nil
}

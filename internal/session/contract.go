package session

import (
	"net/netip"

	"github.com/kzfast/kzfast/wsproto"
)

// A Session is the gateway's exchange with one client or backend, over any protocol. It embeds an [Entry], through
// which the loop's [Worker] tracks it. The methods have no defaults on purpose: a new kind of session must define its
// behavior for each one.
type Session interface {
	// Kind returns the session's current kind, which an upgrade can change.
	Kind() Kind
	// RemoteAddr is the peer's address.
	RemoteAddr() netip.AddrPort
	// Connection returns the peer's connection, or nil while it has none.
	Connection() Transport
	// Served returns the service's state for the session: its [Pair], its loophttp.RequestHandler, or nil.
	Served() any
	// Describe fills in the fields of a that depend on the kind of session.
	Describe(a *About)
	// HasBacklog reports whether the gateway has buffered bytes for the session that an immediate close would lose.
	HasBacklog() bool

	// IsWaiting reports whether a reload must postpone moving the session, as while its backend is being dialed.
	IsWaiting() bool
	// Reassign moves the session to the route r after a configuration reload. holder is the service of r if that tracks
	// upgraded connections as backend load, and nil otherwise.
	Reassign(r *Route, holder ClaimHolder)
	// Snapshot returns a snapshot of the session for a binary upgrade, without changing the session. It reports false
	// if the new process cannot take the session over. snapshot is nil or a pointer to a type registered with
	// columns.Register.
	Snapshot(p Passage) (snapshot any, ok bool)
	// Evict closes an open session that cannot be passed to the new process in a binary upgrade.
	Evict()
	// Revoke closes a session whose client has lost its access. No further data from the client reaches a backend.
	Revoke(code wsproto.Code, reason string)

	// SendSignal sends the client one of the gateway's own control messages, such as the request to reconnect, as a
	// text message that bypasses the service. It reports false if that is not possible now.
	SendSignal(text []byte) bool
	// Detach disconnects the client if its resumable session lives at another gateway, to which this one only forwards
	// it. The client can then resume over a new connection. Detach reports whether it disconnected the client.
	Detach(code wsproto.Code) bool
	// Drain ends the session for a graceful shutdown. Data that the client has already sent still reaches the service.
	// Drain reports false if the session is already closing.
	Drain(code wsproto.Code) bool
	// Close ends the session after the queued data, and sends the code if the protocol has close codes.
	Close(code wsproto.Code, reason string)

	// IsClosing reports whether the session has begun to close. [Entry] implements this and the following methods.
	IsClosing() bool
	// IsIncomplete reports whether messages of the session were discarded, or may not have arrived.
	IsIncomplete() bool
	// Route returns the accept URI and service that the session belongs to. A reload may have replaced the route since.
	Route() *Route
	// Worker returns the worker of the session's event loop.
	Worker() *Worker
	entry() *Entry
}

// A Kind identifies the protocol of a session.
type Kind uint8

// These are the kinds of session.
const (
	KindWebSocket Kind = iota + 1
	KindResumable      // This is a WebSocket session that survives the reconnects of its client.
	KindEmulated       // This is a WebSocket that is emulated over HTTP requests.
	KindEvents         // This is a stream of server-sent events.
	KindBytes          // This is a raw TCP connection.
	KindDatagrams      // This is the UDP traffic of one remote address.
	KindBridge         // This is an upgraded or relayed connection whose messages no service decodes.
	KindRequest        // This is a plain HTTP request.
	KindHandshake      // This is an upgrade request that has no response yet.
)

// HasControlFrames reports whether sessions of the kind have pings and close codes.
func (k Kind) HasControlFrames() bool { return k == KindWebSocket || k == KindResumable }

// IsRequest reports whether c is an HTTP request that has not been upgraded, and so ends by itself.
func IsRequest(c Session) bool {
	kind := c.Kind()
	return kind == KindRequest || kind == KindHandshake
}

// IsBehind reports whether t has a send backlog because its peer reads too slowly. t may be nil.
func IsBehind(t Transport) bool {
	if t == nil {
		return false
	}
	_, isBehind := t.Backlog()
	return isBehind
}

// entryOf returns the entry of a client that is a [Session], and nil for any other loophttp.Requester or for nil.
func entryOf(client any) *Entry {
	if c, ok := client.(Session); ok {
		return c.entry()
	}
	return nil
}

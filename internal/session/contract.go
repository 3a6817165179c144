package session

import (
	"net/netip"

	"github.com/kzfast/kzfast/wsproto"
)

// A Session is the exchange with one client or backend, whatever carries it. It embeds an [Entry], by which its loop's
// [Worker] lists it. No method has a default, so a new kind does not compile until it has decided on each of them.
type Session interface {
	// Kind says what the session is at the moment.
	Kind() Kind
	// RemoteAddr is the peer's address.
	RemoteAddr() netip.AddrPort
	// Connection returns the peer's connection, or nil while it has none.
	Connection() Transport
	// Served returns the service's state for the session: its [Pair], its httpsite.Visitor, or nil.
	Served() any
	// Describe adds what only this kind knows to a.
	Describe(a *About)
	// HasBacklog reports whether undelivered bytes wait at the gateway, which a close would overtake or cut off.
	HasBacklog() bool

	// IsWaiting reports whether a reload has to leave the session with its service for now, as while it dials a backend.
	IsWaiting() bool
	// Reassign moves the session to r, a route of the next configuration. site is the service of r if that counts upgraded
	// connections with its backends, or nil.
	Reassign(r *Route, site ClaimHolder)
	// Keep describes the session for an upgrade, and changes nothing. It reports false if the session cannot go on.
	// kept is nil or a pointer to a type that columns.Register knows.
	Keep(p Passage) (kept any, ok bool)
	// Evict closes an open session that an upgrade cannot carry over.
	Evict()
	// Revoke closes a session whose client has lost its access. Nothing more of that client reaches a backend.
	Revoke(code wsproto.Code, reason string)

	// SendSignal sends the client a text message that the service knows nothing of, such as the request to move. It reports
	// false if that is not possible now.
	SendSignal(text []byte) bool
	// Detach disconnects a client that will resume its session at a gateway behind this one, and reports whether it has.
	Detach(code wsproto.Code) bool
	// Drain ends the session for a drain or a stop. What the client has sent still reaches the service. It reports false if
	// the session is closing already.
	Drain(code wsproto.Code) bool
	// Close ends the session behind what is queued, and tells the peer the code if there is a way to.
	Close(code wsproto.Code, reason string)

	// IsClosing reports whether the end of the session has begun. [Entry] implements this and the following methods.
	IsClosing() bool
	// IsIncomplete reports whether messages of the session were discarded, or may not have arrived.
	IsIncomplete() bool
	// Route is where the session is counted. A reload may have retired it.
	Route() *Route
	// Worker is the loop's worker, for dialling and timers.
	Worker() *Worker
	entry() *Entry
}

// A Kind says what a session carries.
type Kind uint8

// The kinds.
const (
	KindWebSocket Kind = iota + 1
	KindResumable      // a WebSocket that outlives its connections
	KindEmulated       // a WebSocket over HTTP requests
	KindEvents         // an event stream
	KindBytes          // a TCP connection
	KindDatagrams      // those of one address
	KindBridge         // an upgraded or relayed connection, whose messages no service decodes
	KindRequest        // an HTTP request
	KindHandshake      // a request for an upgrade that has no response yet
)

// HasControlFrames reports whether sessions of the kind have pings and close codes.
func (k Kind) HasControlFrames() bool { return k == KindWebSocket || k == KindResumable }

// IsRequest reports whether c is an HTTP request that has not been upgraded, and so ends by itself.
func IsRequest(c Session) bool {
	kind := c.Kind()
	return kind == KindRequest || kind == KindHandshake
}

// IsBehind reports whether t, which may be nil, has bytes that wait for its peer to make room.
func IsBehind(t Transport) bool {
	if t == nil {
		return false
	}
	_, isBehind := t.Backlog()
	return isBehind
}

// entryOf returns the entry of a client that is a [Session], and nil for any other httpsite.Requester or for nil.
func entryOf(client any) *Entry {
	if c, ok := client.(Session); ok {
		return c.entry()
	}
	return nil
}

package session

import (
	"time"

	"github.com/kzfast/kzfast/internal/transport"
)

// Ignore is a [Handler] that discards all events.
type Ignore struct{}

// Data discards the received bytes.
func (Ignore) Data([]byte) {}

// EOF ignores the peer's FIN.
func (Ignore) EOF() {}

// Drained ignores that the send queue has room again.
func (Ignore) Drained() {}

// Timeout ignores the connection's timer.
func (Ignore) Timeout() {}

// Closed ignores the end of the connection.
func (Ignore) Closed(error) {}

type (
	// A Transport is the connection under a session.
	Transport = transport.Transport
	// A Handler receives the events of a [Transport].
	Handler = transport.Handler
	// A DialInfo says where a server is and how to reach it.
	DialInfo = transport.DialInfo
	// A Path is the part of a [DialInfo] that all connections to one server share.
	Path = transport.DialPath
)

// A Loop is the event loop on which a [Worker] runs.
type Loop interface {
	// Post runs fn on the loop; safe for any goroutine. It reports false
	// when the loop has ended.
	Post(fn func()) bool
	// Now returns the time of the current turn, with a resolution of about 100 ms.
	Now() time.Time
	// RunTime returns the time of the clock that drives timeouts, which stops while the process is suspended. Its
	// results may only be compared with each other.
	RunTime() time.Time
	// Tick returns a counter that changes whenever the results of Now and RunTime change.
	Tick() uint32
	// After runs fn on the loop once RunTime has advanced by d. Calling stop cancels it.
	After(d time.Duration, fn func()) (stop func())
	// AfterRealTime is like After, but also counts time in which the process is suspended. Use it for deadlines such as
	// the expiry of a credential.
	AfterRealTime(d time.Duration, fn func()) (stop func())
	// Dial connects without blocking. It calls open before it returns, with a transport that queues writes until it is
	// connected. The handler's Connected method, if it has one, is called on success, and Closed on failure.
	Dial(to DialInfo, open func(Transport) Handler)
}

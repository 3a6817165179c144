package session

import (
	"time"

	"github.com/kzfast/kzfast/internal/dialinfo"
	"github.com/kzfast/kzfast/internal/transport"
)

// Ignore is the [Handler] of a stream whose events matter to nobody any more.
type Ignore struct{}

func (Ignore) Data([]byte)  {}
func (Ignore) EOF()         {}
func (Ignore) Drained()     {}
func (Ignore) Timeout()     {}
func (Ignore) Closed(error) {}

type (
	// A Transport is the connection under a session.
	Transport = transport.Transport
	// A Handler receives the events of a [Transport].
	Handler = transport.Handler
	// A DialInfo says where a server is and how to reach it.
	DialInfo = dialinfo.Info
	// A Path is the part of a [DialInfo] that all connections to one server share.
	Path = dialinfo.Path
)

// A Loop is the event loop a [Worker] lives on.
type Loop interface {
	// Post runs fn on the loop; safe for any goroutine. It reports false
	// when the loop has ended.
	Post(fn func()) bool
	// Now is the time of the current turn, coarse (about 100 ms).
	Now() time.Time
	// RunTime is Now by the clock of timeouts, which stands still while the process is paused. It may be compared only with itself.
	RunTime() time.Time
	// Tick changes whenever Now and RunTime do.
	Tick() uint32
	// After runs fn on the loop after d by that clock; stop cancels it.
	After(d time.Duration, fn func()) (stop func())
	// AfterRealTime is After for a time that goes on during a pause, such as the life of a credential.
	AfterRealTime(d time.Duration, fn func()) (stop func())
	// Dial connects without blocking. open is called before Dial
	// returns, with a stream that queues writes until it is connected; the
	// handler may have a Connected method. A failure ends in Closed.
	Dial(to DialInfo, open func(Transport) Handler)
}

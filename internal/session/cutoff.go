package session

import (
	"errors"
	"net/netip"

	"github.com/kzfast/kzfast/wsproto"
)

// A Cutoff is a conversation that the gateway ends because of a limit or a timeout.
type Cutoff struct {
	Route   *Route
	Carrier Carrier
	Dialed  bool           // it is the connection to a backend
	Client  netip.AddrPort // zero for a backend, and when the socket is already closed
	Why     End            // ByIdling, ByLimit, BySlowness or ByLogin
	Cause   error          // nil when Why says it all
}

// Causes for [Exceeds].
var (
	// ErrTooManyWaiting ends an emulated WebSocket or event stream to make room for another one.
	ErrTooManyWaiting = &wsproto.CloseError{Code: wsproto.CodePolicyViolation, Err: errors.New("too many waiting sessions")}
	// ErrTooMuchEarly ends a client of a proxy that has no backend connection yet.
	ErrTooMuchEarly = &wsproto.CloseError{Code: wsproto.CodeTooBig, Err: errors.New("too much early data")}
)

// Exceeds says that ch is closed next because of the limit that cause names.
func Exceeds(ch Channel, cause error) { ch.entry().Fails(cause) }

// defaultQueue is the engine's limit for the bytes queued on one connection.
const defaultQueue = 16 << 20

// fitQueue lets far, a connection to a backend, queue the largest message of a client of r. Most
// messages are streamed, but compressed and emulated ones are written whole.
func fitQueue(far Channel, r *Route) {
	limit := int(min(2*min(r.Options.Limits.MaxMessage, 1<<30), 1<<31-1))
	if t := far.Connection(); t != nil && limit > defaultQueue {
		t.SetLimit(limit)
	}
}

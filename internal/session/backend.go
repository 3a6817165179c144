package session

import (
	"errors"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A Dialed is a [Channel] that the gateway has opened to a backend.
type Dialed interface {
	Channel
	// Cause returns why the channel ended, and is valid once [Receiver].Closed is called. It is nil after a Close frame
	// or a close by the gateway, [io.EOF] after the orderly end of a raw stream, and otherwise the error.
	Cause() error
	// WasReached reports whether the backend accepted the connection, even if the handshake then failed.
	WasReached() bool
	// IsUnconfirmed reports whether the connection is closing, and the backend may not yet have processed all that it
	// was sent.
	IsUnconfirmed() bool
	// Rehome makes recv receive all further events of the connection. d and to are the options and the address for
	// future dials to the same backend. d is nil if the backend is no longer configured.
	Rehome(recv Receiver, d *Dialing, to DialInfo)
}

// Dialing holds the options for opening WebSockets to one backend. All loops share it, so the options must not change.
type Dialing struct {
	Host       string // Host is the value of the Host header.
	OwnHost    bool   // OwnHost sends Host even if the service forwards its clients' hosts to other backends.
	Target     string // Target is the path and query of the handshake request.
	Inactivity time.Duration
	Emulated   bool // Emulated selects a WebSocket that is emulated over HTTP requests.
	// If ConnectTimeout is set, these two replace the default timeouts for connecting and for the handshake response. A
	// ResponseTimeout of 0 then means no limit.
	ConnectTimeout, ResponseTimeout time.Duration
	// Redirected resolves the location to which the backend at the address from has redirected a handshake. It invokes
	// the callback then on the loop of w, with the next server to dial, or with a nil d if the location is unusable. If
	// Redirected is nil, no redirect is followed.
	Redirected func(w *Worker, from netip.AddrPort, location string, then func(to DialInfo, d *Dialing))
	// Withholds reports whether a header of a redirected handshake must not reach this server. It is nil if all may.
	Withholds func(name []byte) bool
	// CannotDeflate is set once the backend has failed to agree to independently compressed messages; see
	// [Dialing.PauseDeflate]. OnDeflatePause, if not nil, is then called with the reason.
	CannotDeflate  atomic.Bool
	OnDeflatePause func(reason string)
	// DefaultRequest caches the request of a handshake that has nothing of its client's. It is nil until the first one.
	DefaultRequest atomic.Pointer[RequestTemplate]
}

// PauseDeflate records that the backend had to be dialed again without an offer of compression. Resumption and handover
// need messages that can be decompressed by themselves, so a backend that keeps its context, or refuses only that offer
// with 400, gets a second handshake. It then gets no such offer until the next reload, which creates a new Dialing.
func (d *Dialing) PauseDeflate(reason string) {
	if !d.CannotDeflate.Swap(true) && d.OnDeflatePause != nil {
		d.OnDeflatePause(reason)
	}
}

// A RequestTemplate is an encoded handshake request without the value of its Sec-WebSocket-Key.
type RequestTemplate struct{ BeforeKey, AfterKey []byte }

// Location returns the target of the redirect r. It returns "" if r is no redirect, or if redirects are not followed.
func (d *Dialing) Location(r *http1.Response) string {
	if d.Redirected == nil || r.Status < 300 || r.Status > 399 {
		return ""
	}
	location, _ := r.Header("Location")
	return string(location)
}

// ErrRedirected ends a handshake that a backend has redirected to an unusable location.
var ErrRedirected = errors.New("redirected to where no WebSocket can be opened")

// BackendEntry returns the [Entry] for a new backend connection. Unlike a client, it is not on the worker's list of
// sessions.
func (w *Worker) BackendEntry() Entry { return Entry{Tally: w.tally(nil, Requests, true), index: -1} }

// RestoreBackendConn restores a backend connection from its snapshot, and delivers its events to recv. It returns nil
// if the connection was not inherited. d has the backend's current WebSocket options, and may be nil. to says how to
// dial further connections; its address comes from the snapshot.
func RestoreBackendConn(w *Worker, snapshot any, d *Dialing, to DialInfo, recv Receiver, p Passage) Dialed {
	k, ok := snapshot.(interface {
		RestoreBackendConn(*Worker, *Dialing, DialInfo, Receiver, Passage) Dialed
	})
	if !ok {
		return nil
	}
	return k.RestoreBackendConn(w, d, to, recv, p)
}

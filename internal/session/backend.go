package session

import (
	"errors"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A Dialed is a channel to a back end.
type Dialed interface {
	Channel
	// Cause says why the channel has ended, from [Receiver].Closed on: nil when
	// a Close frame said so or we ended it, [io.EOF] for the orderly end of a raw
	// stream, else what went wrong.
	Cause() error
	// WasReached reports whether the backend has accepted the connection of a handshake, whatever became of that.
	WasReached() bool
	// IsUnconfirmed reports whether the backend is closing, and may still be working on its messages.
	IsUnconfirmed() bool
	// Rehome gives the channel a new receiver. d and to are how WebSockets to its backend are opened from now on; d is nil
	// if the backend is not configured any more.
	Rehome(recv Receiver, d *Dialing, to DialInfo)
}

// Dialing is how to open WebSockets to one back end. It is shared, and
// its options are immutable.
type Dialing struct {
	Host       string // authority for the Host header
	Target     string // path and query
	Inactivity time.Duration
	Emulated   bool // by HTTP requests
	// A ConnectTimeout replaces the default timeouts. ResponseTimeout then bounds the handshake; 0 is unlimited.
	ConnectTimeout, ResponseTimeout time.Duration
	// Redirected finds where to go on when the back end names another location instead of shaking
	// hands. It calls then on the loop of w, with nil for nowhere. nil: no redirect is followed.
	Redirected func(w *Worker, location string, then func(to DialInfo, d *Dialing))

	FailedOffers failedOffers
}

// Location gives the location that an answer to a handshake leads to, "" when it leads nowhere or
// redirects are not followed.
func (d *Dialing) Location(r *http1.Response) string {
	if d.Redirected == nil || r.Status < 300 || r.Status > 399 {
		return ""
	}
	location, _ := r.Header("Location")
	return string(location)
}

var ErrRedirected = errors.New("redirected to where no WebSocket can be opened")

// BackendEntry is the entry of a connection to a back end, which is on no list.
func (w *Worker) BackendEntry() Entry { return Entry{Tally: w.tally(nil, Requests, true), index: -1} }

// ContinueDialed goes on with a connection to a back end that kept describes, for recv; nil when
// it is not there. d is how WebSockets to that back end are opened now, nil if they are not. to needs no address.
func ContinueDialed(w *Worker, kept any, d *Dialing, to DialInfo, recv Receiver, p Passage) Dialed {
	k, ok := kept.(interface {
		ContinueDialed(*Worker, *Dialing, DialInfo, Receiver, Passage) Dialed
	})
	if !ok {
		return nil
	}
	return k.ContinueDialed(w, d, to, recv, p)
}

package session

import (
	"errors"
	"hash/maphash"
	"strings"
	"sync/atomic"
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

// A backend may reject our offer of permessage-deflate with 400, or answer with parameters that we cannot use. It is then
// dialed again without the offer. If that succeeds, the offer was at fault, and the next clients are spared it.

const (
	// offerPause is how long a path gets no offer after it has failed one.
	offerPause = time.Minute
	// maxFailedOffers is the number of paths that are remembered for a backend.
	maxFailedOffers = 16
)

// failedOffers are the paths of one backend at which the offer has failed lately. Each path may be another WebSocket
// server. All loops use them.
type failedOffers [maxFailedOffers]atomic.Pointer[failedOffer]

type failedOffer struct {
	path  uint64 // its hash
	until time.Time
}

var pathSeed = maphash.MakeSeed()

func hashPath(target string) uint64 {
	path, _, _ := strings.Cut(target, "?")
	return maphash.String(pathSeed, path)
}

func (f *failedOffers) Add(target string, now time.Time) {
	path := hashPath(target)
	f[path%maxFailedOffers].Store(&failedOffer{path, now.Add(offerPause)})
}

func (f *failedOffers) Has(target string, now time.Time) bool {
	path := hashPath(target)
	failed := f[path%maxFailedOffers].Load()
	return failed != nil && failed.path == path && now.Before(failed.until)
}

package session

import (
	"hash/maphash"
	"strings"
	"sync/atomic"
	"time"
)

// A backend may answer our offer of permessage-deflate in two ways that make us dial again without it:
//
//   - It accepts the handshake, but insists on context takeover, as Tornado does. The wasted session may have used up
//     the client's one-time ticket, so offers are paused for the whole backend.
//   - It refuses the handshake with 400. A client can provoke that too, so offers are paused only for that path, and
//     only briefly.
//
// Each path may lead to a different WebSocket server. A backend that has recently agreed to compression therefore keeps
// it on its other paths. An unusable path is paused for longer than the backend, so that the next offer goes to another
// path.

const (
	unusableBackendPause = time.Hour
	unusablePathPause    = 24 * time.Hour
	refusedPathPause     = time.Minute
	// agreementTTL is how long after a successful compression offer a failure on one path pauses only that path, rather
	// than offers to the whole backend.
	agreementTTL = 24 * time.Hour
	// pathSlots is the maximum number of paths per backend for which compression offers can be paused.
	pathSlots = 16
)

// CompressionOffers records how one backend has answered offers of permessage-deflate. It is safe for any goroutine,
// and its zero value allows every offer. A nil pointer records nothing. Its methods take the target of a request, and
// ignore the query.
type CompressionOffers struct {
	// OnPause, if not nil, is called with the reason when compression offers are paused, at most once a minute.
	OnPause func(reason string)

	backendUntil atomic.Pointer[time.Time]
	lastReport   atomic.Pointer[time.Time] // lastReport is when a pause was last reported; nil before the first pause.
	paused       [pathSlots]atomic.Pointer[pausedPath]
	agreedAt     atomic.Pointer[time.Time]
}

type pausedPath struct {
	hash  uint64
	until time.Time
}

var pathSeed = maphash.MakeSeed()

func hashPath(target string) uint64 {
	path, _, _ := strings.Cut(target, "?")
	return maphash.String(pathSeed, path)
}

// Allows reports whether a handshake for target may offer compression.
func (o *CompressionOffers) Allows(target string, now time.Time) bool {
	return o == nil || o.lastReport.Load() == nil || !o.isPaused(hashPath(target), now)
}

func (o *CompressionOffers) isPaused(path uint64, now time.Time) bool {
	if p := o.paused[path%pathSlots].Load(); p != nil && p.hash == path && now.Before(p.until) {
		return true
	}
	until := o.backendUntil.Load()
	return until != nil && now.Before(*until)
}

// NoteAgreed records that the backend compresses as it was asked to, which ends a pause of the whole backend.
func (o *CompressionOffers) NoteAgreed(now time.Time) {
	if o == nil {
		return
	}
	if at := o.agreedAt.Load(); at == nil || now.Sub(*at) >= time.Minute { // all loops share these fields, so write rarely
		o.agreedAt.Store(new(now))
		o.backendUntil.Store(nil)
	}
}

// NoteUnusable records that the backend has accepted a handshake for target with compression that we cannot use.
func (o *CompressionOffers) NoteUnusable(target string, now time.Time) {
	if o == nil {
		return
	}
	if at := o.agreedAt.Load(); at == nil || now.Sub(*at) >= agreementTTL {
		o.backendUntil.Store(new(now.Add(unusableBackendPause)))
	}
	o.pause(hashPath(target), now, unusablePathPause, "it keeps its compression context, or sets other terms than were offered")
}

// NoteRefused records that the backend has refused a handshake for target because of the offer.
func (o *CompressionOffers) NoteRefused(target string, now time.Time) {
	if o == nil {
		return
	}
	o.pause(hashPath(target), now, refusedPathPause, "it answers the offer with 400")
}

func (o *CompressionOffers) pause(path uint64, now time.Time, d time.Duration, reason string) {
	o.paused[path%pathSlots].Store(&pausedPath{path, now.Add(d)})
	last := o.lastReport.Load()
	isReportDue := last == nil || now.Sub(*last) >= time.Minute
	if isReportDue && o.lastReport.CompareAndSwap(last, &now) && o.OnPause != nil {
		o.OnPause(reason)
	}
}

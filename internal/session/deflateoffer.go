package session

import (
	"hash/maphash"
	"strings"
	"sync/atomic"
	"time"
)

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

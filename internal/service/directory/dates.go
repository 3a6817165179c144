package directory

import (
	"net/http"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"
)

// Dates remembers which version of a file was served with each Last-Modified date, because a build may give new content
// the old date. Such a date no longer identifies the client's version (RFC 9110 §8.8.2.2). It is a fixed-size hash
// table, in which a newer file displaces an older one. The zero value is ready for use, and safe for any goroutine.
type Dates struct {
	// The upper half of a slot is a hash of the path and the date. The lower half is a hash of the version, or the
	// constant reused.
	slots [1 << 14]atomic.Uint64
}

const (
	versionBits = 1<<32 - 1
	reused      = 0 // reused marks a date that several versions have had. Version hashes are odd.
)

// record remembers the version f of a file in dir, and reports whether another version has had the same date. d may be
// nil.
func (d *Dates) record(dir string, f *file) (isReused bool) {
	if d == nil || f.modified == nil {
		return false
	}
	const spread = 0x9e3779b97f4a7c15 // Multiplying by it spreads a difference in the low bits to the high bits.
	key := (xxhash.Sum64String(dir)+uint64(f.mtime.Unix()))*spread ^ xxhash.Sum64String(f.name)
	slot := &d.slots[key%uint64(len(d.slots))]
	key &^= versionBits
	switch known, current := slot.Load(), key|xxhash.Sum64(f.tag)&versionBits|1; {
	case known == current:
		return false
	case known&^versionBits != key:
		slot.Store(current)
		return false
	}
	slot.Store(key | reused)
	return true
}

// isDateUnique reports whether the date of f stands for this version alone, as far as is known.
func (f *file) isDateUnique() bool { return f.modified != nil && !f.isDateReused }

// validatingDate returns the modification time, or zero if a client's copy with that date may be another version.
func (f *file) validatingDate() time.Time {
	if !f.isDateUnique() {
		return time.Time{}
	}
	return f.mtime
}

// isAfter reports whether the modification time of f is in the future, comparing whole seconds.
func (f *file) isAfter(now time.Time) bool { return f.mtime.Unix() > now.Unix() }

// lastModifiedAt returns Last-Modified, which is never later than the response (RFC 9110 §8.8.2.1).
func (f *file) lastModifiedAt(now time.Time) []byte {
	if f.isAfter(now) {
		return now.UTC().AppendFormat(nil, http.TimeFormat)
	}
	return f.modified
}

package directory

import (
	"os"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/cespare/xxhash/v2"

	"github.com/kzfast/kzfast/internal/service/download"
)

const (
	// maxCachedSize is the size in bytes of the largest file whose content is cached.
	maxCachedSize = 1 << 20
	// quiet is how long a file must have been unchanged before it is cached. It exceeds the timestamp granularity of
	// every file system, so any later change alters the file's timestamps.
	quiet = 2 * time.Second
	// maxAge is how long a cached file is served before it is read again, because writes through mmap may not update
	// its timestamps.
	maxAge = 10 * time.Second
)

// epoch is the origin for the ages of cache entries. time.Since reads only the monotonic clock, at half the cost of
// time.Now.
var epoch = time.Now()

// A cacheEntry is the cache entry for one request path, or for a compressed copy of a file.
type cacheEntry struct {
	*file
	handler     *Handler // handler is the handler that owns the entry. It is nil for a compressed copy.
	path        string   // path is the cache key: the request path as sent, and any accepted codings.
	trail       trail
	content     []byte       // content is nil for a large file.
	read        atomic.Int64 // read is when the content was last read or claimed for rereading, in nanoseconds since epoch.
	referenced  atomic.Bool  // The entry has been requested since the last eviction scan.
	refs        refCount
	baseListing // The names in the base directory. Only the fallback page's entry has them.

	copies     atomic.Int32               // copies counts the responses that were copied because there was no in-memory file for sendfile.
	descriptor atomic.Pointer[descriptor] // descriptor is nil for most entries.
}

// bytes estimates the memory that k uses.
func (k *cacheEntry) bytes() int64 {
	const fixed = 512
	n := len(k.content) + len(k.path) + fixed + len(k.refs.counts)*int(unsafe.Sizeof(paddedCount{}))
	for _, name := range k.names {
		n += len(name) + int(unsafe.Sizeof(name))
	}
	for _, s := range k.trail {
		n += len(s.place) + fixed/4
	}
	return int64(n)
}

// claimRefresh reports whether the entry is older than maxAge, so that the file must be read again. Only one caller
// gets true; the others keep using the entry.
func (k *cacheEntry) claimRefresh() bool {
	now, read := int64(time.Since(epoch)), k.read.Load()
	return time.Duration(now-read) > maxAge && k.read.CompareAndSwap(read, now)
}

// cacheFile caches the open file that f describes, provided that any later change to it can be detected. It stores the
// content, or only a descriptor if the file is large.
func (h *Handler) cacheFile(key string, f *file, opened *os.File) {
	m := h.memory
	if m == nil || f.isLarge() && !m.hasDescriptors() || !m.wants(h, key) || !m.isQuiet(f.version) {
		return
	}
	if known := m.find(h, []byte(key)); known != nil && known.isCurrent(f) {
		return
	}
	k := &cacheEntry{file: f, handler: h, path: key, trail: h.files.Trail(f.name)}
	if k.trail == nil || k.trail.end().state != f.version || !download.IsLocal(opened) {
		return
	}
	k.trail = k.trail.with(f.others...)
	if k.isFallback() {
		h.listBase(k)
	}
	k.read.Store(int64(time.Since(epoch)))
	ok := true
	if !f.isLarge() {
		k.content, ok = f.readAll(opened)
	}
	if ok && m.keeps.TryLock() { // If the lock is busy, a later request caches the file.
		defer m.keeps.Unlock()
		m.keep(k, opened)
	}
}

// isCurrent reports whether k is an up-to-date cache entry for the fallback page f. Many different paths lead to that
// page, and the check keeps each of their cache misses from replacing the entry.
func (k *cacheEntry) isCurrent(f *file) bool {
	return k.isFallback() && k.version == f.version && k.sum == f.sum && k.trail.holds() && time.Since(k.listedAt) < k.handler.memory.quiet
}

// readAll returns the content of opened, and whether it still matches the version that f describes.
func (f *file) readAll(opened *os.File) ([]byte, bool) {
	content := make([]byte, f.size)
	n, _ := opened.ReadAt(content, 0) // A short read is detected from n.
	now, err := stateIn(opened)
	return content, n == len(content) && err == nil && now == f.version && (!f.needsSum() || xxhash.Sum64(content) == f.sum)
}

// isQuiet reports whether the file has been unchanged for so long that any later change will alter its timestamps. It
// is false if m is nil.
func (m *Memory) isQuiet(s state) bool {
	return m != nil && time.Since(time.Unix(0, s.changed)) >= m.quiet
}

// isLarge reports whether the content of f is too large to cache.
func (f *file) isLarge() bool { return f.size > maxCachedSize }

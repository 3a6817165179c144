package directory

import (
	"os"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/cespare/xxhash/v2"

	"github.com/kzfast/kzfast/internal/download"
)

const (
	// maxKept is the size in bytes of the largest file whose content is kept in memory.
	maxKept = 1 << 20
	// quiet is how long a file has not changed when it is kept. It is longer than the steps in
	// which any file system tells the time of a change, so that every later one shows.
	quiet = 2 * time.Second
	// maxAge is how long a file is kept without being read again: what writes to it through a
	// mapping of its memory may not show in its times.
	maxAge = 10 * time.Second
)

// epoch lets ages read only the monotonic clock, at half the cost of time.Now.
var epoch = time.Now()

// A kept file is in memory, for requests with one path.
type kept struct {
	*file
	of          *Handler // nil for a compressed copy
	path        string   // as it was sent
	trail       trail
	content     []byte       // nil for a large file
	read        atomic.Int64 // when its content was read, or is about to be again, in nanoseconds since epoch
	asked       atomic.Bool  // for, since somebody looked for room
	users       users
	baseListing // of the fallback

	copies     atomic.Int32               // responses that were copied for want of a memory file
	descriptor atomic.Pointer[descriptor] // nil for most
}

// bytes is about what k takes.
func (k *kept) bytes() int64 {
	const fixed = 512
	n := len(k.content) + len(k.path) + fixed + len(k.users.counts)*int(unsafe.Sizeof(paddedCount{}))
	for _, name := range k.names {
		n += len(name) + int(unsafe.Sizeof(name))
	}
	for _, s := range k.trail {
		n += len(s.place) + fixed/4
	}
	return int64(n)
}

// ages reports whether it is time to read the file again. It tells one request only, while the
// others go on.
func (k *kept) ages() bool {
	now, read := int64(time.Since(epoch)), k.read.Load()
	return time.Duration(now-read) > maxAge && k.read.CompareAndSwap(read, now)
}

// keep puts opened, which f describes, into memory if any change to it will show: its content, or its descriptor if it
// is too large.
func (h *Handler) keep(key string, f *file, opened *os.File) {
	m := h.memory
	if m == nil || f.isLarge() && !m.hasDescriptors() || !m.wants(h, key) || !m.isQuiet(f.version) {
		return
	}
	if known := m.find(h, []byte(key)); known != nil && known.isCurrent(f) {
		return
	}
	k := &kept{file: f, of: h, path: key, trail: h.files.Trail(f.name)}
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
	if ok && m.keeps.TryLock() { // or else a later request tries again
		defer m.keeps.Unlock()
		m.keep(k, opened)
	}
}

// isCurrent reports whether keeping f again would gain nothing. Routes that only a goroutine can tell from files all end at
// the fallback, and must not each replace it.
func (k *kept) isCurrent(f *file) bool {
	return k.isFallback() && k.version == f.version && k.sum == f.sum && k.trail.holds() && time.Since(k.listedAt) < k.of.memory.quiet
}

// readAll returns the content of opened, and whether that is what f describes.
func (f *file) readAll(opened *os.File) ([]byte, bool) {
	content := make([]byte, f.size)
	n, _ := opened.ReadAt(content, 0) // n tells
	now, err := stateIn(opened)
	return content, n == len(content) && err == nil && now == f.version && (!f.needsSum() || xxhash.Sum64(content) == f.sum)
}

// isQuiet reports whether every later change will show in the state.
func (m *Memory) isQuiet(s state) bool {
	return m != nil && time.Since(time.Unix(0, s.changed)) >= m.quiet
}

// isLarge reports whether the content of f is too large for the memory.
func (f *file) isLarge() bool { return f.size > maxKept }

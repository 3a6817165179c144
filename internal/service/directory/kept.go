package directory

import (
	"io"
	"os"
	"slices"
	"sync/atomic"
	"time"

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
	of      *Handler
	path    string // as it was sent
	trail   trail
	content []byte       // nil for a large file
	read    atomic.Int64 // when its content was read, or is about to be again, in nanoseconds since epoch
	asked   atomic.Bool  // for, since somebody looked for room
	users   atomic.Int32 // the memory, and clients to whom it is being sent

	copies     atomic.Int32               // responses that were copied for want of a memory file
	descriptor atomic.Pointer[descriptor] // nil for most
}

// bytes is about what k takes.
func (k *kept) bytes() int64 {
	const fixed = 512
	n := len(k.content) + len(k.path) + fixed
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
func (h *Handler) keep(path string, f *file, name string, opened *os.File) {
	if h.memory == nil || f.isLarge() && !h.memory.hasDescriptors() || !h.memory.wants(h, path) {
		return
	}
	now := time.Now()
	k := &kept{file: f, of: h, path: path, trail: h.files.Trail(name)}
	if k.trail == nil {
		return
	}
	k.trail = append(slices.Clip(f.others), k.trail...)
	end := k.trail.end()
	if now.Sub(time.Unix(0, end.changed)) < h.memory.quiet || end.size != f.size || end.modified != f.mtime.UnixNano() || !download.IsLocal(opened) {
		return
	}
	if !f.isLarge() {
		k.content = make([]byte, f.size)
		if n, err := opened.ReadAt(k.content, 0); int64(n) < f.size || err != nil && err != io.EOF {
			return
		}
	}
	if now, ok := stateIn(opened); !ok || now != end.state {
		return
	}
	k.read.Store(int64(now.Sub(epoch)))
	h.memory.keep(k, opened)
}

// isLarge reports whether the content of f is too large for the memory.
func (f *file) isLarge() bool { return f.size > maxKept }

package directory

import (
	"encoding/binary"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/compression"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/loophttp"
)

// A popular file is compressed once, in the background; until then the server compresses each response. The compressed
// copy is cached under the version and checksum of the original, not under a path. It therefore cannot be stale, and
// serves every path that leads to the file.

// compressedShare limits the files that get a compressed copy to 1/compressedShare of the cache's size.
const compressedShare = 4

// compressions tracks the background jobs that make compressed copies.
type compressions struct {
	pending [256]atomic.Bool // pending marks the scheduled jobs, indexed by a hash of the cache key.
	running sync.Mutex       // running serializes the jobs. Requests never take it.
}

// A compressingRequest is a request that can tell which content coding the server would apply to its response.
type compressingRequest interface {
	ReplyCoding(fields []http1.Field, length int64) compression.Coding
}

// compressedCopy returns the cached copy of f in the coding that the client would get, and the response header adjusted
// to match. If there is no such copy, it returns nil and may schedule one.
func (h *Handler) compressedCopy(rc loophttp.RequestContext, f *file, head []http1.Field) (*cacheEntry, []http1.Field) {
	m := h.memory
	server, ok := rc.(compressingRequest)
	if !ok || !h.precompressed || f.size < compression.MinLength || f.size > maxSummed || !f.needsSum() || isStrong(f.tag) {
		return nil, head
	}
	coding := server.ReplyCoding(head, f.size)
	if coding == compression.Identity {
		return nil, head
	}
	key := append(make([]byte, 0, 40), byte(coding))
	for _, n := range [...]uint64{f.version.device, f.version.inode, uint64(f.version.changed), f.sum} {
		key = binary.LittleEndian.AppendUint64(key, n)
	}
	k := m.find(nil, key)
	if k == nil {
		h.scheduleCompression(f, coding, string(key))
		return nil, head
	}
	head = slices.DeleteFunc(head, func(f http1.Field) bool { return string(f.Name) == string(acceptRanges.Name) })
	return k, append(compression.AddVary(head), coding.Field())
}

func (h *Handler) scheduleCompression(f *file, coding compression.Coding, key string) {
	m := h.memory
	pending := &m.compressions.pending[maphash.String(m.seed, key)%uint64(len(m.compressions.pending))]
	if !pending.Load() && f.size <= m.budget()/compressedShare && m.isQuiet(f.version) && m.wants(nil, key) && !pending.Swap(true) {
		go h.compress(f, coding, key, pending)
	}
}

// compress makes and caches a compressed copy of f, in a goroutine. It sleeps for as long as it works, because it may
// share a core with an event loop.
func (h *Handler) compress(f *file, coding compression.Coding, key string, pending *atomic.Bool) {
	m := h.memory
	defer pending.Store(false)
	m.compressions.running.Lock()
	defer m.compressions.running.Unlock()
	opened, _, status := h.open(f.name)
	if status != 0 {
		return
	}
	content, ok := f.readAll(opened)
	_ = opened.Close() // The file was only read.
	if !ok {
		return
	}
	began := time.Now()
	m.cacheCopy(key, compression.Whole(coding, content, func() {
		time.Sleep(min(time.Since(began), maxRest))
		began = time.Now()
	}))
}

// maxRest caps the sleep after each compressed piece, whose measured time may include preemption.
const maxRest = 5 * time.Millisecond

// cacheCopy caches a compressed copy, replacing any entry with the same key.
func (m *Memory) cacheCopy(key string, content []byte) {
	m.keeps.Lock()
	defer m.keeps.Unlock()
	m.keep(&cacheEntry{file: &file{size: int64(len(content))}, path: key, content: content}, nil)
}

func (k *cacheEntry) isCopy() bool { return k.handler == nil }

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
	"github.com/kzfast/kzfast/internal/session/httpsite"
)

// A popular file is compressed once, in the background; until then the server compresses each response. The copy is in the
// [Memory] under the version and checksum of its original, not under a path. So it cannot be stale, and it serves every
// path that leads to that file.

// compressedShare is the part of the memory that the original of a compressed copy may be as large as.
const compressedShare = 4

// compressions are the copies that are being made.
type compressions struct {
	pending [256]atomic.Bool // by the hash of the key
	running sync.Mutex       // lets one run at a time; never taken for a request
}

// A compressingVisit tells the coding in which the server would send a response.
type compressingVisit interface {
	ReplyCoding(fields []http1.Field, length int64) compression.Coding
}

// compressedCopy returns the copy of f that v would get, and changes the head of the original to match. Without one it returns nil.
func (h *Handler) compressedCopy(v httpsite.Visit, f *file, head []http1.Field) (*kept, []http1.Field) {
	m := h.memory
	server, ok := v.(compressingVisit)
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

// compress is the goroutine that makes a copy. It rests for as long as it works, because it may share a core with a loop.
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
	_ = opened.Close() // it was only read
	if !ok {
		return
	}
	began := time.Now()
	m.keepCopy(key, compression.Whole(coding, content, func() {
		time.Sleep(min(time.Since(began), maxRest))
		began = time.Now()
	}))
}

// maxRest bounds the rest after a piece whose compression was preempted.
const maxRest = 5 * time.Millisecond

// keepCopy adds a compressed copy, in place of any with that key.
func (m *Memory) keepCopy(key string, content []byte) {
	m.keeps.Lock()
	defer m.keeps.Unlock()
	m.keep(&kept{file: &file{size: int64(len(content))}, path: key, content: content}, nil)
}

func (k *kept) isCopy() bool { return k.of == nil }

package directory

import (
	"hash/maphash"
	"math/rand/v2"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/memory"
)

// A Memory holds small files for the sites of a gateway, so that event loops answer without
// opening any. It never has more bytes than it was made for: what nobody asks for makes room.
// It is safe for any goroutine, and finding a file takes no lock.
type Memory struct {
	limit int64
	quiet time.Duration // see the constant
	seed  maphash.Seed
	sets  [sets]set
	seen  [places]atomic.Uint64 // hashes of paths that were asked for

	sums         [sets]atomic.Pointer[knownSum] // by inode
	readers      [maxLoops]*loopReader          // each belongs to its loop
	compressions compressions

	maxDescriptors int32
	descriptorLife time.Duration
	descriptors    atomic.Int32 // see descriptors.go
	inFiles        atomic.Int64 // the bytes of used that are in memory files

	used  atomic.Int64
	keeps sync.Mutex // guards hand, and that only one goroutine adds at a time
	hand  int        // the set where room is made next
}

const (
	sets = 1 << 10
	ways = 8
	// places is how many paths are remembered that are not kept.
	places = sets * ways
	// maxLoops is how many loops may read files themselves.
	maxLoops = 1 << 10
)

// A set has the files whose paths have one hash.
type set [ways]atomic.Pointer[cacheEntry]

// budgetShare is the part of the process's memory budget that files may take.
const budgetShare = 16

// NewMemory makes a memory for limit bytes, or less while the process has little.
func NewMemory(limit int64) *Memory {
	return &Memory{limit: limit, quiet: quiet, seed: maphash.MakeSeed(), maxDescriptors: descriptorLimit(), descriptorLife: maxAge}
}

// Used is the number of bytes that files take.
func (m *Memory) Used() int64 { return m.used.Load() }

func (m *Memory) set(path []byte) *set { return &m.sets[maphash.Bytes(m.seed, path)%sets] }

// find returns what h has kept for a path; nil for nothing.
func (m *Memory) find(h *Handler, path []byte) *cacheEntry {
	if m == nil {
		return nil
	}
	s := m.set(path)
	for i := range s {
		if k := s[i].Load(); k != nil && k.handler == h && k.path == string(path) {
			if !k.referenced.Load() {
				k.referenced.Store(true)
			}
			return k
		}
	}
	return nil
}

// wants reports whether a file is worth its memory: it was asked for before, not long ago.
func (m *Memory) wants(h *Handler, path string) bool {
	sum := maphash.String(m.seed, path)
	seen := &m.seen[sum%places]
	return seen.Load() == sum || seen.Swap(sum) == sum || m.find(h, []byte(path)) != nil || isLucky()
}

// isLucky admits a few files by chance. Two popular ones whose hashes share a place would otherwise displace each other for good.
func isLucky() bool { return rand.N(128) == 0 }

// keep adds k in place of what there was for its path. opened is its file, which the caller keeps. The caller has the lock.
func (m *Memory) keep(k *cacheEntry, opened *os.File) {
	path := []byte(k.path)
	if former := m.find(k.handler, path); former != nil {
		m.drop(former)
	}
	place := m.set(path).victim()
	m.clear(place)
	k.refs.counts = make([]paddedCount, min(1+len(k.content)/bytesPerCount, maxCounts, runtime.GOMAXPROCS(0)))
	if !m.makeRoom(k.bytes()) || k.content == nil && !m.share(k, opened) {
		return
	}
	m.used.Add(k.bytes())
	place.Store(k)
}

// victim returns an empty place, or else that of a file that nobody has asked for lately.
func (s *set) victim() *atomic.Pointer[cacheEntry] {
	for i := range s {
		if s[i].Load() == nil {
			return &s[i]
		}
	}
	for i := range s {
		if k := s[i].Load(); k == nil || !k.referenced.Swap(false) {
			return &s[i]
		}
	}
	return &s[0]
}

// budget is the most bytes that files may take now.
func (m *Memory) budget() int64 { return min(m.limit, memory.Share(budgetShare)) }

// makeRoom drops files until so many more bytes fit, and reports whether they do. The caller has the lock.
func (m *Memory) makeRoom(bytes int64) bool {
	limit := m.budget()
	for range 2 * sets { // by then each has been passed over once
		if m.used.Load()+bytes <= limit {
			break
		}
		m.sweep(&m.sets[m.hand])
		m.hand = (m.hand + 1) % sets
	}
	return m.used.Load()+bytes <= limit
}

// sweep drops what nobody has asked for since the last time.
func (m *Memory) sweep(s *set) {
	for i := range s {
		if k := s[i].Load(); k != nil && !k.referenced.Swap(false) {
			m.clear(&s[i])
		}
	}
}

// drop forgets k.
func (m *Memory) drop(k *cacheEntry) {
	s := m.set([]byte(k.path))
	for i := range s {
		if s[i].CompareAndSwap(k, nil) {
			m.retire(k)
		}
	}
}

func (m *Memory) clear(place *atomic.Pointer[cacheEntry]) {
	if k := place.Swap(nil); k != nil {
		m.retire(k)
	}
}

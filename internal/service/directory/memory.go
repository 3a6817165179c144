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

// A Memory caches small files for all directory services of a gateway, so that event loops can serve them without
// opening a file. It stays within its size limit by evicting files that have not been requested recently. It is safe
// for any goroutine, and lookups take no lock.
type Memory struct {
	limit int64
	quiet time.Duration // how long a file must be unchanged before it is cached
	seed  maphash.Seed
	sets  [sets]set
	seen  [places]atomic.Uint64 // hashes of recently requested paths

	sums         [sets]atomic.Pointer[knownSum] // cached checksums of files, indexed by inode
	readers      [maxLoops]*loopReader          // indexed by event loop; only that loop uses its reader
	compressions compressions

	maxDescriptors int32
	descriptorLife time.Duration
	descriptors    atomic.Int32 // the number of file descriptors held for sendfile
	inFiles        atomic.Int64 // the part of used that is in in-memory files for sendfile

	used  atomic.Int64
	keeps sync.Mutex // guards hand, and serializes insertions
	hand  int        // the index of the set at which eviction continues
}

const (
	sets = 1 << 10
	ways = 8
	// places is the number of slots for remembering requested paths, so that a file is cached on its second request.
	places = sets * ways
	// maxLoops is the maximum number of event loops that may read files directly from the page cache.
	maxLoops = 1 << 10
)

// A set is one bucket of the cache's hash table. It holds the entries whose paths hash to that bucket.
type set [ways]atomic.Pointer[cacheEntry]

// budgetShare limits the file cache to 1/budgetShare of the process's memory budget.
const budgetShare = 16

// NewMemory returns a file cache that holds at most limit bytes, or less if the process's memory budget is small.
func NewMemory(limit int64) *Memory {
	return &Memory{limit: limit, quiet: quiet, seed: maphash.MakeSeed(), maxDescriptors: descriptorLimit(), descriptorLife: maxAge}
}

// Used returns the number of bytes that the cached files occupy.
func (m *Memory) Used() int64 { return m.used.Load() }

func (m *Memory) set(path []byte) *set { return &m.sets[maphash.Bytes(m.seed, path)%sets] }

// find returns the cache entry of the handler h for path, or nil if there is none.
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

// wants records a request for path, and reports whether the file is worth caching because it was also requested
// recently.
func (m *Memory) wants(h *Handler, path string) bool {
	sum := maphash.String(m.seed, path)
	seen := &m.seen[sum%places]
	return seen.Load() == sum || seen.Swap(sum) == sum || m.find(h, []byte(path)) != nil || isLucky()
}

// isLucky admits one request in 128 to the cache at random. Otherwise two popular files that share a slot in
// Memory.seen could keep overwriting each other there, and neither would ever be cached.
func isLucky() bool { return rand.N(128) == 0 }

// keep adds k to the cache if there is room, replacing any entry for the same path. opened is the file of k, and the
// caller still owns it. The caller holds m.keeps.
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

// victim returns the slot for a new entry: an empty slot if there is one, and otherwise preferably the slot of a file
// that has not been requested recently.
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

// budget returns the current size limit of the cache, in bytes.
func (m *Memory) budget() int64 { return min(m.limit, memory.Share(budgetShare)) }

// makeRoom evicts files until the given number of additional bytes fits, and reports whether it does. The caller holds
// m.keeps.
func (m *Memory) makeRoom(bytes int64) bool {
	limit := m.budget()
	for range 2 * sets { // two rounds, since the first may only clear the referenced flags
		if m.used.Load()+bytes <= limit {
			break
		}
		m.sweep(&m.sets[m.hand])
		m.hand = (m.hand + 1) % sets
	}
	return m.used.Load()+bytes <= limit
}

// sweep evicts the entries of s that have not been requested since the previous sweep.
func (m *Memory) sweep(s *set) {
	for i := range s {
		if k := s[i].Load(); k != nil && !k.referenced.Swap(false) {
			m.clear(&s[i])
		}
	}
}

// drop evicts k from the cache.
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

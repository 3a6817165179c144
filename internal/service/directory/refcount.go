package directory

import (
	"sync/atomic"

	"golang.org/x/sys/cpu"
)

// refCount is the reference count of a cache entry: the number of clients to which it is being sent. Larger files have
// more counters, up to one per event loop, so that loops do not contend for a popular file.
type refCount struct {
	counts  []paddedCount
	dropped atomic.Bool // The entry has been evicted from the cache.
	freed   atomic.Bool
}

type paddedCount struct {
	atomic.Int32
	_ cpu.CacheLinePad
}

// A file has one counter for each bytesPerCount of its content, up to maxCounts.
const maxCounts, bytesPerCount = 64, 2 << 10

// ref takes a reference to k on the given loop. It reports false if k has been evicted.
func (m *Memory) ref(k *cacheEntry, loop int) bool {
	u := &k.refs
	if u.counts[loop%len(u.counts)].Add(1); u.dropped.Load() {
		m.unref(k, loop)
		return false
	}
	return true
}

// unref releases a reference that [Memory.ref] has taken on the same loop.
func (m *Memory) unref(k *cacheEntry, loop int) {
	u := &k.refs
	if u.counts[loop%len(u.counts)].Add(-1); u.dropped.Load() {
		m.freeIfUnused(k)
	}
}

// retire marks k as evicted. Its bytes count against the cache's size until the last reference is released.
func (m *Memory) retire(k *cacheEntry) {
	k.refs.dropped.Store(true)
	m.freeIfUnused(k)
}

func (m *Memory) freeIfUnused(k *cacheEntry) {
	for i := range k.refs.counts {
		if k.refs.counts[i].Load() > 0 {
			return
		}
	}
	if k.refs.freed.Swap(true) {
		return
	}
	m.used.Add(-k.bytes())
	if d := k.descriptor.Load(); d != nil {
		m.release(d)
	}
}

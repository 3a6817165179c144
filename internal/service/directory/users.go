package directory

import (
	"sync/atomic"

	"golang.org/x/sys/cpu"
)

// users counts the clients to which a kept file is being sent. Each loop has a counter of its own, as far as the size of the
// file justifies, so that loops do not contend for a popular one.
type users struct {
	counts  []paddedCount
	dropped atomic.Bool // from the memory
	freed   atomic.Bool
}

type paddedCount struct {
	atomic.Int32
	_ cpu.CacheLinePad
}

// A file has one counter for each bytesPerCount of its content, up to maxCounts.
const maxCounts, bytesPerCount = 64, 2 << 10

// join begins a use of k on a loop. It reports false if k has been dropped.
func (m *Memory) join(k *kept, loop int) bool {
	u := &k.users
	if u.counts[loop%len(u.counts)].Add(1); u.dropped.Load() {
		m.leave(k, loop)
		return false
	}
	return true
}

// leave ends that use.
func (m *Memory) leave(k *kept, loop int) {
	u := &k.users
	if u.counts[loop%len(u.counts)].Add(-1); u.dropped.Load() {
		m.freeIfUnused(k)
	}
}

// retire follows the removal of k from its set. Its bytes count until its last user has left.
func (m *Memory) retire(k *kept) {
	k.users.dropped.Store(true)
	m.freeIfUnused(k)
}

func (m *Memory) freeIfUnused(k *kept) {
	for i := range k.users.counts {
		if k.users.counts[i].Load() > 0 {
			return
		}
	}
	if k.users.freed.Swap(true) {
		return
	}
	m.used.Add(-k.bytes())
	if d := k.descriptor.Load(); d != nil {
		m.release(d)
	}
}

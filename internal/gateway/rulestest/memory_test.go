package rulestest

import (
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"testing"

	"github.com/kzfast/kzfast/internal/util/memory"
)

// memoryLimit leaves 100 MiB between a full member (80%) and one that accepts no connection at all (90%), which is far more
// than the tests allocate.
const memoryLimit = 1 << 30

// A ballast fills the memory of all gateways in the process. Its pages are never touched, so it takes only address space.
type ballast struct {
	once  sync.Once
	bytes strings.Builder // whose Grow does not clear the memory, unlike make
}

// limitMemory gives the gateways that t starts a GOMEMLIMIT. No other test may run beside t.
func limitMemory(t *testing.T) *ballast {
	b := new(ballast)
	t.Setenv("GOMEMLIMIT", "1GiB") // the runtime has read it long ago, but a gateway asks whether it is set
	before := debug.SetMemoryLimit(memoryLimit)
	t.Cleanup(func() {
		b.bytes.Reset()
		debug.SetMemoryLimit(before)
		runtime.GC()
	})
	return b
}

// fill returns when the members have noticed that they are full.
func (b *ballast) fill(members ...*member) {
	b.once.Do(func() {
		runtime.GC()
		runtime.GC() // the buffers that earlier tests left in pools survive one collection
		b.bytes.Grow(int(memoryLimit/100*86 - memory.ReadRuntime().Needed))
		runtime.GC() // only what has survived a collection counts
	})
	for _, m := range members {
		m.awaitLog("memory is full")
	}
}

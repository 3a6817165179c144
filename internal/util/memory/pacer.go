package memory

import (
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/tasks"
)

const (
	// A storm is stormHandshakes TLS handshakes within stormWindow. It is over after stormEnd without that rate.
	stormHandshakes = 64
	stormWindow     = 500 * time.Millisecond
	stormEnd        = 2 * time.Second

	// During a storm of TLS handshakes, garbage may grow to stormPercent of the live heap, but to no more than
	// stormGarbage bytes or a quarter of the room below the runtime's memory limit. A higher value is not worthwhile:
	// it saves about 1% of a handshake's time, and the runtime keeps its metadata for the peak heap, which at 400% is
	// 100 bytes per idle client.
	stormPercent = 200
	stormGarbage = 256 << 20
)

// A Pacer makes garbage collection less frequent during a storm of TLS handshakes, each of which leaves tens of
// kilobytes of garbage.
type Pacer struct {
	handshakes atomic.Uint64
	batches    chan struct{} // signaled once every stormHandshakes handshakes
	marking    markWatch

	mu          sync.Mutex
	suspensions int // number of active calls of [Pacer.Suspend]
	percent     int // the GOGC to restore when the last suspension ends
}

// Collector is the pacer of this process. It changes nothing unless [Pacer.Run] is called.
var Collector = newPacer()

func newPacer() *Pacer { return &Pacer{batches: make(chan struct{}, 1)} }

// CountHandshake records that a handshake begins. It does not block.
func (p *Pacer) CountHandshake() {
	if p.handshakes.Add(1)%stormHandshakes != 0 {
		return
	}
	tasks.Signal(p.batches)
}

// Run raises GOGC during storms until done is closed. After each it restores calmPercent, and returns the garbage
// to the system.
func (p *Pacer) Run(done <-chan struct{}, calmPercent int) {
	var last time.Time
	var over <-chan time.Time
	current := calmPercent
	for {
		select {
		case <-done:
			return
		case <-over:
			over, current = nil, calmPercent
			p.setPercent(calmPercent)
			debug.FreeOSMemory()
		case <-p.batches:
			if time.Since(last) < stormWindow {
				over = time.After(stormEnd)
				percent := max(stormGCPercent(readHeap()), calmPercent)
				if percent != current { // setting it stops the world
					current = percent
					p.setPercent(percent)
				}
			}
			last = time.Now()
		}
	}
}

// readHeap returns the bytes that GOGC refers to, which are the live heap and the stacks, and the room between the
// memory in use and the runtime's limit.
func readHeap() (live, room int64) {
	samples := [...]metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}, {Name: "/gc/gomemlimit:bytes"}}
	metrics.Read(samples[:])
	value := func(i int) int64 { return int64(samples[i].Value.Uint64()) }
	return value(0) + value(1), value(2) - ReadRuntime().Needed
}

// stormGCPercent returns GOGC for a storm, in steps of 50.
func stormGCPercent(live, room int64) int {
	const minHeap = 4 << 20 // the runtime paces a smaller heap as if it had this size
	percent := min(room/4, stormGarbage) * 100 / max(live, minHeap)
	return int(min(percent, stormPercent)) / 50 * 50
}

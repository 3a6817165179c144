package transport

import (
	"math/rand/v2"
	"testing"
	"time"
)

type conn struct {
	IdleEntry
	loop    int
	rig     *rig
	evicted bool
}

func (c *conn) Evict() {
	if c.loop != c.rig.running {
		panic("evicted on another loop")
	}
	c.evicted = true
	c.Discard()
}

// A rig runs the tasks of all loops in one goroutine.
type rig struct {
	*IdleBudget
	tasks   []func()
	running int
	now     time.Time
}

func newRig(loops, limit int) *rig {
	r := &rig{now: time.Now()}
	r.IdleBudget = NewIdleBudget(loops, func(loop int, task func()) bool {
		r.tasks = append(r.tasks, func() { r.running = loop; task() })
		return true
	}, func(int) int { return limit })
	return r
}

func (r *rig) add(c *conn) *conn {
	c.rig, r.now = r, r.now.Add(time.Millisecond)
	r.Add(c.loop, &c.IdleEntry, c, r.now)
	return c
}

func (r *rig) enforce() {
	for r.Enforce(); len(r.tasks) > 0; r.tasks = r.tasks[1:] {
		r.tasks[0]()
	}
}

func TestIdleLimitIsSharedByAnyNumberOfLoops(t *testing.T) {
	for _, limit := range []int{5, 200} {
		for _, loops := range []int{1, 2, 64, 128} {
			r := newRig(loops, limit)
			for _, busyLoops := range []int{1, loops, 1} {
				var conns []*conn
				for range 1000 {
					conns = append(conns, r.add(&conn{loop: rand.IntN(busyLoops)}))
				}
				rand.Shuffle(len(conns), func(i, j int) { conns[i], conns[j] = conns[j], conns[i] })
				for _, c := range conns {
					c.Remove()
					r.add(c)
				}
				r.enforce()
				for i, c := range conns {
					if c.evicted != (i < len(conns)-limit) || r.Len() != limit {
						t.Fatalf("%d of %d loops, limit %d: %d are left, and number %d is evicted: %v", busyLoops, loops, limit, r.Len(), i, c.evicted)
					}
				}
			}
		}
	}
}

func TestReuseWritesNoSharedCounter(t *testing.T) {
	r := newRig(2, 10)
	c := r.add(new(conn))
	allocations := testing.AllocsPerRun(100, func() {
		c.Remove()
		taken := r.peaks.Load()
		r.add(c)
		r.enforce()
		if returned := r.peaks.Load(); taken != 1 || returned != 1 {
			t.Fatalf("the counter was %d, then %d", taken, returned)
		}
	})
	if allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}

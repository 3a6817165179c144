//go:build linux

package kernel

import (
	"container/heap"
	"time"
)

// A clock fires the kernel's timers. Those that are due at the same instant fire in the order in which they were set, which
// keeps packets in order.
type clock struct {
	began  time.Time
	timers timerHeap
	serial uint64
	alarm  *time.Timer
	armed  time.Duration // when alarm rings; 0 if it is not set
}

// A timer calls a function once, on the clock's goroutine.
type timer struct {
	fire   func()
	due    time.Duration
	serial uint64
	place  int // in the heap, counted from 1; 0 while it is not set
}

func (t *timer) isSet() bool { return t.place > 0 }

func (c *clock) start() {
	c.began = time.Now().Add(-time.Nanosecond) // so that no instant is 0
	c.alarm = time.NewTimer(0)
	go func() {
		for range c.alarm.C {
			c.fireDue()
		}
	}()
}

func (c *clock) now() time.Duration { return time.Since(c.began) }

func (c *clock) after(d time.Duration, f func()) { c.set(&timer{fire: f}, d) }

// set makes t fire after d, also if it was set before.
func (c *clock) set(t *timer, d time.Duration) {
	c.serial++
	t.due, t.serial = c.now()+max(d, 0), c.serial
	if t.isSet() {
		heap.Fix(&c.timers, t.place-1)
	} else {
		heap.Push(&c.timers, t)
	}
	if c.armed == 0 || t.due < c.armed {
		c.armed = t.due
		c.alarm.Reset(d)
	}
}

func (c *clock) stop(t *timer) {
	if t.isSet() {
		heap.Remove(&c.timers, t.place-1)
	}
}

func (c *clock) fireDue() {
	now := c.now()
	for c.armed = now; len(c.timers) > 0 && c.timers[0].due <= now; {
		heap.Pop(&c.timers).(*timer).fire()
	}
	if c.armed = 0; len(c.timers) > 0 {
		c.armed = c.timers[0].due
		c.alarm.Reset(c.armed - now)
	}
}

type timerHeap []*timer

func (h timerHeap) Len() int { return len(h) }

func (h timerHeap) Less(i, j int) bool {
	return h[i].due < h[j].due || h[i].due == h[j].due && h[i].serial < h[j].serial
}

func (h timerHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].place, h[j].place = i+1, j+1
}

func (h *timerHeap) Push(x any) {
	t := x.(*timer)
	*h = append(*h, t)
	t.place = len(*h)
}

func (h *timerHeap) Pop() any {
	last := len(*h) - 1
	t := (*h)[last]
	(*h)[last], *h, t.place = nil, (*h)[:last], 0
	return t
}

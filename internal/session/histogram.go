package session

import (
	"sort"
	"time"
)

// LifetimeBounds are the upper bounds of [Lifetimes].
var LifetimeBounds = [...]time.Duration{
	time.Second, 10 * time.Second, time.Minute, 5 * time.Minute, 30 * time.Minute, time.Hour, 4 * time.Hour, 24 * time.Hour,
}

// Lifetimes are those of conversations by length.
type Lifetimes struct {
	Counts [len(LifetimeBounds) + 1]uint64
	Sum    time.Duration
}

func (l *Lifetimes) observe(t time.Duration) {
	l.Counts[sort.Search(len(LifetimeBounds), func(i int) bool { return t <= LifetimeBounds[i] })]++
	l.Sum += t
}

func (l *Lifetimes) add(m *Lifetimes) {
	addAll(l.Counts[:], m.Counts[:])
	l.Sum += m.Sum
}

// Codes count by a status or close code. The few that are in use have places of their
// own, and the last one, with code 0, has all others.
type Codes [20]struct {
	Code  int
	Count uint64
}

// Count adds n to a code.
func (c *Codes) Count(code int, n uint64) {
	last := len(c) - 1
	for i := range c[:last] {
		if c[i].Count == 0 {
			c[i].Code = code
		}
		if c[i].Code == code {
			c[i].Count += n
			return
		}
	}
	c[last].Count += n
}

func (c *Codes) add(d *Codes) {
	for _, k := range d {
		if k.Count > 0 {
			c.Count(k.Code, k.Count)
		}
	}
}

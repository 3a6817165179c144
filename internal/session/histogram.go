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

// place returns the index at which a code is counted, and assigns a free one to a new code.
func (c *Codes) place(code int) int {
	last := len(c) - 1
	for i := range c[:last] {
		if c[i].Count == 0 {
			c[i].Code = code
		}
		if c[i].Code == code {
			return i
		}
	}
	return last
}

// Count adds n to a code.
func (c *Codes) Count(code int, n uint64) { c[c.place(code)].Count += n }

func (c *Codes) add(d *Codes) {
	for _, k := range d {
		if k.Count > 0 {
			c.Count(k.Code, k.Count)
		}
	}
}

// firstOutage is the status at index 0 of [Counts.Outages].
const firstOutage = 500

// CountStatus counts a response.
func (c *Counts) CountStatus(status int) { c.addStatus(status, 1) }

func (c *Counts) addStatus(status int, n uint64) {
	k := &c.Statuses[c.Statuses.place(status)]
	if i := status - firstOutage; k.Code != status && i >= 0 && i < len(c.Outages) {
		c.Outages[i] += n
	} else {
		k.Count += n
	}
}

// AllStatuses yields each status that has occurred, with its count. Status 0 stands for those without a place.
func (c *Counts) AllStatuses(yield func(status int, n uint64) bool) {
	for _, k := range &c.Statuses {
		if k.Count > 0 && !yield(k.Code, k.Count) {
			return
		}
	}
	for i, n := range &c.Outages {
		if n > 0 && !yield(firstOutage+i, n) {
			return
		}
	}
}

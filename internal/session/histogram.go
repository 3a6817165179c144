package session

import (
	"slices"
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

// outageStatuses always get a place, since they may first occur long after all others.
var outageStatuses = []int{500, 502, 503, 504}

// CountStatus counts a response.
func (c *Counts) CountStatus(status int) { c.Statuses.Count(status, 1, outageStatuses...) }

// Count adds n to a code, and keeps a place free for each of the reserved codes.
func (c *Codes) Count(code int, n uint64, reserved ...int) {
	last := len(c) - 1
	for i := range c[:last] {
		if c[i].Count == 0 {
			if !slices.Contains(reserved, code) && last-i <= c.missing(reserved) {
				break
			}
			c[i].Code = code
		}
		if c[i].Code == code {
			c[i].Count += n
			return
		}
	}
	c[last].Count += n
}

// missing returns how many of codes have no place yet.
func (c *Codes) missing(codes []int) int {
	n := len(codes)
	for _, k := range c {
		if slices.Contains(codes, k.Code) {
			n--
		}
	}
	return n
}

func (c *Codes) add(d *Codes, reserved ...int) {
	for _, k := range d {
		if k.Count > 0 {
			c.Count(k.Code, k.Count, reserved...)
		}
	}
}

package main

import (
	"bytes"
	"cmp"
	"hash/maphash"
	"maps"
	"regexp"
	"slices"
	"sort"
	"time"
)

// A message is a received payload and its time of arrival.
type message struct {
	data []byte
	at   time.Time
}

// A comparison aligns the messages of two connections.
type comparison struct {
	a, b  []message // a and b are the two captures, without the ignored messages.
	from  int       // from is the index of the first message of a that b also has.
	to    int       // to is the index of the first mismatch after from, or of the end of either capture.
	shift int       // a[i] is aligned with b[i+shift].
	same  bool      // The feeds match.
	kinds int       // kinds counts the distinct messages in a.
}

// compare checks whether two captures of about the same period hold the same feed. Messages that one received before
// the other started, or after it ended, do not count as differences.
func compare(a, b []message, ignore *regexp.Regexp) comparison {
	seed := maphash.MakeSeed()
	a, x := hashMessages(a, ignore, seed)
	b, y := hashMessages(b, ignore, seed)
	best := comparison{a: a, b: b}
	for i, shift := range shifts(x, y) {
		c := comparison{a: a, b: b, shift: shift}
		c.run(x, y)
		if i == 0 || c.same || c.better(&best) {
			best = c
		}
		if best.same {
			break
		}
	}
	slices.Sort(x)
	best.kinds = len(slices.Compact(x))
	return best
}

// hashMessages drops the messages that ignore matches entirely, as kz:resume.ignore does, and hashes the others.
func hashMessages(all []message, ignore *regexp.Regexp, seed maphash.Seed) (kept []message, hashes []uint64) {
	for _, m := range all {
		rest := m.data
		if ignore != nil {
			rest = ignore.ReplaceAll(rest, nil)
			if len(rest) == 0 {
				continue
			}
		}
		kept, hashes = append(kept, m), append(hashes, maphash.Bytes(seed, rest))
	}
	return kept, hashes
}

// run finds the range of matching messages for c.shift, and sets from, to and same. x and y are the hashes of a and b.
func (c *comparison) run(x, y []uint64) {
	end := min(len(x), len(y)-c.shift)
	c.from = max(0, -c.shift)
	for c.from < end && x[c.from] != y[c.from+c.shift] {
		c.from++ // Skip a greeting or an initial snapshot.
	}
	for c.to = c.from; c.to < end && x[c.to] == y[c.to+c.shift]; {
		c.to++
	}
	c.same = c.to == end && c.to > c.from && 2*(c.to-c.from) >= min(len(x), len(y))
}

// better reports whether the alignment c shows a more useful first difference than d. It prefers more matching messages
// before the difference, up to 8, and then an earlier start.
func (c *comparison) better(d *comparison) bool {
	few, fewer := min(c.to-c.from, 8), min(d.to-d.from, 8)
	return few > fewer || few == fewer && c.from < d.from
}

// shifts returns the likely alignments, ordered by how many messages they match.
func shifts(x, y []uint64) []int {
	for _, width := range []int{8, 1} { // Try windows first, because single messages repeat too often.
		votes, indexes := map[int]int{}, map[uint64][]int{}
		for j, h := range windowHashes(y, width) {
			indexes[h] = append(indexes[h], j)
		}
		for i, h := range windowHashes(x, width) {
			p := indexes[h]
			near := sort.SearchInts(p, i)
			for _, j := range p[max(near-16, 0):min(near+16, len(p))] {
				votes[j-i]++
			}
		}
		list := slices.SortedFunc(maps.Keys(votes), func(s, t int) int {
			return cmp.Or(votes[t]-votes[s], max(s, -s)-max(t, -t), s-t)
		})
		if len(list) > 0 {
			return list[:min(len(list), 32)]
		}
	}
	return nil
}

// windowHashes returns the hash of each run of width consecutive messages.
func windowHashes(hashes []uint64, width int) []uint64 {
	var windowHashes []uint64
	for i := range len(hashes) - width + 1 {
		h := uint64(0)
		for _, one := range hashes[i : i+width] {
			h = h*0x9E3779B97F4A7C13 + one
		}
		windowHashes = append(windowHashes, h)
	}
	return windowHashes
}

// delays returns the median and the maximum delay between the two arrivals of a message.
func (c *comparison) delays() (median, longest time.Duration) {
	var all []time.Duration
	for i := c.from; i < c.to; i++ {
		all = append(all, c.b[i+c.shift].at.Sub(c.a[i].at).Abs())
	}
	slices.Sort(all)
	return quantile(all, 0.5), quantile(all, 1)
}

// sameBytes reports whether two captures hold the same bytes with different message boundaries.
func sameBytes(a, b []message) bool {
	x, y := joined(a), joined(b)
	const probe = 64
	if len(x) < 4*probe || len(y) < 4*probe {
		return false
	}
	middle := len(x) / 2
	at := bytes.Index(y, x[middle:min(middle+probe, len(x))])
	if at < 0 {
		return false
	}
	before := min(middle, at)
	x, y = x[middle-before:], y[at-before:]
	n := min(len(x), len(y))
	return 2*n > len(joined(a)) && bytes.Equal(x[:n], y[:n])
}

func joined(all []message) []byte {
	var b []byte
	for _, m := range all {
		b = append(b, m.data...)
	}
	return b
}

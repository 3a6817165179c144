// Package position gives the messages of a feed ids that are derived from their content and their time of arrival. Two
// members that receive the same feed can therefore resolve each other's ids without talking to each other.
//
//	... x  y  z  z  z  z  z
//	 ◀─────── ▲           ▲
//	  Before  anchor      the message: Since is 4
//
// An id names an anchor, the time at which the issuer received it, and the number of messages behind it. It also has a hash
// of the messages from before the anchor up to the message itself. There are two kinds of anchor:
//
//   - A message whose window, the last eight messages, has not occurred within the last 2*Skew. In a busy feed most messages
//     are such anchors. The hash begins at an anchor too, because the issuer may have joined in the middle of a run of equal
//     messages, so the first of them comes 4*Skew after the eighth message.
//   - A message that ends a silence of more than 2*Skew. It needs no history, so it serves quiet feeds and young members.
//
// The resolver takes the first message that it received no earlier than Skew before the id's time, with the same window
// unless the anchor ended a silence, and compares the hash. If both members receive the same messages in the same order, each
// within Skew of the other, clocks included, it finds the right message or none: an earlier candidate would have reached the
// issuer within 2*Skew before the anchor, which would then be no anchor. If their feeds differ, so does the hash.
package position

import (
	"regexp"
	"sort"
	"time"

	"github.com/cespare/xxhash/v2"
)

const (
	window = 8 // messages that a place is found by
	// afterSilence is the Before of an anchor that ends a silence. That of other anchors is at least window.
	afterSilence = 1
	// base of the rolling hashes is odd and 3 mod 8, so that its powers less one have few factors of two.
	base = 0x9E3779B97F4A7C13
	// found is the part of a window's hash that a name has. The hash of the rest is whole.
	found = ^uint64(1<<24 - 1)
)

// Options are the same for all receivers.
type Options struct {
	Skew   time.Duration  // at most between two receipts of one message, clocks included
	Ignore *regexp.Regexp // parts that differ by receiver; a message without a rest does not count. nil: none
}

// An ID names a message.
type ID struct {
	Window uint64 // hash of the last few messages up to the anchor
	At     int64  // when the giver got the anchor, in ms
	Before uint32 // messages up to the anchor that Check has
	Since  uint32 // and those behind it
	Check  uint64
}

// A place is a message that counts.
type place struct {
	number uint64 // of the message
	window uint64
	sum    uint64 // hash of all since the stream began
	at     int64
	anchor uint64 // the last one that has a name, by its count from 1; 0: none
	fresh  uint64 // the last one whose window was new
	before uint32 // see ID, of an anchor
}

// A Track follows what one receiver gets since it listens. It belongs to one goroutine at a time.
type Track struct {
	o      Options
	skew   int64
	places []place
	gone   uint64 // places before places[0]
	recent uint64 // the first within 2*Skew, by its count from 0

	messages uint64 // so far
	count    uint64 // of those that count
	hashes   [window]uint64
	window   uint64
	sum      uint64
	began    int64 // since when no message has been missed
	last     int64 // when the latest message came, or began
	full     int64 // when the first window was complete
	anchor   uint64
	fresh    uint64
	seen     [2]filter // of windows; they take turns
	turned   int64
}

// New begins to follow a stream whose first message has a number. now is in ms, as all times here.
func New(o Options, first uint64, now int64) *Track {
	t := &Track{o: o, skew: o.Skew.Milliseconds(), messages: first, began: now, last: now, turned: now}
	t.seen[0].renew(0)
	t.seen[1].renew(0)
	return t
}

// Add takes the next message.
func (t *Track) Add(message []byte, now int64) {
	if t.o.Ignore != nil {
		message = t.o.Ignore.ReplaceAll(message, nil)
	}
	if len(message) > 0 || t.o.Ignore == nil {
		t.add(xxhash.Sum64(message), now)
	}
	t.messages++
}

func (t *Track) add(h uint64, now int64) {
	slot := &t.hashes[t.count%window]
	t.window = t.window*base + h - *slot*power(window)
	*slot = h
	t.sum = t.sum*base + h
	t.count++
	t.places = append(t.places, place{number: t.messages, sum: t.sum, at: now})
	for t.at(t.recent).at < now-2*t.skew {
		t.recent++
	}
	p := &t.places[len(t.places)-1]
	if t.count >= window {
		t.anchorByWindow(p, now)
	}
	if now-t.last > 2*t.skew {
		t.anchor, p.before = t.count, afterSilence
	}
	p.fresh, p.anchor, t.last = t.fresh, t.anchor, now
}

// anchorByWindow makes p, the latest message, an anchor if its window is new.
func (t *Track) anchorByWindow(p *place, now int64) {
	if t.full == 0 {
		t.full = now
	}
	p.window = t.window & found
	if !t.isNew(p.window, now) {
		return
	}
	t.fresh = t.count
	if from := t.at(t.recent).fresh; from > 0 && now-t.full >= 4*t.skew {
		t.anchor, p.before = t.count, uint32(t.count-from+window)
	}
}

// at is the place with a count from 0.
func (t *Track) at(i uint64) *place { return &t.places[i-t.gone] }

// isNew reports whether a window has not been there for 2*Skew. It may say no where yes were right: an older anchor does
// no harm.
func (t *Track) isNew(w uint64, now int64) bool {
	if now-t.turned >= 2*t.skew {
		t.seen[0], t.seen[1] = t.seen[1], t.seen[0]
		t.seen[0].renew(t.seen[1].n)
		t.turned = now
	}
	w ^= w >> 29
	w *= base
	before := t.seen[1].has(w)
	return !t.seen[0].add(w) && !before
}

// Forget says that nobody asks for names of messages before number first any more.
func (t *Track) Forget(first uint64) {
	oldest := t.upTo(first)
	if oldest <= t.gone {
		return
	}
	// The name of the oldest message reaches back to what was there before it.
	till := t.at(oldest-1).at - 5*t.skew
	n := 0
	for uint64(n)+t.gone+1 < min(oldest, t.recent) && t.places[n].at < till {
		n++
	}
	t.places, t.gone = t.places[n:], t.gone+uint64(n)
}

// upTo is how many places there are up to a message.
func (t *Track) upTo(number uint64) uint64 {
	return t.gone + uint64(sort.Search(len(t.places), func(i int) bool { return t.places[i].number > number }))
}

// span is the hash of the n places up to number i, counted from 1.
func (t *Track) span(i uint64, n uint32) (h uint64, ok bool) {
	from := i - uint64(n)
	if uint64(n) > i || from < t.gone || from == t.gone && from > 0 {
		return 0, false
	}
	if h = t.at(i - 1).sum; from > 0 {
		h -= t.at(from-1).sum * power(uint64(n))
	}
	return h, true
}

// ID names a message, or the one before it if that does not count. ok is false when it has no name.
func (t *Track) ID(number uint64) (id ID, ok bool) {
	i := t.upTo(number)
	if i <= t.gone {
		return id, false
	}
	a := t.at(i - 1).anchor
	if a <= t.gone {
		return id, false
	}
	p := t.at(a - 1)
	id = ID{Window: p.window, At: p.at, Before: p.before, Since: uint32(i - a)}
	id.Check, ok = t.span(i, id.Before+id.Since)
	return id, ok
}

func power(n uint64) uint64 {
	p, b := uint64(1), uint64(base)
	for ; n > 0; n >>= 1 {
		if n&1 == 1 {
			p *= b
		}
		b *= b
	}
	return p
}

// A Verdict is what Find has found.
type Verdict uint8

// The verdicts.
const (
	Gap     Verdict = iota // the receiver was not there, has forgotten, or has heard something else
	Found                  // the place
	Waiting                // nothing, but it may still come
)

// Find gives the number of the message that another receiver has named.
func (t *Track) Find(id ID, now int64) (number uint64, v Verdict) {
	byWindow := id.Before != afterSilence
	if t.began > id.At-t.skew || byWindow && (t.full == 0 || t.full > id.At-t.skew) || t.gone > 0 && t.places[0].at > id.At-t.skew {
		return 0, Gap
	}
	i := sort.Search(len(t.places), func(i int) bool { return t.places[i].at >= id.At-t.skew })
	for ; i < len(t.places) && t.places[i].at <= id.At+t.skew; i++ {
		if byWindow && t.places[i].window != id.Window {
			continue
		}
		at := i + int(id.Since)
		if at >= len(t.places) {
			return 0, Waiting
		}
		if h, ok := t.span(t.gone+uint64(at)+1, id.Before+id.Since); !ok || h != id.Check {
			return 0, Gap
		}
		return t.places[at].number, Found
	}
	if now <= id.At+t.skew {
		return 0, Waiting
	}
	return 0, Gap
}

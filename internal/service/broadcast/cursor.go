package broadcast

import (
	"regexp"
	"sort"
	"time"

	"github.com/cespare/xxhash/v2"
)

// A [Track] gives the messages of a feed ids that are derived from their content and their time of arrival. Two
// members that receive the same feed can therefore resolve each other's ids without talking to each other.
//
//	... x  y  z  z  z  z  z
//	 ◀─────── ▲           ▲
//	  Before  anchor      the message: Since is 4
//
// An id names an anchor, the time at which the issuer received it, and the number of messages behind it. It also has a
// hash of the messages from before the anchor up to the message itself. There are two kinds of anchor:
//
//   - A message whose window, the last eight messages, has not occurred within the last 2*Skew. In a busy feed most messages
//     are such anchors. The hash begins at an anchor too, because the issuer may have joined in the middle of a run of equal
//     messages, so the first of them comes 4*Skew after the eighth message.
//   - A message that ends a silence of more than 2*Skew. It needs no history, so it serves quiet feeds and young members.
//
// The resolver takes the first message that it received no earlier than Skew before the id's time, with the same window
// unless the anchor ended a silence, and compares the hash. If both members receive the same messages in the same
// order, each within Skew of the other, clocks included, it finds the right message or none: an earlier candidate would
// have reached the issuer within 2*Skew before the anchor, which would then be no anchor. If their feeds differ, so
// does the hash.

const (
	window = 8 // messages hashed to locate an anchor
	// afterSilence is the Before of an anchor that ends a silence. Other anchors have a Before of at least window.
	afterSilence = 1
	// base is the multiplier of the rolling hashes. It is 3 modulo 8, so that base^n - 1 has few factors of two, which
	// keeps the 64-bit hashes from losing bits.
	base = 0x9E3779B97F4A7C13
	// windowMask selects the bits of a window's hash that an ID carries. Check is carried in full.
	windowMask = ^uint64(1<<24 - 1)
)

// CursorOptions configure how message IDs are derived. All members that receive a feed must use the same options, or
// they cannot resolve each other's IDs.
type CursorOptions struct {
	Skew time.Duration // maximum delay between two receivers of one message, including clock skew
	// Ignore matches the parts of a message that differ between receivers, and may be nil. A message that it matches
	// entirely is skipped.
	Ignore *regexp.Regexp
}

// A Cursor identifies a message.
type Cursor struct {
	Window uint64 // hash of the window that ends at the anchor
	At     int64  // when the issuer received the anchor, in Unix ms
	Before uint32 // how many messages up to and including the anchor are hashed into Check
	Since  uint32 // how many messages after the anchor are hashed into Check
	Check  uint64
}

// An entry records a message that was not skipped.
type entry struct {
	number uint64 // sequence number, which counts skipped messages too
	window uint64
	sum    uint64 // rolling hash of all entries so far
	at     int64
	anchor uint64 // 1-based index of the latest anchor; 0 if there is none
	fresh  uint64 // 1-based index of the latest entry whose window was new
	before uint32 // the value for Cursor.Before, if this entry is an anchor
}

// A Track indexes the messages that one receiver has seen. It is not safe for concurrent use.
type Track struct {
	o       CursorOptions
	skew    int64
	entries []entry
	dropped uint64 // entries dropped before entries[0]
	recent  uint64 // 0-based index of the first entry within the last 2*Skew

	messages uint64 // next sequence number
	count    uint64 // entries ever added
	hashes   [window]uint64
	window   uint64
	sum      uint64
	began    int64 // the time since which no message has been missed
	last     int64 // arrival of the latest message, or began
	full     int64 // when the first window was complete
	anchor   uint64
	fresh    uint64
	seen     [2]filter // recent windows: the current and the previous generation
	rotated  int64
}

// NewTrack returns a Track whose first message has the sequence number first. All times in this package are in Unix ms.
func NewTrack(o CursorOptions, first uint64, now int64) *Track {
	t := &Track{o: o, skew: o.Skew.Milliseconds(), messages: first, began: now, last: now, rotated: now}
	t.seen[0].reset(0)
	t.seen[1].reset(0)
	return t
}

// Add records the next message.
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
	t.entries = append(t.entries, entry{number: t.messages, sum: t.sum, at: now})
	for t.at(t.recent).at < now-2*t.skew {
		t.recent++
	}
	p := &t.entries[len(t.entries)-1]
	if t.count >= window {
		t.anchorByWindow(p, now)
	}
	if now-t.last > 2*t.skew {
		t.anchor, p.before = t.count, afterSilence
	}
	p.fresh, p.anchor, t.last = t.fresh, t.anchor, now
}

// anchorByWindow makes p, the latest message, an anchor if its window is new.
func (t *Track) anchorByWindow(p *entry, now int64) {
	if t.full == 0 {
		t.full = now
	}
	p.window = t.window & windowMask
	if !t.isNew(p.window, now) {
		return
	}
	t.fresh = t.count
	if from := t.at(t.recent).fresh; from > 0 && now-t.full >= 4*t.skew {
		t.anchor, p.before = t.count, uint32(t.count-from+window)
	}
}

// at returns the entry with the 0-based index i.
func (t *Track) at(i uint64) *entry { return &t.entries[i-t.dropped] }

// isNew reports whether a window has not occurred for 2*Skew. A false negative is harmless: an older anchor is used.
func (t *Track) isNew(w uint64, now int64) bool {
	if now-t.rotated >= 2*t.skew {
		t.seen[0], t.seen[1] = t.seen[1], t.seen[0]
		t.seen[0].reset(t.seen[1].n)
		t.rotated = now
	}
	w ^= w >> 29
	w *= base
	before := t.seen[1].has(w)
	return !t.seen[0].add(w) && !before
}

// Forget drops the entries that are only needed for the ids of messages before number first.
func (t *Track) Forget(first uint64) {
	oldest := t.upTo(first)
	if oldest <= t.dropped {
		return
	}
	// Keep some earlier entries too, because the ID of the oldest remaining message hashes the messages before it.
	cutoff := t.at(oldest-1).at - 5*t.skew
	n := 0
	for uint64(n)+t.dropped+1 < min(oldest, t.recent) && t.entries[n].at < cutoff {
		n++
	}
	t.entries, t.dropped = t.entries[n:], t.dropped+uint64(n)
}

// upTo returns the number of entries up to and including a message.
func (t *Track) upTo(number uint64) uint64 {
	return t.dropped + uint64(sort.Search(len(t.entries), func(i int) bool { return t.entries[i].number > number }))
}

// span returns the hash of the n entries that end at the 1-based index i.
func (t *Track) span(i uint64, n uint32) (h uint64, ok bool) {
	from := i - uint64(n)
	if uint64(n) > i || from < t.dropped || from == t.dropped && from > 0 {
		return 0, false
	}
	h = t.at(i - 1).sum
	if from > 0 {
		h -= t.at(from-1).sum * power(uint64(n))
	}
	return h, true
}

// ID returns the ID of the message with the given sequence number or, if CursorOptions.Ignore skipped that message, of
// the previous one. ok is false if the message has no ID.
func (t *Track) ID(number uint64) (id Cursor, ok bool) {
	i := t.upTo(number)
	if i <= t.dropped {
		return id, false
	}
	a := t.at(i - 1).anchor
	if a <= t.dropped {
		return id, false
	}
	p := t.at(a - 1)
	id = Cursor{Window: p.window, At: p.at, Before: p.before, Since: uint32(i - a)}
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

// A CursorVerdict is the result of Find.
type CursorVerdict uint8

// The results of [Track.Find].
const (
	Gap     CursorVerdict = iota // the receiver missed the message, has dropped it, or received a different feed
	Found                        // the message was found
	Waiting                      // the message may still arrive
)

// Find returns the sequence number of the message whose id another receiver issued.
func (t *Track) Find(id Cursor, now int64) (number uint64, v CursorVerdict) {
	byWindow := id.Before != afterSilence
	if t.began > id.At-t.skew || byWindow && (t.full == 0 || t.full > id.At-t.skew) || t.dropped > 0 && t.entries[0].at > id.At-t.skew {
		return 0, Gap
	}
	i := sort.Search(len(t.entries), func(i int) bool { return t.entries[i].at >= id.At-t.skew })
	for ; i < len(t.entries) && t.entries[i].at <= id.At+t.skew; i++ {
		if byWindow && t.entries[i].window != id.Window {
			continue
		}
		at := i + int(id.Since)
		if at >= len(t.entries) {
			return 0, Waiting
		}
		if h, ok := t.span(t.dropped+uint64(at)+1, id.Before+id.Since); !ok || h != id.Check {
			return 0, Gap
		}
		return t.entries[at].number, Found
	}
	if now <= id.At+t.skew {
		return 0, Waiting
	}
	return 0, Gap
}

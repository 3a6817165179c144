package broadcast

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"hash/fnv"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

// Resume lets a client that reconnects, to this member or another, receive the messages it missed. Members need no
// coordination for that: they receive the same feed, and position ids are derived from its content.
type Resume struct {
	Bytes  int            // size of the replay buffer; 0 disables resuming
	Skew   time.Duration  // maximum delay between members
	Ignore *regexp.Regexp // parts of messages that differ between members; may be nil
}

// A feedIndex assigns and resolves the position ids of a feed. It is safe for any goroutine.
type feedIndex struct {
	o        Resume
	token    string // the random token by which clients recognize position markers
	restored bool   // token was restored from a snapshot

	// mu guards the fields below. It is held while a burst is posted to the loops, so that all see the same order.
	mu        sync.Mutex
	track     *Track
	next      uint64    // sequence number of the next message
	retained  []span    // the bursts in the replay buffer
	size      int       // their total size in bytes
	began     int64     // the time, in Unix ms, since which no message was evicted; 0 once one was
	downSince time.Time // when the backend disconnected; zero while it is connected
	text      []byte    // scratch buffer for a burst's ids
	ends      []int     // end offset of each id in text

	// old holds the bursts restored by a reload until the service starts, so that the loops share one copy.
	old map[burstKey]*session.Shared
}

// A span describes a burst in the replay buffer.
type span struct {
	first uint64
	size  int
}

// A burstKey identifies a burst in the feed.
type burstKey struct {
	first uint64
	gap   bool // distinguishes a gap, which has no messages, from the next burst
}

func newFeedIndex(o Resume) *feedIndex {
	token := make([]byte, 8)
	_, _ = rand.Read(token)
	r := &feedIndex{o: o, token: hex.EncodeToString(token)}
	r.restart()
	return r
}

// restart starts a new track at the next message and the current time.
func (r *feedIndex) restart() {
	now := time.Now().UnixMilli()
	r.startTrack(r.next, now)
	if len(r.retained) == 0 {
		r.began = now
	}
}

// startTrack starts a new track at message first. at is in Unix ms.
func (r *feedIndex) startTrack(first uint64, at int64) {
	r.track = NewTrack(CursorOptions{Skew: r.o.Skew, Ignore: r.o.Ignore}, first, at)
}

// assignIDs sets the positions of the messages in m. The caller holds mu.
func (r *feedIndex) assignIDs(m *session.Shared, now time.Time) {
	p := &session.Positions{First: r.next, At: now.UnixMilli(), IDs: make([]string, max(len(m.Messages), 1)), Token: r.token}
	m.Positions, p.IDs[0] = p, session.NoPosition
	r.text, r.ends = r.text[:0], r.ends[:0]
	for i := range m.Messages {
		r.track.Add(m.Messages[i].Payload, p.At)
		r.text = r.appendID(r.text, r.next)
		r.ends = append(r.ends, len(r.text))
		r.next++
	}
	text, from := string(r.text), 0 // one allocation for all ids
	for i, end := range r.ends {
		p.IDs[i], from = text[from:end], end
	}
	r.retain(m)
}

// retain records m, and evicts the oldest bursts beyond the size of the replay buffer.
func (r *feedIndex) retain(m *session.Shared) {
	r.retained = append(r.retained, span{m.Positions.First, m.Len()})
	for r.size += m.Len(); r.size > r.o.Bytes && len(r.retained) > 1; r.retained = r.retained[1:] {
		r.size, r.began = r.size-r.retained[0].size, 0
		r.track.Forget(r.retained[1].first)
	}
}

// appendID appends the id of a message. The caller holds mu.
func (r *feedIndex) appendID(dst []byte, number uint64) []byte {
	id, ok := r.track.ID(number)
	if !ok {
		return append(dst, session.NoPosition...)
	}
	return id.Append(dst)
}

// idOf returns the id of a message.
func (r *feedIndex) idOf(number uint64) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return string(r.appendID(nil, number))
}

// A cursor is the position that a reconnecting client sends.
type cursor struct {
	id    Cursor
	name  string
	count int    // messages received after id
	hash  uint32 // hash of those messages
}

// parseCursor parses "ID" or "ID.COUNT.HASH".
func parseCursor(since []byte, now int64) (c cursor, ok bool) {
	name, more, hasCount := strings.Cut(string(since), ".")
	c.name = name
	c.id, ok = ParseCursor([]byte(name), now)
	if !ok || !hasCount {
		return c, ok
	}
	count, hash, _ := strings.Cut(more, ".")
	n, err := strconv.ParseUint(count, 10, 31)
	h, hashErr := strconv.ParseUint(hash, 16, 32)
	c.count, c.hash = int(n), uint32(h)
	return c, err == nil && hashErr == nil
}

// find returns the sequence number of the last message that the client received. read returns a buffered payload.
func (r *feedIndex) find(c *cursor, now int64, read func(number uint64) ([]byte, bool)) (number uint64, v CursorVerdict) {
	r.mu.Lock()
	defer r.mu.Unlock()
	number, v = r.track.Find(c.id, now)
	if v != Found || c.count == 0 {
		return number, v
	}
	h := fnv.New32a()
	for i := range uint64(c.count) {
		p, ok := read(number + 1 + i)
		if !ok {
			if now <= c.id.At+2*r.o.Skew.Milliseconds() {
				return 0, Waiting
			}
			return 0, Gap
		}
		n := len(p)
		_, _ = h.Write([]byte{byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n)})
		_, _ = h.Write(p)
	}
	if h.Sum32() != c.hash {
		return 0, Gap
	}
	return number + uint64(c.count), Found
}

// String is the inverse of parseCursor.
func (c *cursor) String() string { return fmt.Sprintf("%s.%d.%08x", c.name, c.count, c.hash) }

// snapshot saves r for the new process; the bursts are saved separately. r may be nil.
func (r *feedIndex) snapshot(k *KeptService) {
	if r != nil {
		k.Word, k.Next, k.Began = r.token, r.next, r.began
	}
}

// restore continues the old process's numbering, and rebuilds the track from the buffered bursts. r may be nil.
func (r *feedIndex) restore(k *KeptService, bursts []*session.Shared) {
	if r == nil || k.Word == "" {
		return
	}
	r.token, r.next, r.began = k.Word, k.Next, k.Began
	r.restored = true
	if len(bursts) == 0 || bursts[0].Positions == nil { // no bursts yet, or saved by a release without ids
		r.startTrack(r.next, cmp.Or(k.Began, time.Now().UnixMilli()))
		return
	}
	for i, m := range bursts {
		if m.Positions.Gap {
			r.startTrack(m.Positions.First, m.Positions.At)
		} else if i == 0 {
			r.startTrack(m.Positions.First, cmp.Or(k.Began, m.Positions.At))
		}
		for i := range m.Messages {
			r.track.Add(m.Messages[i].Payload, m.Positions.At)
		}
		r.retain(m)
	}
}

// restoreBurst restores a burst, which the old process saved once for each loop. r may be nil.
func (r *feedIndex) restoreBurst(k *session.KeptShared) *session.Shared {
	if r == nil || k.Names == "" {
		return k.Continue()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	at := burstKey{k.First, k.Gap}
	m := r.old[at]
	if m == nil {
		if r.old == nil {
			r.old = map[burstKey]*session.Shared{}
		}
		m = k.Continue()
		r.old[at] = m
	}
	return m
}

// start frees r.old, the bursts restored from a snapshot, once every loop has taken its references. r may be nil.
func (r *feedIndex) start() {
	if r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.old = nil
	}
}

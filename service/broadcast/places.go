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

	"github.com/kzfast/kzfast/internal/position"
	"github.com/kzfast/kzfast/session"
)

// Resume has clients that come back, to this member or another one, get what they have missed. Members need not speak with
// each other for that: they hear the same, and a place has its name by that.
type Resume struct {
	Bytes  int            // of the latest messages that are kept; 0: none
	Skew   time.Duration  // how far members may be apart
	Ignore *regexp.Regexp // parts of messages that differ by member; nil: none
}

// A register names the places of a feed. It is safe for any goroutine.
type register struct {
	o    Resume
	word string // see session.Places

	// mu guards what follows. It is held while a burst is handed to the loops, so that all get them in one order.
	mu    sync.Mutex
	track *position.Track
	next  uint64    // number of the next message
	kept  []span    // bursts that are kept
	size  int       // of their messages
	began int64     // in ms: the kept bursts are all that came since then; 0 once one is forgotten
	lost  time.Time // when the back end was lost; zero while it is there
	text  []byte    // of the names that are made
	ends  []int     // of each of them in text

	// old has the bursts of the old process until the service starts, for each loop to have the same.
	old map[spot]*session.Shared
}

// A span is a burst that is kept.
type span struct {
	first uint64
	size  int
}

// A spot is where a burst stands in the feed.
type spot struct {
	first uint64
	gap   bool // it has no messages, and the burst behind it begins there too
}

func newRegister(o Resume) *register {
	word := make([]byte, 8)
	_, _ = rand.Read(word)
	r := &register{o: o, word: hex.EncodeToString(word)}
	r.restart()
	return r
}

// restart begins a track at the next message, as of now.
func (r *register) restart() {
	now := time.Now().UnixMilli()
	r.follow(r.next, now)
	if len(r.kept) == 0 {
		r.began = now
	}
}

// follow begins a track with a message. at is in ms.
func (r *register) follow(first uint64, at int64) {
	r.track = position.New(position.Options{Skew: r.o.Skew, Ignore: r.o.Ignore}, first, at)
}

// name gives the places behind the messages of m. Held lock: mu.
func (r *register) name(m *session.Shared, now time.Time) {
	p := &session.Places{First: r.next, At: now.UnixMilli(), Names: make([]string, max(len(m.Messages), 1)), Word: r.word}
	m.Places, p.Names[0] = p, session.NoPlace
	r.text, r.ends = r.text[:0], r.ends[:0]
	for i := range m.Messages {
		r.track.Add(m.Messages[i].Payload, p.At)
		r.text = r.appendName(r.text, r.next)
		r.ends = append(r.ends, len(r.text))
		r.next++
	}
	text, from := string(r.text), 0 // the memory of all names
	for i, end := range r.ends {
		p.Names[i], from = text[from:end], end
	}
	r.keeps(m)
}

// keeps has the names of the oldest messages forgotten when there are too many.
func (r *register) keeps(m *session.Shared) {
	r.kept = append(r.kept, span{m.Places.First, m.Len()})
	for r.size += m.Len(); r.size > r.o.Bytes && len(r.kept) > 1; r.kept = r.kept[1:] {
		r.size, r.began = r.size-r.kept[0].size, 0
		r.track.Forget(r.kept[1].first)
	}
}

// appendName appends the name of a message. Held lock: mu.
func (r *register) appendName(dst []byte, number uint64) []byte {
	id, ok := r.track.ID(number)
	if !ok {
		return append(dst, session.NoPlace...)
	}
	return id.Append(dst)
}

// nameOf is the name of a message.
func (r *register) nameOf(number uint64) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return string(r.appendName(nil, number))
}

// A claim is what a client that comes back says of its place.
type claim struct {
	id    position.ID
	name  string
	count int    // of messages behind it
	hash  uint32 // of those
}

// claimOf reads "NAME" or "NAME.COUNT.HASH".
func claimOf(since []byte, now int64) (c claim, ok bool) {
	name, more, counts := strings.Cut(string(since), ".")
	c.name = name
	if c.id, ok = position.Parse([]byte(name), now); !ok || !counts {
		return c, ok
	}
	count, hash, _ := strings.Cut(more, ".")
	n, err := strconv.ParseUint(count, 10, 31)
	h, wrong := strconv.ParseUint(hash, 16, 32)
	c.count, c.hash = int(n), uint32(h)
	return c, err == nil && wrong == nil
}

// find gives the number of the last message that a client has had. read gives the payload of a message that is kept.
func (r *register) find(c *claim, now int64, read func(number uint64) ([]byte, bool)) (number uint64, v position.Verdict) {
	r.mu.Lock()
	defer r.mu.Unlock()
	number, v = r.track.Find(c.id, now)
	if v != position.Found || c.count == 0 {
		return number, v
	}
	h := fnv.New32a()
	for i := range uint64(c.count) {
		p, ok := read(number + 1 + i)
		if !ok {
			if now <= c.id.At+2*r.o.Skew.Milliseconds() {
				return 0, position.Waiting
			}
			return 0, position.Gap
		}
		n := len(p)
		_, _ = h.Write([]byte{byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n)})
		_, _ = h.Write(p)
	}
	if h.Sum32() != c.hash {
		return 0, position.Gap
	}
	return number + uint64(c.count), position.Found
}

// String is what claimOf reads.
func (c *claim) String() string { return fmt.Sprintf("%s.%d.%08x", c.name, c.count, c.hash) }

// keep describes r for the new process, which gets the bursts as well. r may be nil.
func (r *register) keep(k *KeptService) {
	if r != nil {
		k.Word, k.Next, k.Began = r.word, r.next, r.began
	}
}

// resume goes on with the names of the old process, and learns the feed again from what was kept of it. r may be nil.
func (r *register) resume(k *KeptService, bursts []*session.Shared) {
	if r == nil || k.Word == "" {
		return
	}
	r.word, r.next, r.began = k.Word, k.Next, k.Began
	if len(bursts) == 0 || bursts[0].Places == nil { // none so far, or from before messages had names
		r.follow(r.next, cmp.Or(k.Began, time.Now().UnixMilli()))
		return
	}
	for i, m := range bursts {
		if m.Places.Gap {
			r.follow(m.Places.First, m.Places.At)
		} else if i == 0 {
			r.follow(m.Places.First, cmp.Or(k.Began, m.Places.At))
		}
		for i := range m.Messages {
			r.track.Add(m.Messages[i].Payload, m.Places.At)
		}
		r.keeps(m)
	}
}

// resumed is a burst of the old process, which described it once for each loop. r may be nil.
func (r *register) resumed(k *session.KeptShared) *session.Shared {
	if r == nil || k.Names == "" {
		return k.Continue()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	at := spot{k.First, k.Gap}
	m := r.old[at]
	if m == nil {
		if r.old == nil {
			r.old = map[spot]*session.Shared{}
		}
		m = k.Continue()
		r.old[at] = m
	}
	return m
}

// start says that all loops have their bursts. r may be nil.
func (r *register) start() {
	if r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.old = nil
	}
}

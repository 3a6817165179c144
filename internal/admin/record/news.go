package record

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

const (
	maxReaders   = 256     // streams that there may be
	maxNewsBytes = 8 << 10 // of what another member tells; longer ones are left out
)

// News are the events and refusals that all members told lately, numbered by this one, and the streams
// that tell operators of them.
type News struct {
	journal *Journal // of this member

	mu      sync.Mutex // taken before that of the journal
	life    string     // stands in the ids that clients see, and tells them from those of another process
	last    uint64
	ring    ring[newsItem]
	readers map[*Reader]struct{}
	closed  bool

	ownEvents, ownRefusals uint64 // that are in the ring
}

// A newsItem is an event or a refusal of any member.
type newsItem struct {
	event   *api.Event
	refusal *api.Refusal
}

// A Reader is a stream that is open.
type Reader struct {
	Messages chan []byte // closed when the reader is too slow, or the gateway ends
	after    uint64      // the last number it was told
}

// NewNews goes on with what a reload has kept.
func NewNews(j *Journal, k *KeptNews) *News {
	n := &News{journal: j, life: strconv.FormatInt(time.Now().UnixNano(), 36), readers: make(map[*Reader]struct{})}
	if k.Life != "" {
		n.life, n.last, n.ownEvents, n.ownRefusals = k.Life, k.Last, k.OwnEvents, k.OwnRefusals
	}
	for _, t := range k.Items[max(len(k.Items)-kept, 0):] {
		n.ring.add(newsItem{t.Event, t.Refusal})
	}
	return n
}

// Hear takes what another member told, unless it is longer than what may be kept for long.
func (n *News) Hear(events []api.Event, refusals []api.Refusal) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, e := range events {
		if !Long(e) {
			n.add(newsItem{event: &e})
		}
	}
	for _, r := range refusals {
		if !Long(r) {
			n.add(newsItem{refusal: &r})
		}
	}
}

// Long tells whether v takes more than may be kept of what another member tells.
func Long(v any) bool {
	text, _ := json.Marshal(v)
	return len(text) > maxNewsBytes
}

// add adds a piece of news, unless another member has told the same. The caller holds mu.
func (n *News) add(t newsItem) {
	for back := 0; t.event != nil && back < min(recent, len(n.ring.list)); back++ {
		if o := n.ring.last(back).event; o != nil && t.event.Repeats(o) {
			return
		}
	}
	n.last++
	n.ring.add(t)
}

// addOwn takes what is new in this member's journal. The caller holds mu.
func (n *News) addOwn() {
	for _, e := range n.journal.Events(n.ownEvents) {
		n.add(newsItem{event: &e})
		n.ownEvents = e.Seq
	}
	for _, r := range n.journal.RefusedSince(n.ownRefusals) {
		n.add(newsItem{refusal: &r})
		n.ownRefusals = r.Seq
	}
}

// Subscribe begins a stream behind the event with that id. Its first message, with the overview of the
// cluster in JSON, is there at once. It gives nil when too many streams are open.
func (n *News) Subscribe(id string, overview []byte) *Reader {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.readers) >= maxReaders || n.closed {
		return nil
	}
	n.addOwn()
	r := &Reader{Messages: make(chan []byte, 3), after: n.position(id)}
	r.Messages <- n.message(overview, r.after)
	r.after = n.last
	n.readers[r] = struct{}{}
	return r
}

// position reads the number in an id of the stream. One of another process, and none at
// all, mean that the client wants to hear of what comes from now on.
func (n *News) position(id string) uint64 {
	var at uint64
	if _, err := fmt.Sscanf(id, n.life+"-%d", &at); err != nil || at > n.last {
		return n.last
	}
	return at
}

// Unsubscribe ends a stream.
func (n *News) Unsubscribe(r *Reader) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.drop(r)
}

// Readers is how many streams are open.
func (n *News) Readers() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.readers)
}

// Close ends all streams, and there will be no others.
func (n *News) Close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closed = true
	for r := range n.readers {
		n.drop(r)
	}
}

func (n *News) drop(r *Reader) {
	if _, there := n.readers[r]; there {
		delete(n.readers, r)
		close(r.Messages)
	}
}

// Publish sends the overview to all, with the news that each does not have. It waits for
// none.
func (n *News) Publish(overview []byte) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.addOwn()
	texts := make(map[uint64][]byte) // nearly all have the same
	for r := range n.readers {
		text := texts[r.after]
		if text == nil {
			text = n.message(overview, r.after)
			texts[r.after] = text
		}
		r.after = n.last
		select {
		case r.Messages <- text:
		default:
			n.drop(r)
		}
	}
}

// message is the overview and the news behind number after as server-sent events.
func (n *News) message(overview []byte, after uint64) []byte {
	var events []*api.Event
	var refusals []*api.Refusal
	for _, t := range n.ring.newest(n.last - after) {
		if t.event != nil {
			events = append(events, t.event)
		} else {
			refusals = append(refusals, t.refusal)
		}
	}
	var b bytes.Buffer
	if len(events) > 0 {
		n.write(&b, "events", events)
	}
	if len(refusals) > 0 {
		n.write(&b, "refusals", refusals)
	}
	n.write(&b, "cluster", json.RawMessage(overview))
	return b.Bytes()
}

func (n *News) write(b *bytes.Buffer, kind string, v any) {
	text, _ := json.Marshal(v)
	fmt.Fprintf(b, "id: %s-%d\nevent: %s\ndata: %s\n\n", n.life, n.last, kind, text)
}

// KeptNews are the latest events and refusals of all members, with the numbers that pages know.
type KeptNews struct {
	Life                   string
	Last                   uint64
	Items                  []KeptNewsItem
	OwnEvents, OwnRefusals uint64
}

// A KeptNewsItem has one of both.
type KeptNewsItem struct {
	Event   *api.Event
	Refusal *api.Refusal
}

// Keep describes n for the time after a reload.
func (n *News) Keep() KeptNews {
	n.mu.Lock()
	defer n.mu.Unlock()
	k := KeptNews{Life: n.life, Last: n.last, OwnEvents: n.ownEvents, OwnRefusals: n.ownRefusals}
	for _, t := range n.ring.newest(kept) {
		k.Items = append(k.Items, KeptNewsItem{t.event, t.refusal})
	}
	return k
}

// Merge puts the events of several members in order, oldest first. What several tell of the cluster is
// there once.
func Merge(events []api.Event) []api.Event {
	slices.SortFunc(events, func(a, b api.Event) int {
		return cmp.Or(a.At.Compare(b.At), strings.Compare(a.Member, b.Member), cmp.Compare(a.Seq, b.Seq))
	})
	told := events[:0]
	for _, e := range events {
		if !slices.ContainsFunc(told[max(0, len(told)-recent):], func(o api.Event) bool { return e.Repeats(&o) }) {
			told = append(told, e)
		}
	}
	return told
}

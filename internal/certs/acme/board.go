package acme

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A challenge is open while an authority may ask for it.
type challenge struct {
	Host string `json:"host"`
	Key  string `json:"key"`  // the answer, TOKEN.THUMBPRINT (RFC 8555 §8.1); not secret
	Turn uint64 `json:"turn"` // decides between those of one host
}

// before orders the challenges of one host. A TLS handshake names the host alone, so
// that only the first can be answered.
func (c challenge) before(d challenge) int {
	return cmp.Or(cmp.Compare(c.Turn, d.Turn), cmp.Compare(c.Key, d.Key))
}

// A state is what a member tells the others.
type state struct {
	Open    []challenge `json:"open,omitempty"`    // its own
	Answers []string    `json:"answers,omitempty"` // the keys that it would answer with, one for each host

	Revision string `json:"revision,omitempty"` // changes with its certificates; empty if it shares none
	Unheard  bool   `json:"unheard,omitempty"`  // see [Unheard]
}

// Bounds of another member's state.
const (
	maxStateBytes = 64 << 10
	maxHost       = 253
	maxKey        = 512
)

// A board holds the open challenges of all members. A member that opens one waits until
// every other says that it would give this answer. They say so of one challenge per host
// at a time, so that members which want a certificate for the same host take turns.
type board struct {
	changed func()

	mu     sync.Mutex
	own    []challenge
	others map[string]state // by member
	told   []byte           // our state
	moved  chan struct{}    // closed and replaced with each change

	revision string // of our replica; guarded by mu

	now atomic.Pointer[answers] // nil: nothing is open
}

// answers are immutable.
type answers struct {
	byPath map[string][]byte // of HTTP-01
	byHost map[string]string // keys of TLS-ALPN-01
}

func newBoard(changed func()) *board {
	b := &board{changed: changed, others: make(map[string]state), moved: make(chan struct{})}
	b.update()
	return b
}

// patience is how long a member waits for its turn, and for members that do not say
// that they know its challenge. Then it tries its luck.
const patience = time.Minute

func (b *board) open(ctx context.Context, host, key string) error {
	c := challenge{Host: strings.ToLower(host), Key: key}
	b.change(func() {
		for _, d := range b.all() {
			if d.Host == c.Host {
				c.Turn = max(c.Turn, d.Turn+1)
			}
		}
		b.own = append(b.own, c)
	})
	late := time.NewTimer(patience)
	defer late.Stop()
	for {
		agreed, moved := b.agreed(c)
		if agreed {
			return nil
		}
		select {
		case <-moved:
		case <-late.C:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (b *board) close(key string) {
	b.change(func() { b.own = slices.DeleteFunc(b.own, func(c challenge) bool { return c.Key == key }) })
}

// hear takes over the state of another member; an empty one is that of a member
// without automatic certificates, which nobody waits for.
func (b *board) hear(member string, text []byte) error {
	if len(text) == 0 {
		b.forget(member)
		return nil
	}
	var s state
	if len(text) > maxStateBytes {
		return fmt.Errorf("%d bytes, limit %d", len(text), maxStateBytes)
	}
	if err := json.Unmarshal(text, &s); err != nil {
		return err
	}
	if len(s.Open) > maxIssuing || slices.ContainsFunc(s.Open, func(c challenge) bool {
		return len(c.Host) > maxHost || len(c.Key) > maxKey
	}) {
		return errors.New("too many or too long challenges")
	}
	b.change(func() { b.others[member] = s })
	return nil
}

func (b *board) forget(member string) {
	b.change(func() { delete(b.others, member) })
}

func (b *board) change(do func()) {
	b.mu.Lock()
	do()
	news := b.update()
	b.mu.Unlock()
	if news && b.changed != nil {
		b.changed()
	}
}

// all lists the open challenges. b.mu is held.
func (b *board) all() []challenge {
	list := slices.Clone(b.own)
	for _, s := range b.others {
		list = append(list, s.Open...)
	}
	return list
}

// update makes the answers anew and reports whether there is something to tell. b.mu
// is held.
func (b *board) update() (news bool) {
	s := state{Open: b.own, Revision: b.revision}
	var now *answers
	if open := b.all(); len(open) > 0 {
		slices.SortFunc(open, challenge.before)
		now = &answers{make(map[string][]byte), make(map[string]string)}
		for _, c := range open {
			token, _, _ := strings.Cut(c.Key, ".")
			now.byPath[httpPath+token] = []byte(c.Key)
			if now.byHost[c.Host] == "" {
				now.byHost[c.Host] = c.Key
				s.Answers = append(s.Answers, c.Key)
			}
		}
	}
	b.now.Store(now)
	close(b.moved)
	b.moved = make(chan struct{})
	text, _ := json.Marshal(s) // of strings and numbers
	news = !bytes.Equal(text, b.told)
	b.told = text
	return news
}

// agreed reports whether all members would answer with c, and what is closed when that
// may have changed.
func (b *board) agreed(c challenge) (bool, <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := b.now.Load().byHost[c.Host] == c.Key
	for _, s := range b.others {
		all = all && slices.Contains(s.Answers, c.Key)
	}
	return all, b.moved
}

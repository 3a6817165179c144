//go:build linux

package harness

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"time"
)

// A Crowd is many visitors of one fleet and the ledger of what they saw.
type Crowd struct {
	t       *testing.T
	f       *Fleet
	doors   []string
	All     []*visitor
	stop    chan struct{}
	running sync.WaitGroup

	mu     sync.Mutex
	ledger ledger
}

// A ledger is the history of a crowd, each list in the order of time.
type ledger struct {
	Redirects []Redirect
	Entered   []entry   // first echo of each connection
	Ends      []ending  // of each connection
	Failed    []failure // attempts that led nowhere
	Wrong     []error   // echoes that were not the message
}

type Redirect struct {
	Asked, Answered time.Time
	To              *Member
}

type entry struct {
	At      time.Time
	visitor int
	member  *Member
}

type ending struct {
	at      time.Time
	Visitor int
	Member  *Member
	Err     error
}

type failure struct {
	At  time.Time
	Err error
}

// NewCrowd lets n visitors in and waits until each has had an echo. They come
// in waves, for the storm is not what the test is about.
func NewCrowd(t *testing.T, f *Fleet, n int) *Crowd {
	t.Helper()
	c := &Crowd{t: t, f: f, doors: f.Doors(), stop: make(chan struct{})}
	t.Cleanup(c.end)
	for i := range n {
		v := &visitor{c: c, n: i, dial: From(f.Network, i)}
		c.All = append(c.All, v)
		c.running.Add(1)
		go v.run()
		if i%100 == 99 {
			c.Settle(Patience, "wave of visitors")
		}
	}
	c.Settle(Patience, "visitors")
	return c
}

// Settle waits until every visitor is connected and has heard its echoes.
func (c *Crowd) Settle(within time.Duration, what string) {
	c.t.Helper()
	if !Holds(within, func() bool { return c.unsettled() == 0 }) {
		c.mu.Lock()
		defer c.mu.Unlock()
		last := c.ledger.Failed[max(0, len(c.ledger.Failed)-3):]
		c.t.Fatalf("%d of %d %s without their echo after %v; last failures %v", c.unsettled(), len(c.All), what, within, last)
	}
}

func (c *Crowd) unsettled() int {
	n := 0
	for _, v := range c.All {
		if !v.settled() {
			n++
		}
	}
	return n
}

// Speak lets every connected visitor send one message.
func (c *Crowd) Speak() {
	for _, v := range c.All {
		_ = v.speak()
	}
}

// By counts the connected visitors of each member.
func (c *Crowd) By() map[*Member]int {
	n := make(map[*Member]int)
	for _, v := range c.All {
		v.mu.Lock()
		if v.member != nil {
			n[v.member]++
		}
		v.mu.Unlock()
	}
	return n
}

func (c *Crowd) note(fn func(l *ledger)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.over() {
		fn(&c.ledger)
	}
}

// Since gives what happened after a moment.
func (c *Crowd) Since(t time.Time) ledger {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.ledger
	return ledger{
		Redirects: after(l.Redirects, func(r Redirect) bool { return r.Answered.After(t) }),
		Entered:   after(l.Entered, func(e entry) bool { return e.At.After(t) }),
		Ends:      after(l.Ends, func(e ending) bool { return e.at.After(t) }),
		Failed:    after(l.Failed, func(f failure) bool { return f.At.After(t) }),
		Wrong:     slices.Clone(l.Wrong),
	}
}

func after[T any](list []T, late func(T) bool) []T {
	var out []T
	for _, x := range list {
		if late(x) {
			out = append(out, x)
		}
	}
	return out
}

// Lost are the failures in which a client was sent to a member in vain.
func (l ledger) Lost() []failure {
	return after(l.Failed, func(f failure) bool {
		var e *lostRedirect
		return errors.As(f.Err, &e)
	})
}

func (c *Crowd) over() bool {
	select {
	case <-c.stop:
		return true
	default:
		return false
	}
}

func (c *Crowd) pause(d time.Duration) {
	select {
	case <-time.After(d):
	case <-c.stop:
	}
}

// end sends everybody home and waits for them.
func (c *Crowd) end() {
	close(c.stop)
	for _, v := range c.All {
		v.hangUp()
	}
	c.running.Wait()
	for _, err := range c.ledger.Wrong {
		c.t.Error(err)
	}
}

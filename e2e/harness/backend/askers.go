//go:build linux

package backend

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// Askers are clients that ask numbered questions by the clock, whether the last was answered or not. Servers that
// count them (counter/main.go) answer. A client whose connection ends comes back.
type Askers struct {
	T     *testing.T
	front string // address of the proxy
	pace  time.Duration
	List  []*asker

	asking, hearing sync.WaitGroup
	ask, hear       context.Context // until nobody asks, or hears, any more
	quiet, leave    func()

	mu      sync.Mutex
	since   time.Time // a silence counts from here on
	noticed Noticed
}

// Noticed is what became of connections and answers.
type Noticed struct {
	Closed    int           // connections
	Missing   int           // answers
	Doubled   int           // answers that came twice or late
	Forgotten int           // answers with a number of messages or a client that is wrong
	Silence   time.Duration // the longest from a question to its answer
}

func (n *Noticed) Add(o Noticed) {
	n.Closed += o.Closed
	n.Missing += o.Missing
	n.Doubled += o.Doubled
	n.Forgotten += o.Forgotten
	n.Silence = max(n.Silence, o.Silence)
}

func (n Noticed) String() string {
	return fmt.Sprintf("%d closed; answers: %d missing, %d doubled, %d with a wrong count, the slowest after %.3f s",
		n.Closed, n.Missing, n.Doubled, n.Forgotten, n.Silence.Seconds())
}

// An asker is one client.
type asker struct {
	number int

	mu    sync.Mutex
	conn  *harness.WSConn // nil while it has none
	asked []time.Time     // of question 1 and those after it
	heard int             // number of the latest answered question
	at    string          // address of the server that answered it
}

// NewAskers lets n clients in.
func NewAskers(t *testing.T, front string, n int, pace time.Duration) *Askers {
	t.Helper()
	a := &Askers{T: t, front: front, pace: pace}
	a.ask, a.quiet = context.WithCancel(t.Context())
	a.hear, a.leave = context.WithCancel(t.Context())
	t.Cleanup(a.End)
	slots := make(chan struct{}, 64) // fewer than wait in any backlog
	var entering sync.WaitGroup
	for i := range n {
		c := &asker{number: i}
		a.List = append(a.List, c)
		slots <- struct{}{}
		entering.Go(func() {
			defer func() { <-slots }()
			var err error
			if c.conn, err = a.open(); err != nil {
				t.Errorf("client %d: %v", i, err)
			}
		})
	}
	entering.Wait()
	if t.Failed() {
		t.FailNow()
	}
	for i, c := range a.List {
		a.hearing.Go(func() { a.hears(c) })
		a.asking.Go(func() { a.asks(c, pace*time.Duration(i)/time.Duration(n)) })
	}
	a.Answered()
	a.Look()
	return a
}

func (a *Askers) open() (*harness.WSConn, error) {
	return harness.Open(harness.Plain, a.front, "ws://"+a.front+"/count")
}

// End lets all clients leave.
func (a *Askers) End() {
	a.quiet()
	a.asking.Wait()
	a.leave()
	for _, c := range a.List {
		c.mu.Lock()
		if c.conn != nil {
			c.conn.Close()
		}
		c.mu.Unlock()
	}
	a.hearing.Wait()
}

// asks is a client that talks.
func (a *Askers) asks(c *asker, first time.Duration) {
	next := time.NewTimer(first)
	defer next.Stop()
	for {
		select {
		case <-next.C:
			next.Reset(a.pace)
		case <-a.ask.Done():
			return
		}
		c.mu.Lock()
		conn := c.conn
		if conn != nil {
			c.asked = append(c.asked, time.Now())
		}
		question := fmt.Appendf(nil, "%d %d", c.number, len(c.asked))
		c.mu.Unlock()
		if conn != nil {
			_ = conn.Send(harness.OpText, question) // a failure shows when the connection is read
		}
	}
}

// hears is a client that listens.
func (a *Askers) hears(c *asker) {
	for conn := c.conn; conn != nil; {
		answer, err := conn.Next()
		if err == nil {
			err = a.judge(c, string(answer))
		}
		if err != nil {
			conn.Close()
			conn = a.again(c)
		}
	}
}

// judge notes what an answer tells.
func (a *Askers) judge(c *asker, answer string) error {
	var number, n, total int
	var at string
	if _, err := fmt.Sscanf(answer, "%d %d %d %s", &number, &n, &total, &at); err != nil {
		return fmt.Errorf("%q: %w", answer, err)
	}
	c.mu.Lock()
	asked, before := c.asked[n-1], c.heard
	c.heard, c.at = max(n, before), at
	c.mu.Unlock()

	a.mu.Lock()
	defer a.mu.Unlock()
	if n <= before {
		a.noticed.Doubled++
	} else {
		a.noticed.Missing += n - before - 1
	}
	if number != c.number || total != n {
		a.noticed.Forgotten++
	}
	if asked.Before(a.since) {
		asked = a.since
	}
	a.noticed.Silence = max(a.noticed.Silence, time.Since(asked))
	return nil
}

// again notes that a client has lost its connection, and answers the next one. There is none when all leave.
func (a *Askers) again(c *asker) *harness.WSConn {
	c.mu.Lock()
	missing := len(c.asked) - c.heard
	c.conn, c.heard = nil, len(c.asked)
	c.mu.Unlock()
	if a.hear.Err() != nil {
		return nil
	}
	a.mu.Lock()
	a.noticed.Closed++
	a.noticed.Missing += missing
	a.mu.Unlock()
	for a.hear.Err() == nil {
		if conn, err := a.open(); err == nil {
			c.mu.Lock()
			c.conn = conn
			c.mu.Unlock()
			if a.hear.Err() != nil {
				conn.Close()
			}
			return conn
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-a.hear.Done():
		}
	}
	return nil
}

// Answered waits until each client has the answer to a question that it had yet to ask.
func (a *Askers) Answered() {
	a.T.Helper()
	now := make([]int, len(a.List))
	for i, c := range a.List {
		now[i], _ = c.progress()
	}
	for i, c := range a.List {
		harness.Eventually(a.T, harness.Patience, func() bool { _, heard := c.progress(); return heard > now[i] }, "client %d has no answer", i)
	}
}

// Settle has the clients ask no more, and waits for the answers that are under way.
func (a *Askers) Settle() {
	a.T.Helper()
	a.quiet()
	a.asking.Wait()
	for i, c := range a.List {
		harness.Eventually(a.T, harness.Patience, func() bool { asked, heard := c.progress(); return asked == heard }, "client %d has no answer to its last question", i)
	}
}

// progress is how many questions the client has asked, and which was answered last.
func (c *asker) progress() (asked, heard int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.asked), c.heard
}

// Look answers what the clients have noticed since it was last called.
func (a *Askers) Look() Noticed {
	a.mu.Lock()
	defer a.mu.Unlock()
	n := a.noticed
	a.noticed, a.since = Noticed{}, time.Now()
	return n
}

// places is how many clients each server has.
func (a *Askers) places() map[string]int {
	n := make(map[string]int)
	for _, c := range a.List {
		c.mu.Lock()
		n[c.at]++
		c.mu.Unlock()
	}
	return n
}

// Questions is how many all clients have asked.
func (a *Askers) Questions() (n int) {
	for _, c := range a.List {
		asked, _ := c.progress()
		n += asked
	}
	return n
}

//go:build linux

package perimeter

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// ServedSoon is how long a new client may wait on a busy machine when something has died: less than socks.timeout, and
// than any timeout of TCP. The drill holds it to what is promised.
const ServedSoon = 8 * time.Second

// A Caller is a WebSocket client that has reached an office.
type Caller struct {
	*harness.WSConn
	Inner string // name of the gateway that serves it
}

// Call has a client come to a URI at an address, and ask who is there.
func (d *DMZ) Call(addr, uri string) (*Caller, error) {
	c, err := harness.Open(d.Dial, addr, uri)
	if err != nil {
		return nil, err
	}
	var name []byte
	if err = c.Send(harness.OpText, []byte(WhoIsThere)); err == nil {
		_ = c.SetReadDeadline(harness.Deadline())
		name, err = c.Next()
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return &Caller{c, string(name)}, nil
}

// CallOnce does so at the service of an outer gateway, and hangs up.
func (d *DMZ) CallOnce(outer *harness.Member) (inner string, err error) {
	c, err := d.Call(outer.Addr(), outer.URI())
	if err != nil {
		return "", fmt.Errorf("%s: %w", outer.Name, err)
	}
	c.Close()
	return c.Inner, nil
}

// CallBalancer has a client try the addresses of the balancer from the nth on, as one that has them from DNS, and follow
// the redirect of the first that answers.
func (d *DMZ) CallBalancer(n int) error {
	var errs []error
	for i, doors := 0, d.Doors(); i < len(doors); i++ {
		r, err := harness.Ask(d.Dial, doors[(n+i)%len(doors)], d.URI())
		if err != nil {
			errs = append(errs, err)
			continue
		}
		to := d.ByURI(r.Location())
		if to == nil {
			return &harness.Refusal{URI: d.URI(), Status: r.Status}
		}
		_, err = d.CallOnce(to)
		return err
	}
	return errors.Join(errs...)
}

// Succeeds waits until try has no error.
func Succeeds(t *testing.T, what string, try func() error) {
	t.Helper()
	var err error
	if !harness.Holds(harness.Patience, func() bool { err = try(); return err == nil }) {
		t.Fatalf("%s: not within %v: %v", what, harness.Patience, err)
	}
}

// Joined waits until the clients of an outer gateway have reached each of these inner ones.
func (d *DMZ) Joined(outer *harness.Member, inner ...*harness.Member) {
	d.T.Helper()
	seen := make(map[string]bool)
	Succeeds(d.T, "tunnels of "+outer.Name, func() error {
		name, err := d.CallOnce(outer)
		if err != nil {
			return err
		}
		seen[name] = true
		if i := slices.IndexFunc(inner, func(m *harness.Member) bool { return !seen[m.Name] }); i >= 0 {
			return fmt.Errorf("no client has reached %s", inner[i].Name)
		}
		return nil
	})
}

// AllJoined waits until every outer gateway has tunnels of every inner one.
func (d *DMZ) AllJoined() {
	d.T.Helper()
	for _, m := range d.Members {
		d.Joined(m, d.Inner...)
	}
}

// HandsOut waits until the balancers of the living outer members name these members and no other.
func (d *DMZ) HandsOut(want ...*harness.Member) {
	d.T.Helper()
	for _, m := range d.Members {
		if !m.Ended() {
			Succeeds(d.T, "the balancer", func() error { return d.Named(d.Dial, m, want) })
		}
	}
}

// StreamEcho wants a text back from a TCP service.
func StreamEcho(dial harness.Dialer, addr, text string) error {
	c, err := dial(addr)
	if err != nil {
		return err
	}
	defer c.Close()
	_ = c.SetDeadline(harness.Deadline())
	if _, err := io.WriteString(c, text); err != nil {
		return err
	}
	got := make([]byte, len(text))
	if _, err := io.ReadFull(c, got); err != nil {
		return err
	}
	if string(got) != text {
		return fmt.Errorf(integrity.Marker+"got %.40q, want %.40q", got, text)
	}
	return nil
}

// Regulars are clients that stay, and have numbers sent back all the time: each once and in order.
type regulars struct {
	t    *testing.T
	list []*backend.Echoer
	stop chan struct{}
}

func NewRegulars(t *testing.T) *regulars { return &regulars{t: t, stop: make(chan struct{})} }

// Add lets a client talk.
func (u *regulars) Add(e *backend.Echoer, c net.Conn) {
	u.t.Cleanup(func() { c.Close() })
	e.Ahead, e.Result = 8, make(chan error, 1)
	u.list = append(u.list, e)
	go e.Run(u.stop)
}

// Regulars lets n WebSockets and two TCP clients in at each of the outer gateways.
func (d *DMZ) Regulars(n int, outer ...*harness.Member) *regulars {
	d.T.Helper()
	u := NewRegulars(d.T)
	for _, m := range outer {
		for _, c := range d.Callers(m, n) {
			u.Add(backend.OverWebSocket("a WebSocket from "+m.Name+" to "+c.Inner, c.WSConn), c)
		}
		for range 2 {
			c, err := d.Dial(d.RawAddr(m))
			if err != nil {
				d.T.Fatal(err)
			}
			u.Add(backend.OverStream("a TCP client of "+m.Name, 0, c), c)
		}
	}
	u.GoOn("at first")
	return u
}

// Callers lets n clients in, which stay and are silent.
func (d *DMZ) Callers(outer *harness.Member, n int) (list []*Caller) {
	d.T.Helper()
	for range n {
		c, err := d.Call(outer.Addr(), outer.URI())
		if err != nil {
			d.T.Fatalf("%s: %v", outer.Name, err)
		}
		d.T.Cleanup(func() { c.Close() })
		list = append(list, c)
	}
	return list
}

// Divided lets clients in until each inner gateway has two. Those of the loser are silent, the others are regulars.
func (d *DMZ) Divided(outer, loser *harness.Member) (losing []*Caller, others *regulars) {
	d.T.Helper()
	others = NewRegulars(d.T)
	harness.Eventually(d.T, harness.Patience, func() bool {
		if c := d.Callers(outer, 1)[0]; c.Inner == loser.Name {
			losing = append(losing, c)
		} else {
			others.Add(backend.OverWebSocket("a WebSocket to "+c.Inner, c.WSConn), c)
		}
		return min(len(losing), len(others.list)) >= 2
	}, "the inner gateways do not get clients in turn")
	others.GoOn("at first")
	return losing, others
}

// GoOn waits until each client has heard a number that it had yet to send.
func (u *regulars) GoOn(when string) {
	u.t.Helper()
	want := make([]int64, len(u.list))
	for i, e := range u.list {
		want[i] = e.Heard.Next.Load() + int64(e.Ahead)
	}
	for i, e := range u.list {
		harness.Eventually(u.t, harness.Patience, func() bool { return e.Heard.Next.Load() > want[i] || len(e.Result) > 0 }, "%s: %s is silent", when, e.Name)
		if len(e.Result) > 0 {
			u.t.Fatalf("%s: %s: %v", when, e.Name, <-e.Result)
		}
	}
}

// End wants every number back that was sent.
func (u *regulars) End() {
	u.t.Helper()
	close(u.stop)
	for _, e := range u.list {
		if err := harness.Await(u.t, e.Result); err != nil {
			u.t.Errorf("%s: %v", e.Name, err)
		}
	}
}

// PassersBy are new clients that come by the clock, and leave when they are served. One that fails tries again.
type passersBy struct {
	t       *testing.T
	stop    func()
	running sync.WaitGroup

	mu     sync.Mutex
	Came   int
	waits  harness.Spread // from the first attempt of each until it was served
	Failed []error
}

// A Rush is how new clients come: one at each pace, unless so many are waiting.
type Rush struct {
	Pace time.Duration
	Most int
}

// In tests few wait at a time, or they would be too much for a busy machine.
var Trickle = Rush{50 * time.Millisecond, 6}

// NewPassersBy lets them come; try is given the number of each.
func NewPassersBy(t *testing.T, r Rush, try func(n int) error) *passersBy {
	quit, waiting := make(chan struct{}), make(chan struct{}, r.Most)
	p := &passersBy{t: t, stop: sync.OnceFunc(func() { close(quit) })}
	t.Cleanup(p.stop)
	p.running.Go(func() {
		tick := time.NewTicker(r.Pace)
		defer tick.Stop()
		for n := 0; ; n++ {
			waiting <- struct{}{}
			p.mu.Lock()
			p.Came++
			p.mu.Unlock()
			p.running.Go(func() { p.pass(n, try); <-waiting })
			select {
			case <-tick.C:
			case <-quit:
				return
			}
		}
	})
	return p
}

func (p *passersBy) pass(n int, try func(n int) error) {
	for began := time.Now(); p.t.Context().Err() == nil; time.Sleep(100 * time.Millisecond) {
		err := try(n)
		over := err == nil || time.Since(began) > harness.Patience
		p.mu.Lock()
		if err != nil {
			p.Failed = append(p.Failed, err)
		}
		if over {
			p.waits = append(p.waits, time.Since(began))
		}
		p.mu.Unlock()
		if over {
			return
		}
	}
}

// Passers come to the service of an outer gateway, every third by TCP.
func (d *DMZ) Passers(outer *harness.Member, r Rush) *passersBy {
	return NewPassersBy(d.T, r, func(n int) error {
		if n%3 == 0 {
			return StreamEcho(d.Dial, d.RawAddr(outer), "client "+harness.Itoa(n))
		}
		_, err := d.CallOnce(outer)
		return err
	})
}

// More waits until n more have come, and as many as have come by then are served.
func (p *passersBy) More(n int) {
	p.t.Helper()
	p.mu.Lock()
	n += p.Came
	p.mu.Unlock()
	harness.Eventually(p.t, harness.Patience, func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return len(p.waits) >= n
	}, "new clients are not served")
}

// End lets no more come, and answers the longest wait.
func (p *passersBy) End() time.Duration {
	p.stop()
	p.running.Wait()
	return p.waits.At(1)
}

// EndSoon wants each of them served soon.
func (p *passersBy) EndSoon(when string) {
	p.t.Helper()
	p.More(10)
	if longest := p.End(); longest > ServedSoon {
		p.t.Errorf("%s: a new client has waited %s; %s", when, harness.Seconds(longest), p.Failures())
	} else {
		p.t.Logf("%s: %d new clients, the slowest served after %s; %s", when, p.Came, harness.Seconds(longest), p.Failures())
	}
}

// EndUnrefused wants each served at its first attempt, and so before socks.timeout is over.
func (p *passersBy) EndUnrefused(when string) {
	p.t.Helper()
	p.More(10)
	longest := p.End()
	p.t.Logf("%s: %d new clients, the slowest served after %s", when, p.Came, harness.Seconds(longest))
	if len(p.Failed) > 0 {
		p.t.Errorf("%s: %s", when, p.Failures())
	}
}

func (p *passersBy) Failures() string {
	text := harness.Itoa(len(p.Failed)) + " attempts failed"
	for _, err := range p.Failed[:min(len(p.Failed), 3)] {
		text += "; " + strings.ReplaceAll(err.Error(), "\n", ", ")
	}
	return text
}

// AddSparing has e be a regular with few numbers under way: sockets for datagrams drop what they have no room for.
func (u *regulars) AddSparing(e *backend.Echoer) {
	e.Ahead, e.Result = 2, make(chan error, 1)
	u.list = append(u.list, e)
	go e.Run(u.stop)
}

package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"
)

// How long the addresses that follow wait for one that is being connected
// (RFC 8305 §5), and for one that is connected and does not answer: a stopped
// process still accepts. One that holds the handshake has its lead from its
// latest sign of life.
const (
	connectLead = 250 * time.Millisecond
	answerLead  = time.Second
	heldLead    = 2 * time.Second
)

// A contact is a connection to one address of a host, with its answer.
type contact struct {
	addr   netip.Addr
	raw    net.Conn
	asked  bool
	answer *answer
	rest   []byte // what came behind the answer
	err    error
}

// A race asks the addresses of one host until one answers. They start one after
// another and run beside each other, but only one at a time is asked.
type race struct {
	d     *dialer
	route route
	turn  chan struct{} // taken by the contact that asks
	asks  chan struct{} // it has begun to
	held  chan struct{} // a member has shown that it holds a handshake
	ends  chan *contact

	probeDelay time.Duration
	onHeld     func()
}

// reach returns the first contact that answers. The others have ended. onHeld is called whenever a member shows that it
// holds the handshake.
func (d *dialer) reach(ctx context.Context, u *url.URL, onHeld func()) (*contact, error) {
	w, err := d.route(ctx, u)
	if err != nil {
		return nil, err
	}
	addrs, err := d.lookup(ctx, w.firstHop().Hostname())
	if err != nil {
		return nil, w.wrapError(err)
	}
	d.order(addrs)
	r := &race{d, w, make(chan struct{}, 1), make(chan struct{}), make(chan struct{}, 1), make(chan *contact), probeDelay, onHeld}
	if len(addrs) > 1 { // in time to spare the backend a second handshake through the next address
		r.probeDelay = answerLead / 2
	}
	return r.run(ctx, addrs)
}

func (r *race) run(ctx context.Context, addrs []netip.Addr) (*contact, error) {
	ctx, cancel := context.WithCancel(ctx)
	started, ended := 0, 0
	defer func() {
		cancel()
		for ; ended < started; ended++ {
			r.drop()
		}
	}()
	start := func() {
		if started < len(addrs) {
			go r.contact(ctx, addrs[started])
			started++
		}
	}
	r.pass()
	start()
	next := time.NewTimer(connectLead)
	defer next.Stop()
	var errs []error
	for {
		select {
		case <-next.C:
			r.pass()
			start()
			next.Reset(connectLead)
		case <-r.asks:
			next.Reset(answerLead)
		case <-r.held:
			next.Reset(heldLead)
			r.onHeld()
		case c := <-r.ends:
			ended++
			if c.err == nil {
				r.d.settle(addrs[:started], c.addr)
				return c, nil
			}
			r.d.blame(c.addr)
			errs = append(errs, c.err)
			if c.asked {
				r.pass()
			}
			start()
			if ended == started || ctx.Err() != nil {
				return nil, joined(errs)
			}
		}
	}
}

// joined is what went wrong at all addresses. While one of them may do better
// next time, what is final at others does not count.
func joined(errs []error) error {
	if slices.ContainsFunc(errs, retryable) {
		errs = slices.DeleteFunc(errs, func(err error) bool { return !retryable(err) })
	}
	return errors.Join(errs...)
}

// pass lets another contact ask.
func (r *race) pass() { signal(r.turn) }

// drop waits for the end of a contact that is not needed any more.
func (r *race) drop() {
	for {
		select {
		case <-r.asks:
		case c := <-r.ends:
			if c.err == nil {
				c.raw.Close()
			}
			return
		}
	}
}

// contact is the goroutine of one address. It ends soon after ctx.
func (r *race) contact(ctx context.Context, addr netip.Addr) {
	c := &contact{addr: addr}
	c.err = r.ask(ctx, c)
	if c.err != nil && c.raw != nil {
		c.raw.Close()
	}
	r.ends <- c
}

func (r *race) ask(ctx context.Context, c *contact) (err error) {
	if c.raw, err = r.d.connect(ctx, r.route, c.addr); err != nil {
		return err
	}
	select {
	case <-r.turn:
	case <-ctx.Done():
	}
	if ctx.Err() != nil { // also with the turn: a canceled attempt must send no request
		return ctx.Err()
	}
	c.asked = true
	r.asks <- struct{}{}
	return r.awaitAnswer(ctx, c)
}

// awaitAnswer sends the handshake, and waits until the member responds or has been silent for too long.
func (r *race) awaitAnswer(parent context.Context, c *contact) (err error) {
	var probing sync.WaitGroup
	defer probing.Wait()
	ctx, cancel := withIdleTimeout(parent, r.d.patience())
	defer cancel()
	var token string
	if r.d.probes {
		token = strings.ToLower(rand.Text()[:tokenLen])
		probe := waitProbe{r.d, r.route, c.addr, token, func() {
			ctx.restart()
			signal(r.held)
		}}
		probing.Go(func() { probe.run(ctx, r.probeDelay) })
	}
	release := bound(ctx, c.raw)
	c.answer, c.rest, err = r.d.shake(c.raw, r.route.to, token)
	if late := release(); late != nil {
		return fmt.Errorf("%s does not answer: %w", r.route.describe(c.addr), late)
	}
	return err
}

// bound makes reads and writes fail when ctx ends, until release is called,
// which returns the context's error in that case.
func bound(ctx context.Context, raw net.Conn) (release func() error) {
	cut := context.AfterFunc(ctx, func() { raw.SetDeadline(time.Unix(1, 0)) })
	return func() error {
		if cut() {
			return nil
		}
		return ctx.Err()
	}
}

// maxBlamed is how many addresses a client remembers to have failed.
const maxBlamed = 32

// order puts the addresses into the order in which they are tried: from a
// random one on, those that failed at the end, the latest last.
func (d *dialer) order(addrs []netip.Addr) {
	first := int(d.o.Rand() * float64(len(addrs)))
	slices.Reverse(addrs[:first])
	slices.Reverse(addrs[first:])
	slices.Reverse(addrs)
	slices.SortStableFunc(addrs, func(a, b netip.Addr) int {
		return cmp.Compare(slices.Index(d.blamed, a), slices.Index(d.blamed, b))
	})
}

// blame remembers that addr has failed.
func (d *dialer) blame(addr netip.Addr) {
	d.forgive(addr)
	if len(d.blamed) == maxBlamed {
		d.blamed = slices.Delete(d.blamed, 0, 1)
	}
	d.blamed = append(d.blamed, addr)
}

func (d *dialer) forgive(addr netip.Addr) {
	d.blamed = slices.DeleteFunc(d.blamed, func(a netip.Addr) bool { return a == addr })
}

// settle remembers who won a race: those that began before it were too slow.
func (d *dialer) settle(started []netip.Addr, winner netip.Addr) {
	for _, a := range started {
		if a == winner {
			break
		}
		if !slices.Contains(d.blamed, a) {
			d.blame(a)
		}
	}
	d.forgive(winner)
}

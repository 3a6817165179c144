package reverse

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// talk sends random bytes in random pieces until stop, ends its direction, and wants all of them back.
func talk(c net.Conn, seed uint64, stop *atomic.Bool) error {
	var key [32]byte
	key[0], key[1] = byte(seed), byte(seed>>8)
	sent := make(chan int64, 1)
	go func() {
		data, sizes, b, n := rand.NewChaCha8(key), rand.New(rand.NewPCG(seed, 1)), make([]byte, 1<<17), int64(0)
		for more := true; more; more = !stop.Load() {
			p := b[:1+sizes.IntN(1<<sizes.IntN(18))]
			data.Read(p)
			k, _ := c.Write(p)
			n += int64(k)
			time.Sleep(time.Duration(sizes.IntN(20)) * time.Millisecond)
		}
		c.(interface{ CloseWrite() error }).CloseWrite()
		sent <- n
	}()
	data, got, want := rand.NewChaCha8(key), make([]byte, 50_000), make([]byte, 50_000)
	for read := int64(0); ; {
		n, err := c.Read(got)
		if data.Read(want[:n]); !bytes.Equal(got[:n], want[:n]) {
			return fmt.Errorf(integrity.Marker+"other bytes behind %d", read)
		}
		if read += int64(n); err == io.EOF {
			if all := <-sent; read != all {
				return fmt.Errorf(integrity.Marker+"%d of %d bytes came back", read, all)
			}
			return nil
		} else if err != nil {
			return fmt.Errorf("behind %d bytes: %w", read, err)
		}
	}
}

// talking has clients talk while something happens.
func talking(t *testing.T, o *testOuter, seed uint64, meanwhile func()) {
	t.Helper()
	var stop atomic.Bool
	var all sync.WaitGroup
	for i := range uint64(12) {
		c, _ := o.client(t)
		all.Go(func() {
			if err := talk(c, seed*100+i, &stop); err != nil {
				t.Errorf("seed %d, client %d: %v", seed, i, err)
			}
		})
	}
	defer all.Wait()
	defer stop.Store(true)
	meanwhile()
}

// Whenever connections are cut or swallowed, each byte of each client arrives once and in order, and so does its EOF.
func TestLinkOutlivesItsConnections(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for seed := range uint64(3) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			o := newTestOuter(t, "outer", 2)
			r := newRelay(t, o.addr)
			in := newTestInner(t, "inner", r.addr)
			o.waitForInners(t, 1)
			talking(t, o, seed, func() {
				chance := rand.New(rand.NewPCG(seed, 0))
				for round := range 4 {
					before := in.reconnects.Load()
					time.Sleep(time.Duration(chance.IntN(100)) * time.Millisecond) // at any byte
					[]func(){r.cut, r.blackhole}[(round+int(seed))%2]()
					testkit.Eventually(t, "new connections", func() bool { return in.reconnects.Load() >= before+2 })
				}
			})
			testkit.Eventually(t, "no stream is left", func() bool { return o.name.clients.Load() == 0 && in.name.clients.Load() == 0 })
			if got := *in.client.Load(); got != someClient {
				t.Errorf("the client inside is %v", got)
			}
		})
	}
}

// A client that reads nothing is stopped after a bounded number of bytes, and the others on its link go on.
func TestSlowClientHoldsUpNobody(t *testing.T) {
	t.Parallel()
	o := newTestOuter(t, "outer", 1)
	newTestInner(t, "inner", o.addr)
	slow, _ := o.client(t)
	other, _ := o.client(t)
	sent, b := 0, make([]byte, 64<<10)
	for {
		slow.SetWriteDeadline(time.Now().Add(500 * time.Millisecond))
		n, err := slow.Write(b)
		if sent += n; os.IsTimeout(err) {
			break
		} else if err != nil || sent > 3*maxWindow {
			t.Fatalf("%d bytes were taken of a client that reads none: %v", sent, err)
		}
	}
	roundTrip(t, other, "still there")
	if n, err := io.CopyN(io.Discard, slow, int64(sent)); err != nil {
		t.Errorf("%s%d of %d bytes came back: %v", integrity.MarkRead(err), n, sent, err)
	}
}

// Clients go to inner gateways in turn, and to none that drains, is full, or has fallen silent.
func TestInnerGatewaysTakeTurns(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	o := newTestOuter(t, "outer", 1)
	r := newRelay(t, o.addr)
	a, b := newTestInner(t, "a", o.addr), newTestInner(t, "b", r.addr)
	served := func() (by string) {
		for range 4 {
			_, first := o.client(t)
			by += string(first)
		}
		return by
	}
	o.waitForInners(t, 2)
	testkit.Eventually(t, "turns", func() bool { by := served(); return by == "abab" || by == "baba" })
	testkit.Eventually(t, "a knows of b", a.IsRedundant)

	a.ready.Store(false) // the outer gateway finds out by a refusal
	if by := served(); by != "bbbb" {
		t.Errorf("a is full, and clients go to %s", by)
	}
	testkit.Eventually(t, "b knows that it is alone", func() bool { return !b.IsRedundant() })
	a.ready.Store(true)
	b.Drain(true)
	if by := served(); by != "aaaa" {
		t.Errorf("b drains, and clients go to %s", by)
	}
	b.Drain(false)
	o.waitForInners(t, 2)

	var lost net.Conn
	for by := byte(0); by != 'b'; {
		lost, by = o.client(t)
	}
	r.closed.Store(true)
	r.blackhole()
	if by := served(); by != "aaaa" {
		t.Errorf("b is silent, and clients go to %s", by)
	}
	if _, err := lost.Read(make([]byte, 1)); err == nil || os.IsTimeout(err) {
		t.Errorf("a client of b reads with %v", err)
	}
}

// Balancers go on sending clients while a silent connection is replaced, but not for long, nor after it was closed.
func TestShouldAdvertise(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		end  func(*relay)
		left State
	}{"silent": {(*relay).blackhole, Silent}, "closed": {(*relay).cut, Unbound}} {
		o := newTestOuter(t, "outer", 1)
		r := newRelay(t, o.addr)
		newTestInner(t, "inner", r.addr)
		o.waitForInners(t, 1)
		r.closed.Store(true)
		c.end(r)
		testkit.Eventually(t, "the loss", func() bool { return !o.name.HasTunnel() && o.name.lastLoss.Load() != nil })
		left := *o.name.lastLoss.Load()
		left.at = time.Now().Add(time.Minute) // however slow this machine is
		if o.name.lastLoss.Store(&left); o.name.ShouldAdvertise() != (c.left == Silent) {
			t.Errorf("%s: worthwhile is %v", name, o.name.ShouldAdvertise())
		}
		if o.name.lastLoss.Store(&tunnelLoss{c.left, left.peer, time.Now().Add(-reconnectGrace)}); o.name.ShouldAdvertise() {
			t.Errorf("%s: it stays worthwhile", name)
		}
	}
}

// A client that comes before the inner gateway waits for it, but not for ever; the error names the last peer.
func TestClientsWait(t *testing.T) {
	t.Parallel()
	o := newTestOuter(t, "outer", 2)
	came := make(chan error)
	go func() {
		c, err := o.dial(context.Background())
		if err == nil {
			c.Close()
		}
		came <- err
	}()
	testkit.Eventually(t, "the client waits", func() bool { s := o.status(); return s.Waiting == 1 && s.LongestWait > 0 })
	in := newTestInner(t, "inner", o.addr)
	if err := <-came; err != nil {
		t.Fatal(err)
	}
	o.waitForInners(t, 1)
	in.Drain(true)
	testkit.Eventually(t, "it is known to drain", func() bool { return strings.Contains(o.status().Missing, "has accepted no clients") })
	in.Stop()
	testkit.Eventually(t, "it has left", func() bool { return len(o.status().Peers) == 0 })
	go func() {
		_, err := o.dial(context.Background())
		came <- err
	}()
	testkit.Eventually(t, "the next waits", func() bool { return o.status().Waiting == 1 })
	o.engine.Advance(2 * o.name.Timeout)
	if err := <-came; err == nil || !strings.HasPrefix(err.Error(), "no inner gateway for pipe://office: the last one, 127.0.0.1, disconnected ") {
		t.Errorf("the error is: %v", err)
	}
	if s := o.status(); s.Waiting != 0 || s.TimedOut != 1 || s.Served != 1 {
		t.Errorf("status %+v", s)
	}
}

func TestTooManyClientsAreTurnedAway(t *testing.T) {
	t.Parallel()
	o := newTestOuter(t, "outer", 1)
	o.name.waiting.Add(maxWaiters)
	if _, err := o.dial(context.Background()); err == nil || !strings.Contains(err.Error(), "10000 clients are already waiting") || o.status().TurnedAway != 1 {
		t.Errorf("%v, status %+v", err, o.status())
	}
}

// Nobody names the second gateway behind a load balancer, and each has another number of loops.
func TestAllOuterGatewaysAreFound(t *testing.T) {
	t.Parallel()
	a, b := newTestOuter(t, "a", 1), newTestOuter(t, "b", 3)
	r := newRelay(t, a.addr, a.addr, b.addr)
	newTestInner(t, "inner", r.addr)
	a.waitForInners(t, 1)
	b.waitForInners(t, 1)
	if n := r.count(); n > 40 {
		t.Errorf("that took %d connections", n)
	}
}

// Only with kz:reverse does an inner gateway connect where an outer one tells it to.
func TestOtherMembersAreFollowed(t *testing.T) {
	t.Parallel()
	a, b := newTestOuter(t, "a", 1), newTestOuter(t, "b", 1)
	a.SetMembers([]Member{{ID: "b", Host: a.addr.String(), Address: b.addr.String()}})
	stays := newTestInner(t, "stays", a.addr)
	testkit.Eventually(t, "it misses b", func() bool { return len(stays.status().Missing) == 1 })
	newTestInner(t, "roams", a.addr, func(o *InnerOptions) { o.FollowMembers = true })
	b.waitForInners(t, 1)
	if peers := b.status().Peers; len(peers) != 1 || peers[0].Member != "roams" {
		t.Errorf("b has %+v", peers)
	}
}

// Idle connections move to the loop that has a client, and a burst of clients enlarges their pool.
func TestDedicatedTunnelsServeABurst(t *testing.T) {
	t.Parallel()
	o := newTestOuter(t, "outer", 2)
	r := newRelay(t, o.addr)
	r.socksOnly.Store(true)
	in := newTestInner(t, "inner", r.addr)
	var all sync.WaitGroup
	for i := range 100 {
		all.Go(func() {
			c, err := o.dial(context.Background())
			if err != nil {
				t.Error(err)
				return
			}
			defer c.Close()
			want := fmt.Sprint("iclient ", i)
			c.Write([]byte(want[1:]))
			c.(interface{ CloseWrite() error }).CloseWrite()
			if got, err := io.ReadAll(c); string(got) != want {
				t.Errorf("%q came back as %q: %v", want, got, err)
			}
		})
	}
	all.Wait()
	talking(t, o, 1, func() { time.Sleep(200 * time.Millisecond) })
	if got := *in.client.Load(); got != someClient {
		t.Errorf("the client inside is %v", got)
	}
	testkit.Eventually(t, "no client is left", func() bool { return o.name.clients.Load() == 0 && in.name.clients.Load() == 0 })
	in.Drain(true)
	testkit.Eventually(t, "no idle connection is left", func() bool { return !o.name.HasTunnel() })
}

// A name with two addresses, of which one has nothing, is no reason for a warning until the other fails too.
func TestOneAddressIsEnough(t *testing.T) {
	t.Parallel()
	freeport.NeedLoopback(t, "127.0.0.2") // macOS does not refuse a connection to an address that it lacks
	o := newTestOuter(t, "outer", 1)
	nothing := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.2"), o.addr.Port())
	in := newTestInner(t, "inner", o.addr, func(opts *InnerOptions) {
		opts.Resolve = func(string) ([]netip.AddrPort, bool) { return []netip.AddrPort{nothing, o.addr}, false }
	})
	o.waitForInners(t, 1)
	testkit.Eventually(t, "the other address", func() bool { return strings.Contains(in.log.String(), "not reached") })
	if strings.Contains(in.log.String(), "WARN") {
		t.Error("there is a warning")
	}
	o.engine.Stop(context.Background())
	testkit.Eventually(t, "the warning", func() bool { return strings.Contains(in.log.String(), `WARN msg="meeting place not reached"`) })
}

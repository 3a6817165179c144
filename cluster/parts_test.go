package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/snapshot/formats"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/util/throttle"
)

func discard() *slog.Logger { return slog.New(slog.DiscardHandler) }

func TestMailboxBounds(t *testing.T) {
	b := newMailbox()
	for range maxMail + 10 {
		b.offer(1, func() {})
	}
	if b.offer(1, func() {}) {
		t.Error("more messages than the bound")
	}
	b.put(func() {})
	if got := len(b.take()); got != maxMail+1 {
		t.Errorf("%d jobs, want %d messages and the membership change", got, maxMail+1)
	}
	if !b.offer(maxMailBytes, func() {}) || b.offer(1, func() {}) {
		t.Error("bound of bytes not held")
	}
}

func TestDeliveryOrder(t *testing.T) {
	a, b := Member{ID: "a"}, Member{ID: "b"}
	d := newDelivery(func(Event) {})
	for _, e := range []Event{
		{Kind: Online, Member: a}, {Kind: Changed, Member: a, Advert: []byte("1")}, {Kind: Online, Member: b},
		{Kind: Changed, Member: a, Advert: []byte("2")}, {Kind: LinkDown, Member: a}, {Kind: LinkUp, Member: a},
		{Kind: Gone, Member: a}, {Kind: Online, Member: a}, {Kind: Changed, Member: a, Advert: []byte("3")},
		{Kind: Gone, Member: a},
	} {
		d.push(e)
	}
	var got []string
	for _, e := range d.take() {
		got = append(got, fmt.Sprintf("%v %s%s", e.Kind, e.Member.ID, e.Advert))
	}
	want := "online a, changed a2, online b, link up a, gone a, online a, changed a3, gone a"
	if s := strings.Join(got, ", "); s != want {
		t.Errorf("got  %s\nwant %s", s, want)
	}
	for i := range 100000 {
		d.push(Event{Kind: Changed, Member: a, Advert: []byte{byte(i)}})
		d.push(Event{Kind: Load, Member: a})
	}
	if n := len(d.take()); n != 2 {
		t.Errorf("%d events pending behind a slow owner, want 2", n)
	}
}

func TestGossipLog(t *testing.T) {
	var out bytes.Buffer
	b := &gossipLog{log: slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug - 4}))}
	for _, tt := range []struct{ line, want string }{
		{"[ERR] memberlist: broken\n", "level=WARN"},
		{"[WARN] memberlist: odd\n", "level=INFO"},
		{"[INFO] memberlist: news\n", "level=DEBUG "},
		{"[DEBUG] memberlist: noise\n", "level=DEBUG-4"},
		{"[WARN] memberlist: Was able to connect to 1.2.3.4:5 over TCP but UDP probes failed, network may be misconfigured\n", "udp blocked"},
		{"[ERR] memberlist: discarding stream with unacceptable label \"ha1:x\": from=1.2.3.4:5\n", "another cluster"},
		{"[ERR] memberlist: failed to receive: No installed keys could decrypt the message\n", "same cluster key"},
		{"no level at all", "no level at all"},
	} {
		out.Reset()
		b.lines, b.once = throttle.Throttle{}, throttle.Throttle{}
		if n, err := b.Write([]byte(tt.line)); n != len(tt.line) || err != nil {
			t.Errorf("Write = %d, %v", n, err)
		}
		if !strings.Contains(out.String(), tt.want) {
			t.Errorf("%q became %q, want %q in it", tt.line, out.String(), tt.want)
		}
		if n := strings.Count(out.String(), "\n"); n != 1 {
			t.Errorf("%q became %d lines, want 1", tt.line, n)
		}
	}
}

// A stranger knocks from another port each time.
func TestGossipLogSaysItOncePerAddress(t *testing.T) {
	for _, line := range []string{
		"[ERR] memberlist: discarding stream with unacceptable label \"x\": from=%s:%d\n",
		"[ERR] memberlist: failed to receive: No installed keys could decrypt the message from=%s:%d\n",
		"[ERR] memberlist: Decrypt packet failed: No installed keys could decrypt the message from=%s:%d\n",
		"[ERR] memberlist: failed to receive: remote state is encrypted and encryption is not configured from=%s:%d\n",
		"[ERR] memberlist: failed to receive: encryption is configured but remote state is not encrypted from=%s:%d\n",
		"[ERR] memberlist: failed to receive and remove the stream label header: unlike a member's: header from=%s:%d\n",
		"[ERR] memberlist: failed to receive and remove the stream label header: too many large streams at the same time from=%s:%d\n",
	} {
		synctest.Test(t, func(t *testing.T) {
			var out bytes.Buffer
			b := &gossipLog{log: slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug}))}
			for i := range 119 {
				for _, ip := range []string{"127.0.0.5", "[2001:db8::5]"} {
					fmt.Fprintf(b, line, ip, 40000+i)
					if !strings.Contains(line, "label") {
						fmt.Fprintf(b, "[WARN] memberlist: failed to join %s:5942: no installed keys could decrypt the message\n", ip)
					}
				}
				time.Sleep(time.Second)
			}
			if n := strings.Count(out.String(), "\n"); n != 4 {
				t.Errorf("%d lines about two strangers in two minutes, want 4:\n%s", n, out.String())
			}
		})
	}
}

func TestGossipLogDoesNotFlood(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		b := &gossipLog{log: slog.New(slog.NewTextHandler(&out, nil))}
		for i := range 2000 {
			fmt.Fprintf(b, "[ERR] memberlist: discarding packet with unacceptable label %q: from=10.0.0.%d:1", strings.Repeat("é", 500), i)
		}
		if n := strings.Count(out.String(), "\n"); n > linesPerSecond+1 {
			t.Errorf("%d lines in one second, limit %d", n, linesPerSecond+1)
		}
		if out.Len() > 20<<10 {
			t.Errorf("%d bytes of log", out.Len())
		}
		time.Sleep(time.Second)
		fmt.Fprint(b, "[ERR] memberlist: again")
		if !strings.Contains(out.String(), "suppressed=1990") {
			t.Errorf("suppressed lines not counted: %s", out.String()[out.Len()-200:])
		}
	})
}

func TestExplain(t *testing.T) {
	for _, tt := range []struct {
		err  string
		want string
		why  result
	}{
		{"failed to join 1.2.3.4:5: EOF", "wrong cluster name or key", otherCluster},
		{"failed to join 1.2.3.4:5: read tcp: connection reset by peer", "wrong cluster name or key", otherCluster},
		{"failed to join 1.2.3.4:5: write tcp: broken pipe", "wrong cluster name or key", otherCluster},
		{"x: No installed keys could decrypt the message", "a cluster key we do not have", otherKey},
		{"x: remote state is encrypted and encryption is not configured", "the member has a cluster key, we have none", otherKey},
		{"x: encryption is configured but remote state is not encrypted", "we have a cluster key, the member has none", otherKey},
		{"dial tcp 1.2.3.4:5: connect: connection refused", "no member listens", noListener},
		{"dial tcp 1.2.3.4:5: i/o timeout", "firewall", noAnswer},
		{"read tcp 1.2.3.5:6->1.2.3.4:5: i/o timeout", "paused", noAnswer},
		{"something\nnew", "something new", otherFault},
	} {
		if got, why := explain(errors.New(tt.err)); !strings.Contains(got, tt.want) || why != tt.why {
			t.Errorf("%q: got %q, %v, want %q, %v", tt.err, got, why, tt.want, tt.why)
		}
	}
}

func TestLabel(t *testing.T) {
	if got := label("alpha"); got != "ha1:alpha" {
		t.Errorf("label %q", got)
	}
	long := label(strings.Repeat("n", 300))
	if len(long) > 255 || !strings.HasPrefix(long, "ha1#") || long == label(strings.Repeat("n", 301)) {
		t.Errorf("long label %q", long)
	}
}

// shake runs both sides of a link greeting over a pipe. The acceptor is instance
// 22 of 2.2.2.2:2.
func shake(format byte, dialKey string, acceptKeys []string, to life, known map[string]uint64) (dialErr, acceptErr error) {
	a, b := net.Pipe()
	defer a.Close()
	defer b.Close()
	var keys [][]byte
	for _, k := range acceptKeys {
		keys = append(keys, []byte(k))
	}
	done := make(chan error, 1)
	go func() {
		first := make([]byte, 1)
		io.ReadFull(b, first)
		_, err := welcome(b, first[0], newNonce(), keys, life{"2.2.2.2:2", 22}, func(n string) (uint64, bool) { l, ok := known[n]; return l, ok })
		if err != nil {
			b.Close()
		}
		done <- err
	}()
	dialErr = greet(a, format, newNonce(), []byte(dialKey), life{"1.1.1.1:1", 11}, to)
	if dialErr != nil {
		a.Close()
	}
	return dialErr, <-done
}

func TestGreeting(t *testing.T) {
	friends := map[string]uint64{"1.1.1.1:1": 11}
	for name, tt := range map[string]struct {
		key    string
		keys   []string
		to     life
		known  map[string]uint64
		okBoth bool
	}{
		"same key":           {"k", []string{"k"}, life{"2.2.2.2:2", 22}, friends, true},
		"older key":          {"k", []string{"new", "k"}, life{"2.2.2.2:2", 22}, friends, true},
		"other key":          {"x", []string{"k"}, life{"2.2.2.2:2", 22}, friends, false},
		"meant for another":  {"k", []string{"k"}, life{"3.3.3.3:3", 22}, friends, false},
		"stranger":           {"k", []string{"k"}, life{"2.2.2.2:2", 22}, nil, false},
		"earlier life dials": {"k", []string{"k"}, life{"2.2.2.2:2", 22}, map[string]uint64{"1.1.1.1:1": 10}, false},
		"earlier life taken": {"k", []string{"k"}, life{"2.2.2.2:2", 21}, friends, false},
	} {
		for format := range formats.Greeting.Reads {
			d, a := shake(format+1, tt.key, tt.keys, tt.to, tt.known)
			if (d == nil) != tt.okBoth || (a == nil) != tt.okBoth {
				t.Errorf("%s: dialler %v, acceptor %v, want success %v", name, d, a, tt.okBoth)
			}
		}
	}
	var unknown *formats.Unknown
	if d, a := shake(formats.Greeting.Reads+1, "k", []string{"k"}, life{"2.2.2.2:2", 22}, friends); d == nil || !errors.As(a, &unknown) {
		t.Errorf("a later format: dialler %v, acceptor %v", d, a)
	}
}

// Neither end is taken in by one that knows no key: not by what it heard in an
// earlier greeting, and not by the other's own proof.
func TestGreetingWithoutKey(t *testing.T) {
	dialler, acceptor := life{"1.1.1.1:1", 11}, life{"2.2.2.2:2", 22}
	earlier := proof([]byte("k"), "dialler", make([]byte, 2*nonceLen), dialler, acceptor)
	for _, said := range [][]byte{make([]byte, 32), bytes.Repeat([]byte{7}, 32), earlier} {
		here, there := net.Pipe()
		done := make(chan error, 1)
		go func() {
			_, err := welcome(here, linkByte, newNonce(), [][]byte{[]byte("k")}, acceptor, func(string) (uint64, bool) { return dialler.instance, true })
			done <- err
		}()
		hello := make([]byte, nonceLen+maxName)
		copy(hello[nonceLen:], dialler.name)
		there.Write(hello)
		io.ReadFull(there, make([]byte, nonceLen))
		there.Write(said)
		if err := <-done; !errors.Is(err, errGreeting) {
			t.Errorf("acceptor: %v", err)
		}
		here.Close()
		there.Close()
	}
	here, there := net.Pipe()
	defer here.Close()
	defer there.Close()
	done := make(chan error, 1)
	go func() { done <- greet(here, 1, newNonce(), []byte("k"), dialler, acceptor) }()
	io.ReadFull(there, make([]byte, 1+nonceLen+maxName))
	there.Write(make([]byte, nonceLen))
	theirs := make([]byte, 32)
	io.ReadFull(there, theirs)
	there.Write(theirs)
	if err := <-done; !errors.Is(err, errGreeting) {
		t.Errorf("dialler: %v", err)
	}
}

// A healer alone, in virtual time: who is tried, how often, for how long.
func TestHealerPace(t *testing.T) {
	testkit.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		var tries atomic.Int64
		dead := netip.MustParseAddrPort("10.0.0.9:1")
		h := newHealer(nil)
		h.own = func(a netip.AddrPort) bool { return false }
		h.log, h.told = discard(), &throttle.Throttle{}
		h.join = func(netip.AddrPort) error { tries.Add(1); return io.EOF }
		h.up(dead)
		h.wg.Go(h.run)
		time.Sleep(time.Minute)
		if n := tries.Load(); n != 0 {
			t.Errorf("an online member was tried %d times", n)
		}
		h.down(dead, false)
		time.Sleep(5500 * time.Millisecond)
		if n := tries.Load(); n != 3 {
			t.Errorf("%d tries in the first 5.5 s, want the fast lane's 3", n)
		}
		tries.Store(0)
		time.Sleep(time.Hour)
		if n := tries.Load(); n < 900 || n > 1500 {
			t.Errorf("%d tries in an hour, want one every 3 s ± 20 %%", n)
		}
		time.Sleep(24 * time.Hour)
		tries.Store(0)
		time.Sleep(time.Hour)
		if n := tries.Load(); n != 0 {
			t.Errorf("a member gone for a day was tried %d times in an hour", n)
		}
		h.cancel()
		h.wg.Wait()
	})
}

// A member whose calls are taken and not answered is paused, until another call says otherwise.
func TestHealerKnowsThePaused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const (
			silent  = "read tcp 10.0.0.1:2->10.0.0.9:1: i/o timeout"
			untaken = "dial tcp 10.0.0.9:1: i/o timeout"
			refused = "dial tcp 10.0.0.9:1: connect: connection refused"
		)
		member := netip.MustParseAddrPort("10.0.0.9:1")
		answers := make(chan string)
		h := newHealer(nil)
		h.own = func(a netip.AddrPort) bool { return false }
		h.log, h.told = discard(), &throttle.Throttle{}
		h.join = func(netip.AddrPort) error { return errors.New(<-answers) }
		h.wg.Go(h.run)
		h.up(member)
		h.down(member, false)
		for i, a := range []struct {
			says   string
			paused bool
		}{{untaken, false}, {silent, true}, {untaken, true}, {refused, false}, {untaken, false}, {silent, true}, {"EOF", false}} {
			answers <- a.says
			synctest.Wait()
			if got := h.paused(member); got != a.paused {
				t.Errorf("call %d ends with %q: paused %v", i, a.says, got)
			}
		}
		h.cancel()
		h.wg.Wait()
	})
}

// A join that succeeds makes its seed a member before it returns. It still counts as a join through a seed.
func TestHealerCountsJoinsByTheirSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		addr := netip.MustParseAddrPort("10.0.0.9:1")
		h := newHealer(nil)
		h.own = func(netip.AddrPort) bool { return false }
		h.join = func(a netip.AddrPort) error { h.up(a); return nil }
		h.named(addr, false)
		h.wg.Go(h.run)
		time.Sleep(time.Minute)
		h.down(addr, false)
		time.Sleep(time.Minute)
		h.cancel()
		h.wg.Wait()
		want := map[[2]string]uint64{{"seed", "ok"}: 1, {"rejoin", "ok"}: 1}
		if got := h.tried.read(); !maps.Equal(got, want) {
			t.Errorf("joins: %v, want %v", got, want)
		}
	})
}

func TestHealerHearsBeacons(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tries, told atomic.Int64
		h := newHealer(nil)
		h.own = func(a netip.AddrPort) bool { return a.Port() == 7 }
		h.log, h.told = discard(), &throttle.Throttle{}
		h.missed = func(netip.AddrPort, string) { told.Add(1) }
		h.join = func(netip.AddrPort) error { tries.Add(1); time.Sleep(2 * time.Second); return io.EOF }
		h.wg.Go(h.run)
		flood := func(d time.Duration) {
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
				h.hear(netip.MustParseAddrPort("10.0.0.9:1"))
				h.hear(netip.MustParseAddrPort("10.0.0.1:7"))
			}
		}
		flood(10 * time.Minute)
		if n := tries.Load(); n < 15 || n > 40 {
			t.Errorf("an address that never answers was tried %d times in 10 min of beacons, want a back-off to 30 s", n)
		}
		if n := told.Load(); n != 1 {
			t.Errorf("told %d times of one address that never answers, want once", n)
		}
		for i := range 5000 {
			h.hear(netip.AddrPortFrom(netip.AddrFrom4([4]byte{11, 0, byte(i >> 8), byte(i)}), 1))
		}
		h.mu.Lock()
		if len(h.known) > maxHeard+1 || h.joins > maxJoins {
			t.Errorf("%d addresses, %d joins, limits %d and %d", len(h.known), h.joins, maxHeard, maxJoins)
		}
		h.mu.Unlock()
		time.Sleep(2 * time.Minute)
		h.mu.Lock()
		if len(h.known) != 0 {
			t.Errorf("%d addresses of silent beacons remembered", len(h.known))
		}
		h.mu.Unlock()
		h.cancel()
		h.wg.Wait()
	})
}

func TestProfiles(t *testing.T) {
	for _, p := range []Profile{Fast, LAN, WAN} {
		if c := p.config(); c.ProbeTimeout >= c.ProbeInterval || c.UDPBufferSize > 1400 {
			t.Errorf("profile %v: %+v", p, c)
		}
	}
}

func TestMemberIDBeforeStart(t *testing.T) {
	freeport.NeedLoopback(t, "127.0.0.4")
	for name, o := range map[string]Options{
		"as bound":      {Bind: netip.MustParseAddrPort("127.0.0.4:5000")},
		"as advertised": {Bind: netip.MustParseAddrPort("127.0.0.4:5001"), Advertise: netip.MustParseAddrPort("127.0.0.9:5002")},
		"port as bound": {Bind: netip.MustParseAddrPort("127.0.0.4:5003"), Advertise: netip.MustParseAddrPort("127.0.0.9:0")},
		"any address":   {Bind: netip.MustParseAddrPort("0.0.0.0:5004"), Seeds: []string{"127.0.0.1:5005"}},
		"known by name": {Bind: netip.MustParseAddrPort("0.0.0.0:5006"), Seeds: []string{"gw1:5005"}, lookup: func(context.Context, string, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr("127.0.0.9")}, nil
		}},
	} {
		o.Name = "alpha"
		planned, err := o.MemberID()
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		c, err := Start(t.Context(), o)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if id := c.Self().ID; id != planned || !strings.HasPrefix(id, "tcp://127.0.0.") {
			t.Errorf("%s: member %s, planned %s", name, id, planned)
		}
		c.Shutdown()
	}
}

// A member that died before a link to it was made is not given clients until
// memberlist notices.
func TestRefusedLinkIsDown(t *testing.T) {
	down := make(chan life, 1)
	l := &links{
		self: life{"127.0.0.1:1", 1}, byName: make(map[string]*link),
		dial: func(string, time.Duration) (*stream, error) {
			return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
		},
		report: func(of life, up bool) {
			if !up {
				down <- of
			}
		},
	}
	dead := life{"127.0.0.1:2", 2}
	l.add(dead, nil)
	defer l.wg.Wait()
	defer l.close()
	select {
	case got := <-down:
		if got != dead {
			t.Errorf("got %v, want %v", got, dead)
		}
	case <-time.After(patience):
		t.Error("never reported down")
	}
}

package clientlimit

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"
)

var addr = netip.MustParseAddr

func prefixes(list ...string) (all []netip.Prefix) {
	for _, p := range list {
		all = append(all, netip.MustParsePrefix(p))
	}
	return all
}

func nth(i int) netip.Addr {
	return netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)})
}

func TestRulesWithoutLimitsGiveNil(t *testing.T) {
	if l := NewTables().Limits(Rules{Service: "a", IPv6Prefix: 56}); l != nil {
		t.Errorf("got %+v, want nil", l.Rules)
	}
}

func TestMostSpecificNetworkDecides(t *testing.T) {
	both := NewTables().Limits(Rules{
		Allow: prefixes("10.0.0.0/8", "10.1.2.0/24", "192.0.2.0/24", "2001:db8::/32", "fe80::/10"), Deny: prefixes("10.1.0.0/16", "192.0.2.0/24"),
	})
	denyOnly := NewTables().Limits(Rules{Deny: prefixes("10.0.0.0/8", "::/0")})
	for _, c := range []struct {
		limits *Limits
		addr   string
		want   Option
	}{
		{both, "10.9.9.9", None}, {both, "10.1.9.9", Deny}, {both, "10.1.2.3", None}, {both, "::ffff:10.1.9.9", Deny},
		{both, "192.0.2.1", Deny}, {both, "11.0.0.1", Allow}, {both, "2001:db8::1", None}, {both, "2001:db9::1", Allow},
		{both, "fe80::1%eth0", None}, {both, "::%pipe", Allow},
		{denyOnly, "10.0.0.1", Deny}, {denyOnly, "11.0.0.1", None}, {denyOnly, "::1", Deny}, {denyOnly, "::%pipe", None},
	} {
		if got := c.limits.Denies(addr(c.addr)); got != c.want {
			t.Errorf("%s with allow %v: got %q, want %q", c.addr, c.limits.Allow, got, c.want)
		}
	}
}

func TestWhatCountsAsOneClient(t *testing.T) {
	for _, c := range []struct {
		first, second string
		prefix        int
		same          bool
	}{
		{"192.0.2.1", "192.0.2.2", 64, false}, {"192.0.2.1", "::ffff:192.0.2.1", 64, true}, {"192.0.2.1", "192.0.2.2", 16, false},
		{"2001:db8::1", "2001:db8::ffff:2", 64, true}, {"2001:db8::1", "2001:db8:0:1::1", 64, false},
		{"2001:db8::1", "2001:db8:0:1::1", 56, true}, {"2001:db8::1", "2001:db8::2", 128, false}, {"::%pipe", "::%pipe", 64, false},
	} {
		l := NewTables().Limits(Rules{Connections: 1, Handshakes: Rate{1, 1}, IPv6Prefix: c.prefix})
		now := time.Now()
		l.Reserve(addr(c.first), "")
		l.Handshake(addr(c.first), now)
		_, exceeded := l.Reserve(addr(c.second), "")
		if wait := l.Handshake(addr(c.second), now); (exceeded != None) != c.same || (wait > 0) != c.same {
			t.Errorf("%+v: exceeded %q, wait %v", c, exceeded, wait)
		}
	}
}

func openKeys(t *Tables) (n int) {
	for i := range t.connections {
		n += len(t.connections[i].open)
	}
	return n
}

func TestConcurrentReservationsStopAtTheLimit(t *testing.T) {
	tables := NewTables()
	l := tables.Limits(Rules{Connections: 5, UserConnections: 7})
	claims := make([]Claim, 200)
	var admitted atomic.Int32
	var all sync.WaitGroup
	for i := range claims {
		all.Go(func() {
			var exceeded Option
			if claims[i], exceeded = l.Reserve(nth(i%20), "ann"); exceeded == None {
				admitted.Add(1)
			}
		})
	}
	all.Wait()
	if n := admitted.Load(); n != 7 {
		t.Errorf("%d admitted, want 7", n)
	}
	for i := range claims {
		claims[i].Release()
		claims[i].Release()
	}
	if n := openKeys(tables); n != 0 {
		t.Errorf("%d keys are left", n)
	}
}

func TestCountsFollowTheServiceName(t *testing.T) {
	tables := NewTables()
	rules := func(service string, n int) *Limits { return tables.Limits(Rules{Service: service, Connections: n}) }
	first, _ := rules("a", 2).Reserve(nth(1), "")
	second := rules("a", 1).Recount(Claim{}, nth(1), "")
	first = rules("a", 1).Recount(first, nth(1), "")
	if _, exceeded := rules("b", 1).Reserve(nth(1), ""); exceeded != None {
		t.Error("another service shares the count")
	}
	first.Release()
	if _, exceeded := rules("a", 1).Reserve(nth(1), ""); exceeded != Connections {
		t.Error("a connection beyond the limit was not counted")
	}
	if second = rules("a", 0).Recount(second, nth(1), ""); !second.IsZero() || openKeys(tables) != 1 {
		t.Errorf("without a limit: claim %+v, %d keys", second, openKeys(tables))
	}
}

func TestHandshakesHaveABurstAndARate(t *testing.T) {
	tables, now := NewTables(), time.Now()
	l := tables.Limits(Rules{Handshakes: Rate{0.5, 3}})
	expect := func(l *Limits, after, want time.Duration) {
		t.Helper()
		if got := l.Handshake(nth(1), now.Add(after)); got != want {
			t.Errorf("after %v: wait %v, want %v", after, got, want)
		}
	}
	for range 3 {
		expect(l, 0, 0)
	}
	expect(l, 0, 2*time.Second)
	expect(l, time.Second, time.Second)
	expect(l, 2*time.Second, 0)

	next := NewTables()
	next.Restore(tables.Snapshot(now), now)
	expect(next.Limits(l.Rules), 2*time.Second, 2*time.Second)
	expect(next.Limits(Rules{Handshakes: Rate{10, 1}}), 2*time.Second, 100*time.Millisecond)
	if kept := tables.Snapshot(now.Add(time.Minute)); len(kept) > 0 {
		t.Errorf("full buckets are kept: %v", kept)
	}
}

//ci:sequential
func TestMillionAddressesNeitherGrowNorFlushTheTable(t *testing.T) {
	tables, now := NewTables(), time.Now()
	l, flooder := tables.Limits(Rules{Handshakes: Rate{1.0 / 60, 5}}), addr("192.0.2.1")
	for range 5 {
		l.Handshake(flooder, now)
	}
	next := 0
	allocs := testing.AllocsPerRun(1, func() { // which calls it twice, and counts the second time
		for range 500_000 {
			if next++; l.Handshake(nth(next), now) > 0 {
				t.Fatalf("new address %d is refused", next)
			}
		}
	})
	if size := shards * unsafe.Sizeof(*tables.handshakes[0].sets); allocs > 0 || size > 4<<20 {
		t.Errorf("%v allocations, %d bytes", allocs, size)
	}
	if l.Handshake(flooder, now) == 0 {
		t.Error("the crowd has evicted a client at its limit")
	}
}

func TestMeterGivesItsWholeRateDespiteLateTimers(t *testing.T) {
	var m Meter
	m.SetLimits(&Traffic{Messages: Rate{1, 1}}, 0)
	passed := 0
	for now := time.Duration(0); now < 100*time.Second; {
		messages, _ := m.Allowance(now)
		m.Charge(messages, 1000)
		passed += messages
		wait, option := m.Wait()
		if option != MessageRate {
			t.Fatalf("waits for %q", option)
		}
		now += wait + 200*time.Millisecond
	}
	if passed < 99 || passed > 101 {
		t.Errorf("%d messages in 100 s at 1/s", passed)
	}
	m.Allowance(time.Hour)
	if messages, _ := m.Allowance(2 * time.Hour); messages != 1 {
		t.Errorf("an idle connection has saved %d tokens, want its burst of 1", messages)
	}
}

func BenchmarkAdmission(b *testing.B) {
	l := NewTables().Limits(Rules{
		Allow: prefixes("10.0.0.0/8"), Deny: prefixes("192.0.2.0/24"), Handshakes: Rate{1e6, 1e6}, Connections: 10, UserConnections: 10,
	})
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		a := nth(i % 1000)
		l.Denies(a)
		l.Handshake(a, time.Now())
		c, _ := l.Reserve(a, "ann")
		c.Release()
	}
}

// An acknowledgement that crosses the end of its stream must not cost the client its next request.
func TestInvalidAcksSpendNoHandshakes(t *testing.T) {
	l, now := NewTables().Limits(Rules{Service: "a", Handshakes: Rate{PerSecond: 1, Burst: 1}}), time.Now()
	if first, second := l.InvalidAck(nth(1), now), l.InvalidAck(nth(1), now); first != 0 || second != time.Second {
		t.Errorf("the acknowledgements wait %v and %v, want 0 and 1s", first, second)
	}
	if wait := l.Handshake(nth(1), now); wait != 0 {
		t.Errorf("the handshake waits %v", wait)
	}
}

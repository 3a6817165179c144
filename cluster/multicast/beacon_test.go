package multicast

import (
	"bytes"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const patience = 10 * time.Second

// testGroup gives each test a group port of its own, free at the moment.
func testGroup(t *testing.T) netip.AddrPort {
	t.Helper()
	c, err := net.ListenPacket("udp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	port := c.LocalAddr().(*net.UDPAddr).AddrPort().Port()
	return netip.AddrPortFrom(netip.MustParseAddr("224.2.2.44"), port)
}

// start begins a beacon and gives the addresses that it hears.
func start(t *testing.T, o Options) <-chan netip.AddrPort {
	t.Helper()
	found := make(chan netip.AddrPort, 1000)
	o.Found = func(a netip.AddrPort) { found <- a }
	b, err := Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	return found
}

// await waits until addr is heard and gives what was heard up to then.
func await(t *testing.T, found <-chan netip.AddrPort, addr string) (all []netip.AddrPort) {
	t.Helper()
	limit := time.After(patience)
	for {
		select {
		case a := <-found:
			if all = append(all, a); a.String() == addr {
				return all
			}
		case <-limit:
			t.Fatalf("not heard: %s", addr)
		}
	}
}

func options(group netip.AddrPort, self string, instance uint64) Options {
	addr := netip.MustParseAddrPort(self)
	return Options{
		TTL: 1, Group: group, Cluster: "alpha", Keys: [][]byte{[]byte("0123456789abcdef")}, Self: addr,
		Local:    netip.MustParseAddr(freeport.Loopback(addr.Addr().String())),
		Instance: instance, Logger: slog.New(slog.DiscardHandler),
	}
}

func TestMembersOnLoopback(t *testing.T) {
	g := testGroup(t)
	h1 := start(t, options(g, "127.0.0.4:5942", 1))
	h2 := start(t, options(g, "127.0.0.5:5943", 2))
	await(t, h2, "127.0.0.4:5942")
	await(t, h1, "127.0.0.5:5943")
}

func TestGroupsShareAPort(t *testing.T) {
	own := testGroup(t)
	other := netip.AddrPortFrom(own.Addr().Next(), own.Port())
	here := start(t, options(own, "127.0.0.4:5942", 1))
	there := start(t, options(other, "127.0.0.5:5943", 2))
	start(t, options(other, "127.0.0.6:5944", 3))
	await(t, there, "127.0.0.6:5944")
	start(t, options(own, "127.0.0.7:5945", 4))
	if all := await(t, here, "127.0.0.7:5945"); len(all) != 1 {
		t.Errorf("heard %v, want nobody of another group", all)
	}
}

func TestClustersShareAGroup(t *testing.T) {
	g := testGroup(t)
	alpha := start(t, options(g, "127.0.0.4:5942", 1))
	o := options(g, "127.0.0.5:5943", 2)
	o.Cluster = "beta"
	beta := start(t, o)
	o = options(g, "127.0.0.6:5944", 3)
	o.Cluster = "beta"
	start(t, o)
	await(t, beta, "127.0.0.6:5944")
	start(t, options(g, "127.0.0.7:5945", 4)) // alpha hears it after what beta heard
	if all := await(t, alpha, "127.0.0.7:5945"); len(all) != 1 {
		t.Errorf("heard %v, want nobody of another cluster", all)
	}
}

func TestHostileSender(t *testing.T) {
	g := testGroup(t)
	var log testkit.Log
	o := options(g, "127.0.0.4:5942", 1)
	o.Logger = slog.New(slog.NewTextHandler(&log, nil))
	var counts sync.Map
	o.Count = func(dir, result string) { counts.Store(dir+" "+result, true) }
	found := start(t, o)

	on, err := interfaces("", netip.MustParseAddr("127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	s, err := open(g, on, 1)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	k := testKeys("alpha", "0123456789abcdef")
	d := datagram{kind: announce, instance: 9, seq: 1, addr: netip.MustParseAddrPort("127.0.0.9:1")}
	good := d.encode(&k[0])
	forged := bytes.Clone(good)
	forged[len(forged)-1] ^= 1
	for range 300 {
		for _, p := range [][]byte{good, forged, good[:50], bytes.Repeat([]byte("HAB1"), 400), []byte("x")} {
			s.send(p)
		}
	}
	waitFor(t, "a refusal", func() bool { return log.String() != "" })
	// The socket may have been full: the last one is sent until it is heard.
	last := datagram{kind: announce, instance: 10, addr: netip.MustParseAddrPort("127.0.0.10:1")}
	waitFor(t, "a good datagram behind the junk", func() bool {
		last.seq++
		s.send(last.encode(&k[0]))
		return len(found) > 1
	})
	if all := await(t, found, last.addr.String()); len(all) != 2 {
		t.Errorf("heard %v, want a replayed announce once", all)
	}
	for _, what := range []string{"out ok", "in own", "in ok", "in foreign", "in bad_mac", "in malformed"} {
		waitFor(t, "a count of "+what, func() bool { _, ok := counts.Load(what); return ok })
	}
	if got := strings.Count(log.String(), "\n"); got > 1 {
		t.Errorf("%d log lines about a hostile sender, want at most 1:\n%s", got, log.String())
	}
}

func TestKeysRotate(t *testing.T) {
	g := testGroup(t)
	older, newer := []byte("aaaaaaaaaaaaaaaa"), []byte("bbbbbbbbbbbbbbbb")
	o := options(g, "127.0.0.4:5942", 1)
	o.Keys = [][]byte{older, newer}
	h1 := start(t, o)
	o = options(g, "127.0.0.5:5943", 2)
	o.Keys = [][]byte{newer, older}
	h2 := start(t, o)
	await(t, h1, "127.0.0.5:5943")
	await(t, h2, "127.0.0.4:5942")
}

func TestOptions(t *testing.T) {
	good := options(netip.MustParseAddrPort("224.2.2.44:1"), "127.0.0.1:1", 1)
	tests := []struct {
		name   string
		change func(*Options)
	}{
		{"no group", func(o *Options) { o.Group = netip.AddrPort{} }},
		{"unicast group", func(o *Options) { o.Group = netip.MustParseAddrPort("10.0.0.1:1") }},
		{"group without port", func(o *Options) { o.Group = netip.MustParseAddrPort("224.2.2.44:0") }},
		{"IPv6 group", func(o *Options) { o.Group = netip.MustParseAddrPort("[ff15::1]:1") }},
		{"wildcard member", func(o *Options) { o.Self = netip.MustParseAddrPort("0.0.0.0:1") }},
		{"ttl", func(o *Options) { o.TTL = 256 }},
	}
	for _, tt := range tests {
		o := good
		tt.change(&o)
		if b, err := Start(o); err == nil {
			b.Close()
			t.Errorf("%s: accepted", tt.name)
		}
	}
}

func TestUnknownInterfaceIsRetried(t *testing.T) {
	o := options(testGroup(t), "127.0.0.4:5942", 1)
	o.Interface = "nosuch0"
	b, err := Start(o)
	if err != nil {
		t.Fatalf("a missing interface is not fatal: %v", err)
	}
	b.Close()
	b.Close()
}

func TestInterfaceOfAddress(t *testing.T) {
	freeport.NeedLoopback(t, "127.0.0.77")
	ifis, err := interfaces("", netip.MustParseAddr("127.0.0.77"))
	if err != nil || len(ifis) != 1 || ifis[0].Flags&net.FlagLoopback == 0 {
		t.Errorf("interfaces of 127.0.0.77 = %v, %v, want the loopback one", ifis, err)
	}
	if _, err := interfaces("", netip.MustParseAddr("203.0.113.77")); err == nil {
		t.Error("an address of no interface was accepted")
	}
}

func waitFor(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for limit := time.Now().Add(patience); !ok(); time.Sleep(time.Millisecond) {
		if time.Now().After(limit) {
			t.Fatalf("not seen: %s", what)
		}
	}
}

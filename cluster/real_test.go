package cluster

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// patience bounds waits on real sockets; reaching it is a failure, anything
// below says nothing.
const patience = 20 * time.Second

type realNode struct {
	*Cluster
	log    *logBuffer
	events chan Event
}

// begin starts a member at addr (port 0 takes a free one), or at 127.0.0.1 if this machine lacks that address.
func begin(t *testing.T, addr string, change ...func(*Options)) *realNode {
	t.Helper()
	n, err := tryBegin(t, addr, change...)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func tryBegin(t *testing.T, addr string, change ...func(*Options)) (*realNode, error) {
	t.Helper()
	host, port, _ := strings.Cut(addr, ":")
	addr = freeport.Loopback(host) + ":" + port
	n := &realNode{log: &logBuffer{}, events: make(chan Event, 4096)}
	o := Options{
		Name: "real " + t.Name(), Bind: netip.MustParseAddrPort(addr), Product: "test",
		Logger: slog.New(slog.NewTextHandler(n.log, &slog.HandlerOptions{Level: slog.LevelDebug})),
		Events: func(e Event) { n.events <- e },
	}
	for _, f := range change {
		f(&o)
	}
	c, err := Start(context.Background(), o)
	if err != nil {
		return nil, err
	}
	n.Cluster = c
	t.Cleanup(c.Shutdown)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log of %s:\n%s", c.Self().ID, n.log)
		}
	})
	return n, nil
}

func seeded(nodes ...*realNode) func(*Options) {
	return func(o *Options) {
		for _, n := range nodes {
			o.Seeds = append(o.Seeds, n.Self().Addr.String())
		}
	}
}

func keyed(keys ...string) func(*Options) {
	return func(o *Options) {
		for _, k := range keys {
			o.Keys = append(o.Keys, []byte(k))
		}
	}
}

// await gives the first event that ok accepts.
func (n *realNode) await(t *testing.T, what string, ok func(Event) bool) Event {
	t.Helper()
	limit := time.After(patience)
	for {
		select {
		case e := <-n.events:
			if ok(e) {
				return e
			}
		case <-limit:
			t.Fatalf("%s: no event: %s\n%s", n.Self().ID, what, n.log)
		}
	}
}

func of(k Kind, m Member) func(Event) bool {
	return func(e Event) bool { return e.Kind == k && e.Member.ID == m.ID }
}

func members(n int, nodes ...*realNode) func() bool {
	return func() bool {
		for _, x := range nodes {
			if len(x.Members()) != n {
				return false
			}
		}
		return true
	}
}

type logBuffer struct{ testkit.Log }

func (l *logBuffer) has(s string) func() bool {
	return func() bool { return strings.Contains(l.String(), s) }
}

func freeGroup(t *testing.T) func(*Options) {
	t.Helper()
	group := netip.MustParseAddrPort(freeport.At(t, "224.2.2.44"))
	return func(o *Options) { o.Multicast, o.TTL = group, 1 }
}

func TestMulticastOnLoopback(t *testing.T) {
	t.Parallel()
	for _, keys := range []func(*Options){keyed(), keyed("0123456789abcdef")} {
		group := freeGroup(t)
		begun := time.Now()
		a := begin(t, "127.0.0.4:0", group, keys)
		b := begin(t, "127.0.0.5:0", group, keys)
		c := begin(t, "127.0.0.6:0", group, keys)
		testkit.Eventually(t, "three members", members(3, a, b, c))
		t.Logf("3 members by multicast on lo: formed %v after the first start", time.Since(begun))
		b.Advertise([]byte("what b has"))
		for _, n := range []*realNode{a, c} {
			e := n.await(t, "b's advert", func(e Event) bool { return e.Kind == Changed && len(e.Advert) > 0 })
			if string(e.Advert) != "what b has" || e.Member.ID != b.Self().ID || e.Member.Product != "test" {
				t.Errorf("got %+v", e)
			}
		}
		if s := a.Stats(); s.Beacons[[2]string{"in", "ok"}] == 0 || s.Beacons[[2]string{"out", "ok"}] == 0 {
			t.Errorf("beacons: %v", s.Beacons)
		}
	}
}

// Three members, each told of only one other, in a ring; the first ones start
// before those they are told of.
func TestUnicastEachListsOneOther(t *testing.T) {
	t.Parallel()
	var addr [3]string
	for i := range addr {
		addr[i] = freeport.At(t, fmt.Sprintf("127.0.0.%d", 4+i))
	}
	var nodes []*realNode
	for i := range addr {
		nodes = append(nodes, begin(t, addr[i], func(o *Options) { o.Seeds = []string{addr[(i+1)%3]} }))
	}
	testkit.Eventually(t, "three members", members(3, nodes...))
	for _, n := range nodes {
		ms := n.Members()
		if fmt.Sprint(ids(ms)) != fmt.Sprint(ids(nodes[0].Members())) {
			t.Errorf("order differs: %v and %v", ids(ms), ids(nodes[0].Members()))
		}
	}
	if nodes[0].beacon != nil {
		t.Error("a unicast member uses multicast")
	}
}

func ids(ms []Member) (out []string) {
	for _, m := range ms {
		out = append(out, m.ID)
	}
	return out
}

// Start returns with all members that the one it met knows of.
func TestStartReturnsWithTheRealMembership(t *testing.T) {
	nodes := []*realNode{begin(t, "127.0.0.4:0")}
	for i := range 6 {
		begun := time.Now()
		nodes = append(nodes, begin(t, fmt.Sprintf("127.0.0.%d:0", 5+i), seeded(nodes[i])))
		// On a machine too busy for an introduction Start does not wait for it.
		inTime := time.Since(begun) < introduction
		if n := len(nodes[i+1].Members()); n != i+2 && inTime {
			t.Errorf("member %d knows %d members after Start, want %d", i+1, n, i+2)
		}
		testkit.Eventually(t, "all see all", members(i+2, nodes...))
	}
}

func TestSeedByName(t *testing.T) {
	a := begin(t, "127.0.0.4:0")
	dns := fakeDNS{"gateways.test": {a.Self().Addr.Addr()}}
	b := begin(t, "127.0.0.5:0", func(o *Options) {
		o.lookup = dns.lookup
		o.Seeds = []string{fmt.Sprintf("gateways.test:%d", a.Self().Addr.Port())}
	})
	testkit.Eventually(t, "two members", members(2, a, b))
}

func TestAbruptDeathBreaksLinks(t *testing.T) {
	t.Parallel()
	a := begin(t, "127.0.0.4:0", keyed("0123456789abcdef"))
	b := begin(t, "127.0.0.5:0", seeded(a), keyed("0123456789abcdef"))
	c := begin(t, "127.0.0.6:0", seeded(a), keyed("0123456789abcdef"))
	for _, n := range []*realNode{a, c} {
		n.await(t, "link to b", of(LinkUp, b.Self()))
	}
	dead := b.Self()
	begun := time.Now()
	b.Shutdown()
	for _, n := range []*realNode{a, c} {
		n.await(t, "link to b down", of(LinkDown, dead))
		t.Logf("link down %v after the sockets closed", time.Since(begun))
	}
	for _, n := range []*realNode{a, c} {
		if e := n.await(t, "b gone", of(Gone, dead)); e.Left || len(e.Members) != 2 {
			t.Errorf("Gone event %+v, want no leave and two members", e)
		}
		t.Logf("gone %v after the sockets closed", time.Since(begun))
	}
}

func TestLeaveOnRealSockets(t *testing.T) {
	t.Parallel()
	a := begin(t, "127.0.0.4:0")
	b := begin(t, "127.0.0.5:0", seeded(a))
	a.await(t, "b online", of(Online, b.Self()))
	begun := time.Now()
	left := make(chan error, 1)
	go func() { left <- b.Leave(context.Background()) }()
	a.await(t, "b gone", of(Gone, b.Self()))
	testkit.Eventually(t, "b has left", func() bool { // on a busy machine the news of its end is faster than its own word
		others := a.Others()
		return len(others) == 1 && others[0].Left
	})
	t.Logf("leave seen %v after its begin", time.Since(begun))
	if err := <-left; err != nil {
		t.Error(err)
	}
	t.Logf("leave done %v after its begin", time.Since(begun))
	b.Shutdown()
	b.Shutdown()
	if err := b.Leave(context.Background()); err != nil {
		t.Errorf("leave after shutdown: %v", err)
	}
}

func TestKeysOnRealSockets(t *testing.T) {
	t.Parallel()
	const k1, k2 = "0123456789abcdef", "fedcba9876543210"
	tests := []struct {
		name string
		a, b func(*Options)
		say  string
	}{
		{"other key", keyed(k1), keyed(k2), "a cluster key we do not have"},
		{"key and none", keyed(k1), keyed(), "the member has a cluster key, we have none"},
		{"none and key", keyed(), keyed(k1), "the member has none"},
		{"other name", keyed(), func(o *Options) { o.Name = "somebody else" }, "wrong cluster name or key"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			a := begin(t, "127.0.0.4:0", tt.a, func(o *Options) { o.Name = "alpha" })
			b := begin(t, "127.0.0.5:0", func(o *Options) { o.Name = "alpha" }, tt.b, seeded(a))
			testkit.Eventually(t, "the reason in words: "+tt.say, b.log.has(tt.say))
			if len(a.Members()) != 1 || len(b.Members()) != 1 {
				t.Errorf("members %v and %v, want strangers", ids(a.Members()), ids(b.Members()))
			}
			if n := strings.Count(b.log.String(), "member not joined"); n != 1 {
				t.Errorf("%d lines about one refusal in its first minute, want 1", n)
			}
			for _, n := range []*realNode{a, b} {
				if text := n.log.String(); strings.Contains(text, "level=WARN msg=\"gossip reported") || strings.Count(text, "level=WARN msg=\"gossip") > 1 {
					t.Errorf("more than one warning about the other's gossip:\n%s", text)
				}
			}
		})
	}
	t.Run("shared key", func(t *testing.T) {
		a := begin(t, "127.0.0.4:0", keyed(k1, k2))
		b := begin(t, "127.0.0.5:0", keyed(k2, k1), seeded(a))
		testkit.Eventually(t, "two members", members(2, a, b))
		a.await(t, "link", of(LinkUp, b.Self()))
		a.Advertise([]byte("during rotation"))
		b.await(t, "advert during rotation", func(e Event) bool { return string(e.Advert) == "during rotation" })
		if strings.Contains(a.log.String()+b.log.String(), "0123456789abcdef") {
			t.Error("a key was logged")
		}
	})
}

func TestAcceptErrors(t *testing.T) {
	a := begin(t, "127.0.0.4:0")
	taken := a.Self().Addr.String()
	if _, err := tryBegin(t, taken); err == nil || !strings.Contains(err.Error(), "tcp://"+taken) || !strings.Contains(err.Error(), "in use") {
		t.Errorf("taken address: %v", err)
	}
	udp, err := net.ListenPacket("udp4", freeport.Loopback("127.0.0.4")+":0")
	if err != nil {
		t.Fatal(err)
	}
	defer udp.Close()
	if _, err := tryBegin(t, udp.LocalAddr().String()); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("address taken for UDP only: %v", err)
	}
	_, err = tryBegin(t, "203.0.113.77:5942")
	if err == nil || !strings.Contains(err.Error(), "203.0.113.77:5942") || !strings.Contains(err.Error(), "127.0.0.1/") {
		t.Errorf("foreign address: %v, want the local ones listed", err)
	}
	for name, change := range map[string]func(*Options){
		"no name":    func(o *Options) { o.Name = " " },
		"no bind":    func(o *Options) { o.Bind = netip.AddrPort{} },
		"key length": keyed("short"),
		"seed":       func(o *Options) { o.Seeds = []string{"noport"} },
		"seed port":  func(o *Options) { o.Seeds = []string{"h:99999"} },
		"advertise":  func(o *Options) { o.Advertise = netip.MustParseAddrPort("0.0.0.0:1") },
		"multicast":  func(o *Options) { o.Multicast = netip.MustParseAddrPort("10.0.0.1:1") },
		"profile":    func(o *Options) { o.Profile = 9 },
	} {
		if n, err := tryBegin(t, "127.0.0.7:0", change); err == nil {
			t.Errorf("%s: accepted, member %v", name, n.Self())
		}
	}
}

func TestWildcardAdvertisesARealAddress(t *testing.T) {
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(addrs, func(a net.Addr) bool { return netip.MustParsePrefix(a.String()).Addr().IsGlobalUnicast() }) {
		t.Skip("this machine has no address but loopback: connect it to a network")
	}
	n := begin(t, "0.0.0.0:0")
	if a := n.Self().Addr; a.Addr().IsUnspecified() || a.Port() == 0 {
		t.Errorf("advertised %v", a)
	}
	if !n.o.own(netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), n.Self().Addr.Port())) {
		t.Error("own loopback address not recognised among seeds")
	}
	if n.o.private() != n.Self().Addr.Addr().IsLoopback() && n.o.private() {
		t.Error("wildcard counted as loopback only")
	}
}

// conf reckons the addresses of IPv4 only when it judges who can reach a member
// without a key.
func TestWildcardIsOneFamily(t *testing.T) {
	n := begin(t, "0.0.0.0:0", func(o *Options) { o.Advertise = netip.MustParseAddrPort("127.0.0.4:0") })
	at := netip.AddrPortFrom(netip.IPv6Loopback(), n.Self().Addr.Port())
	if c, err := net.Dial("tcp6", at.String()); err == nil {
		c.Close()
		t.Errorf("0.0.0.0 is open at %s", at)
	}
}

func TestOpen(t *testing.T) {
	loop, other := netip.MustParseAddrPort("127.0.0.4:1"), netip.MustParseAddrPort("10.0.0.1:1")
	for name, c := range map[string]struct {
		o    Options
		want bool
	}{
		"loopback":        {Options{Bind: loop, Advertise: loop, Extra: []netip.Addr{netip.IPv6Loopback()}}, false},
		"network":         {Options{Bind: other, Advertise: other}, true},
		"further accept":  {Options{Bind: loop, Advertise: loop, Extra: []netip.Addr{other.Addr()}}, true},
		"forwarded to us": {Options{Bind: loop, Advertise: other}, true},
		"with key":        {Options{Bind: other, Advertise: other, Keys: [][]byte{[]byte("0123456789abcdef")}}, false},
	} {
		if got := (&Cluster{o: c.o}).Open(); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

// Strangers may knock with anything: the member neither falls nor floods its
// log nor keeps their connections.
func TestHostileStrangers(t *testing.T) {
	a := begin(t, "127.0.0.4:0", keyed("0123456789abcdef"))
	addr := a.Self().Addr.String()
	udp, err := net.Dial("udp4", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer udp.Close()
	junk := [][]byte{
		{}, {0}, {244}, {244, 3, 'a'}, {linkByte}, {linkByte, 9, 9}, {callByte}, {callByte, 22, 3, 1, 255, 255}, bytes.Repeat([]byte{linkByte}, 300), bytes.Repeat([]byte{0xff}, 2000),
		append([]byte{244, 5}, "ha1:x\x06\xff\xff\xff\xff"...), append([]byte{linkByte}, make([]byte, nonceLen+maxName+32)...),
	}
	for range 30 {
		for _, j := range junk {
			udp.Write(j)
			c, err := net.Dial("tcp4", addr)
			if err != nil {
				t.Fatal(err)
			}
			c.Write(j)
			c.(*net.TCPConn).CloseWrite()
			c.SetReadDeadline(time.Now().Add(patience))
			io.Copy(io.Discard, c)
			c.Close()
		}
	}
	b := begin(t, "127.0.0.5:0", seeded(a), keyed("0123456789abcdef"))
	testkit.Eventually(t, "two members after the junk", members(2, a, b))
	testkit.Eventually(t, "strangers' places given back", func() bool {
		a.mux.mu.Lock()
		defer a.mux.mu.Unlock()
		return a.mux.total == 0 && len(a.mux.strangers) == 0
	})
	if n := strings.Count(a.log.String(), "level=WARN"); n > 40 {
		t.Errorf("%d warnings about strangers", n)
	}
}

// One address cannot take all places of the port.
func TestIdleStrangersAreBounded(t *testing.T) {
	freeport.NeedLoopback(t, "127.0.0.99")
	a := begin(t, "127.0.0.4:0")
	var idle []net.Conn
	defer func() {
		for _, c := range idle {
			c.Close()
		}
	}()
	for range maxStreamsFrom + 20 {
		c, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 99)}}).Dial("tcp4", a.Self().Addr.String())
		if err != nil {
			t.Fatal(err)
		}
		idle = append(idle, c)
	}
	last := idle[len(idle)-1]
	last.SetReadDeadline(time.Now().Add(patience))
	if _, err := last.Read(make([]byte, 1)); err == nil || isTimeout(err) {
		t.Errorf("a stranger beyond the bound was kept: %v", err)
	}
	b := begin(t, "127.0.0.5:0", seeded(a))
	testkit.Eventually(t, "a member from another address gets in", members(2, a, b))
}

// Gossip believes which address a member says it has; its link shows whether it
// is there.
func TestFound(t *testing.T) {
	freeport.NeedLoopback(t, "127.0.0.3")
	here := begin(t, "127.0.0.5:0")
	as := func(addr string) func(*Options) {
		return func(o *Options) { o.Advertise = netip.MustParseAddrPort(addr) }
	}
	for addr, advertised := range map[string]string{"127.0.0.3:0": "127.0.0.3:0", "0.0.0.0:0": "127.0.0.4:0"} {
		honest := begin(t, addr, seeded(here), as(advertised))
		here.await(t, "link of the honest one", of(LinkUp, honest.Self()))
		if !here.Found(honest.Self().Addr) {
			t.Errorf("%s is not found at its own address", honest.Self().ID)
		}
	}
	liar := begin(t, "127.0.0.4:0", seeded(here), as("127.0.0.2:0"))
	here.await(t, "link of the liar", of(LinkUp, liar.Self()))
	if here.Found(liar.Self().Addr) {
		t.Error("a member is found at an address that is not its own")
	}
}

// Load samples travel with the heartbeats of real links, which nobody is woken for.
func TestLoadOverLinks(t *testing.T) {
	t.Parallel()
	a := begin(t, "127.0.0.8:0", keyed("0123456789abcdef"))
	b := begin(t, "127.0.0.9:0", keyed("0123456789abcdef"), func(o *Options) { o.Seeds = []string{a.Self().Addr.String()} })
	a.await(t, "link up", of(LinkUp, b.Self()))
	for i := range byte(3) {
		b.Load([]byte{i})
		a.await(t, "load sample", func(e Event) bool { return e.Kind == Load && e.Member.ID == b.Self().ID && e.Advert[0] == i })
	}
}

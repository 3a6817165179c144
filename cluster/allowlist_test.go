package cluster

import (
	"context"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestAllowlist(t *testing.T) {
	at := netip.MustParseAddrPort
	names := seed{"members.test", 7}
	begun := time.Now()
	here := func() ([]net.Addr, error) {
		return []net.Addr{
			&net.IPNet{IP: net.IPv4(127, 0, 0, 1), Mask: net.CIDRMask(8, 32)},
			&net.IPNet{IP: net.IPv4(203, 0, 113, 9), Mask: net.CIDRMask(24, 32)},
		}, nil
	}
	l := newAllowlist([]seed{{"203.0.113.1", 7}, {"::ffff:203.0.113.2", 7}, names}, &Options{interfaceAddrs: here})
	l.set(names, []netip.AddrPort{at("203.0.113.3:7")}, begun)
	want := func(when string, addr string, yes bool) {
		t.Helper()
		if a := at(addr); l.allows(a) != yes || l.allowsHost(a.Addr()) != yes {
			t.Errorf("%s: %s is allowed: %v, its host: %v, want %v", when, addr, l.allows(a), l.allowsHost(a.Addr()), yes)
		}
	}
	for _, a := range []string{"203.0.113.1:7", "203.0.113.2:7", "203.0.113.3:7"} {
		want("at first", a, true)
	}
	want("at first", "203.0.113.4:7", false)
	want("this host", "203.0.113.9:8", true)
	want("this host", "127.0.0.5:8", true)
	if l.allows(at("203.0.113.1:8")) {
		t.Error("another port of an allowed host is allowed")
	}

	l.set(names, nil, begun.Add(time.Hour))
	want("the name server gives nothing", "203.0.113.3:7", true)
	after := newAllowlist([]seed{names}, &Options{interfaceAddrs: here, Before: &Past{Named: l.snapshot()}})
	if !after.allows(at("203.0.113.3:7")) || after.allows(at("203.0.113.1:7")) {
		t.Errorf("a reload makes %v of %v", after.snapshot(), l.snapshot())
	}
	l.set(names, []netip.AddrPort{at("203.0.113.4:7")}, begun.Add(allowedTTL/2))
	want("the name server gives another one", "203.0.113.3:7", true)
	l.set(names, []netip.AddrPort{at("203.0.113.4:7")}, begun.Add(2*allowedTTL))
	want("it gives only the other one for long", "203.0.113.3:7", false)
	want("it gives only the other one for long", "203.0.113.4:7", true)
}

// named makes a member that takes only the named ones. It treats loopback addresses as other hosts.
func named(addrs ...string) func(*Options) {
	return func(o *Options) {
		o.OnlySeeds, o.Seeds = true, addrs
		o.interfaceAddrs = func() ([]net.Addr, error) { return nil, nil }
	}
}

func TestExcluded(t *testing.T) {
	present := []KeptMember{{Name: "10.0.0.2:7", Online: true}, {Name: "10.0.0.3:7", Online: true}, {Name: "10.0.0.4:7"}}
	for name, c := range map[string]struct {
		change func(*Options)
		want   []string
	}{
		"all are listed":        {named("10.0.0.2:7", "10.0.0.3:7"), nil},
		"one is not listed":     {named("10.0.0.2:7"), []string{"tcp://10.0.0.3:7"}},
		"a name covers it":      {named("10.0.0.2:7", "three.test:7"), nil},
		"a name of other ports": {named("10.0.0.2:7", "three.test:8"), []string{"tcp://10.0.0.3:7"}},
		"anyone may join":       {func(*Options) {}, nil},
		"a key":                 {func(o *Options) { o.OnlySeeds, o.Keys = true, [][]byte{make([]byte, 16)} }, nil},
	} {
		o := Options{Name: "c", Bind: netip.MustParseAddrPort("10.0.0.1:7"), Before: &Past{Others: present}}
		o.lookup = func(context.Context, string, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr("10.0.0.3")}, nil
		}
		c.change(&o)
		if got := o.Excluded(); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v are excluded, want %v", name, got, c.want)
		}
	}
}

// A stranger who reaches the port hears nothing. One from a cluster of this name is reported, and told why.
func TestStrangerAtThePort(t *testing.T) {
	t.Parallel()
	first, second := freeport.At(t, "127.0.0.4"), freeport.At(t, "127.0.0.5")
	a := begin(t, first, named(second, first))
	b := begin(t, second, named(first))
	testkit.Eventually(t, "two members", members(2, a, b))

	dialler := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 6)}}
	for _, says := range []string{"", "GET / HTTP/1.1\r\n\r\n", "\x4bnobody", "\x43nobody", "\xf4\x05ha1:x\x06"} {
		c, err := dialler.Dial("tcp", first)
		if err != nil {
			t.Fatal(err)
		}
		c.SetDeadline(time.Now().Add(patience))
		io.WriteString(c, says)
		if heard, _ := io.ReadAll(c); len(heard) > 0 {
			t.Errorf("%q is answered by %q", says, heard)
		}
		c.Close()
	}

	// One of the library itself, under our name, then one of ours.
	conf := memberlist.DefaultLocalConfig()
	conf.Name, conf.BindAddr, conf.BindPort, conf.Label, conf.LogOutput = "stranger", "127.0.0.6", 0, label("real "+t.Name()), io.Discard
	foreign, err := memberlist.Create(conf)
	if err != nil {
		t.Fatal(err)
	}
	defer foreign.Shutdown()
	if n, err := foreign.Join([]string{first}); err == nil {
		t.Errorf("a stranger joined %d members", n)
	}
	if e := a.await(t, "a stranger is reported", func(e Event) bool { return e.Kind == Unnamed }); e.Member.ID != "tcp://127.0.0.1" { // from there it dials
		t.Errorf("reported: %+v", e)
	}
	c := begin(t, "127.0.0.7:0", seeded(a, b))
	c.await(t, "it hears why", func(e Event) bool { return e.Kind == NotJoined && strings.Contains(e.Reason, AdmissionRemedy) })
	testkit.Eventually(t, "it knows who excludes it", func() bool { return slices.Equal(c.ExcludedBy(), []string{a.Self().ID, b.Self().ID}) })
	if !members(2, a, b)() || !members(1, c)() {
		t.Errorf("members: %v, %v, %v", a.Members(), b.Members(), c.Members())
	}
	if err := a.Leave(context.Background()); err != nil {
		t.Error(err)
	}
	b.await(t, "a member leaves", func(e Event) bool { return e.Kind == Gone && e.Left })
}

// Beacons are heard, and introduce nobody.
func TestBeaconsNameNobody(t *testing.T) {
	t.Parallel()
	group := freeGroup(t)
	a := begin(t, "127.0.0.4:0", group, named())
	b := begin(t, "127.0.0.5:0", group)
	if e := a.await(t, "the other one is reported", func(e Event) bool { return e.Kind == Unnamed && e.Member.Addr.Port() != 0 }); e.Member.ID != b.Self().ID {
		t.Errorf("reported: %+v", e)
	}
	if !members(1, a, b)() {
		t.Errorf("members: %v, %v", a.Members(), b.Members())
	}
}

// gossip is a message of memberlist.
func gossip(kind byte, fields ...any) []byte {
	b := []byte{kind, 0x80 | byte(len(fields)/2)}
	text := func(s string) { b = append(append(b, 0xda, 0, byte(len(s))), s...) }
	for _, f := range fields {
		switch v := f.(type) {
		case string:
			text(v)
		case []byte:
			text(string(v))
		case uint32:
			b = encode(append(b, 0xce), v)
		}
	}
	return b
}

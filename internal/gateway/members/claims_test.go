package members

import (
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func claimsOf(book *testkit.Log) *claims {
	return &claims{
		log: slog.New(slog.NewTextHandler(book, nil)), self: netip.MustParseAddr("10.0.0.1"),
		found: func(netip.AddrPort) bool { return true }, others: make(map[string]*other),
	}
}

func memberAt(addr string) cluster.Member {
	a := netip.MustParseAddrPort(addr)
	return cluster.Member{ID: "tcp://" + a.String(), Addr: a}
}

func offering(targets ...string) *balance.Advert {
	return &balance.Advert{State: balance.Up, Entries: []balance.Entry{{Balance: "ws://b:1/", Service: "s", Targets: targets}}}
}

func targetsOf(a *balance.Advert) (all []string) {
	for _, e := range a.Entries {
		all = append(all, e.Targets...)
	}
	return all
}

// Without a key a member offers its own address only, and the log says once
// why another one is refused.
func TestTargetsOnOwnAddress(t *testing.T) {
	for _, c := range []struct {
		member, target string
		taken          bool
	}{
		{"10.0.0.2:5942", "ws://10.0.0.2:8001/echo", true},
		{"10.0.0.2:5942", "ws://10.0.0.3:8001/echo", false},
		{"10.0.0.2:5942", "ws://203.0.113.7:8001/echo", false},
		{"10.0.0.2:5942", "ws://127.0.0.1:8001/echo", false},
		{"10.0.0.1:5943", "ws://127.0.0.1:8001/echo", true}, // a second member on this machine
		{"[fd00::2]:5942", "ws://[fd00::2]:8001/echo", true},
		{"[fd00::2]:5942", "ws://[fd00::3]:8001/echo", false},
	} {
		var book testkit.Log
		k := claimsOf(&book)
		m := memberAt(c.member)
		for range 2 {
			if got := targetsOf(k.take(m, offering(c.target))); (len(got) == 1) != c.taken {
				t.Errorf("%s offers %s: %v taken, want %v", c.member, c.target, got, c.taken)
			}
		}
		text := book.String()
		if n := strings.Count(text, "target refused"); (n == 1) == c.taken {
			t.Errorf("%s offers %s: %d refusals in the log", c.member, c.target, n)
		}
		if !c.taken && !strings.Contains(text, "kzfast keys --make FILE") {
			t.Errorf("no remedy in %q", text)
		}
	}
}

// What a member offers counts once it was seen at its address; the log says when
// that takes too long.
func TestMemberNotFound(t *testing.T) {
	var book testkit.Log
	found := false
	k := claimsOf(&book)
	k.found = func(netip.AddrPort) bool { return found }
	m, a := memberAt("10.0.0.2:5942"), offering("ws://10.0.0.2:8001/echo")
	if got := targetsOf(k.take(m, a)); len(got) > 0 || book.String() != "" {
		t.Errorf("%v taken, log %q", got, book.String())
	}
	k.others[m.ID].claim.since = time.Now().Add(-foundWithin - time.Second)
	for range 2 {
		k.take(m, a)
	}
	if n := strings.Count(book.String(), "no connection has confirmed"); n != 1 {
		t.Errorf("%d refusals in the log", n)
	}
	found = true
	if got := targetsOf(k.take(m, a)); len(got) != 1 {
		t.Error("nothing taken from a member that was found")
	}
}

func TestGoodTargetsStay(t *testing.T) {
	var book testkit.Log
	k := claimsOf(&book)
	a := offering("ws://10.0.0.2:1/", "ws://10.0.0.9:1/")
	a.Entries = append(a.Entries, balance.Entry{Balance: "ws://b:1/x", Service: "t", Targets: []string{"ws://10.0.0.9:1/x"}})
	got := k.take(memberAt("10.0.0.2:5942"), a)
	if s := targetsOf(got); !slices.Equal(s, []string{"ws://10.0.0.2:1/"}) || len(got.Entries) != 1 {
		t.Errorf("got %v in %d entries", s, len(got.Entries))
	}
	if len(targetsOf(a)) != 3 {
		t.Error("the advert itself was changed")
	}
}

// Many targets win a member no more clients than one.
func TestOneTargetPerBalanceURI(t *testing.T) {
	k := claimsOf(new(testkit.Log))
	a := offering("ws://10.0.0.2:1/", "ws://10.0.0.2:2/", "wss://10.0.0.2:3/")
	for range 400 {
		a.Entries = append(a.Entries, a.Entries[0])
	}
	if got := targetsOf(k.take(memberAt("10.0.0.2:5942"), a)); !slices.Equal(got, []string{"ws://10.0.0.2:1/", "wss://10.0.0.2:3/"}) {
		t.Errorf("got %v", got)
	}
}

// A host name counts once it is known to lead to the member.
func TestTargetsByName(t *testing.T) {
	for _, c := range []struct {
		member, host string
		want         verdict
		reason       string
	}{
		{"127.0.0.1:5942", "localhost", own, ""},
		{"10.0.0.2:5942", "localhost", foreign, "localhost is 127.0.0.1 here"},
		{"10.0.0.2:5942", "nowhere.invalid", foreign, "nowhere.invalid cannot be resolved here"},
	} {
		var book testkit.Log
		k := claimsOf(&book)
		m, a := memberAt(c.member), offering("ws://"+c.host+":8001/echo")
		first := targetsOf(k.take(m, a))
		k.names.Prepare(c.host)
		got := targetsOf(k.take(m, a))
		if v := k.others[m.ID].claim.hosts[c.host]; v != c.want || (len(got) == 1) != (c.want == own) || len(first) > len(got) {
			t.Errorf("%s offers %s: verdict %d, taken %v, then %v", c.member, c.host, v, first, got)
		}
		if !strings.Contains(book.String(), c.reason) {
			t.Errorf("%s offers %s: %q, want %q", c.member, c.host, book.String(), c.reason)
		}
		k.names.Stop()
	}
}

// A stranger cannot have any number of names looked up.
func TestNamesAreBounded(t *testing.T) {
	var book testkit.Log
	k := claimsOf(&book)
	var many []string
	for i := range 50 {
		many = append(many, "ws://n"+strings.Repeat("x", i)+".invalid:1/")
	}
	m := memberAt("10.0.0.2:5942")
	k.take(m, offering(many...))
	if n := len(k.others[m.ID].claim.hosts); n != maxClaimedNames {
		t.Errorf("%d names looked up, want %d", n, maxClaimedNames)
	}
	k.names.Stop()
}

// Operators see a target that gets no clients from this member as refused, and why.
func TestRefusedTargetsAreShown(t *testing.T) {
	k := claimsOf(new(testkit.Log))
	m := &Members{State: &State{claims: k, others: k.others}}
	k.take(memberAt("10.0.0.2:5942"), offering("ws://10.0.0.2:1/", "wss://10.0.0.9:1/"))
	list := m.Refused()["ws://b:1/"]
	if len(list) != 1 || list[0].URI != "wss://10.0.0.9:1/" || list[0].State != "refused" || list[0].Reason != "it is not on the member's address" {
		t.Errorf("got %+v", list)
	}
}

package members

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/record"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/backends"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/util/resolver"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// alone joins a cluster in which nobody else is, and offers one target.
func alone(t *testing.T, ip string, book *testkit.Log) *Members {
	t.Helper()
	o := Options{
		Config: &conf.Config{Cluster: &conf.Cluster{Name: "c", Accepts: []conf.URI{{Scheme: "tcp", Host: ip, Port: freeport.New(t)}}}},
		Log:    book.Logger(), Report: &report.Reporter{Log: book.Logger(), Journal: new(record.Journal)}, Tasks: tasks.New(), Verify: func(string) {},
	}
	o.Lifetime, o.Dialer = o.Tasks, &backends.Dialer{Log: o.Log, Tasks: o.Tasks, Names: new(resolver.Resolver)}
	m, err := New(o, "")
	if err != nil {
		t.Fatal(err)
	}
	m.Offer = func(state balance.State, _ map[[2]string]bool) *balance.Advert {
		return &balance.Advert{State: state, Name: m.ID, Entries: []balance.Entry{{Balance: "ws://balancer.example.com:80/echo", Service: "echo", Targets: []string{"ws://" + ip + ":80/echo"}}}}
	}
	m.Activate(nil)
	if err := m.Join(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		m.Leave(context.Background())
		o.Tasks.End()
	})
	m.Own.Publish(balance.Up)
	m.Listing.Print()
	return m
}

// banner is the message of the member list; the first member is this one.
func banner(ids ...string) string {
	s := fmt.Sprintf(`\n\nMembers [%d] {\n`, len(ids))
	for i, id := range ids {
		s += `\tMember [` + strings.TrimPrefix(id, "tcp://") + "]"
		if i == 0 {
			s += " this"
		}
		s += `\n`
	}
	return s + `}\n`
}

// Who is in the first banner does not come online after it, and what is
// printed about an event shows the members of that event, not of a later one.
func TestBannersFollowTheEvents(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.42")
	var book testkit.Log
	m := alone(t, ip, &book)
	self := m.Joined.Self()
	member := func(n byte, instance uint64) cluster.Member {
		addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, n}), 5942)
		return cluster.Member{ID: "tcp://" + addr.String(), Addr: addr, Instance: instance}
	}
	a, b, again := member(1, 1), member(2, 2), member(2, 3)
	at := len(book.String())
	m.greet([]cluster.Member{self, a, b})
	m.onEvent(cluster.Event{Kind: cluster.Online, Member: a, Members: []cluster.Member{self, a}})
	advert := &balance.Advert{State: balance.Up, Entries: []balance.Entry{{
		Balance: "ws://balancer.example.com:1/b", Service: "echo", Targets: []string{"ws://a:1/b"}}}}
	m.onEvent(cluster.Event{Kind: cluster.Changed, Member: a, Advert: advert.Append(nil)})
	m.onEvent(cluster.Event{Kind: cluster.Online, Member: b, Members: []cluster.Member{a, b, self}})
	testkit.Eventually(t, "dump of the first advert", func() bool {
		return book.Lacks(at, banner(self.ID, a.ID, b.ID), "Current cluster members:", "      member: "+self.ID,
			"      member: "+a.ID, "      member: "+b.ID, "     balance URI: ws://balancer.example.com:1/b    target list: [ws://a:1/b]") == ""
	})
	if text := book.String()[at:]; strings.Contains(text, "is now online") || strings.Count(text, "Members [") != 1 {
		t.Errorf("members of the first banner came online:\n%s", text)
	}

	at = len(book.String())
	m.onEvent(cluster.Event{Kind: cluster.Gone, Member: b, Members: []cluster.Member{self, a}})
	m.onEvent(cluster.Event{Kind: cluster.Online, Member: again, Members: []cluster.Member{self, a, again}})
	m.onEvent(cluster.Event{Kind: cluster.Gone, Member: a, Left: true, Members: []cluster.Member{self, again}})
	uri := "     balance URI: ws://balancer.example.com:1/b    target list: [ws://a:1/b]"
	own := slices.DeleteFunc(book.Messages(0), func(s string) bool { return !strings.HasPrefix(s, "     balance URI: ws://balancer.example.com") })[0]
	want := []string{
		banner(self.ID, a.ID), "Cluster member " + b.ID + " has gone down", "Cluster member " + b.ID + " is down",
		"Cleaning up balancer cluster state for member " + b.ID, "Firing member removed for: " + b.ID, "Member Removed",
		"Current cluster members:", "      member: " + self.ID, "      member: " + a.ID, "Current shared balancer map:", uri, own,

		banner(self.ID, a.ID, b.ID), "Cluster member " + b.ID + " is now online", "Cluster member " + b.ID + " restarted",
		"Firing member added for : " + b.ID, "Member Added",
		"Current cluster members:", "      member: " + self.ID, "      member: " + a.ID, "      member: " + b.ID, "Current shared balancer map:", uri, own,

		banner(self.ID, b.ID), "Cluster member " + a.ID + " has gone down", "Cluster member " + a.ID + " has left", "Cluster member " + a.ID + " is down",
		"Cleaning up balancer cluster state for member " + a.ID,
		"Removed balanced URIs for cluster member " + a.ID + ", new global list: []",
		"Firing member removed for: " + a.ID, "Member Removed",
		"Current cluster members:", "      member: " + self.ID, "      member: " + b.ID, "Current shared balancer map:", own,
	}
	if got := book.Messages(at); !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// A member that came, went and came again before the first banner is told of
// in it only.
func TestFirstBannerAbsorbsRestarts(t *testing.T) {
	ip := freeport.Loopback("127.0.0.46")
	var book testkit.Log
	m := alone(t, ip, &book)
	self := m.Joined.Self()
	first, second := cluster.Member{ID: "tcp://10.0.0.1:1", Instance: 1}, cluster.Member{ID: "tcp://10.0.0.1:1", Instance: 2}
	m.greet([]cluster.Member{self, second})
	at := len(book.String())
	raised := self
	raised.Epoch++ // a later epoch is no other life
	m.onEvent(cluster.Event{Kind: cluster.Online, Member: first, Members: []cluster.Member{self, first}})
	m.onEvent(cluster.Event{Kind: cluster.Gone, Member: first, Members: []cluster.Member{self}})
	m.onEvent(cluster.Event{Kind: cluster.Online, Member: second, Members: []cluster.Member{second, raised}})
	if text := book.String()[at:]; text != "" {
		t.Errorf("told again:\n%s", text)
	}
	m.onEvent(cluster.Event{Kind: cluster.Gone, Member: second, Members: []cluster.Member{raised}})
	if !slices.Contains(book.Messages(at), "Cluster member "+second.ID+" has gone down") {
		t.Errorf("not told of what came later:\n%s", book.String()[at:])
	}
}

// The last map in the log is the one in use, also when the last change was the member's own.
func TestOwnOfferIsListed(t *testing.T) {
	t.Parallel()
	const uri, target = "ws://balancer.example.com:80/late", "ws://127.0.0.44:80/late"
	for name, change := range map[string]func(*Advert){
		"a service takes clients": (*Advert).Republish,
		"a target is enabled":     func(a *Advert) { a.off[[2]string{uri, target}] = true; a.Enable(uri, target, true) },
	} {
		var book testkit.Log
		m := alone(t, freeport.Loopback("127.0.0.44"), &book)
		at := len(book.String())
		m.Own.Offer = func(state balance.State, _ map[[2]string]bool) *balance.Advert {
			return &balance.Advert{State: state, Name: m.ID, Entries: []balance.Entry{{Balance: uri, Service: "late", Targets: []string{target}}}}
		}
		change(m.Own)
		testkit.Eventually(t, "the map after "+name, func() bool {
			return book.Lacks(at, mapTitle, "     balance URI: "+uri+"    target list: ["+target+"]") == ""
		})
	}
}

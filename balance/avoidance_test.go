package balance

import (
	"net/netip"
	"strings"
	"testing"
	"time"
)

// A stickyFleet has three members with affinity, of which the last is avoided.
type stickyFleet struct {
	*fleet
	t        *testing.T
	affinity *Affinity
	ill      *fleetMember
	old      Cookie // names the ill member, and dates from before its verdict
}

func newStickyFleet(t *testing.T, fallIll func(*fleetMember)) *stickyFleet {
	f := &stickyFleet{fleet: newFleet(1, 3), t: t, affinity: vectorAffinity(t)}
	for _, m := range f.members {
		m.Configure(false, map[string]*Affinity{echo: f.affinity})
	}
	f.follows, f.ill = true, f.members[2]
	f.old = f.cookie()
	f.run(10*time.Second, 20)
	fallIll(f.ill)
	for i := 0; !f.members[0].Avoids(f.ill.id); i++ {
		if f.run(time.Second, 20); i > 10 {
			t.Fatal("the ill member is not avoided")
		}
	}
	return f
}

func (f *stickyFleet) target() *Target { return f.members[0].members[f.ill.id].targets[0] }

// cookie returns the cookie of a client that is admitted at the ill member now.
func (f *stickyFleet) cookie() (c Cookie) {
	line, _, _ := strings.Cut(string(f.affinity.AppendSetCookie(nil, f.target(), false, f.affinity.Admitted(f.now()))), ";")
	f.affinity.Read(&c, []byte(line), false, f.now())
	return c
}

// check fails unless the first member sends the client of q to the ill member just if want is set, and explains that with text.
func (f *stickyFleet) check(who string, q Query, want bool, text string) {
	f.t.Helper()
	d := f.members[0].Directory
	q.Balancer, q.Preview = echo, max(q.Preview, 1)
	got := mustPick(f.t, d, &q)
	if (got.Member == f.ill.id) != want {
		f.t.Errorf("%s is sent to %s", who, got.Member)
	}
	_, targets := d.Survey()
	if why := d.Why(&q, &targets[echo][2], false, got); !strings.Contains(why, text) {
		f.t.Errorf("the reason for %s is %q, want %q in it", who, why, text)
	}
}

// keepFailing lets time pass in which the ill member fails a client each second.
func (f *stickyFleet) keepFailing(seconds int) {
	for range seconds {
		f.serve(f.ill, f.newClient())
		f.run(time.Second, 5)
	}
}

func TestOnlyItsOwnFailureReleasesAClient(t *testing.T) {
	f := newStickyFleet(t, illnesses["fails at once"])
	f.keepFailing(10)
	failed := f.cookie()
	if !f.old.NeedsDate(f.target()) || failed.NeedsDate(f.target()) {
		t.Error("just the cookie from before the verdict needs a new date")
	}
	f.check("a new client", Query{}, false, "is avoided")
	f.check("a client that has failed in a young verdict", Query{Cookie: failed}, true, "the client stays")
	f.keepFailing(22)
	f.check("a client that has not failed", Query{Cookie: f.old}, true, "the client stays")
	f.check("a client that has failed", Query{Cookie: failed}, false, "already been sent there")
	f.check("a request that has failed", Query{Cookie: failed, IsPlain: true}, false, "already been sent there")
	f.ill.failsAfter = 0
	f.run(2*time.Second, 0)
	f.check("the second request of a page", Query{Cookie: f.cookie(), IsPlain: true}, true, "the client stays")
}

func TestQuietMemberKeepsItsClients(t *testing.T) {
	f := newStickyFleet(t, illnesses["fails at once"])
	f.run(35*time.Second, 0)
	f.check("a second connection", Query{Cookie: f.cookie()}, true, "the client stays")
}

func TestWhoIsATrial(t *testing.T) {
	f := newStickyFleet(t, illnesses["fails at once"])
	f.run(12*time.Second, 0)
	f.check("the next client", Query{}, true, "is a trial")
	f.check("a plain request", Query{IsPlain: true}, true, "is a trial")
	f.check("the client after it", Query{Preview: 2}, false, "is avoided")
	f.check("a moving client", Query{IsMoving: true}, false, "is avoided")
	trials := 0
	for i := range byte(60) {
		q := Query{Balancer: echo, Affinity: ByCookieOrAddress, Client: netip.AddrFrom4([4]byte{192, 0, 2, i}), Preview: 1}
		d := f.members[0].Directory
		home := d.byAddress(d.table.Load().group(&q, false).all, &q)
		if got := mustPick(t, d, &q); got.Member == f.ill.id {
			trials++
			if home.Member != f.ill.id {
				t.Errorf("%v is a trial, although its address leads to %s", q.Client, home.Member)
			}
		}
	}
	if trials == 0 {
		t.Error("no client that is placed by its address is a trial")
	}
	if n := spread(t, f.members[0].Directory, &Query{Balancer: echo}, 100)[f.ill.id]; n != 1 {
		t.Errorf("%d of 100 clients at once are trials, want 1", n)
	}
}

func TestUnreachedMemberLosesOnlyRedirects(t *testing.T) {
	f := newStickyFleet(t, illnesses["firewalled"])
	if got, _ := f.ill.PickNear(&Query{Balancer: echo, Policy: Auto}); got.Member != f.ill.id {
		t.Errorf("a client that has reached it is relayed to %s", got.Member)
	}
	f.run(15*time.Second, 0)
	f.check("a plain request", Query{IsPlain: true}, false, "have not arrived")
	f.check("a WebSocket", Query{}, true, "is a trial")
}

// As a client in a VPN that leads to only one member.
func TestAvoidedMemberIsTheLastResort(t *testing.T) {
	f := newStickyFleet(t, illnesses["firewalled"])
	d, v := f.members[0].Directory, visitor(1)
	for _, m := range f.members[:2] {
		d.Redirected(v, d.members[m.id].targets[0])
	}
	f.run(4*time.Second, 5)
	f.check("a client that reaches no other", Query{Visitor: v, Preview: 2}, true, "is avoided")
}

func TestClosedWayOfANeighborLeavesACookieAlone(t *testing.T) {
	f := newStickyFleet(t, illnesses["fails at once"])
	f.ill.failsAfter = 0
	f.run(20*time.Second, 5)
	d, v := f.members[0].Directory, visitor(1)
	d.Redirected(v, f.target())
	missed := f.cookie()
	f.run(4*time.Second, 5)
	f.check("the client that has not arrived", Query{Visitor: v, Cookie: missed, Preview: 2, Policy: Local}, false, "has not arrived")
	f.check("its neighbor", Query{Visitor: v, Cookie: f.old}, true, "")
}

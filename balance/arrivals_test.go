package balance

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"
)

// A crossing is a balancer and another member, whose arrivals it hears of.
type crossing struct {
	t    *testing.T
	now  time.Time
	here *Directory
	to   *Target
	came Arrivals

	others [2]Arrivals // of the balancer's own member, and of the third
}

func newCrossing(t *testing.T) *crossing {
	c := &crossing{t: t, now: time.Unix(1_800_000_000, 0)}
	c.here = cluster(Options{SelfID: memberID(0), now: func() time.Time { return c.now }, rand: seeded(1)}, 3)
	c.to = c.at(memberID(1))
	c.tell() // that it does not know yet
	c.tell()
	return c
}

// tell lets a second pass, in which the member reports.
func (c *crossing) tell() {
	c.now = c.now.Add(time.Second)
	c.here.HearArrivals(c.to.Member, c.came.Append(nil))
	for i := range c.others {
		c.here.HearArrivals(memberID(2*i), c.others[i].Append(nil))
	}
}

// at is a member's target.
func (c *crossing) at(member string) (to *Target) {
	for to == nil || to.Member != member {
		to = mustPick(c.t, c.here, &Query{Balancer: echo})
	}
	return to
}

// goes tells to which members a client is sent that asks many times.
func (c *crossing) goes(v Visitor) []string {
	n := spread(c.t, c.here, &Query{Balancer: echo, Visitor: v}, 200)
	var to []string
	for m := range n {
		to = append(to, m)
	}
	slices.Sort(to)
	return to
}

func visitor(i int) Visitor { return VisitorAt(netip.MustParseAddr(fmt.Sprint("203.0.113.", i))) }

func (c *crossing) expect(what string, v Visitor, avoids bool) {
	c.t.Helper()
	if got := !slices.Contains(c.goes(v), c.to.Member); got != avoids {
		c.t.Errorf("%s: sent elsewhere %v, want %v", what, got, avoids)
	}
}

func TestClientWhoseWayIsClosedGoesElsewhere(t *testing.T) {
	c := newCrossing(t)
	c.expect("never sent", visitor(1), false)
	c.here.Redirected(visitor(1), c.to)
	c.expect("back at once, nobody knows why", visitor(1), false)
	c.tell()
	c.tell()
	c.tell()
	c.expect("back, and has not arrived", visitor(1), true)
	c.expect("another client", visitor(2), false)
	for range 60 {
		c.came.Add(visitor(2))
		c.tell()
	}
	c.expect("a minute later", visitor(1), true)
	c.came.Add(visitor(1))
	c.tell()
	c.expect("has found a way", visitor(1), false)
	c.here.Redirected(visitor(1), c.to)
	for range 200 {
		c.tell()
	}
	c.expect("was away for long", visitor(1), false)
}

func TestWayToAMemberWithoutAnyArrivalsIsTriedAgain(t *testing.T) {
	c := newCrossing(t)
	c.here.Redirected(visitor(1), c.to)
	for range 3 {
		c.tell()
	}
	c.expect("back, and has not arrived", visitor(1), true)
	for range 45 {
		c.tell()
	}
	c.expect("45 s later", visitor(1), false)
}

// A program that only looks where it would be sent is not taken for one whose ways are closed.
func TestWhoArrivesNowhereIsSentAnywhere(t *testing.T) {
	c := newCrossing(t)
	all := c.goes(0)
	for range 5 {
		for _, m := range all {
			c.here.Redirected(visitor(1), c.at(m))
		}
		c.tell()
	}
	if got := c.goes(visitor(1)); !slices.Equal(got, all) {
		t.Errorf("sent to %v, want %v", got, all)
	}
	if got := c.here.Unreached(); got != nil {
		t.Errorf("a reason for an alarm: %v", got)
	}
}

func TestSecondConnectionsKeepTheirMember(t *testing.T) {
	c := newCrossing(t)
	for i := range 10 {
		c.here.Redirected(visitor(1), c.to)
		c.came.Add(visitor(1))
		c.expect(fmt.Sprintf("connection %d", i), visitor(1), false)
		if i%3 == 0 {
			c.tell()
		}
	}
	// The member knows its clients by other addresses, as behind a load balancer that hides them.
	c.here.Redirected(visitor(2), c.to)
	c.came.Add(visitor(102))
	for range 3 {
		c.tell()
	}
	c.here.ways.compares.Store(0)
	c.expect("arrives under another address", visitor(2), false)
}

func TestStormOfArrivalsProvesNothing(t *testing.T) {
	c := newCrossing(t)
	c.here.Redirected(visitor(1), c.to)
	for range maxVisitors + 1 {
		c.came.Add(visitor(7))
	}
	for range 3 {
		c.tell()
	}
	c.expect("may be among those that were not named", visitor(1), false)
}

// A report that was lost, or came in part, may have named anybody.
func TestLostReportProvesNothing(t *testing.T) {
	for name, spoil := range map[string]func(report []byte) []byte{
		"lost": func([]byte) []byte { return nil },
		"cut":  func(report []byte) []byte { return append(report[:1], 3, 1, 2) },
	} {
		c := newCrossing(t)
		c.here.Redirected(visitor(1), c.to)
		c.came.Add(visitor(1))
		c.now = c.now.Add(time.Second)
		c.here.HearArrivals(c.to.Member, spoil(c.came.Append(nil)))
		for range 4 {
			c.tell()
		}
		c.expect(name, visitor(1), false)
		c.here.Redirected(visitor(1), c.to)
		for range 4 {
			c.tell()
		}
		c.expect(name+", and sent there again", visitor(1), true)
	}
}

func TestReleaseWithoutReports(t *testing.T) {
	c := newCrossing(t)
	c.to.load.arrivals.known.Store(0)
	c.here.Redirected(visitor(1), c.to)
	c.now = c.now.Add(time.Minute)
	c.expect("the member never reports", visitor(1), false)
	c.here.HearArrivals(c.to.Member, nil)
	c.here.HearArrivals("nobody", []byte{0, 0})
	c.expect("an empty report", visitor(1), false)
}

func TestUnreachedMembers(t *testing.T) {
	c := newCrossing(t)
	if got := c.here.Unreached(); got != nil {
		t.Fatalf("nobody was sent anywhere: %v", got)
	}
	for i := range 3 {
		c.here.Redirected(visitor(i), c.to)
	}
	for range 3 {
		c.tell()
	}
	want := []Shortfall{{c.to.Member, 3, 3}}
	if got := c.here.Unreached(); !slices.Equal(got, want) {
		t.Fatalf("three clients did not arrive: %v, want %v", got, want)
	}
	c.came.Add(visitor(51))
	c.tell()
	c.expect("one has arrived", visitor(52), false)
	for range 60 {
		c.tell()
	}
	if got := c.here.Unreached(); got != nil {
		t.Errorf("a minute later: %v", got)
	}
}

// One client that leaves before it has arrived, as a page that is closed does, is no reason for an alarm.
func TestWhoGivesUpIsNotMissed(t *testing.T) {
	c := newCrossing(t)
	for i := range 30 {
		c.here.Redirected(visitor(i), c.to)
		if i > 0 {
			c.came.Add(visitor(i))
		}
	}
	for range 4 {
		c.tell()
	}
	if got := c.here.Unreached(); got != nil {
		t.Errorf("one of 30 clients did not arrive: %v", got)
	}
}

func TestRedirectsToTheSiteOfAnEarlierReleaseAreNoEvidence(t *testing.T) {
	d := New(Options{SelfID: "self"})
	a := offer("other")
	a.Entries[0].Targets = []string{"http://other:8081/echo"}
	d.Set("other", a)
	site := d.members["other"].targets[0]
	for want, isReported := range []bool{false, true} {
		site.sessions.isReported.Store(isReported)
		if d.Redirected(visitor(1), site); site.load.redirects.count.Load() != int64(want) {
			t.Errorf("with reports %v, the redirects that must arrive are not %d", isReported, want)
		}
	}
}

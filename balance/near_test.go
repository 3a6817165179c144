package balance

import (
	"net/netip"
	"testing"
	"time"
)

// near counts which members serve a number of clients that come to m00.
func near(t *testing.T, d *Directory, q *Query, clients int) map[string]int {
	t.Helper()
	n := map[string]int{}
	for range clients {
		tg, ok := d.PickNear(q)
		if !ok {
			t.Fatal("no target")
		}
		n[tg.Member]++
	}
	return n
}

func TestNearServesHereUnlessBusier(t *testing.T) {
	d := cluster(Options{SelfID: memberID(0), rand: seeded(1)}, 3)
	load := func(i int, conns uint32) {
		a := offer(memberID(i))
		a.Conns = conns
		d.Set(memberID(i), a)
	}
	q := &Query{Balancer: echo}
	for i := range 3 {
		load(i, 1000)
	}
	if n := near(t, d, q, 100); n[memberID(0)] != 100 {
		t.Errorf("evenly loaded: %v, want all here", n)
	}
	load(0, 1500)
	if n := near(t, d, q, 100); n[memberID(0)] != 0 {
		t.Errorf("busier than the others: %v, want none here", n)
	}
	if n := near(t, d, &Query{Balancer: echo, Policy: Local}, 100); n[memberID(0)] != 100 {
		t.Errorf("busier, and clients are to stay: %v, want all here", n)
	}
	if n := near(t, d, &Query{Balancer: echo, Policy: Local, Avoid: []string{memberID(0)}}, 100); n[memberID(0)] != 0 {
		t.Errorf("did not get in here, where clients are to stay: %v", n)
	}
	if n := spread(t, d, &Query{Balancer: echo, Policy: Local}, 100); n[memberID(0)] != 100 {
		t.Errorf("clients that are redirected are to stay as well: %v, want all here", n)
	}
	load(0, 0)
	load(1, 0)
	load(2, 0)
	for m, n := range near(t, d, q, 3000) {
		if n < 800 || n > 1125 {
			t.Errorf("%s serves %d of 3000 clients that all came here, want about 1000", m, n)
		}
	}
	q.Avoid = []string{memberID(0)}
	if n := near(t, d, q, 100); n[memberID(0)] != 0 {
		t.Errorf("did not get in here: %v", n)
	}
	q.Avoid = []string{memberID(0), memberID(1)}
	if n := near(t, d, q, 100); n[memberID(2)] != 100 {
		t.Errorf("did not get in at two: %v", n)
	}
}

func TestNearObeysCookieAndPolicy(t *testing.T) {
	d := cluster(Options{SelfID: memberID(0)}, 4)
	d.Bind(echo, vectorAffinity(t))
	if n := near(t, d, &Query{Balancer: echo, Cookie: wishFor(memberID(2))}, 50); n[memberID(2)] != 50 {
		t.Errorf("with the cookie of m02: %v", n)
	}
	if n := near(t, d, &Query{Balancer: echo, Policy: RoundRobin}, 40); n[memberID(0)] != 10 || n[memberID(3)] != 10 {
		t.Errorf("round robin: %v", n)
	}
	elsewhere := cluster(Options{SelfID: "balancer only"}, 2)
	if n := near(t, elsewhere, &Query{Balancer: echo}, 200); len(n) != 2 {
		t.Errorf("a member without the service: %v", n)
	}
}

// A member that lives but takes no clients must not keep those that were sent
// to it (D1 of the fault list).
func TestReturnWithinMomentsGoesElsewhere(t *testing.T) {
	now := vectorNow
	d := cluster(Options{now: func() time.Time { return now }}, 3)
	a := vectorAffinity(t)
	d.Bind(echo, a)
	sent := mustPick(t, d, &Query{Balancer: echo})
	d.SetProbeFailed(sent.Member, true)
	backAfter := func(away time.Duration, written time.Time) (stays bool) {
		t.Helper()
		header := a.AppendSetCookie(nil, sent, true, written)
		now = vectorNow.Add(away)
		q := &Query{Balancer: echo}
		a.Read(&q.Cookie, header, true, now)
		n := spread(t, d, q, 100)
		if n[sent.Member] != 0 && n[sent.Member] != 100 {
			t.Fatalf("after %v: %v", away, n)
		}
		return n[sent.Member] == 100
	}
	for _, c := range []struct {
		name    string
		away    time.Duration
		written time.Time
		stays   bool
	}{
		{"refused at once", 0, vectorNow, false},
		{"after a timeout", 4 * time.Second, vectorNow, false},
		{"after a session", 5 * time.Second, vectorNow, true},
		{"let in by the answer itself", 0, a.Admitted(vectorNow), true},
		{"a clock far ahead", 0, vectorNow.Add(70 * time.Second), true},
	} {
		if got := backAfter(c.away, c.written); got != c.stays {
			t.Errorf("%s: sent to the same member: %v, want %v", c.name, got, c.stays)
		}
	}
	d.SetProbeFailed(sent.Member, false)
	if !backAfter(0, vectorNow) {
		t.Error("a second connection of a client whose member takes clients went elsewhere")
	}
}

func TestReturningClientWithOneMemberLeft(t *testing.T) {
	d := cluster(Options{}, 1)
	a := vectorAffinity(t)
	d.Bind(echo, a)
	q := &Query{Balancer: echo}
	now := time.Now()
	a.Read(&q.Cookie, a.AppendSetCookie(nil, mustPick(t, d, q), true, now), true, now)
	mustPick(t, d, q)
}

// A client that never gets in at a member which seems to take clients, because
// only its way there is closed, is sent elsewhere after a few returns.
func TestReturnsAreCounted(t *testing.T) {
	for name, self := range map[string]string{"this member": memberID(0), "another": "a balancer"} {
		now := vectorNow
		d := cluster(Options{SelfID: self, now: func() time.Time { return now }}, 3)
		a := vectorAffinity(t)
		d.Bind(echo, a)
		q := &Query{Balancer: echo}
		to := mustPick(t, d, q)
		for to.Member != memberID(0) {
			to = mustPick(t, d, q)
		}
		times := 0
		for to.Member == memberID(0) && times < 50 {
			times++
			header := a.AppendSetCookie(nil, to, true, a.Sent(&q.Cookie, to, now))
			now = now.Add(time.Second)
			q = &Query{Balancer: echo}
			a.Read(&q.Cookie, header, true, now)
			to = mustPick(t, d, q)
		}
		if times != maxReturns+1 {
			t.Errorf("%s: sent there %d times in a row, want %d", name, times, maxReturns+1)
		}
	}
}

func TestNearUsesAllServicesHere(t *testing.T) {
	d := New(Options{SelfID: "self", rand: seeded(3)})
	d.Set("self", &Advert{State: Up, Entries: []Entry{
		{Balance: echo, Service: "one", Type: "echo", Targets: []string{"ws://h:1/one"}},
		{Balance: echo, Service: "two", Type: "echo", Targets: []string{"ws://h:2/two"}},
	}})
	n := map[string]int{}
	for range 1000 {
		tg, _ := d.PickNear(&Query{Balancer: echo})
		n[tg.Path]++
	}
	if n["/one"] < 400 || n["/two"] < 400 {
		t.Errorf("clients served here by service: %v", n)
	}
}

func TestSurplus(t *testing.T) {
	const other = "ws://balancer.example.com:8081/other"
	for _, c := range []struct {
		name               string
		own, theirs        uint32
		elsewhere, suspect bool
		want               int
	}{
		{"more than its share", 1000, 500, false, false, 250},
		{"within an eighth", 1000, 900, false, false, 0},
		{"one client, which no move can spread", 1, 0, false, false, 0},
		{"two", 2, 0, false, false, 1},
		{"less", 500, 1000, false, false, 0},
		{"the other has another service", 1000, 0, true, false, 0},
		{"the other takes no clients", 1000, 0, false, true, 0},
	} {
		d := New(Options{SelfID: "self"})
		self, them := offer("self"), offer("other")
		self.Conns, them.Conns = c.own, c.theirs
		if c.elsewhere {
			them.Entries[0].Balance = other
		}
		d.Set("self", self)
		d.Set("other", them)
		d.SetSuspect("other", c.suspect)
		if got := d.Surplus(); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
}

// A burst of 3 s is played in steps of 10 ms. The members take their samples at different times, and only this one decides.
func TestNearComparesCountsOfEqualAge(t *testing.T) {
	for _, c := range []struct {
		name         string
		here, others int // clients in a step
		least, most  int // percentage of the clients here that is relayed
	}{
		{"even", 1, 1, 0, 1}, // the firstRelays of 300
		{"even and large", 10, 10, 0, 30},
		{"all here", 4, 0, 60, 75},
		{"all here and large", 100, 0, 65, 75},
		{"thrice as many here", 6, 2, 15, 50},
	} {
		now := vectorNow
		d := cluster(Options{SelfID: memberID(0), rand: seeded(1), now: func() time.Time { return now }}, 4)
		conns, relayed := map[string]int{}, 0
		for step := range 300 {
			now = now.Add(10 * time.Millisecond)
			if step == 2 && c.others > 0 { // the others begin by relaying too
				d.NoteRelay()
			}
			for m, n := range near(t, d, &Query{Balancer: echo, Policy: LeastConnections}, c.here) {
				if conns[m] += n; m != memberID(0) {
					relayed += n
				}
			}
			for i := range 4 {
				if conns[memberID(i)] += min(i, 1) * c.others; step%100 == 25*i {
					a := offer(memberID(i))
					a.Conns = uint32(conns[memberID(i)])
					d.Set(memberID(i), a)
				}
			}
		}
		if got := relayed / (3 * c.here); got < c.least || got > c.most {
			t.Errorf("%s: %d%% are relayed, want %d to %d", c.name, got, c.least, c.most)
		}
	}
}

func TestAutoRelaysNoMoreThanItsSurplus(t *testing.T) {
	d := New(Options{SelfID: "self", Even: true})
	for id, conns := range map[string]uint32{"self": 30, "other": 10} {
		a := offer(id)
		a.Conns = conns
		d.Set(id, a)
	}
	d.NoteRelay()
	if n := near(t, d, &Query{Balancer: echo, Policy: Auto}, 100); n["other"] < 10 || n["other"] > 20 {
		t.Errorf("clients by member: %v, want 10 to 20 at the other", n)
	}
}

func TestLateSampleDoesNotHideRelayedClients(t *testing.T) {
	now := vectorNow
	d := New(Options{SelfID: "self", now: func() time.Time { return now }})
	q := &Query{Balancer: echo, Policy: LeastConnections}
	var kept uint32
	for _, clients := range []int{60, 0} { // the other's second sample was taken when half of them had arrived
		for id, conns := range map[string]uint32{"self": 100 + kept, "other": 20 + uint32(60-clients)/2} {
			a := offer(id)
			a.Conns = conns
			d.Set(id, a)
		}
		d.NoteRelay()
		kept = uint32(near(t, d, q, clients)["self"])
		now = now.Add(time.Second)
	}
	if n := near(t, d, q, 10); n["other"] > 2 {
		t.Errorf("clients by member: %v, want nearly all here", n)
	}
}

func TestSoleEntryAllowsForASampleFromBeforeTheBurst(t *testing.T) {
	now := vectorNow
	d := New(Options{SelfID: "self", now: func() time.Time { return now }})
	sample := func(id string) {
		a := offer(id)
		a.Conns = 10
		d.Set(id, a)
	}
	sample("self")
	sample("other")
	d.members["self"].load.entry.Store(uint32(soleEntry))
	q := &Query{Balancer: echo, Policy: LeastConnections}
	near(t, d, q, 60)
	now = now.Add(time.Second)
	sample("other")
	if n := near(t, d, q, 10); n["self"] < 4 {
		t.Errorf("clients by member: %v, want about half here", n)
	}
}

func TestBusyMembersShareTheRoomOfANewcomer(t *testing.T) {
	d := New(Options{SelfID: memberID(0)})
	for i, conns := range []uint32{100, 100, 100, 100, 0} {
		a := offer(memberID(i))
		a.Conns = conns
		d.Set(memberID(i), a)
	}
	d.NoteRelay()
	if relayed := 100 - near(t, d, &Query{Balancer: echo, Policy: LeastConnections}, 100)[memberID(0)]; relayed < 5 || relayed > 20 {
		t.Errorf("%d clients are relayed, want 5 to 20 of the 80 for which the newcomer has room", relayed)
	}
}

func TestFirstBurstIsSpreadUntilOtherEntriesAreKnown(t *testing.T) {
	for _, isShared := range []bool{false, true} {
		d := cluster(Options{SelfID: memberID(0), rand: seeded(1)}, 2)
		if isShared {
			d.NoteRelay()
		}
		relayed := near(t, d, &Query{Balancer: echo, Policy: Random}, 20)[memberID(1)]
		if isShared && relayed != firstRelays || !isShared && relayed < 7 {
			t.Errorf("clients enter elsewhere too: %v; %d of 20 are relayed", isShared, relayed)
		}
	}
}

func TestMemberAtWhichNobodyEntersGetsItsShareOfShortSessions(t *testing.T) {
	for _, isOld := range []bool{false, true} {
		f := newFleet(1, 3)
		f.policy, f.entries, f.stay, f.members[2].isSilent = LeastConnections, 2, 2*time.Second, isOld
		f.run(10*time.Second, 50)
		if n := f.count(time.Minute, 50); 100*n.atLast < 27*n.attempts {
			t.Errorf("with an earlier release %t, it gets %d of %d clients", isOld, n.atLast, n.attempts)
		}
	}
}

func TestPickLocalIgnoresOnlyThatTheMemberIsFull(t *testing.T) {
	self := memberID(0)
	for _, tt := range []struct {
		name  string
		state State
		query Query
		want  bool
	}{
		{"full", Full, Query{Balancer: echo}, true},
		{"about to advertise that it is full", Up, Query{Balancer: echo}, true},
		{"draining", Draining, Query{Balancer: echo}, false},
		{"another balancer", Full, Query{Balancer: echo + "/other"}, false},
		{"no target with TLS", Full, Query{Balancer: echo, Secure: true}, false},
		{"tried already", Full, Query{Balancer: echo, Avoid: []string{self}}, false},
		{"bound to another member", Full, Query{Balancer: echo, Affinity: ByCookieOrAddress, Client: netip.MustParseAddr("192.0.2.1")}, false},
	} {
		d := cluster(Options{SelfID: self}, 3)
		d.Bind(echo, vectorAffinity(t))
		advert := offer(self)
		advert.State = tt.state
		d.Set(self, advert)
		if target, ok := d.PickLocal(&tt.query); ok != tt.want || ok && !target.Local {
			t.Errorf("%s: got %+v, %v; want %v", tt.name, target, ok, tt.want)
		}
	}
}

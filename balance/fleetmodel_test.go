package balance

import (
	"cmp"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/balance/outcomes"
)

// A fleet is a model of a cluster with real directories, recorders and reports, but without a network. It plays thousands of
// fleets in the time that the simulation needs for one.
type fleet struct {
	rand    *rand.Rand
	began   time.Time
	steps   int
	members []*fleetMember
	byID    map[string]*fleetMember
	due     map[int][]func() // by step
	clients int

	policy    Policy
	follows   bool
	isPlain   bool // its redirects are not awaited
	stay      time.Duration
	badShare  float64 // of the clients, which every member fails, and which retry
	addresses int     // from which the clients come; 0 is one each
	entries   int     // the members that DNS names

	onAttempt func(entry, server *fleetMember, succeeded bool)
}

type fleetMember struct {
	*Directory
	id       string
	phase    int // of its reports
	recorder outcomes.Recorder
	arrivals Arrivals
	conns    uint32

	failsAfter   time.Duration // 0 while it is healthy
	closeCode    uint16        // of its failures; 0 is 1011
	spares       float64       // the share of its clients that it serves all the same
	isFirewalled bool          // for redirected clients
	isSilent     bool          // it runs a release that reports no outcomes
}

const step = 100 * time.Millisecond

func newFleet(seed uint64, size int) *fleet {
	f := &fleet{
		rand: rand.New(rand.NewPCG(seed, 0)), began: time.Unix(1_800_000_000, 0), byID: map[string]*fleetMember{}, due: map[int][]func(){},
		policy: Auto, stay: 30 * time.Second, entries: size, onAttempt: func(_, _ *fleetMember, _ bool) {},
	}
	for i := range size {
		d := cluster(Options{SelfID: memberID(i), now: f.now, rand: f.rand.Uint64}, size)
		m := &fleetMember{Directory: d, id: memberID(i), phase: f.rand.IntN(10)}
		f.members, f.byID[m.id] = append(f.members, m), m
	}
	return f
}

func (f *fleet) now() time.Time { return f.began.Add(time.Duration(f.steps) * step) }

func (f *fleet) after(d time.Duration, fn func()) {
	at := f.steps + max(int(d/step), 1)
	f.due[at] = append(f.due[at], fn)
}

// run lets d pass, with rate new clients a second.
func (f *fleet) run(d time.Duration, rate float64) {
	for range d / step {
		f.steps++
		for _, fn := range f.due[f.steps] {
			fn()
		}
		delete(f.due, f.steps)
		for t := f.rand.ExpFloat64(); t < rate*step.Seconds(); t += f.rand.ExpFloat64() {
			f.attempt(f.newClient(), 0)
		}
		for _, m := range f.members {
			if f.steps%10 == m.phase {
				f.report(m)
			}
		}
	}
}

// report is what members.tellLoad and onLoad do.
func (f *fleet) report(m *fleetMember) {
	advert, arrivals, report := offer(m.id), m.arrivals.Append(nil), []byte(nil)
	advert.Conns = m.conns
	m.Set(m.id, advert)
	if m.HearArrivals(m.id, arrivals); !m.isSilent {
		report = m.AppendHealthReport(nil, map[string]outcomes.Estimate{advert.Entries[0].Service: m.recorder.Settle(f.now())}, 60)
		m.Assess()
	}
	f.after(time.Duration(f.rand.IntN(3))*step, func() {
		for _, o := range f.members {
			if o != m {
				o.Set(m.id, advert)
				o.HearArrivals(m.id, arrivals)
				o.ApplyHealthReport(m.id, report)
			}
		}
	})
}

type fleetClient struct {
	addr  netip.Addr
	isBad bool
}

func (c fleetClient) origin() netip.Addr { return c.addr }

func (f *fleet) newClient() fleetClient {
	f.clients++
	n := f.rand.IntN(1 << 24)
	if f.addresses > 0 {
		n %= f.addresses
	}
	return fleetClient{netip.AddrFrom4([4]byte{10, byte(n >> 16), byte(n >> 8), byte(n)}), f.rand.Float64() < f.badShare}
}

func (f *fleet) attempt(c fleetClient, retries int) {
	entry, q := f.members[f.rand.IntN(f.entries)], &Query{Balancer: echo, Policy: f.policy, Client: c.addr, MayNotArrive: f.isPlain}
	var t *Target
	if f.follows {
		q.Visitor = VisitorAt(c.addr)
		t, _ = entry.Pick(q)
		if !f.isPlain {
			entry.Redirected(q.Visitor, t)
		}
	} else {
		t, _ = entry.PickNear(q)
	}
	if t.Local && !f.follows {
		t.Count(ViaHere)
	} else {
		t.Count(ViaHandshake)
	}
	server := f.byID[t.Member]
	succeeded := (!f.follows || !server.isFirewalled) && f.serve(server, c)
	if !c.isBad {
		f.onAttempt(entry, server, succeeded)
	} else if retries < 6 {
		f.after(time.Duration(f.rand.Int64N(int64(time.Second<<min(retries, 2)))), func() { f.attempt(c, retries+1) })
	}
}

func (f *fleet) serve(m *fleetMember, c fleetClient) (succeeded bool) {
	if f.follows {
		m.arrivals.Add(VisitorAt(c.addr))
	}
	ticket, stay := m.recorder.Start(c.origin), time.Duration(f.rand.ExpFloat64()*float64(f.stay))
	if succeeded = (m.failsAfter == 0 || m.spares > 0 && f.rand.Float64() < m.spares) && !c.isBad; !succeeded {
		stay = m.failsAfter
		f.after(stay, func() { m.recorder.End(ticket, c.origin, cmp.Or(m.closeCode, 1011), stay) })
	}
	m.conns++
	f.after(stay, func() { m.conns-- })
	return succeeded
}

// releasesAffinity reports whether a verdict of the first member does.
func (f *fleet) releasesAffinity() bool {
	return slices.ContainsFunc(f.members[0].table.Load().pools[echo].all, func(r ranked) bool { return r.target.verdict(false).ReleasesAffinity })
}

// avoided returns a member that some balancer avoids, or "".
func (f *fleet) avoided() string {
	for _, m := range f.members {
		for _, r := range m.table.Load().pools[echo].all {
			if r.standing != Active {
				return r.target.Member
			}
		}
	}
	return ""
}

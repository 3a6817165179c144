package balance

import (
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// Options configure a [Directory]. The zero value works.
type Options struct {
	// SelfID is the id under which this process calls Set; its targets are
	// marked Local and its link is never down.
	SelfID string
	// Even makes the members share the clients evenly: a cookie does not lead
	// back to a member that is busier than the others, and Random takes the
	// less busy of two.
	Even bool
	// now is the clock; nil means time.Now.
	now func() time.Time
	// rand yields uniform 64-bit numbers and is called from any goroutine;
	// nil means math/rand/v2, which is seeded by the system.
	rand func() uint64
	// Logger receives faults of other members' adverts; nil discards them.
	Logger *slog.Logger
}

// A Directory holds the adverts of all members and the table made from them.
// All methods are safe for any goroutine. Those that change it build a new
// table and swap the pointer before they return; they exclude one another and
// belong off the event loops. [Directory.Pick], [Directory.PickNear] and
// [Directory.Snapshot] never wait.
type Directory struct {
	o    Options
	even atomic.Bool // see Options.Even

	// NoLoadRelays keeps the policy Auto from relaying clients to even out the load.
	NoLoadRelays atomic.Bool
	// OnlyObserves keeps verdicts and the bound on load from having an effect on picks, from the next [Directory.Assess] on.
	OnlyObserves atomic.Bool
	table        atomic.Pointer[table]
	picks        selections
	ways         ways

	ownLoad atomic.Pointer[load] // nil until this member has been mentioned

	losses lostMembers

	mu          sync.Mutex
	members     map[string]*member
	order       []string // ids, sorted
	bound       map[string]*Affinity
	next        map[string]*atomic.Uint32 // round-robin positions outlive tables
	sent        map[reference]*Sent       // so do counts
	refs        map[reference]int
	shared      int // references held more than once
	warned      map[reference]bool
	sharedNames map[sharedName]bool // pairs of members said to share a name
	entries     entryCounts
	reported    lastReports
}

// A reference is a target as the balancer map of KAAZING Gateway knew it.
type reference struct{ balancer, uri string }

// A member is the writer's record of one member. name is what affinity calls
// it, see rename.
type member struct {
	id, name   string
	self       bool
	advert     *Advert // nil while only health is known
	suspect    bool
	linkDown   bool
	doors      doorFaults
	load       *load
	arrived    *healthRecord               // of the clients that are redirected there
	records    map[recordKey]*healthRecord // of the clients of its services
	lastTotals clientTotals                // see updateEntryRole
	targets    []*Target                   // sorted by balancer, class, URI
}

// New returns an empty directory.
func New(o Options) *Directory {
	if o.now == nil {
		o.now = time.Now
	}
	if o.rand == nil {
		o.rand = rand.Uint64
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	d := &Directory{
		o:           o,
		members:     make(map[string]*member),
		bound:       make(map[string]*Affinity),
		next:        make(map[string]*atomic.Uint32),
		sent:        make(map[reference]*Sent),
		refs:        make(map[reference]int),
		warned:      make(map[reference]bool),
		sharedNames: make(map[sharedName]bool),
		reported:    make(lastReports),
	}
	d.even.Store(o.Even)
	d.table.Store(&table{})
	return d
}

// Set replaces what is known about a member by a, which is copied. A change of
// its count alone updates that in place; anything else builds a new table.
func (d *Directory) Set(id string, a *Advert) {
	d.mu.Lock()
	defer d.mu.Unlock()
	own := *a
	own.Entries = a.canonical()
	m := d.member(id)
	old := m.advert
	m.advert = &own
	if old == nil {
		d.recordRejoin(id)
	}
	m.load.sample(&own, monotonic.Nanos(d.o.now()), m.self)
	if old != nil && sameOffer(old, &own) {
		return
	}
	d.rename()
	d.offer(m)
	d.swap()
}

// Meetings gives the meeting places of the members, by their ids. The caller must not change them.
func (d *Directory) Meetings() map[string][]Meeting {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := make(map[string][]Meeting)
	for id, m := range d.members {
		if m.advert != nil {
			all[id] = m.advert.Meetings
		}
	}
	return all
}

// Drop forgets a member: it died or left.
func (d *Directory) Drop(id string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	m := d.members[id]
	if m == nil {
		return
	}
	d.recordLoss(m)
	d.release(m)
	delete(d.members, id)
	d.order = slices.Sorted(maps.Keys(d.members))
	d.rename()
	d.swap()
}

// SetSuspect says whether there is doubt that the member takes clients. A
// suspect receives them only when no member free of doubt is left, and none by
// cookie. A member that is not known is passed over.
func (d *Directory) SetSuspect(id string, suspect bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if m := d.members[id]; m != nil && m.suspect != suspect {
		m.suspect = suspect
		d.swap()
	}
}

// SetLink says whether the direct link to the member stands. While it is down
// the member receives clients only as the last resort.
func (d *Directory) SetLink(id string, up bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	down := !up && id != d.o.SelfID
	if m := d.member(id); m.linkDown != down {
		m.linkDown = down
		if down {
			d.recordLoss(m)
		} else {
			d.recordRejoin(id)
		}
		d.swap()
	}
}

// SetProbeFailed says whether the latest probe of the member's ports has failed, although they were open. It does not build a
// new table.
func (d *Directory) SetProbeFailed(id string, hasFailed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if m := d.members[id]; m != nil {
		m.load.hasProbeFailed.Store(hasFailed)
	}
}

// Configure replaces Options.Even, and the affinities of all balancer URIs. A balancer URI without one works, and has no
// affinity. New affinities, with other keys for example, take effect for picks from then on.
func (d *Directory) Configure(even bool, affinities map[string]*Affinity) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.even.Store(even)
	clear(d.bound)
	maps.Copy(d.bound, affinities)
	for _, m := range d.members {
		if m.advert != nil {
			d.offer(m)
		}
	}
	offered := make(map[string]bool)
	for ref := range d.refs {
		offered[ref.balancer] = true
	}
	maps.DeleteFunc(d.next, func(balancer string, _ *atomic.Uint32) bool { return !offered[balancer] })
	d.swap()
}

// member returns the record of id, made on first mention.
func (d *Directory) member(id string) *member {
	m := d.members[id]
	if m == nil {
		m = &member{id: id, name: id, self: id == d.o.SelfID, load: newLoad(id), arrived: newHealthRecord()}
		d.members[id] = m
		d.order = slices.Sorted(maps.Keys(d.members))
		if m.self {
			d.ownLoad.Store(m.load)
		}
	}
	return m
}

// offer makes the member's targets from its advert.
func (d *Directory) offer(m *member) {
	d.release(m)
	m.targets = nil
	m.renewRecords()
	for i := range m.advert.Entries {
		e := &m.advert.Entries[i]
		for i, uri := range slices.Concat(e.Targets, e.Disabled) {
			ref := reference{e.Balance, uri}
			t := newTarget(m, e, uri, i >= len(e.Targets), d.bound[e.Balance])
			if t == nil {
				d.warn(ref, "advert target refused", m)
				continue
			}
			t.sent = d.sentTo(ref)
			if d.refs[ref]++; d.refs[ref] == 2 {
				d.shared++
				d.warn(ref, "target advertised twice", m)
			}
			m.targets = append(m.targets, t)
		}
	}
	m.prefer()
}

func (d *Directory) release(m *member) {
	for _, t := range m.targets {
		ref := reference{t.balancer, t.URI}
		switch d.refs[ref]--; d.refs[ref] {
		case 1:
			d.shared--
		case 0:
			delete(d.refs, ref)
		}
	}
}

func (d *Directory) warn(ref reference, what string, m *member) {
	if d.warned[ref] || len(d.warned) >= 4*MaxEntries {
		return
	}
	d.warned[ref] = true
	d.o.Logger.Warn(what, "component", "balance", "member", m.id, "balancer", ref.balancer, "balancee", ref.uri)
}

// prefer unmarks what is not to be picked: of a member's targets under one
// balancer, class and security, those with the balancer's port and path hide
// the others (protocol.md §4.2).
func (m *member) prefer() {
	type group struct {
		balancer string
		class    Class
		secure   bool
	}
	exact := make(map[group]bool)
	for _, t := range m.targets {
		if t.exact && !t.disabled {
			exact[group{t.balancer, t.class, t.Secure}] = true
		}
	}
	for _, t := range m.targets {
		t.exact = t.exact || !exact[group{t.balancer, t.class, t.Secure}]
	}
}

// sameOffer reports whether two adverts differ in their counts only.
func sameOffer(a, b *Advert) bool {
	return a.State == b.State && a.Name == b.Name &&
		slices.EqualFunc(a.Entries, b.Entries, func(x, y Entry) bool { return compareEntries(x, y) == 0 })
}

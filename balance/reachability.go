package balance

import (
	"encoding/binary"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/balance/outcomes"
	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// What a member has told of arrivals, and when, in monotonic nanoseconds.
type arrivals struct {
	known atomic.Int64 // whoever was sent there before, and arrived at once, has been named
	many  atomic.Int64 // the latest report that did not name all
	last  atomic.Int64 // the latest one that named somebody

	// Guarded by Directory.mu.
	heard  [2]int64 // the latest reports
	number byte     // of the next one
}

// isEmptySince reports whether the member has told that nobody has arrived from t until a second later, or since.
func (a *arrivals) isEmptySince(t time.Time) bool {
	since := monotonic.Nanos(t)
	return a.heard[1] >= since+int64(2*outcomes.Tick) && a.many.Load() < since && a.last.Load() < since
}

const (
	// closedFor is how long a way is believed to be closed.
	closedFor = 10 * time.Minute
	// desertedFor takes its place while nobody at all arrives at the member. All clients may share one address, and the
	// member would then get none to show that it has been repaired.
	desertedFor = 40 * time.Second
	// givesUp is how long a client may try to connect. One that comes back later has perhaps not
	// tried at all.
	givesUp = 3 * time.Minute
)

// ways remembers redirected clients until their member has told of them. A place is shared by
// many: who is overwritten counts as arrived.
type ways struct {
	places   [4096]atomic.Uint64
	compares atomic.Int64 // when a redirected client was last named by its member
}

// A way is one visitor's to one member: its key, its state, and since when in tenths of a second.
type way uint64

const (
	awaited  = iota // has been sent there; since the first time in a row
	arrived         // was named by the member
	closedTo        // came back and had not arrived
)

func newWay(key uint32, state int, now int64) way {
	return way(key)<<32 | way(state)<<30 | way(now/int64(100*time.Millisecond))&(1<<30-1)
}

func (w way) key() uint32      { return uint32(w >> 32) }
func (w way) visitor() Visitor { return Visitor(w >> 48) }
func (w way) state() int       { return int(w >> 30 & 3) }

// since is the time in monotonic nanoseconds, given one later than it by less than three years.
func (w way) since(now int64) int64 {
	const unit = int64(100 * time.Millisecond)
	return now - (now/unit-int64(w))&(1<<30-1)*unit
}

func (l *load) wayOf(v Visitor) uint32 { return uint32(v)<<16 | uint32(l.tag) }

func (s *ways) place(key uint32) *atomic.Uint64 { return &s.places[key*0x9E3779B1>>20] }

// Redirected notes that a visitor is sent to t. It is safe for any goroutine and waits for nobody.
func (d *Directory) Redirected(v Visitor, t *Target) {
	if v == 0 || t.class == HTTP && !t.sessions.isReported.Load() { // earlier releases do not report who arrives at a site
		return
	}
	t.load.redirects.count.Add(1)
	now, key := monotonic.Nanos(d.o.now()), t.load.wayOf(v)
	p := d.ways.place(key)
	// One whose arrival may have been in a lost report is awaited anew.
	if w := way(p.Load()); w.key() == key && w.holds(&t.load.arrivals, now) && (w.state() == closedTo || t.load.arrivals.many.Load() < w.since(now)) {
		return
	}
	p.Store(uint64(newWay(key, awaited, now)))
}

// Reopen precedes [Directory.Redirected] for a client whose cookie has led it to t. If others at its address have closed the
// way, this client is awaited anew, so that only its own failure counts against it.
func (d *Directory) Reopen(v Visitor, t *Target) {
	if d.ways.shut(v, t.load, monotonic.Nanos(d.o.now())) {
		d.ways.place(t.load.wayOf(v)).Store(0)
	}
}

// holds reports whether w still says something against the way.
func (w way) holds(a *arrivals, now int64) bool {
	since := w.since(now)
	age := time.Duration(now - since)
	switch {
	case w.state() != closedTo:
		return w.state() == awaited && age < givesUp
	case max(a.last.Load(), a.many.Load()) < since:
		return age < desertedFor
	}
	return age < closedFor
}

// closed reports whether a visitor cannot get to t, and may get to another target: it was sent there,
// comes back, and the member has told since that it did not arrive. Who arrives nowhere, such as a monitor
// that only looks at redirects, finds no way closed.
func (d *Directory) closed(g *group, v Visitor, t *Target) bool {
	if v == 0 {
		return false
	}
	now := monotonic.Nanos(d.o.now())
	if !d.ways.shut(v, t.load, now) {
		return false
	}
	return slices.ContainsFunc(g.withAvoided().targets, func(o *Target) bool { return !d.ways.shut(v, o.load, now) })
}

// isAwaited reports whether the client's own cookie dates from the attempts on its way to t. Other clients at its address may
// have made those, and their failure does not release its affinity.
func (d *Directory) isAwaited(q *Query, t *Target) bool {
	const rounding = time.Second // of the date
	if q.Visitor == 0 {
		return false
	}
	now := d.o.now()
	w := way(d.ways.place(t.load.wayOf(q.Visitor)).Load())
	age := time.Duration(monotonic.Nanos(now) - w.since(monotonic.Nanos(now)))
	return now.Sub(q.Cookie.date(&t.ids)) <= age+rounding
}

// shut is closed without a look at the other targets.
func (s *ways) shut(v Visitor, to *load, now int64) bool {
	key := to.wayOf(v)
	p := s.place(key)
	w := way(p.Load())
	if w.key() != key || !w.holds(&to.arrivals, now) || !s.missing(w, &to.arrivals, now) {
		return false
	}
	if w.state() == awaited {
		p.CompareAndSwap(uint64(w), uint64(newWay(key, closedTo, now)))
	}
	return true
}

// missing reports whether the visitor of w has not arrived for all that its member has told.
func (s *ways) missing(w way, a *arrivals, now int64) bool {
	since := w.since(now)
	switch {
	case w.state() != awaited:
		return w.state() == closedTo
	case a.known.Load() < since, a.many.Load() >= since:
		return false // nobody knows
	case a.last.Load() < since:
		return true // nobody has arrived at all
	}
	// Clients may have other addresses there than here, unless those of others were the same.
	return now-s.compares.Load() < int64(closedFor)
}

// HearArrivals takes what a member reports of them (see [Arrivals.Append]). Of earlier releases that
// is nothing.
func (d *Directory) HearArrivals(member string, report []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	m := d.members[member]
	if m == nil || len(report) < 2 {
		return
	}
	now, a, number, named := monotonic.Nanos(d.o.now()), &m.load.arrivals, report[0], report[2:]
	// The first report of a process has manyVisitors too, so a restart ends a verdict.
	m.arrived.estimate.Add(outcomes.Batch{At: d.o.now().Add(-outcomes.Tick), Successes: int(report[1])})
	if n := 2 * int(report[1]); number != a.number || n > len(named) {
		a.many.Store(now)
	} else if n > 0 {
		named = named[:n]
		a.last.Store(now)
		for ; len(named) > 0; named = named[2:] {
			d.ways.named(Visitor(binary.BigEndian.Uint16(named)), m.load, now)
		}
	}
	a.number = number + 1
	a.known.Store(a.heard[0])
	a.heard = [2]int64{a.heard[1], now}
}

// named notes that a member has told of a visitor.
func (s *ways) named(v Visitor, to *load, now int64) {
	key := to.wayOf(v)
	p := s.place(key)
	w := way(p.Load())
	if w.key() != key {
		return
	}
	if w.state() != arrived {
		s.compares.Store(now)
	}
	p.Store(uint64(newWay(key, arrived, now)))
}

// A Shortfall is a member that lives, and that clients sent there have not reached.
type Shortfall struct {
	Member        string
	Missing, Sent int // clients of the last minute
}

// Unreached lists the members which a tenth or more of the clients sent there do not reach. Three clients must be
// missing within a minute, or one must have come back to the balancer.
func (d *Directory) Unreached() (list []Shortfall) {
	const several = 3
	d.mu.Lock()
	defer d.mu.Unlock()
	now := monotonic.Nanos(d.o.now())
	for _, id := range d.order {
		u, returned := d.count(d.members[id].load, now)
		u.Member = id
		if 10*u.Missing >= u.Sent && (u.Missing >= several || returned) {
			list = append(list, u)
		}
	}
	return list
}

// count counts the clients that were sent to a member within a minute. returned: one that did not
// arrive has come back, and gets to another member.
func (d *Directory) count(l *load, now int64) (u Shortfall, returned bool) {
	if l.arrivals.known.Load() == 0 {
		return u, false
	}
	for i := range d.ways.places {
		w := way(d.ways.places[i].Load())
		if uint16(w.key()) != l.tag || w.visitor() == 0 || now-w.since(now) > int64(time.Minute) {
			continue
		}
		u.Sent++
		if d.ways.missing(w, &l.arrivals, now) {
			u.Missing++
			returned = returned || w.state() == closedTo && d.arrives(w.visitor())
		}
	}
	return u, returned
}

// arrives reports whether a visitor has got to any member to which it was sent.
func (d *Directory) arrives(v Visitor) bool {
	for _, m := range d.members {
		key := m.load.wayOf(v)
		if w := way(d.ways.place(key).Load()); w.key() == key && w.state() == arrived {
			return true
		}
	}
	return false
}

package balance

import (
	"hash/crc32"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/outcomes"
)

// Two things can go wrong for a client at a member that lives: it does not arrive there, or its session does not get going.
// Each has a [record]. A member reports the sessions of its own services. Redirects that have not arrived are reported by the
// balancers that have sent them, and the member's arrival reports are the successes. Every member hears all reports.

// A recordKey names the record of a member's service behind a balancer URI, or with neither that of the arrivals at the member.
type recordKey struct{ member, balancer, service string }

// serviceKey stands for a service in reports.
func serviceKey(name string) uint32 { return crc32.ChecksumIEEE([]byte(name)) }

// record returns the record for key, which outlasts a restart of its member. Held lock: mu.
func (d *Directory) record(key recordKey) *record {
	r := d.records[key]
	if r == nil {
		r = new(record)
		d.records[key] = r
	}
	return r
}

// AppendOutcomes appends this member's report, of at most limit bytes, and hears it like those of the others. services are
// the estimates of its own, by name. Call it once in each [outcomes.Tick].
func (d *Directory) AppendOutcomes(dst []byte, services map[string]outcomes.Estimate, limit int) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.o.now()
	r := outcomes.Report{Blocked: d.doorHints()}
	for _, id := range d.order {
		m := d.members[id]
		b := m.load.redirects.settle(m, now)
		if isTrial := m.arrived.isFailing() && m.load.redirects.pending[0].Failures > 0; b.Failures > 0 || isTrial { // or others would send theirs
			r.Misses = append(r.Misses, outcomes.Keyed[outcomes.Batch]{Key: uint32(m.load.tag), Value: b})
		}
	}
	names := d.rotation.order(services)
	for _, name := range names {
		r.Estimates = append(r.Estimates, outcomes.Keyed[outcomes.Estimate]{Key: serviceKey(name), Value: services[name]})
	}
	d.hear(d.o.SelfID, r)
	dst, n := outcomes.AppendReport(dst, r, limit, now)
	d.rotation.advance(names[:n], services)
	return dst
}

// HearOutcomes takes another member's report. That of a release which reports none is empty.
func (d *Directory) HearOutcomes(member string, report []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if m := d.members[member]; m != nil && len(report) == 0 {
		m.forgetEstimates()
	}
	d.hear(member, outcomes.ParseReport(report, d.o.now()))
}

// forgetEstimates drops what m has reported before a rollback. A verdict then ends as soon as m holds a client; see
// [Directory.Judge]. Held lock: mu.
func (m *member) forgetEstimates() {
	for _, t := range m.targets {
		if r := t.sessions; r.isReported.Swap(false) {
			r.estimate = outcomes.Estimate{}
		}
	}
}

func (d *Directory) hear(member string, r outcomes.Report) {
	from := d.members[member]
	if from == nil {
		return
	}
	d.hearDoorHints(from, r.Blocked)
	for _, e := range r.Estimates {
		for _, t := range from.targets {
			if t.service == e.Key {
				t.sessions.estimate = e.Value
				t.sessions.isReported.Store(true)
			}
		}
	}
	for _, b := range r.Misses {
		for _, m := range d.members {
			if uint32(m.load.tag) == b.Key {
				addMisses(&m.arrived.estimate, b.Value)
			}
		}
	}
}

// addMisses adds a batch unless a client has arrived since. An empty one stands for a trial that has begun.
func addMisses(e *outcomes.Estimate, b outcomes.Batch) {
	if e.Attempts += uint16(max(b.Failures, 1)); !b.At.After(e.LastSuccess) {
		return
	}
	if b.At.Before(e.Streak.Last) { // the reports of two balancers have crossed
		b.At = e.Streak.Last
	}
	e.Add(b)
}

// arrivalTicks is how long a redirected client has to arrive, and its member to report that.
const arrivalTicks = 3

// redirects are the clients that this balancer has lately redirected to one member.
type redirects struct {
	count     atomic.Int64
	addresses atomic.Uint64
	pending   [arrivalTicks]outcomes.Batch // the newest first; guarded by Directory.mu
}

func (r *redirects) add(v Visitor) {
	r.count.Add(1)
	if bit := uint64(v.addresses()); r.addresses.Load()&bit == 0 {
		r.addresses.Or(bit)
	}
}

// settle returns the redirects of an earlier tick if m has since reported that nobody has arrived. Held lock: mu.
func (r *redirects) settle(m *member, now time.Time) outcomes.Batch {
	b := r.pending[arrivalTicks-1]
	copy(r.pending[1:], r.pending[:])
	r.pending[0] = outcomes.Batch{At: now.Add(-outcomes.Tick), Failures: int(r.count.Swap(0)), Failed: outcomes.Addresses(r.addresses.Swap(0))}
	if !m.load.arrivals.isEmptySince(b.At) {
		return outcomes.Batch{}
	}
	return b
}

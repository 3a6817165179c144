package balance

import (
	"cmp"
	"hash/crc32"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/outcomes"
)

// A member reports the outcomes of its own services. Redirects that have not arrived are reported by the balancers that have
// sent them, and a member's reports of arrivals are the successes. Every member hears all reports.

// serviceKey stands for a service in reports.
func serviceKey(name string) uint32 { return crc32.ChecksumIEEE([]byte(name)) }

// AppendOutcomes appends this member's report, of at most limit bytes, and hears it like those of the others. services are
// the estimates of its own, by name. Call it once in each [outcomes.Tick].
func (d *Directory) AppendOutcomes(dst []byte, services map[string]outcomes.Estimate, limit int) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.o.now()
	r := outcomes.Report{Blocked: d.doorHints()}
	for _, id := range d.order {
		l := d.members[id].load
		if b := l.redirects.settle(&l.arrivals, now); b.Failures > 0 {
			r.Misses = append(r.Misses, outcomes.Keyed[outcomes.Batch]{Key: uint32(l.tag), Value: b})
		}
	}
	names := d.reported.order(services)
	entered := d.entered()
	for _, name := range names {
		e := services[name]
		e.Entered = entered[name]
		r.Estimates = append(r.Estimates, outcomes.Keyed[outcomes.Estimate]{Key: serviceKey(name), Value: e})
	}
	d.hear(d.o.SelfID, r)
	dst, n := outcomes.AppendReport(dst, r, limit, now)
	for _, name := range names[:n] {
		d.reported[name] = lastReport{now, services[name].Streak}
	}
	return dst
}

// entered returns how many clients this member's balancers have served themselves, by service. Held lock: mu.
func (d *Directory) entered() map[string]uint16 {
	counts := make(map[string]uint16)
	if self := d.members[d.o.SelfID]; self != nil {
		for _, t := range self.targets {
			counts[t.service] += uint16(t.sent[ViaHere].Load())
		}
	}
	return counts
}

// lastReports holds what this member has last reported of each of its services. A report has room for only a few.
type lastReports map[string]lastReport

type lastReport struct {
	at     time.Time
	streak int
}

// order returns the names of services for the next report: first those whose streak has changed, and among equals those that
// have waited longest. It forgets the services that are gone.
func (l lastReports) order(services map[string]outcomes.Estimate) []string {
	maps.DeleteFunc(l, func(name string, _ lastReport) bool {
		_, exists := services[name]
		return !exists
	})
	isUnchanged := func(name string) uint64 { return truth(l[name].streak == services[name].Streak) }
	return slices.SortedFunc(maps.Keys(services), func(a, b string) int {
		return cmp.Or(cmp.Compare(isUnchanged(a), isUnchanged(b)), l[a].at.Compare(l[b].at), cmp.Compare(a, b))
	})
}

// HearOutcomes takes another member's report. That of a release which reports none is empty.
func (d *Directory) HearOutcomes(member string, report []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if m := d.members[member]; m != nil && len(report) == 0 { // it may have been rolled back
		for _, r := range m.records {
			r.estimate = outcomes.Estimate{}
			r.isReported.Store(false)
		}
	}
	d.hear(member, outcomes.ParseReport(report, d.o.now()))
}

// hear takes the report of any member. Held lock: mu.
func (d *Directory) hear(member string, r outcomes.Report) {
	from := d.members[member]
	if from == nil {
		return
	}
	d.hearDoorHints(from, r.Blocked)
	for _, e := range r.Estimates {
		for _, t := range from.targets {
			if t.serviceKey == e.Key {
				t.sessions.estimate = e.Value
				t.sessions.isReported.Store(true)
			}
		}
	}
	for _, b := range r.Misses {
		for _, m := range d.members {
			// Misses are reported late, and count only if nobody has arrived since.
			if e := &m.arrived.estimate; uint32(m.load.tag) == b.Key && b.Value.At.After(e.LastSuccess) {
				e.Add(b.Value)
			}
		}
	}
}

// redirects are the clients that this balancer has lately redirected to one member.
type redirects struct {
	count   atomic.Int64                          // in the present tick
	pending [outcomes.ArrivalTicks]outcomes.Batch // the newest first; guarded by Directory.mu
}

// settle returns the redirects of an earlier tick if their member has since reported that nobody has arrived. Held lock: mu.
func (r *redirects) settle(a *arrivals, now time.Time) outcomes.Batch {
	b := r.pending[len(r.pending)-1]
	copy(r.pending[1:], r.pending[:])
	r.pending[0] = outcomes.Batch{At: now.Add(-outcomes.Tick), Failures: int(r.count.Swap(0))}
	if !a.isEmptySince(b.At) {
		return outcomes.Batch{}
	}
	return b
}

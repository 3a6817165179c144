package balance

import (
	"cmp"
	"hash/crc32"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/balance/outcomes"
)

// Once a second, each member sends all others a health report. It says how many clients of its services have succeeded
// and failed, and how many clients that it redirected have not arrived at their target. Redirects that do arrive are
// reported by the receiving member (arrivals.go). Every member thus has the same data from which to judge health.

// serviceKey returns the hash that identifies a service in health reports, which have no room for names.
func serviceKey(name string) uint32 { return crc32.ChecksumIEEE([]byte(name)) }

// AppendHealthReport appends this member's health report, of at most limit bytes, to dst. services holds the success
// and failure statistics of the local services, by name. The report is also applied to d, so that this member judges
// itself as the others do. Call it once in each [outcomes.Tick].
func (d *Directory) AppendHealthReport(dst []byte, services map[string]outcomes.Estimate, limit int) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.o.now()
	r := outcomes.Report{Blocked: d.doorHints()}
	for _, id := range d.order {
		l := d.members[id].load
		lost := l.redirects.advance(&l.arrivals, now)
		if lost.Failures > 0 {
			r.Misses = append(r.Misses, outcomes.Keyed[outcomes.Batch]{Key: uint32(l.tag), Value: lost})
		}
	}
	names := d.reported.order(services)
	served := d.servedLocally()
	for _, name := range names {
		e := services[name]
		e.Entered = served[name]
		r.Estimates = append(r.Estimates, outcomes.Keyed[outcomes.Estimate]{Key: serviceKey(name), Value: e})
	}
	d.applyReport(d.o.SelfID, r)
	dst, n := outcomes.AppendReport(dst, r, limit, now)
	for _, name := range names[:n] {
		d.reported[name] = lastReport{now, services[name].Streak}
	}
	return dst
}

// servedLocally returns, by service, how many clients this member's balancers have served here instead of redirecting
// or relaying them. The counts wrap around. The caller must hold Directory.mu.
func (d *Directory) servedLocally() map[string]uint16 {
	counts := make(map[string]uint16)
	if self := d.members[d.o.SelfID]; self != nil {
		for _, t := range self.targets {
			counts[t.service] += uint16(t.sent[ViaHere].Load())
		}
	}
	return counts
}

// lastReports remembers when each local service was last included in a health report. A report has room for only a few
// services, so they take turns.
type lastReports map[string]lastReport

// A lastReport holds the time at which a service was last reported, and its number of consecutive failures at that
// time.
type lastReport struct {
	at     time.Time
	streak int
}

// order sorts the names of services by their priority for the next health report. Those whose number of consecutive
// failures has changed come first, and ties go to the one that has waited longest. It also deletes services that no
// longer exist from l.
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

// ApplyHealthReport applies a health report that another member has encoded with [Directory.AppendHealthReport]. The
// report may be empty.
func (d *Directory) ApplyHealthReport(member string, report []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if m := d.members[member]; m != nil && len(report) == 0 {
		// The member may have been rolled back to an older release, which would never update these statistics.
		for _, r := range m.records {
			r.estimate = outcomes.Estimate{}
			r.isReported.Store(false)
		}
	}
	d.applyReport(member, outcomes.ParseReport(report, d.o.now()))
}

// applyReport stores the statistics of a decoded health report. It ignores reports of unknown members. The caller must
// hold Directory.mu.
func (d *Directory) applyReport(member string, r outcomes.Report) {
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
			// A failed redirect is reported several seconds late. Ignore the report if another client has reached the
			// member since.
			if e := &m.arrived.estimate; uint32(m.load.tag) == b.Key && b.Value.At.After(e.LastSuccess) {
				e.Add(b.Value)
			}
		}
	}
}

// A redirectWindow counts the clients that this balancer has redirected to one member in each of the last few seconds,
// while the member has yet to report whether any arrived.
type redirectWindow struct {
	// count is the number of redirects in the current [outcomes.Tick].
	count atomic.Int64
	// pending holds the redirects of the preceding ticks, newest first. It is guarded by Directory.mu.
	pending [outcomes.ArrivalTicks]outcomes.Batch
}

// advance moves the window forward by one tick. It returns the redirects that drop out of the window as failures if
// the member's arrival reports, a, show that no client has arrived since. Otherwise it returns an empty batch. The
// caller must hold Directory.mu.
func (r *redirectWindow) advance(a *arrivals, now time.Time) outcomes.Batch {
	b := r.pending[len(r.pending)-1]
	copy(r.pending[1:], r.pending[:])
	r.pending[0] = outcomes.Batch{At: now.Add(-outcomes.Tick), Failures: int(r.count.Swap(0))}
	if !a.isEmptySince(b.At) {
		return outcomes.Batch{}
	}
	return b
}

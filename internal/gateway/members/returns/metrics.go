package returns

import (
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/internal/util/latency"
)

// Measure emits the resumption metrics of the routes that have resumable sessions.
func Measure(routes []*front.Route, e metrics.Emitter) {
	for _, r := range routes {
		if r.Resumption == nil {
			continue
		}
		s := r.Resumption.Stats
		e.Value(metrics.ResumableAbsent, float64(s.Absent.Load()), r.Name)
		e.Value(metrics.ResumableKept, float64(s.KeptBytes.Load()), r.Name)
		e.Value(metrics.ResumableDropped, float64(s.Expired.Load()), r.Name, "grace")
		e.Value(metrics.ResumableDropped, float64(s.Evicted.Load()), r.Name, "memory")
		e.Value(metrics.ResumableDropped, float64(s.Displaced.Load()), r.Name, "limit")
		for result := range resume.NumResults {
			e.Value(metrics.ResumableReturns, float64(s.Returns[result].Load()), r.Name, result.String())
		}
		for why := range resume.NumObstacles {
			e.Value(metrics.Unresumable, float64(s.Unresumable[why].Load()), r.Name, why.String())
		}
		counts, sum := s.Gaps.Read()
		e.Histogram(metrics.ResumableGap, counts, sum*latency.GapScale, r.Name)
	}
}

// Snapshot returns the resumption counters for a binary upgrade, keyed by index in routes.
func Snapshot(routes []*front.Route) map[int]resume.StatsSnapshot {
	all := make(map[int]resume.StatsSnapshot)
	for i, r := range routes {
		if r.Resumption != nil {
			all[i] = r.Resumption.Stats.Snapshot()
		}
	}
	return all
}

// Restore adds the counters of a snapshot to routes. routes[i] is the successor of the snapshot's route i, or nil if
// that service has been removed.
func Restore(all map[int]resume.StatsSnapshot, routes []*front.Route) {
	for i, counts := range all {
		if i < len(routes) && routes[i] != nil && routes[i].Resumption != nil {
			routes[i].Resumption.Stats.Restore(&counts)
		}
	}
}

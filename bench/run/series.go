package run

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/kzfast/kzfast/bench/load"
)

// A gauge turns results into the figures of a line.
type gauge struct {
	of   func(*load.Result) float64
	unit string // follows a figure
	kind gaugeKind
	stat statUnit
}

// A statUnit is the unit of a figure in Go's benchmark format, and the factor that converts to it.
type statUnit struct {
	unit  string
	scale float64
}

type gaugeKind int

const (
	relative gaugeKind = iota // peers appear as the ratio of kzfast's figure to theirs
	equal                     // the same, and the ratio should be 1
	absolute                  // peers appear with their own figures
	share                     // the same, and more is better
)

var (
	cpuTime     = gauge{(*load.Result).PerMillion, " µs", relative, statUnit{"cpu-ns/op", 1e3}}
	sameCPUTime = gauge{(*load.Result).PerMillion, " µs", equal, cpuTime.stat}
	longestWait = gauge{func(r *load.Result) float64 { return r.Latency.Max / 1000 }, " ms", absolute, statUnit{"max-ns", 1e6}}
	p99Ratio    = gauge{func(r *load.Result) float64 { return r.Latency.P99 / 1000 }, " ms", relative, statUnit{"p99-ns", 1e6}}
	roundTrip   = gauge{func(r *load.Result) float64 { return r.Latency.P50 / 1000 }, " ms", relative, statUnit{"p50-ns", 1e6}}
	startTime   = gauge{func(r *load.Result) float64 { return r.Startup.Start.Seconds() }, " s", relative, statUnit{"start-ns", 1e9}}
	reloadTime  = gauge{func(r *load.Result) float64 { return r.Startup.Reload.Seconds() }, " s", relative, statUnit{"reload-ns", 1e9}}
	startMemory = gauge{func(r *load.Result) float64 { return float64(r.Startup.Memory) / 1e6 }, " MB", absolute, statUnit{"B", 1e6}}
	memory      = gauge{(*load.Result).PerConn, " B", absolute, statUnit{"B/conn", 1}}
	wakeups     = gauge{func(r *load.Result) float64 { return float64(r.Wakeups) / r.Elapsed.Seconds() }, "", absolute, statUnit{"wakeups/s", 1}}
	coreShare   = gauge{func(r *load.Result) float64 { return 100 * r.ServerCPU.Seconds() / r.Elapsed.Seconds() }, "%", relative, statUnit{"core-%", 1}}
	stall       = gauge{func(r *load.Result) float64 { return r.Latency.Max / float64(r.Options.Conns+r.Options.Extra) }, " µs", absolute, statUnit{"stall-ns/conn", 1e3}}
	goodput     = gauge{func(r *load.Result) float64 { return 100 * r.PerSecond() / capacity(r) }, "%", share, statUnit{"admitted-%", 1}}
)

func (g gauge) hasRatios() bool { return g.kind == relative || g.kind == equal }

// asCost returns a gauge of which less is better.
func (g gauge) asCost() gauge {
	if g.kind != share {
		return g
	}
	return gauge{of: func(r *load.Result) float64 { return 1 / max(g.of(r), 1) }}
}

// A series is a figure by round.
type series map[int]float64

func seriesOf(figures []float64) series { return maps.Collect(slices.All(figures)) }

func (r *Report) series(workload, server string, figure func(*load.Result) float64) series {
	s := series{}
	for _, x := range r.Samples {
		if x.Workload == workload && x.Server == server && x.Error == "" && x.Result != nil {
			s[x.Round] = figure(x.Result)
		}
	}
	return s
}

// ratios divides kzfast's figure by that of server, round by round.
func (r *Report) ratios(row, server string, figure gauge) series {
	return r.series(row, own, figure.of).over(r.series(row, server, figure.of))
}

// bestOf returns the peer against which kzfast does worst, and the mean ratio to it. The name is empty if none was measured.
func (r *Report) bestOf(c contest, figure gauge, peers []string) (best string, ratio float64) {
	for _, peer := range peers {
		if s := r.ratios(c.name, peer, figure); len(s) > 0 && s.estimate().mean > ratio {
			best, ratio = peer, s.estimate().mean
		}
	}
	return best, ratio
}

func (s series) sorted() []float64 { return slices.Sorted(maps.Values(s)) }

// over divides s by base in the rounds that both have.
func (s series) over(base series) series {
	ratios := series{}
	for round, f := range s {
		if base[round] > 0 {
			ratios[round] = f / base[round]
		}
	}
	return ratios
}

// quantile interpolates in a sorted list that is not empty.
func quantile(sorted []float64, q float64) float64 {
	at := q * float64(len(sorted)-1)
	low, high := sorted[int(at)], sorted[int(math.Ceil(at))]
	return low + (high-low)*(at-math.Floor(at))
}

// spread formats the median with its unit and, if there are several rounds, the quartiles. s must not be empty.
func (s series) spread(format func(float64) string, unit string) string {
	v := s.sorted()
	text := format(quantile(v, 0.5)) + unit
	if len(v) > 1 {
		text += fmt.Sprintf(" (%s–%s)", format(quantile(v, 0.25)), format(quantile(v, 0.75)))
	}
	return text
}

// extremes formats the median with its unit, and the range. s must not be empty.
func (s series) extremes(format func(float64) string, unit string) string {
	v := s.sorted()
	if v[0] == v[len(v)-1] {
		return format(v[0]) + unit
	}
	return fmt.Sprintf("%s%s (%s–%s)", format(median(v)), unit, format(v[0]), format(v[len(v)-1]))
}

// verdict judges the mean of s, and says if another run may well judge otherwise.
func (s series) verdict(limit float64, kind gaugeKind) string {
	if len(s) == 0 {
		return "not measured"
	}
	e := s.estimate()
	m := e.mean
	met := m <= limit
	switch kind {
	case equal:
		met = math.Abs(m-limit) <= equalWithin
	case share:
		met = m >= limit
	}
	text := "**missed**"
	if met {
		text = "met"
	}
	if kind != equal && e.low <= limit && limit <= e.high {
		text += ", within noise"
	}
	return text
}

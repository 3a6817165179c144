package metrics

import (
	"cmp"
	"slices"
)

// A KeptSeries is a counter or histogram in a snapshot.
type KeptSeries struct {
	Metric string
	Labels []string
	Value  float64
	Counts []uint64
	Sum    float64

	Placement Placement
}

func (v *series) snapshot(m *Metric) KeptSeries {
	return KeptSeries{Metric: m.Name, Labels: slices.Clone(v.labels), Value: v.value, Counts: slices.Clone(v.counts), Sum: v.sum}
}

// Read returns the sources' counters and histograms, except for transient metrics and those that are 0.
func Read(sources ...Source) (list []KeptSeries) {
	s := gatherIf(sources, func(m *Metric, _ []string, isZero bool) bool { return m.Type != Gauge && !m.transient && !isZero })
	for _, m := range All {
		for _, v := range s.series[m] {
			list = append(list, v.snapshot(m))
		}
	}
	return list
}

// gatherIf is [gather] for the values that keep accepts. Most series of a large configuration are 0, and of no use to a
// baseline.
func gatherIf(sources []Source, keep func(m *Metric, labels []string, isZero bool) bool) *scrape {
	return gather([]Source{func(e Emitter) {
		for _, source := range sources {
			source(filter{e, keep})
		}
	}})
}

// A filter is an Emitter that passes on only the values that keep accepts.
type filter struct {
	to   Emitter
	keep func(m *Metric, labels []string, isZero bool) bool
}

func (f filter) Value(m *Metric, v float64, labels ...string) {
	if f.keep(m, labels, v == 0) {
		f.to.Value(m, v, labels...)
	}
}

func (f filter) Histogram(m *Metric, counts []uint64, sum float64, labels ...string) {
	if f.keep(m, labels, (&series{counts: counts, sum: sum}).isZero()) {
		f.to.Histogram(m, counts, sum, labels...)
	}
}

// A Baseline holds the counts of objects that no longer exist: those of the previous process, or of a service that a
// reload has removed. Adding it to the live counts keeps every counter monotonic. It is immutable, and nil is empty.
type Baseline struct {
	series []baseSeries
	epoch  int // the number of earlier baselines; each call of Next adds 1
}

type baseSeries struct {
	KeptSeries
	metric     *Metric
	orphanedIn int // the epoch since which no source emits the series; 0 if one does
}

// maxOrphans bounds the series of a baseline that no source emits any more. The oldest are dropped.
const maxOrphans = 2000

// Next returns a new baseline that, added to the counts of sources, yields the totals in before, so that no counter
// appears to drop. before must be the result of reading the previous sources together with b.
func (b *Baseline) Next(before []KeptSeries, sources ...Source) *Baseline {
	b = cmp.Or(b, new(Baseline))
	next, metrics, orphanedIn := &Baseline{epoch: b.epoch + 1}, metricsByName(), make(map[[2]string]int)
	wanted := newScrape()
	for _, k := range before {
		if m := metrics[k.Metric]; k.fits(m) {
			wanted.Value(m, 0, k.Labels...)
		}
	}
	live := gatherIf(sources, func(m *Metric, labels []string, _ bool) bool {
		return wanted.series[m] != nil && wanted.find(wanted.series[m], toValidUTF8(labels)) != nil
	})
	for _, s := range b.series {
		orphanedIn[s.key()] = s.orphanedIn
	}
	var orphans []baseSeries
	for _, k := range before {
		s := baseSeries{KeptSeries: k, metric: metrics[k.Metric]}
		if !k.fits(s.metric) {
			continue
		}
		v := live.series[s.metric][keyOf(k.Labels)]
		if v != nil {
			s.subtract(v)
		}
		switch {
		case s.series().isZero():
		case v != nil:
			next.series = append(next.series, s)
		default:
			s.orphanedIn = cmp.Or(orphanedIn[s.key()], next.epoch)
			orphans = append(orphans, s)
		}
	}
	slices.SortFunc(orphans, func(a, b baseSeries) int { return cmp.Compare(b.orphanedIn, a.orphanedIn) })
	next.series = append(next.series, orphans[:min(len(orphans), maxOrphans)]...)
	return next
}

// Measure emits the baseline's counts. It is a [Source].
func (b *Baseline) Measure(e Emitter) {
	if b == nil {
		return
	}
	for _, s := range b.series {
		if s.Counts != nil {
			e.Histogram(s.metric, s.Counts, s.Sum, s.Labels...)
		} else {
			e.Value(s.metric, s.Value, s.Labels...)
		}
	}
}

func (k *KeptSeries) key() [2]string { return [2]string{k.Metric, keyOf(k.Labels)} }

func (k *KeptSeries) series() *series { return &series{value: k.Value, counts: k.Counts, sum: k.Sum} }

// fits reports whether k can be restored into m, which may be nil. The snapshot may come from a release with other
// metrics.
func (k *KeptSeries) fits(m *Metric) bool {
	return m != nil && m.Type != Gauge && len(m.Labels) == len(k.Labels)
}

// subtract subtracts v from k, without going below 0.
func (k *KeptSeries) subtract(v *series) {
	k.Value, k.Sum = max(k.Value-v.value, 0), max(k.Sum-v.sum, 0)
	for i := range min(len(k.Counts), len(v.counts)) {
		k.Counts[i] -= min(k.Counts[i], v.counts[i])
	}
}

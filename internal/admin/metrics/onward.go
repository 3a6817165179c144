package metrics

import (
	"slices"
	"strings"
)

// A KeptSeries is a counter or histogram on its way through a reload.
type KeptSeries struct {
	Metric string
	Labels []string
	Value  float64
	Counts []uint64
	Sum    float64
}

// Read gives all counters and histograms of the sources.
func Read(sources ...Source) (list []KeptSeries) {
	s := gather(sources)
	for _, m := range All {
		for _, v := range s.series[m] {
			if m.Type != Gauge {
				list = append(list, KeptSeries{m.Name, slices.Clone(v.labels), v.value, v.counts, v.sum})
			}
		}
	}
	return list
}

// Onward is the source of what was counted before a reload and the other sources do not know
// of, as they are read now: beside them, no counter goes back.
func Onward(before []KeptSeries, others ...Source) Source {
	metric := make(map[string]*Metric, len(All))
	for _, m := range All {
		metric[m.Name] = m
	}
	known := gather(others)
	var rest []KeptSeries
	for _, k := range before {
		m := metric[k.Metric]
		if m == nil || m.Type == Gauge || len(m.Labels) != len(k.Labels) {
			continue // of another release
		}
		if v := known.series[m][keyOf(k.Labels)]; v != nil {
			k.less(v)
		}
		if k.Value > 0 || k.Sum > 0 || slices.ContainsFunc(k.Counts, func(n uint64) bool { return n > 0 }) {
			rest = append(rest, k)
		}
	}
	return func(e Emitter) {
		for i := range rest {
			if k := &rest[i]; k.Counts != nil {
				e.Histogram(metric[k.Metric], k.Counts, k.Sum, k.Labels...)
			} else {
				e.Value(metric[k.Metric], k.Value, k.Labels...)
			}
		}
	}
}

// less takes away what v has.
func (k *KeptSeries) less(v *series) {
	k.Value, k.Sum = max(k.Value-v.value, 0), max(k.Sum-v.sum, 0)
	for i := range min(len(k.Counts), len(v.counts)) {
		k.Counts[i] -= min(k.Counts[i], v.counts[i])
	}
}

func keyOf(labels []string) string { return strings.Join(labels, "\xff") }

func gather(sources []Source) *scrape {
	s := &scrape{series: make(map[*Metric]map[string]*series)}
	for _, source := range sources {
		source(s)
	}
	return s
}

package metrics

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	dto "github.com/prometheus/client_model/go"
)

var familyTypes = map[Type]dto.MetricType{Counter: dto.MetricType_COUNTER, Gauge: dto.MetricType_GAUGE, Histogram: dto.MetricType_HISTOGRAM}

// family converts the series of m to Prometheus's model. As in Prometheus's own registry, labels are sorted by name,
// and series by the values of those labels.
func (s *scrape) family(m *Metric) *dto.MetricFamily {
	order := make([]int, len(m.Labels))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return strings.Compare(m.Labels[a], m.Labels[b]) })
	all := slices.AppendSeq(make([]*series, 0, len(s.series[m])), maps.Values(s.series[m]))
	for _, v := range all {
		if len(v.labels) != len(m.Labels) {
			panic(fmt.Sprintf("%s has the labels %q, and got the values %q", m.Name, m.Labels, v.labels))
		}
	}
	slices.SortFunc(all, func(a, b *series) int {
		s.slicer.Step()
		for _, i := range order {
			if c := strings.Compare(a.labels[i], b.labels[i]); c != 0 {
				return c
			}
		}
		return 0
	})
	f := &dto.MetricFamily{Name: &m.Name, Help: &m.Help, Type: familyTypes[m.Type].Enum(), Metric: make([]*dto.Metric, len(all))}
	for i, v := range all {
		s.slicer.Step()
		f.Metric[i] = v.metric(m, order, &s.memory)
	}
	return f
}

// metric returns v with its labels in the given order. The result points into v, m and mem.
func (v *series) metric(m *Metric, order []int, mem *memory) *dto.Metric {
	out, pairs := mem.metrics.one(), mem.labels.take(len(order))
	out.Label = mem.labelRefs.take(len(order))
	for i, label := range order {
		pairs[i].Name, pairs[i].Value, out.Label[i] = &m.Labels[label], &v.labels[label], &pairs[i]
	}
	switch m.Type {
	case Counter:
		out.Counter = mem.counters.one()
		out.Counter.Value = &v.value
	case Gauge:
		out.Gauge = mem.gauges.one()
		out.Gauge.Value = &v.value
	case Histogram:
		out.Histogram = v.histogram(m.Buckets, mem)
	}
	return out
}

func (v *series) histogram(bounds []float64, mem *memory) *dto.Histogram {
	cumulative := mem.counts.take(len(bounds) + 1)
	copy(cumulative, v.counts)
	h, buckets := mem.histograms.one(), mem.buckets.take(len(bounds))
	h.SampleCount, h.SampleSum, h.Bucket = &cumulative[len(bounds)], &v.sum, mem.bucketRefs.take(len(bounds))
	for i := range bounds {
		cumulative[i+1] += cumulative[i]
		buckets[i].CumulativeCount, buckets[i].UpperBound, h.Bucket[i] = &cumulative[i], &bounds[i], &buckets[i]
	}
	return h
}

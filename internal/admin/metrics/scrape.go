package metrics

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A scrape gathers what sources emit. Values of one series are added up.
type scrape struct {
	series map[*Metric]map[string]*series
	slicer *tasks.Slicer
	key    []byte // the map key of the labels last passed to find
	memory memory

	limiter *limiter // nil if maxSeries does not apply
}

func newScrape() *scrape { return &scrape{series: make(map[*Metric]map[string]*series)} }

type series struct {
	labels []string
	value  float64
	counts []uint64
	sum    float64
}

// newSeries returns a series of m that outlives a scrape.
func newSeries(m *Metric, labels []string) *series {
	v := &series{labels: slices.Clone(labels)}
	if m.Type == Histogram {
		v.counts = make([]uint64, len(m.Buckets)+1)
	}
	return v
}

func (v *series) add(o *series) {
	v.value, v.sum = v.value+o.value, v.sum+o.sum
	for i := range min(len(v.counts), len(o.counts)) {
		v.counts[i] += o.counts[i]
	}
}

func (v *series) reset() {
	v.value, v.sum = 0, 0
	clear(v.counts)
}

func (v *series) isZero() bool {
	return v.value == 0 && v.sum == 0 && !slices.ContainsFunc(v.counts, func(n uint64) bool { return n > 0 })
}

func (s *scrape) at(m *Metric, labels []string) *series {
	s.slicer.Step()
	labels = toValidUTF8(labels)
	of := s.seriesOf(m)
	switch v := s.find(of, labels); {
	case v != nil:
		return v
	case s.limiter == nil:
	case m.Type != Gauge:
		return s.limiter.at(s, m, labels)
	case len(of) >= maxSeries: // a gauge need not be monotonic, so any of its series may go into "other"
		labels = others[:len(m.Labels)]
		if v = s.find(of, labels); v != nil {
			return v
		}
	}
	return s.insert(m, string(s.key), labels)
}

func (s *scrape) seriesOf(m *Metric) map[string]*series {
	of := s.series[m]
	if of == nil {
		of = make(map[string]*series)
		s.series[m] = of
	}
	return of
}

func (s *scrape) insert(m *Metric, key string, labels []string) *series {
	v := s.memory.series.one()
	v.labels, s.series[m][key] = labels, v
	return v
}

// toValidUTF8 replaces invalid UTF-8 in labels. Prometheus rejects it, and labels such as the names in certificates
// come from outside.
func toValidUTF8(labels []string) []string {
	if !slices.ContainsFunc(labels, func(l string) bool { return !utf8.ValidString(l) }) {
		return labels
	}
	clean := make([]string, len(labels))
	for i, l := range labels {
		clean[i] = strings.ToValidUTF8(l, "\uFFFD")
	}
	return clean
}

// Value implements [Emitter].
func (s *scrape) Value(m *Metric, v float64, labels ...string) { s.at(m, labels).value += v }

// Histogram implements [Emitter].
func (s *scrape) Histogram(m *Metric, counts []uint64, sum float64, labels ...string) {
	v := s.at(m, labels)
	if v.counts == nil {
		v.counts = s.memory.counts.take(len(m.Buckets) + 1)
	}
	for i, n := range counts {
		v.counts[i] += n
	}
	v.sum += sum
}

// gather returns every series of the sources at once, without summing excess counters into "other". A [Baseline] needs
// the individual series, because the sums "other" before and after a reload may cover different series.
func gather(sources []Source) *scrape {
	s := newScrape()
	s.gather(sources)
	return s
}

func (s *scrape) gather(sources []Source) {
	for _, source := range sources {
		source(s)
	}
}

const keySeparator = "\xff"

func keyOf(labels []string) string { return strings.Join(labels, keySeparator) }

// find returns the series of these labels, or nil. It leaves their key in s.key, and allocates nothing.
func (s *scrape) find(of map[string]*series, labels []string) *series {
	s.key = s.key[:0]
	for i, l := range labels {
		if i > 0 {
			s.key = append(s.key, keySeparator...)
		}
		s.key = append(s.key, l...)
	}
	return of[string(s.key)]
}

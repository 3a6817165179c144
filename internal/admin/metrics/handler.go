package metrics

import (
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/kzfast/kzfast/internal/util/panics"
)

// maxSeries is how many series one metric may have. What is beyond is summed up in one
// whose labels are all "other".
const maxSeries = 2000

// Handler answers scrapes with what the sources emit, and with the usual figures of a
// Go process. When a source panics, the answer is status 500.
func Handler(c *panics.Catcher, sources ...Source) http.Handler {
	r := prometheus.NewRegistry()
	r.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), newCollector(c, sources))
	return promhttp.HandlerFor(r, promhttp.HandlerOpts{EnableOpenMetrics: true, MaxRequestsInFlight: 4, ErrorHandling: promhttp.HTTPErrorOnError, ErrorLog: &cutShort{log: c.Logger}})
}

type collector struct {
	panics  *panics.Catcher
	sources []Source
	desc    map[*Metric]*prometheus.Desc
}

func newCollector(p *panics.Catcher, sources []Source) *collector {
	c := &collector{panics: p, sources: sources, desc: make(map[*Metric]*prometheus.Desc)}
	for _, m := range All {
		c.desc[m] = prometheus.NewDesc(m.Name, m.Help, m.Labels, nil)
	}
	return c
}

// Describe implements [prometheus.Collector].
func (c *collector) Describe(ch chan<- *prometheus.Desc) {
	for _, m := range All {
		ch <- c.desc[m]
	}
}

// Collect implements [prometheus.Collector]. It runs on a goroutine of the registry, where nobody
// else would catch a panic.
func (c *collector) Collect(ch chan<- prometheus.Metric) {
	if err := c.panics.Run("metrics", func() error {
		s := gather(c.sources)
		for _, m := range All {
			for _, v := range s.series[m] {
				ch <- v.metric(c.desc[m], m)
			}
		}
		return nil
	}); err != nil {
		ch <- prometheus.NewInvalidMetric(c.desc[BuildInfo], err)
	}
}

// A scrape gathers what sources emit. Values of one series are added up.
type scrape struct {
	series map[*Metric]map[string]*series
}

type series struct {
	labels []string
	value  float64
	counts []uint64
	sum    float64
}

func (s *scrape) at(m *Metric, labels []string) *series {
	labels = legible(labels)
	of := s.series[m]
	if of == nil {
		of = make(map[string]*series)
		s.series[m] = of
	}
	key := keyOf(labels)
	if v := of[key]; v != nil {
		return v
	}
	if len(of) >= maxSeries {
		labels = make([]string, len(m.Labels))
		for i := range labels {
			labels[i] = "other"
		}
		if key = keyOf(labels); of[key] != nil {
			return of[key]
		}
	}
	v := &series{labels: labels}
	of[key] = v
	return v
}

// legible replaces what is no UTF-8. Prometheus takes nothing else, and the names in certificates are
// not ours.
func legible(labels []string) []string {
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
		v.counts = make([]uint64, len(m.Buckets)+1)
	}
	for i, n := range counts {
		v.counts[i] += n
	}
	v.sum += sum
}

func (v *series) metric(d *prometheus.Desc, m *Metric) prometheus.Metric {
	switch m.Type {
	case Counter:
		return prometheus.MustNewConstMetric(d, prometheus.CounterValue, v.value, v.labels...)
	case Gauge:
		return prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v.value, v.labels...)
	}
	total, buckets := uint64(0), make(map[float64]uint64, len(m.Buckets))
	for i, n := range v.counts {
		total += n
		if i < len(m.Buckets) {
			buckets[m.Buckets[i]] = total
		}
	}
	return prometheus.MustNewConstHistogram(d, total, v.sum, buckets, v.labels...)
}

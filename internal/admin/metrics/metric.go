package metrics

// A Metric is one name with its labels. Its values come from a [Source].
type Metric struct {
	Name    string
	Type    Type
	Labels  []string
	Help    string
	Buckets []float64 // upper bounds, of histograms only

	transient bool
}

// A Type is what Prometheus calls the type of a metric.
type Type string

// The types.
const (
	Counter   Type = "counter"
	Gauge     Type = "gauge"
	Histogram Type = "histogram"
)

// All lists every metric, in the order of docs/reference/metrics.md.
var All []*Metric

func metricsByName() map[string]*Metric {
	metrics := make(map[string]*Metric, len(All))
	for _, m := range All {
		metrics[m.Name] = m
	}
	return metrics
}

func define(t Type, buckets []float64, name, help string, labels []string) *Metric {
	m := &Metric{Name: "gateway_" + name, Type: t, Labels: labels, Help: help, Buckets: buckets}
	All = append(All, m)
	return m
}

func counter(name, help string, labels ...string) *Metric {
	return define(Counter, nil, name, help, labels)
}

func gauge(name, help string, labels ...string) *Metric {
	return define(Gauge, nil, name, help, labels)
}

func histogram(buckets []float64, name, help string, labels ...string) *Metric {
	return define(Histogram, buckets, name, help, labels)
}

// transient marks a metric whose series end with their subjects, so no [Baseline] may continue them.
func transient(m *Metric) *Metric {
	m.transient = true
	return m
}

// A Source reads the figures of one subject and emits each. It is called for every
// scrape, on any goroutine, and never waits for more than a moment.
type Source func(e Emitter)

// An Emitter takes the values of a scrape. The labels are those of the metric, in its
// order.
type Emitter interface {
	Value(m *Metric, v float64, labels ...string)
	// Histogram takes how many observations lie in each bucket, not beyond it, with
	// those above the last bound at the end, and the sum of all.
	Histogram(m *Metric, counts []uint64, sum float64, labels ...string)
}

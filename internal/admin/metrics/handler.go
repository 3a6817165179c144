package metrics

import (
	"net/http"
	"slices"
	"strings"

	"github.com/klauspost/compress/gzhttp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"github.com/kzfast/kzfast/internal/util/panics"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// An Exporter is the HTTP handler for Prometheus scrapes.
type Exporter struct {
	http.Handler
	sources []Source
	limiter *limiter
}

// Handler returns an Exporter of what the sources emit, and of the standard metrics of a Go process. If a source
// panics, the response has status 500.
//
// A scrape of thousands of routes takes long enough to delay clients, so each of its three steps runs in time slices:
// gathering, conversion, and encoding with compression.
func Handler(c *panics.Catcher, sources ...Source) *Exporter {
	x := &Exporter{sources: sources, limiter: &limiter{metrics: make(map[*Metric]*roster)}}
	process := prometheus.NewRegistry()
	process.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	encode := promhttp.HandlerForTransactional(gatherer{c, sources, x.limiter, process}, promhttp.HandlerOpts{
		EnableOpenMetrics: true, MaxRequestsInFlight: 4, ErrorHandling: promhttp.HTTPErrorOnError, ErrorLog: &scrapeErrorLogger{log: c.Logger},
		DisableCompression: true, // gzhttp compresses instead, so that compression is time-sliced too
	})
	compress, err := gzhttp.NewWrapper(gzhttp.EnableZstd(false))
	if err != nil {
		panic(err) // the options are constant
	}
	x.Handler = compress(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		encode.ServeHTTP(&slicedWriter{ResponseWriter: w}, r)
	}))
	return x
}

// Snapshot returns the current counters and histograms, so that the next process can continue them after an upgrade.
func (x *Exporter) Snapshot() []KeptSeries { return x.limiter.snapshot(Read(x.sources...)) }

// Restore makes x export each series as the previous process did: under its own labels, or within "other". It must be
// called before the first scrape. The values themselves are restored by a [Baseline].
func (x *Exporter) Restore(before []KeptSeries) { x.limiter.restore(before) }

// A gatherer joins our metrics with those of the process. It bypasses [prometheus.Registry], whose channels and checks
// for each series cost several times as much as all the rest.
type gatherer struct {
	panics  *panics.Catcher
	sources []Source
	limiter *limiter
	process prometheus.Gatherer
}

// Gather implements [prometheus.TransactionalGatherer]. The families are valid until done is called.
func (g gatherer) Gather() (families []*dto.MetricFamily, done func(), err error) {
	if families, err = g.process.Gather(); err != nil {
		return nil, func() {}, err
	}
	s, _ := scrapes.Get().(*scrape)
	err = g.panics.Run("metrics", func() error {
		s.slicer = new(tasks.Slicer)
		g.limiter.gather(s, g.sources)
		for _, m := range All {
			if len(s.series[m]) > 0 {
				families = append(families, s.family(m))
			}
		}
		return nil
	})
	slices.SortFunc(families, func(a, b *dto.MetricFamily) int { return strings.Compare(a.GetName(), b.GetName()) })
	return families, s.release, err
}

// A slicedWriter runs the encoder that writes to it in time slices.
type slicedWriter struct {
	http.ResponseWriter
	slicer tasks.Slicer
}

func (w *slicedWriter) Write(p []byte) (int, error) {
	const bytesPerStep = 256
	for range 1 + len(p)/bytesPerStep {
		w.slicer.Step()
	}
	return w.ResponseWriter.Write(p)
}

package metrics

import (
	"sync"

	dto "github.com/prometheus/client_model/go"
)

// scrapes pools the memory of finished scrapes. With thousands of routes, nearly every scrape would otherwise start a
// garbage collection, which delays clients.
var scrapes = sync.Pool{New: func() any { return newScrape() }}

// A memory is the arena from which a scrape allocates its small objects.
type memory struct {
	series     slab[series]
	counts     slab[uint64]
	metrics    slab[dto.Metric]
	labels     slab[dto.LabelPair]
	labelRefs  slab[*dto.LabelPair]
	counters   slab[dto.Counter]
	gauges     slab[dto.Gauge]
	histograms slab[dto.Histogram]
	buckets    slab[dto.Bucket]
	bucketRefs slab[*dto.Bucket]
}

// release returns s to the pool. The metric families made from s become invalid.
func (s *scrape) release() {
	for _, of := range s.series {
		clear(of)
	}
	m := &s.memory
	for _, slab := range []interface{ reset() }{
		&m.series, &m.counts, &m.metrics, &m.labels, &m.labelRefs, &m.counters, &m.gauges, &m.histograms, &m.buckets, &m.bucketRefs,
	} {
		slab.reset()
	}
	scrapes.Put(s)
}

// chunkLen is how many values a slab allocates at a time.
const chunkLen = 128

// A slab allocates zeroed values from chunks, which it reuses after a reset.
type slab[T any] struct {
	chunks [][]T
	used   int // number of chunks in use
	free   []T // the rest of the last used chunk
}

func (s *slab[T]) one() *T { return &s.take(1)[0] }

func (s *slab[T]) take(n int) []T {
	if n > chunkLen {
		return make([]T, n)
	}
	if n > len(s.free) {
		if s.used == len(s.chunks) {
			s.chunks = append(s.chunks, make([]T, chunkLen))
		}
		s.free = s.chunks[s.used]
		s.used++
		clear(s.free)
	}
	taken := s.free[:n:n]
	s.free = s.free[n:]
	return taken
}

// reset makes all chunks available again, and frees those that were not used since the previous reset.
func (s *slab[T]) reset() {
	clear(s.chunks[s.used:])
	*s = slab[T]{chunks: s.chunks[:s.used]}
}

package metrics

import (
	"slices"
	"sync"
)

// maxSeries is how many series one metric may have. The excess is summed in one series whose labels are all "other".
const maxSeries = 2000

var others = slices.Repeat([]string{"other"}, 16) // the labels of the excess series; longer than any metric needs

// A Placement says how scrapes export a counter or histogram. Snapshots store its numeric value.
type Placement uint8

const (
	unplaced Placement = iota // no scrape has shown any of its counts
	shown                     // exported under its own labels
	summed                    // summed into "other"
)

// A limiter caps each counter and histogram at maxSeries series, and sums the excess into a series labeled "other".
// Once a scrape has reported a series' counts, the series never moves into or out of "other", because Prometheus would
// see the move as a burst of traffic or a counter reset.
type limiter struct {
	mu      sync.Mutex // held while a scrape gathers
	scrapes uint64
	metrics map[*Metric]*roster
}

// A roster tracks which series of one metric are exported, and which are summed into "other".
type roster struct {
	metric     *Metric
	entries    map[string]*entry
	shown      int
	ended      *series  // the sum of the excess series that no source emits any more
	candidates []*entry // series that may take a free slot in the current scrape
}

type entry struct {
	key    string
	scrape uint64  // the number of the latest scrape that had the series
	excess *series // its value in that scrape; nil if it is exported under its own labels
}

func (l *limiter) rosterOf(m *Metric) *roster {
	r := l.metrics[m]
	if r == nil {
		r = &roster{metric: m, entries: make(map[string]*entry), ended: newSeries(m, others[:len(m.Labels)])}
		l.metrics[m] = r
	}
	return r
}

// gather fills s from the sources.
func (l *limiter) gather(s *scrape, sources []Source) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.scrapes++
	for _, r := range l.metrics {
		r.candidates = r.candidates[:0]
	}
	s.limiter = l
	s.gather(sources)
	for _, r := range l.metrics {
		r.dropEnded(s)
		r.admit(s)
		r.sumExcess(s)
	}
}

// at returns the series that accumulates the values of m with these labels during the scrape s. The caller must have
// put the labels' map key in s.key.
func (l *limiter) at(s *scrape, m *Metric, labels []string) *series {
	r := l.rosterOf(m)
	e := r.entries[string(s.key)]
	if e == nil {
		e = &entry{key: string(s.key), excess: newSeries(m, labels)}
		r.entries[e.key] = e
	}
	isFirst := e.scrape != l.scrapes
	e.scrape = l.scrapes
	if e.excess == nil {
		return s.insert(m, e.key, labels)
	}
	if isFirst {
		if e.excess.isZero() {
			r.candidates = append(r.candidates, e)
		}
		e.excess.reset()
	}
	return e.excess
}

// dropEnded forgets the series that no source emitted during the scrape s. Their past contributions remain in the
// series "other", so that it does not decrease.
func (r *roster) dropEnded(s *scrape) {
	for key, e := range r.entries {
		if s.slicer.Step(); e.scrape == s.limiter.scrapes {
			continue
		}
		if delete(r.entries, key); e.excess == nil {
			r.shown--
		} else {
			r.ended.add(e.excess)
		}
	}
}

// admit exports further series under their own labels until maxSeries is reached. Only series that have not yet
// contributed to the sum "other" qualify.
func (r *roster) admit(s *scrape) {
	for _, e := range r.candidates {
		if r.shown < maxSeries && !slices.Equal(e.excess.labels, r.ended.labels) {
			s.series[r.metric][e.key], e.excess = e.excess, nil
			r.shown++
		}
	}
	clear(r.candidates)
}

func (r *roster) sumExcess(s *scrape) {
	if len(r.entries) == r.shown && r.ended.isZero() {
		return
	}
	other := newSeries(r.metric, r.ended.labels)
	other.add(r.ended)
	for _, e := range r.entries {
		if s.slicer.Step(); e.excess != nil {
			other.add(e.excess)
		}
	}
	s.seriesOf(r.metric)[keyOf(other.labels)] = other
}

// snapshot sets the Placement of each series in a snapshot, and appends the sums of the excess series that have ended.
func (l *limiter) snapshot(list []KeptSeries) []KeptSeries {
	l.mu.Lock()
	defer l.mu.Unlock()
	metrics := metricsByName()
	for i := range list {
		k := &list[i]
		switch e := l.rosterOf(metrics[k.Metric]).entries[keyOf(k.Labels)]; {
		case e == nil:
		case e.excess == nil:
			k.Placement = shown
		case !e.excess.isZero():
			k.Placement = summed
		}
	}
	for _, m := range All {
		if r := l.metrics[m]; r != nil && !m.transient && !r.ended.isZero() {
			list = append(list, r.ended.snapshot(m))
		}
	}
	return list
}

// restore takes over the placements of a snapshot. It must come before the first scrape.
func (l *limiter) restore(list []KeptSeries) {
	metrics := metricsByName()
	for _, k := range list {
		m := metrics[k.Metric]
		if k.Placement == unplaced || !k.fits(m) {
			continue
		}
		r, e := l.rosterOf(m), &entry{key: keyOf(k.Labels)}
		if r.entries[e.key] = e; k.Placement == shown {
			r.shown++
		} else {
			e.excess = newSeries(m, k.Labels)
			e.excess.add(k.series())
		}
	}
}

package record

import (
	"math"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// scales are how far the history reaches back, and how finely.
var scales = []struct{ step, reach time.Duration }{
	{time.Second, 5 * time.Minute}, {10 * time.Second, time.Hour}, {time.Minute, 24 * time.Hour},
}

// figureNames are the figures that have a history: all of [Figures]. Those that count up
// are kept as rates, without Total in their name.
var figureNames, figureRates = func() (names []string, rates []bool) {
	t := reflect.TypeFor[api.Figures]()
	for i := range t.NumField() {
		name, total := strings.CutSuffix(t.Field(i).Tag.Get("json"), "Total")
		names, rates = append(names, name), append(rates, total)
	}
	return names, rates
}()

// A History has the figures of this member since it started, for a day at most.
type History struct {
	mu     sync.Mutex // a leaf
	scales []scale
	before []float64 // the figures as they were read last
	at     time.Time // when
}

// A scale has a column for each step, in a ring. Values that are not known are NaN.
type scale struct {
	step    time.Duration
	columns [][]float64
	last    int64 // steps since 1970, of the newest column
	samples int   // that the newest column is the mean of
}

// NewHistory goes on with what a reload has kept.
func NewHistory(k *KeptHistory) *History {
	h := &History{}
	for _, s := range scales {
		h.scales = append(h.scales, scale{step: s.step, columns: make([][]float64, s.reach/s.step)})
	}
	h.resume(k)
	return h
}

// Add notes the figures of this moment.
func (h *History) Add(now time.Time, f *api.Figures) {
	values := make([]float64, len(figureNames))
	for i := range values {
		values[i] = toFloat(reflect.ValueOf(f).Elem().Field(i))
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	sample := slices.Clone(values)
	for i, v := range values {
		if figureRates[i] {
			sample[i] = h.rate(i, v, now)
		}
	}
	h.before, h.at = values, now
	for i := range h.scales {
		h.scales[i].add(now, sample)
	}
}

// rate is by how much figure i grew a second.
func (h *History) rate(i int, v float64, now time.Time) float64 {
	passed := now.Sub(h.at).Seconds()
	if h.before == nil || passed <= 0 || v < h.before[i] {
		return math.NaN()
	}
	return (v - h.before[i]) / passed
}

func toFloat(v reflect.Value) float64 {
	switch {
	case v.CanInt():
		return float64(v.Int())
	case v.CanUint():
		return float64(v.Uint())
	}
	return v.Float()
}

func (s *scale) at(step int64) *[]float64 { return &s.columns[step%int64(len(s.columns))] }

// add puts a sample into the column of its time, which becomes the mean of all its samples.
func (s *scale) add(now time.Time, sample []float64) {
	step := now.UnixNano() / int64(s.step)
	if step < s.last { // the clock was set back
		clear(s.columns)
		s.last = 0
	}
	if step > s.last {
		for gap := max(s.last+1, step-int64(len(s.columns))+1); gap < step; gap++ {
			*s.at(gap) = nil
		}
		*s.at(step) = slices.Clone(sample)
		s.last, s.samples = step, 1
		return
	}
	s.samples++
	column := *s.at(step)
	for i, v := range sample {
		if column[i] != column[i] {
			column[i] = v
		} else if v == v {
			column[i] += (v - column[i]) / float64(s.samples)
		}
	}
}

// Reaches are how far back [History.Series] can go.
func Reaches() (list []time.Duration) {
	for _, s := range scales {
		list = append(list, s.reach)
	}
	return list
}

// FigureNames are the figures that have a history.
func FigureNames() []string { return figureNames }

// Series gives the values of a figure over one of [Reaches], nil where there are none.
func (h *History) Series(figure string, reach time.Duration) (start time.Time, step time.Duration, values []*float64) {
	i := slices.Index(figureNames, figure)
	h.mu.Lock()
	defer h.mu.Unlock()
	for n, s := range h.scales {
		if scales[n].reach != reach {
			continue
		}
		if s.last == 0 { // nothing is known yet
			s.last = time.Now().UnixNano() / int64(s.step)
		}
		values = make([]*float64, len(s.columns))
		first := s.last - int64(len(s.columns)) + 1
		for step := range values {
			if column := *s.at(first + int64(step)); column != nil && column[i] == column[i] {
				v := column[i]
				values[step] = &v
			}
		}
		return time.Unix(0, first*int64(s.step)).UTC(), s.step, values
	}
	return start, step, nil
}

// LastMinute adds up the seconds of the last minute of which a figure is known: of one that is a rate, it is
// how many there were.
func (h *History) LastMinute(figure string) (sum float64) {
	i := slices.Index(figureNames, figure)
	h.mu.Lock()
	defer h.mu.Unlock()
	seconds := &h.scales[0]
	for step := max(seconds.last-59, 0); step <= seconds.last; step++ {
		if column := *seconds.at(step); column != nil && !math.IsNaN(column[i]) {
			sum += column[i]
		}
	}
	return sum
}

// A KeptHistory has the columns that have values.
type KeptHistory struct {
	Figures []string  // their names, in the order of all values
	Before  []float64 // as they were read last
	At      time.Time
	Scales  []KeptScale
}

// A KeptScale is one of the [scales].
type KeptScale struct {
	Step    time.Duration
	Last    int64
	Samples int
	Columns []KeptColumn
}

// A KeptColumn has the values of one step.
type KeptColumn struct {
	Step   int64
	Values []float64
	Later  []float64 // of the figures after keptFigures
}

// keptFigures is the number of figures that a snapshot names. Release 1.9.0 discards a history that names others.
const keptFigures = 20

// padded returns one value for each figure, NaN for those that are missing.
func padded(values, later []float64) []float64 {
	all := slices.Repeat([]float64{math.NaN()}, len(figureNames))
	copy(all[copy(all, values):], later)
	return all
}

// Keep describes h for the time after a reload.
func (h *History) Keep() KeptHistory {
	h.mu.Lock()
	defer h.mu.Unlock()
	k := KeptHistory{Figures: figureNames[:keptFigures], Before: h.before, At: h.at}
	for i := range h.scales {
		s := &h.scales[i]
		of := KeptScale{Step: s.step, Last: s.last, Samples: s.samples}
		for step := max(s.last-int64(len(s.columns))+1, 0); step <= s.last; step++ {
			if column := *s.at(step); column != nil {
				of.Columns = append(of.Columns, KeptColumn{step, slices.Clone(column[:keptFigures]), slices.Clone(column[keptFigures:])})
			}
		}
		k.Scales = append(k.Scales, of)
	}
	return k
}

// resume takes over the figures that this release has too.
func (h *History) resume(k *KeptHistory) {
	if !slices.Equal(k.Figures, figureNames[:keptFigures]) {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.before, h.at = padded(k.Before, nil), k.At
	for i := range h.scales {
		s := &h.scales[i]
		for _, of := range k.Scales {
			if of.Step != s.step {
				continue
			}
			s.last, s.samples = of.Last, of.Samples
			for _, c := range of.Columns {
				if of.Last-c.Step < int64(len(s.columns)) && len(c.Values) == keptFigures {
					*s.at(c.Step) = padded(c.Values, c.Later)
				}
			}
		}
	}
}

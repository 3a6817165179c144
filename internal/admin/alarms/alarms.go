package alarms

import (
	"cmp"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/admin/record"
	"github.com/kzfast/kzfast/internal/util/secrets"
)

// clearTime is the longest time that a cause must be gone before its alarm is cleared, so that
// one that comes and goes does not fill the journal.
const clearTime = 10 * time.Second

// A cause is something that an alarm is raised for when it lasts for a time.
type cause struct {
	api.Alarm
	lasts time.Duration
	from  time.Time // since when; zero: since it was seen first
}

// Alarms are those that this member has raised.
type Alarms struct {
	o Options

	judging sync.Mutex // held throughout Judge, and taken before mu
	sight   sight

	mu    sync.Mutex // taken before that of the journal
	known map[api.Identity]*watched
}

// A watched alarm is raised, or about to be.
type watched struct {
	cause
	up      bool
	changed time.Time // when its cause came, or went while the alarm is up
	gone    bool
}

// update compares what is wrong now with what was wrong before, and puts each change into the journal.
func (a *Alarms) update(now time.Time, causes []cause, j *record.Journal) {
	a.mu.Lock()
	defer a.mu.Unlock()
	present := make(map[api.Identity]bool)
	for _, c := range causes {
		id := c.Identity()
		c.Text = secrets.Hide(c.Text)
		present[id] = true
		w := a.known[id]
		if w == nil {
			c.Since = cmp.Or(c.Since, now)
			w = &watched{changed: now}
			w.Since = c.Since
			a.known[id] = w
		}
		c.Since = w.Since
		graver := w.up && w.Severity != c.Severity
		w.cause, w.gone = c, false
		if graver || !w.up && now.Sub(cmp.Or(c.from, w.changed)) >= c.lasts {
			w.up = true
			j.Add(api.Event{Member: c.Member, Kind: "alarm.raised", Severity: c.Severity, Text: c.Text, Remedy: c.Remedy, Alarm: c.Name})
		}
	}
	for id, w := range a.known {
		if present[id] {
			continue
		}
		if !w.gone {
			w.gone, w.changed = true, now
		}
		if !w.up || now.Sub(w.changed) >= min(w.lasts, clearTime) {
			delete(a.known, id)
			if w.up {
				j.Add(api.Event{Member: w.Member, Kind: "alarm.cleared", Severity: api.Info, Text: "cleared: " + w.Text, Alarm: w.Name})
			}
		}
	}
}

// Raised gives the alarms that are up.
func (a *Alarms) Raised() []api.Alarm { return a.those(func(w *watched) bool { return w.up }) }

func (a *Alarms) those(matches func(*watched) bool) []api.Alarm {
	a.mu.Lock()
	defer a.mu.Unlock()
	var list []api.Alarm
	for _, w := range a.known {
		if matches(w) {
			list = append(list, w.Alarm)
		}
	}
	return api.Distinct(list)
}

// Emit is the [metrics.Source] of the alarms.
func (a *Alarms) Emit(e metrics.Emitter) {
	counts := make(map[[2]string]float64)
	for _, alarm := range a.Raised() {
		counts[[2]string{alarm.Name, string(alarm.Severity)}] = 1
	}
	for labels, n := range counts {
		e.Value(metrics.Alarms, n, labels[:]...)
	}
}

// Pending gives the alarms that are up, and those whose cause is there.
func (a *Alarms) Pending() []api.Alarm { return a.those(func(w *watched) bool { return !w.gone }) }

// A KeptAlarm is one that is raised, or about to be.
type KeptAlarm struct {
	api.Alarm
	Lasts   time.Duration
	Up      bool
	Changed time.Time
	Gone    bool
}

// A Kept is what the process has to know after a reload.
type Kept struct {
	Alarms []KeptAlarm
	Plenty map[string]time.Time // when a balancer URI had more than one target last
}

// Keep describes a.
func (a *Alarms) Keep() Kept {
	k := Kept{Plenty: a.sight.keep()}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, w := range a.known {
		k.Alarms = append(k.Alarms, KeptAlarm{w.Alarm, w.lasts, w.up, w.changed, w.gone})
	}
	return k
}

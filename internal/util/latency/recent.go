package latency

import "time"

// Recent has the times of the last minute.
type Recent [7]struct {
	period int64
	Times
}

// recentPeriod is how long each part of a Recent lasts.
const recentPeriod = 10 * time.Second

// Observe counts a time that ended at now.
func (r *Recent) Observe(now time.Time, t time.Duration) {
	period := now.UnixNano() / int64(recentPeriod)
	p := &r[period%int64(len(r))]
	if p.period != period {
		p.period, p.Times = period, Times{}
	}
	p.Times.Observe(t)
}

// Last adds what was counted in the minute before now to d.
func (r *Recent) Last(now time.Time, d *Times) {
	period := now.UnixNano() / int64(recentPeriod)
	for i := range r {
		if p := &r[i]; p.period > period-int64(len(r)) {
			d.Add(&p.Times)
		}
	}
}

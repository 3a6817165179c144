package outcomes

// A member that loses its clients stays empty, which load takes for room. A verdict ends that, but late failures and a
// member that still serves a few clients get none. For those, a bound keeps load from making the illness much worse.

// turns counts a member's recent clients in two ways. Its own report includes the clients that reach it by themselves.
// This balancer's count includes those that never arrive, and needs no report.
type turns struct {
	reported, sent, served float64 // older clients count less

	// The totals at the last tick.
	isKnown                bool
	attempts               uint16
	totalSent, totalServed uint64
}

// next returns the counts one tick later.
func (t turns) next(m *Evidence) turns {
	n := turns{isKnown: true, attempts: m.Attempts, totalSent: m.Sent, totalServed: m.Served}
	if !t.isKnown {
		return n
	}
	if t.attempts != 0 { // otherwise this may be the first report of a member that has run for long
		n.reported = turnDecay*t.reported + float64(max(int16(m.Attempts-t.attempts), 0))
	}
	n.sent = turnDecay*t.sent + float64(m.Sent-min(m.Sent, t.totalSent))
	n.served = turnDecay*t.served + float64(m.Served-min(m.Served, t.totalServed))
	return n
}

// boundTurns sets HasHadItsTurns in list, which has the assessments of members.
func boundTurns(list []Assessment, members []Evidence) {
	var conns, placed, reported mean
	for i := range members {
		m, t := &members[i], &list[i].turns
		if !m.IsServing || list[i].IsAvoided {
			continue
		}
		conns.add(float64(m.Conns))
		placed.add(t.sent + t.served)
		if m.Attempts != 0 {
			reported.add(t.reported)
		}
	}
	for i := range members {
		t := &list[i].turns
		isEmptier := float64(members[i].Conns) < conns.value()
		isOverBound := t.sent > maxTurns*placed.value()+turnMargin || t.reported > maxTurns*reported.value()+turnMargin
		list[i].HasHadItsTurns = isEmptier && isOverBound
	}
}

type mean struct{ sum, n float64 }

func (m *mean) add(x float64) { m.sum, m.n = m.sum+x, m.n+1 }

func (m *mean) value() float64 { return m.sum / max(m.n, 1) }

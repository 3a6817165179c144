package outcomes

// A member that loses its clients stays empty, which load takes for room. A verdict ends that, but late failures and a
// member that still serves a few clients get none. For those, a bound keeps load from making the illness much worse.

// turns counts a member's recent clients in two ways. Its own report includes the clients that reach it by themselves.
// This balancer's count includes those that never arrive, and needs no report.
type turns struct {
	reported, sent, served float64 // older clients count less

	// The totals at the last tick.
	attempts               uint16
	totalSent, totalServed uint64
}

// countTurns adds the clients of the last tick to list, which has the assessments of members.
func countTurns(list []Assessment, members []Evidence) {
	reportedDecay, placedDecay := 1.0, 1.0
	for i := range members {
		m, before := &members[i], &members[i].Previous.turns
		if m.Attempts != before.attempts {
			reportedDecay = turnDecay
		}
		if m.Sent+m.Served != before.totalSent+before.totalServed {
			placedDecay = turnDecay
		}
	}
	for i := range members {
		m, before := &members[i], &members[i].Previous.turns
		t := turns{attempts: m.Attempts, totalSent: m.Sent, totalServed: m.Served}
		if before.attempts != 0 { // otherwise this may be the first report of a member that has run for long
			t.reported = reportedDecay*before.reported + float64(max(int16(m.Attempts-before.attempts), 0))
		}
		if before.totalSent+before.totalServed != 0 { // likewise, since the counts outlast a restart of the member
			t.sent = placedDecay*before.sent + float64(m.Sent-min(m.Sent, before.totalSent))
			t.served = placedDecay*before.served + float64(m.Served-min(m.Served, before.totalServed))
		}
		list[i].turns = t
	}
}

// boundTurns sets HasHadItsTurns in list.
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
		isOverBound := t.sent > maxTurns*placed.value() || t.reported > maxTurns*reported.value()
		list[i].HasHadItsTurns = isEmptier && isOverBound && !list[i].IsAvoided
	}
}

type mean struct{ sum, n float64 }

func (m *mean) add(x float64) { m.sum, m.n = m.sum+x, m.n+1 }

func (m *mean) value() float64 { return m.sum / max(m.n, 1) }

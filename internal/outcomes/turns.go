package outcomes

// A member that loses its clients stays empty, which load takes for room. A verdict ends that, but late failures and a
// member that still serves a few clients get none. For those, a bound keeps load from making the illness much worse.

// turns counts a member's recent clients. Older clients count less.
type turns struct {
	attempts, entered float64 // as the member reports them
	growth            float64 // of its load
	sent, served      float64 // by this balancer

	last totals // at the last tick
}

// totals count all clients so far.
type totals struct {
	attempts, entered uint16
	sent, served      uint64
	conns             uint64 // those that are still there
}

func (m *Evidence) totals() totals { return totals{m.Attempts, m.Entered, m.Sent, m.Served, m.Conns} }

// isFilling reports whether the member keeps its new clients, as a healthy one does after a restart.
func (t *turns) isFilling() bool { return t.growth > minKept*t.attempts }

// countTurns adds the clients of the last tick to list, which has the assessments of members.
func countTurns(list []Assessment, members []Evidence) {
	reportedDecay, placedDecay := 1.0, 1.0
	for i := range members {
		now, last := members[i].totals(), members[i].Previous.turns.last
		if now.attempts != last.attempts {
			reportedDecay = turnDecay
		}
		if now.sent+now.served != last.sent+last.served {
			placedDecay = turnDecay
		}
	}
	for i := range members {
		before := &members[i].Previous.turns
		now, last := members[i].totals(), before.last
		t := turns{last: now}
		if last.attempts != 0 { // otherwise this may be the first report of a member that has run for long
			t.attempts = reportedDecay*before.attempts + float64(max(int16(now.attempts-last.attempts), 0))
			t.entered = reportedDecay*before.entered + float64(max(int16(now.entered-last.entered), 0))
			t.growth = reportedDecay*before.growth + float64(now.conns) - float64(last.conns)
		}
		if last.sent+last.served != 0 { // likewise, since these counts outlast a restart of the member
			t.sent = placedDecay*before.sent + float64(now.sent-min(now.sent, last.sent))
			t.served = placedDecay*before.served + float64(now.served-min(now.served, last.served))
		}
		list[i].turns = t
	}
}

// boundTurns sets HasHadItsTurns in list. A member's share of the new clients consists of those that enter there and stay,
// and of its part of the rest, for which this balancer's own clients are the sample. Visits at its own URL do not count.
func boundTurns(list []Assessment, members []Evidence) {
	var n, conns, attempts, placed float64
	for i := range members {
		if t := &list[i].turns; members[i].IsServing && !list[i].IsAvoided {
			n++
			conns += float64(members[i].Conns)
			attempts += t.attempts
			placed += t.sent + t.served
		}
	}
	for i := range members {
		t := &list[i].turns
		entered := t.entered / max(attempts, 1)
		share := entered + (1-entered)*t.sent/max(placed, 1)
		isEmptier := n*float64(members[i].Conns) < conns
		list[i].HasHadItsTurns = isEmptier && !t.isFilling() && n*share > maxTurns && !list[i].IsAvoided
	}
}

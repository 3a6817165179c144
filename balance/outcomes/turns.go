package outcomes

// A member that drops its clients stays empty, so balancing by load keeps sending it more. A verdict stops that, but
// there is none if sessions fail late, or if the member still serves a few clients. For those cases, this file limits
// the share of new clients that a member gets for its low load.

// turns counts a member's recent clients. Older clients count less.
type turns struct {
	attempts, entered float64 // as the member reports them
	growth            float64 // the increase in its open sessions
	sent, served      float64 // clients that this balancer has sent there, or served locally

	last totals // the totals at the previous tick
}

// totals holds a member's cumulative client counts.
type totals struct {
	attempts, entered uint16
	sent, served      uint64
	conns             uint64 // sessions that are still open
}

func (m *Evidence) totals() totals { return totals{m.Attempts, m.Entered, m.Sent, m.Served, m.Conns} }

// isFilling reports whether the member keeps its new clients, as a healthy one does after a restart.
func (t *turns) isFilling() bool { return t.growth > minKept*t.attempts }

// countTurns adds the clients of the last tick to the counts in list. list[i] is the assessment of members[i].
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
		if last.attempts != 0 { // otherwise this may be the first report of a long-running member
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

// boundTurns sets ExceedsShare in list. A member's share of new clients has two parts: the clients that its own
// balancer serves locally, and its fraction of the rest, which is estimated from this balancer's picks. Clients that
// connect to the member's own URL directly do not count.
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
		list[i].ExceedsShare = isEmptier && !t.isFilling() && n*share > maxTurns && !list[i].IsAvoided
	}
}

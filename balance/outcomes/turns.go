package outcomes

// A member that drops its clients stays empty, so balancing by load keeps sending it more. Declaring it unhealthy stops
// that, but does not happen if sessions fail late, or if the member still serves a few clients. For those cases, this
// file limits the share of new clients that a member gets for its low load.

// turns counts the new clients that a member has recently received, with exponential decay.
type turns struct {
	attempts, entered float64 // all new clients, and those that its own balancer served locally, as the member reports them
	growth            float64 // the increase in the member's open sessions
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

// countTurns updates each member's count of recent new clients with those of the last tick. list[i] is the assessment
// of members[i].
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
		if last.attempts != 0 { // skip a member's first report, whose totals may cover its whole uptime
			t.attempts = reportedDecay*before.attempts + float64(max(int16(now.attempts-last.attempts), 0))
			t.entered = reportedDecay*before.entered + float64(max(int16(now.entered-last.entered), 0))
			t.growth = reportedDecay*before.growth + float64(now.conns) - float64(last.conns)
		}
		if last.sent+last.served != 0 { // skip the first totals, which may include clients from before the member restarted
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

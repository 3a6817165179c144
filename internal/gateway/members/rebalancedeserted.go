package members

import "slices"

const (
	desertedDivisor = 8 // a deserted member has less than an eighth of its share
	recoveryTicks   = 5 // how long a deserted member must hold more clients to count as recovered
)

// deserted tracks the members that had almost no clients when a rebalancing attempt gave up. If one of them begins to
// retain new clients, it has recovered, and another attempt is worthwhile.
type deserted struct {
	clients map[string]int // their client counts when the attempt gave up, by member ID
	ticks   int            // consecutive ticks in which one of them has had more than twice that count
}

func findDeserted(members []MemberLoad) deserted {
	d, unit := deserted{clients: make(map[string]int)}, perWeight(members, 0)
	for _, m := range members {
		if float64(desertedDivisor*m.Clients) < unit*float64(m.Weight) {
			d.clients[m.ID] = m.Clients
		}
	}
	return d
}

// haveRecovered is called once per tick. It reports whether one of the nearly empty members in d has held more than
// twice its earlier client count for recoveryTicks. It resets d when it returns true.
func (d *deserted) haveRecovered(members []MemberLoad) bool {
	hasGained := slices.ContainsFunc(members, func(m MemberLoad) bool {
		before, isDeserted := d.clients[m.ID]
		return isDeserted && m.Clients > 2*before
	})
	if d.ticks++; !hasGained {
		d.ticks = 0
	}
	if d.ticks < recoveryTicks {
		return false
	}
	*d = deserted{}
	return true
}

package rebalance

import "slices"

const (
	desertedDivisor = 8 // a deserted member has less than an eighth of its share
	recoveryTicks   = 5 // for which it has to keep more clients
)

// deserted are the members that kept almost nobody when an attempt gave up. If one begins to keep the new clients that reach
// it, it has recovered from whatever was wrong, and another attempt is worthwhile.
type deserted struct {
	clients map[string]int // by ID, at that time
	ticks   int            // in a row in which one of them has had more than twice as many
}

func findDeserted(members []Member) deserted {
	d, unit := deserted{clients: make(map[string]int)}, perWeight(members, 0)
	for _, m := range members {
		if float64(desertedDivisor*m.Clients) < unit*float64(m.Weight) {
			d.clients[m.ID] = m.Clients
		}
	}
	return d
}

// haveRecovered counts a tick. It reports a recovery once.
func (d *deserted) haveRecovered(members []Member) bool {
	hasGained := slices.ContainsFunc(members, func(m Member) bool {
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

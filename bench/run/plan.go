package run

import "slices"

const (
	// leastRounds are played whatever [Bench.Limit] says. With fewer, a confidence interval is too wide to say much.
	leastRounds = 3
	// precision is the half-width of its confidence intervals at which a row needs no further round.
	precision = 0.05
	// outclassed is the multiple of another peer's cost from which a peer cannot turn out to be the best.
	outclassed = 1.2
)

// roundsOf returns the most rounds that c gets.
func (b *Bench) roundsOf(c contest) int {
	if c.rounds > 0 {
		return min(c.rounds, b.Rounds)
	}
	return b.Rounds
}

// dueContests lists the contests of a setup that play the given round, with the peers that still take part.
func (b *Bench) dueContests(s setup, round int, sofar *Report) (list []contest) {
	for _, c := range b.contests() {
		if c.setup != s || round >= b.roundsOf(c) {
			continue
		}
		if b.SavesTime {
			c.peers = sofar.contenders(c)
			if round >= leastRounds && sofar.isPrecise(c) {
				continue
			}
		}
		list = append(list, c)
	}
	return list
}

// isPrecise reports whether all ratios of c have narrow intervals. It does not look at where they lie: a run that went
// on until it liked a verdict would find one by chance.
func (r *Report) isPrecise(c contest) bool {
	for _, l := range c.lines {
		best, _ := r.bestOf(c, l.figure, c.peers)
		for _, server := range []string{twin, otherCheckout, best} {
			ratios := r.ratios(c.name, server, l.figure)
			if len(ratios) == 0 {
				continue
			}
			if e := ratios.estimate(); e.high > e.mean*(1+precision) {
				return false
			}
		}
	}
	return true
}

// contenders returns the peers of c without those that another product has outclassed in every line. Only CPU time is
// steady enough to tell that early.
func (r *Report) contenders(c contest) []string {
	if c.lines[0].figure.stat != cpuTime.stat {
		return c.peers
	}
	return slices.DeleteFunc(slices.Clone(c.peers), func(peer string) bool {
		for _, l := range c.lines {
			_, toBest := r.bestOf(c, l.figure, c.products())
			_, toPeer := r.bestOf(c, l.figure, []string{peer})
			if toPeer == 0 || toBest < outclassed*toPeer {
				return false
			}
		}
		return !isKzfast(peer)
	})
}

package balance

import (
	"math"
	"sync/atomic"

	"github.com/kzfast/kzfast/internal/outcomes"
)

// A member that loses its clients is empty, which load takes for room, and affinity leads them back there. A verdict ends that.
// This file is for the illnesses that get none: late failures, a member that still serves a few clients, plain requests that do
// not arrive, and releases that report no outcomes. Such a member keeps its turn, and loses only what it would get beyond that.

const (
	// A target is leaky if it has lost lossMargin more clients than lossFactor times the rate of the others explains.
	lossFactor, lossMargin = 1.5, 5
	// Load can send all new clients to one member, so that the others have no rate. Beyond unwitnessedMargin lost clients, it
	// stops doing so until they have one.
	unwitnessedMargin = 15

	// keptShare is the part of its new clients by which a member has to grow, if it does not report what becomes of them.
	keptShare = 0.5

	// victimTicks is half of the time for which the address of a lost client is remembered at most.
	victimTicks = 30

	allAddresses outcomes.Addresses = math.MaxUint64
)

// A turnover is what has become of the clients of a record in about the last minute. Its plain fields are guarded by Directory.mu.
type turnover struct {
	now, before usage
	given       float64 // clients from this balancer; it fades
	grown       float64 // connections of the member, since their low point; it fades
	ticks       int
	victims     [2]outcomes.Addresses // of lost clients; the newest first

	isLeaky    atomic.Bool   // it is not preferred for being empty
	mayBeLeaky atomic.Bool   // it is leaky or has unwitnessed losses, so load gives it no new client beyond its turn
	skipsTurns atomic.Bool   // it is leaky, and the balancer of its earlier release gives it more than its share
	unbound    atomic.Uint64 // the outcomes.Addresses that affinity does not lead there
}

// A usage has the counts of a record at one tick.
type usage struct {
	sent          uint64 // by this balancer, ever
	conns, handed uint64 // see load
}

// count adds one of the record's targets to the present tick.
func (v *turnover) count(t *Target) {
	for i := range t.sent {
		v.now.sent += t.sent[i].Load()
	}
	v.now.conns, v.now.handed = uint64(t.load.conns.Load()), t.load.handed()
}

// advance ends a tick.
func (v *turnover) advance(unserved outcomes.Addresses) {
	if v.ticks++; v.ticks > 1 {
		v.given = outcomes.Fade*v.given + float64(v.now.sent-min(v.now.sent, v.before.sent))
		v.grown = max(outcomes.Fade*v.grown+float64(v.now.conns)-float64(v.before.conns), 0)
	}
	v.now, v.before = usage{}, v.now
	if v.ticks%victimTicks == 0 {
		v.victims = [2]outcomes.Addresses{0, v.victims[0]}
	}
	v.victims[0] |= unserved
}

// A lossRate is a number of clients that have been lost, and one of clients that have not.
type lossRate struct{ lost, kept float64 }

// reportedLoss is the rate that the member reports, or zero if it reports none. One added to each count makes an idle member
// a poor witness.
func (r *record) reportedLoss() lossRate {
	if !r.isReported.Load() {
		return lossRate{}
	}
	return lossRate{r.estimate.Lost + 1, max(r.estimate.Recent-r.estimate.Lost, 0) + 1}
}

// apparentLoss is the rate that the count of connections suggests. It cannot tell a short session from a failed one.
func (r *record) apparentLoss() lossRate {
	v := &r.turnover
	return lossRate{v.given, float64(v.before.conns) + 1}
}

func (l lossRate) plus(o lossRate) lossRate { return lossRate{l.lost + o.lost, l.kept + o.kept} }

// excess returns the losses that the rate of the others does not explain. all includes l.
func (l lossRate) excess(all lossRate) float64 {
	if all.kept-l.kept < 0.5 { // there is no other
		return 0
	}
	return l.lost - lossFactor*l.kept*(all.lost-l.lost)/(all.kept-l.kept)
}

// unwitnessedLoss returns the losses of r that those of its peers do not explain, with no allowance for idle peers.
func (r *record) unwitnessedLoss(peers []*record) float64 {
	var others lossRate
	for _, o := range peers {
		if l := o.reportedLoss(); o != r && l.kept > 0 && !o.isFailing() {
			others = others.plus(lossRate{o.estimate.Lost, l.kept})
		}
	}
	own := r.reportedLoss()
	return own.excess(own.plus(others))
}

// markLeaks finds the leaky ones among the records of a balancer URI. Held lock: Directory.mu.
func markLeaks(peers []*record) {
	var reported, apparent lossRate
	for _, r := range peers {
		if r.turnover.advance(r.estimate.Unserved); !r.isFailing() {
			reported, apparent = reported.plus(r.reportedLoss()), apparent.plus(r.apparentLoss())
		}
	}
	for _, r := range peers {
		v, own, excess := &r.turnover, r.reportedLoss(), 0.0
		othersReport := reported.kept > own.kept
		switch {
		case r.isFailing():
		case own.kept > 0 && othersReport && 2*(r.estimate.Recent+float64(v.before.handed)) >= v.given: // its clients arrive
			excess = own.excess(reported)
		case reported.kept > 0 || v.before.conns == 0: // a service without a backend can only be unreachable
			excess = r.apparentLoss().excess(apparent) - v.grown/keptShare - float64(v.before.handed)
		}
		v.isLeaky.Store(excess > lossMargin)
		v.mayBeLeaky.Store(excess > lossMargin || own.lost > unwitnessedMargin && !r.isFailing() && r.unwitnessedLoss(peers) > unwitnessedMargin)
		v.skipsTurns.Store(excess > lossMargin && own.kept == 0 && othersReport)
		v.unbound.Store(uint64(r.unboundAddresses(peers)))
	}
}

func (v *turnover) lostAddresses() outcomes.Addresses { return v.victims[0] | v.victims[1] }

// unboundAddresses returns the clients whose affinity to r does not count. One outsider can make a target leaky, and an
// address stands for all who share it or its bit. So the losses must either have many more addresses than any peer's, in
// proportion to its clients, or account for most of r's connections.
func (r *record) unboundAddresses(peers []*record) outcomes.Addresses {
	if !r.turnover.isLeaky.Load() {
		return 0
	}
	own, usual := r.turnover.lostAddresses(), 0.0
	for _, o := range peers {
		if kept := o.reportedLoss().kept; o != r && kept > 0 {
			usual = max(usual, float64(o.turnover.lostAddresses().Len())*max(r.reportedLoss().kept/kept, 1))
		}
	}
	switch {
	case float64(own.Len()) >= lossFactor*usual+float64(failingEvidence.Addresses):
		return allAddresses
	case own.Len() < failingEvidence.Addresses && r.turnover.before.conns <= 2*uint64(own.Len()):
		return own
	}
	return 0
}

func (t *Target) skipsTurns() bool { return t.sessions.turnover.skipsTurns.Load() }

func (t *Target) isLeaky() bool { return t.sessions.turnover.isLeaky.Load() }

func (t *Target) mayBeLeaky() bool { return t.sessions.turnover.mayBeLeaky.Load() }

// isUnboundFrom reports whether the client's affinity to t does not count. One page with an error must not end a session at a
// site, so there it holds only for WebSockets, and only if many clients are lost.
func (q *Query) isUnboundFrom(t *Target) bool {
	unbound := outcomes.Addresses(t.sessions.turnover.unbound.Load())
	if t.class == HTTP {
		return unbound == allAddresses && !q.IsPlain
	}
	return unbound != 0 && unbound&outcomes.AddressOf(q.Client) != 0
}

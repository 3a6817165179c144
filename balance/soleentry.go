package balance

import "slices"

// A member's own load is always newer than the samples of the others. Once it knows that clients enter at them too, it allows for
// those that may have come since; see group.busier. That would be wrong if nearly all entered here, as behind a floating address.

// An entryRole is what a member knows about where clients enter the cluster.
type entryRole uint32

const (
	unknownEntry entryRole = iota // there is no evidence yet
	soleEntry
	sharedEntry
)

func (l *load) entryRole() entryRole { return entryRole(l.entry.Load()) }

// entries compares the clients of this balancer with those of the others. It is guarded by Directory.mu.
type entries struct {
	own, foreign float64  // older clients count less
	unreported   [2]int64 // own clients of the last ticks, for which the others' reports may be missing; the newest first
}

// A meter has the counts of a member at the last tick.
type meter struct {
	drawn    uint64
	attempts uint16
}

// countEntries finds out whether this member is the sole entry, and keeps that opinion while no clients come. Held lock: mu.
func (d *Directory) countEntries() {
	const decay, minClients, foreignShare = 0.8, 8, 0.25
	var own, foreign int64
	for _, m := range d.members {
		now := meter{m.load.drawn.Load(), m.total().Attempts}
		sent := int64(now.drawn - m.meter.drawn)
		if own += sent; m.reportsOutcomes() {
			foreign += max(int64(int16(now.attempts-m.meter.attempts)), 0) - sent
		} else {
			foreign += int64(m.load.grown.Load())
		}
		m.meter = now
	}
	e := &d.entries
	own, e.unreported = e.unreported[1], [2]int64{own, e.unreported[0]}
	self := d.members[d.o.SelfID]
	if self == nil || own == 0 && foreign == 0 {
		return
	}
	e.own, e.foreign = decay*e.own+float64(own), decay*e.foreign+float64(foreign)
	if e.own >= minClients || e.foreign >= minClients {
		role := sharedEntry
		if e.foreign < foreignShare*e.own {
			role = soleEntry
		}
		self.load.entry.Store(uint32(role))
	}
}

// NoteRelay records that another member has relayed a client here. That shows sooner than a load sample that clients enter at
// other members too. It is safe for any goroutine.
func (d *Directory) NoteRelay() {
	if own := d.ownLoad.Load(); own != nil {
		own.entry.CompareAndSwap(uint32(unknownEntry), uint32(sharedEntry))
	}
}

func (m *member) reportsOutcomes() bool {
	return slices.ContainsFunc(m.targets, func(t *Target) bool { return t.sessions.isReported.Load() })
}

package balance

import "slices"

// A member knows its own load at once, but that of the others only from periodic samples, so during a burst it seems
// busier than they are. [group.busier] corrects for this by assuming that the others have gained clients too. That
// would be wrong if nearly all clients entered the cluster at this member, as behind a floating IP address. The code
// below tells the two cases apart.

// An entryRole says whether this member is the only one at which new clients enter the cluster.
type entryRole uint32

const (
	unknownEntry entryRole = iota // Too few clients have connected to tell where they enter.
	soleEntry                     // Nearly all clients connect to this member first.
	sharedEntry                   // Clients also enter the cluster at other members.
)

const (
	// entryDecay is the factor by which the counts in [entryCounts] shrink in each tick that has new clients.
	entryDecay = 0.8
	// minEntryClients is how many recent clients must have entered the cluster, either here or elsewhere, before this
	// member decides whether it is the only entry point.
	minEntryClients = 8
	// soleEntryRatio is the ratio of clients entering elsewhere to clients entering here below which this member counts as
	// the only entry point.
	soleEntryRatio = 0.25
)

// entryRole returns what is known about where clients enter the cluster. It is set only in the local member's load.
func (l *load) entryRole() entryRole { return entryRole(l.entry.Load()) }

// entryCounts counts the recent clients by where they have entered the cluster. It is guarded by Directory.mu.
type entryCounts struct {
	// here and elsewhere count the clients that entered at this member and at all others. Both decay exponentially.
	here, elsewhere float64
	// unreported holds the numbers of clients that entered here in the last two ticks, newest first. They are counted with
	// that delay because the other members' reports for the same ticks may still be on their way.
	unreported [2]int64
}

// clientTotals holds a member's running totals as of the previous tick, from which the increase per tick is computed.
type clientTotals struct {
	// picked is the number of clients for which this balancer has chosen the member.
	picked uint64
	// attempts is the number of clients that the member reports for its services. It wraps around.
	attempts uint16
}

// updateEntryRole decides whether nearly all clients enter the cluster at this member. Clients that a member got
// without this balancer sending them must have entered elsewhere. The decision stands while no new clients connect.
// The caller must hold Directory.mu.
func (d *Directory) updateEntryRole() {
	var here, elsewhere int64
	for _, m := range d.members {
		now := clientTotals{m.load.drawn.Load(), m.total().Attempts}
		sent := int64(now.picked - m.lastTotals.picked)
		here += sent
		if m.reportsOutcomes() {
			elsewhere += max(int64(int16(now.attempts-m.lastTotals.attempts)), 0) - sent
		} else {
			elsewhere += int64(m.load.grown.Load())
		}
		m.lastTotals = now
	}
	e := &d.entries
	here, e.unreported = e.unreported[1], [2]int64{here, e.unreported[0]}
	self := d.members[d.o.SelfID]
	isIdle := here == 0 && elsewhere == 0
	if self == nil || isIdle {
		return
	}
	e.here = entryDecay*e.here + float64(here)
	e.elsewhere = entryDecay*e.elsewhere + float64(elsewhere)
	if e.here >= minEntryClients || e.elsewhere >= minEntryClients {
		role := sharedEntry
		if e.elsewhere < soleEntryRatio*e.here {
			role = soleEntry
		}
		self.load.entry.Store(uint32(role))
	}
}

// NoteRelay records that another member has relayed a client to this one. This proves that clients also enter the
// cluster elsewhere, sooner than the periodic load samples would. It is safe for concurrent use.
func (d *Directory) NoteRelay() {
	if own := d.ownLoad.Load(); own != nil {
		own.entry.CompareAndSwap(uint32(unknownEntry), uint32(sharedEntry))
	}
}

// reportsOutcomes reports whether m sends health reports for any of its services.
func (m *member) reportsOutcomes() bool {
	return slices.ContainsFunc(m.targets, func(t *Target) bool { return t.sessions.isReported.Load() })
}

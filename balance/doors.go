package balance

import "slices"

// A Door is an address at which the clients of another member arrive.
type Door struct {
	Host   string
	Port   uint16
	Secure bool // it speaks TLS
}

func (t *Target) door() Door { return Door{t.Host, t.Port, t.TLS} }

// A Contact is another member that takes clients, with the reasons to probe its doors.
type Contact struct {
	Member string
	Doors  []Door
	Paths  []string // of one target behind each door

	Sent, Relayed uint64 // clients that this balancer has ever sent there, and those of them that it has relayed
	Hints         uint64 // how often another member has begun to report a [DoorFault] there
	HasArrivals   bool   // clients have come to its own addresses since it has joined
}

// Contacts lists the other members that take clients.
func (d *Directory) Contacts() (list []Contact) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, id := range d.order {
		m := d.members[id]
		if m.self || m.advert == nil || m.advert.State != Up {
			continue
		}
		c := Contact{Member: id, Sent: m.load.drawn.Load(), Hints: m.doors.hints, HasArrivals: m.load.arrivals.last.Load() != 0}
		for _, t := range m.targets {
			c.Relayed += t.sent[ViaRelay].Load()
			if !t.disabled && !slices.Contains(c.Doors, t.door()) {
				c.Doors, c.Paths = append(c.Doors, t.door()), append(c.Paths, t.Path)
			}
		}
		if len(c.Doors) > 0 {
			list = append(list, c)
		}
	}
	return list
}

// Picks returns a number that changes with each client of this balancer.
func (d *Directory) Picks() uint32 { return d.picks.begun.Load() }

// A DoorFault is a door through which this member does not reach its owner. Clients may have another way, so it only
// concerns relays.
type DoorFault struct {
	Door
	LeadsTo string // the member that answers there instead; "" if nobody does
	Matters bool   // it cannot be intended, or has been in a relay's way
}

// doorFaults is what is known against the doors of one member, and what that member reports of others.
type doorFaults struct {
	list     []DoorFault
	hints    uint64   // see Contact.Hints
	reported []uint16 // the tags in its latest report
}

func (f *doorFaults) blocks(t *Target) bool {
	return slices.ContainsFunc(f.list, func(x DoorFault) bool { return x.Door == t.door() })
}

// SetDoorFaults replaces the faults of a member's doors, and keeps the slice. The targets behind them get relayed clients only
// if no other is left. A member that is not known is passed over.
func (d *Directory) SetDoorFaults(id string, faults []DoorFault) {
	d.mu.Lock()
	defer d.mu.Unlock()
	m := d.members[id]
	if m == nil {
		return
	}
	isSame := slices.EqualFunc(m.doors.list, faults, func(a, b DoorFault) bool { return a.Door == b.Door })
	if m.doors.list = faults; !isSame {
		d.swap()
	}
}

// DoorFaults returns the faults of the members that are up and linked. The caller must not change the slices.
func (d *Directory) DoorFaults() map[string][]DoorFault {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := make(map[string][]DoorFault)
	for id, m := range d.members {
		if m.isServing() && len(m.doors.list) > 0 {
			all[id] = m.doors.list
		}
	}
	return all
}

func (m *member) isServing() bool { return m.advert != nil && m.advert.State == Up && !m.linkDown }

// maxDoorHints bounds the members in one report. Where members may not connect to each other's doors, all have faults.
const maxDoorHints = 4

// doorHints returns the tags of members with door faults, for this member's report. Held lock: mu.
func (d *Directory) doorHints() (tags []uint16) {
	for _, id := range d.order {
		if m := d.members[id]; len(m.doors.list) > 0 && len(tags) < maxDoorHints {
			tags = append(tags, m.load.tag)
		}
	}
	return tags
}

// hearDoorHints counts the tags that are new in a member's report. A hint only leads to a probe, because the fault may
// lie with the reporter. Held lock: mu.
func (d *Directory) hearDoorHints(from *member, tags []uint16) {
	if from.self || slices.Equal(tags, from.doors.reported) {
		return
	}
	for _, m := range d.members {
		if slices.Contains(tags, m.load.tag) && !slices.Contains(from.doors.reported, m.load.tag) {
			m.doors.hints++
		}
	}
	from.doors.reported = tags
}

package members

import (
	"maps"
	"slices"

	"github.com/kzfast/kzfast/balance"
)

// portStates holds those doors of one member at which a probe has lately failed.
type portStates map[balance.Door]*portState

type portState struct {
	failures int    // probes in a row without a response
	leadsTo  string // the wrong member that has answered, or ""
	passes   int    // good probes since then; a name may have several addresses
}

func (p *portState) isFaulty() bool { return p.failures >= doorFailures || p.leadsTo != "" }

// isUndecided reports whether a few more probes will change what is known of a door.
func (s portStates) isUndecided() bool {
	for _, p := range s {
		if !p.isFaulty() || p.passes > 0 {
			return true
		}
	}
	return false
}

// keepOnly forgets the doors that the member no longer has.
func (e *doorState) keepOnly(doors []balance.Door) {
	maps.DeleteFunc(e.ports, func(d balance.Door, _ *portState) bool { return !slices.Contains(doors, d) })
	maps.DeleteFunc(e.open, func(d balance.Door, _ bool) bool { return !slices.Contains(doors, d) })
}

// record takes the result of a probe, and reports whether the door has a fault.
func (s portStates) record(r probeResult) (isFaulty bool) {
	p := s[r.door]
	if p == nil {
		p = new(portState)
		s[r.door] = p
	}
	switch {
	case r.leadsTo != "":
		*p = portState{leadsTo: r.leadsTo}
	case r.err != nil:
		if p.failures, p.passes = p.failures+1, 0; p.failures >= doorFailures {
			p.leadsTo = ""
		}
	case p.leadsTo != "" && p.passes+1 < doorFailures:
		p.failures, p.passes = 0, p.passes+1
	default:
		delete(s, r.door)
		return false
	}
	return p.isFaulty()
}

// judgePort records the result of a probe, and logs when relays stop or resume.
func (k *doorWatch) judgePort(e *doorState, r probeResult) {
	if r.err == nil {
		e.open[r.door] = true
	}
	before := e.ports[r.door]
	wasFaulty := before != nil && before.isFaulty()
	switch isFaulty := e.ports.record(r); {
	case isFaulty && !wasFaulty:
		k.log.Info("relays to member stopped", "member", e.Member, "host", r.door.Host, "port", r.door.Port, "answered", r.leadsTo, "err", r.err)
	case wasFaulty && !isFaulty:
		k.log.Info("relays to member resumed", "member", e.Member, "host", r.door.Host, "port", r.door.Port)
	}
}

// faults lists the doors that get no relays. One that is closed to members may be so on purpose, unless it was open, or
// relays were sent to a member that has no other.
func (e *doorState) faults() (list []balance.DoorFault) {
	for _, d := range e.Doors {
		if p := e.ports[d]; p != nil && p.isFaulty() {
			wasOpen, wasNeeded := e.open[d] || e.failures > 0, len(e.open) == 0 && e.Relayed > 0
			list = append(list, balance.DoorFault{Door: d, LeadsTo: p.leadsTo, Matters: wasOpen || wasNeeded})
		}
	}
	return list
}

package members

import (
	"maps"
	"slices"

	"github.com/kzfast/kzfast/balance"
)

// portStates holds the client ports of one member that have recently failed a probe.
type portStates map[balance.Door]*portState

type portState struct {
	failures int    // consecutive probes without a response
	leadsTo  string // the ID of the wrong member that responded, or ""
	passes   int    // successful probes since leadsTo was set; one is not enough, since a host name may have several addresses
}

func (p *portState) isFaulty() bool { return p.failures >= probeFailureThreshold || p.leadsTo != "" }

// isUndecided reports whether any port has inconclusive probe results, so that more probes are needed.
func (s portStates) isUndecided() bool {
	for _, p := range s {
		if !p.isFaulty() || p.passes > 0 {
			return true
		}
	}
	return false
}

// keepOnly forgets the state of all ports that are not in endpoints.
func (e *memberProbeState) keepOnly(endpoints []balance.Door) {
	maps.DeleteFunc(e.ports, func(d balance.Door, _ *portState) bool { return !slices.Contains(endpoints, d) })
	maps.DeleteFunc(e.open, func(d balance.Door, _ bool) bool { return !slices.Contains(endpoints, d) })
}

// record applies the result of a probe, and reports whether the port is now faulty.
func (s portStates) record(r probeResult) (isFaulty bool) {
	p := s[r.endpoint]
	if p == nil {
		p = new(portState)
		s[r.endpoint] = p
	}
	switch {
	case r.leadsTo != "":
		*p = portState{leadsTo: r.leadsTo}
	case r.err != nil:
		if p.failures, p.passes = p.failures+1, 0; p.failures >= probeFailureThreshold {
			p.leadsTo = ""
		}
	case p.leadsTo != "" && p.passes+1 < probeFailureThreshold:
		p.failures, p.passes = 0, p.passes+1
	default:
		delete(s, r.endpoint)
		return false
	}
	return p.isFaulty()
}

// applyPortResult records the result of a probe, and logs when relays stop or resume.
func (k *portWatcher) applyPortResult(e *memberProbeState, r probeResult) {
	if r.err == nil {
		e.open[r.endpoint] = true
	}
	before := e.ports[r.endpoint]
	wasFaulty := before != nil && before.isFaulty()
	switch isFaulty := e.ports.record(r); {
	case isFaulty && !wasFaulty:
		k.log.Info("relays to member stopped", "member", e.Member, "host", r.endpoint.Host, "port", r.endpoint.Port, "answered", r.leadsTo, "err", r.err)
	case wasFaulty && !isFaulty:
		k.log.Info("relays to member resumed", "member", e.Member, "host", r.endpoint.Host, "port", r.endpoint.Port)
	}
}

// faults returns the member's ports to which no clients are relayed. A port may be closed to other members on purpose,
// so its fault matters only if the port used to be open, or if clients were relayed to a member without any open port.
func (e *memberProbeState) faults() (list []balance.DoorFault) {
	for _, d := range e.Doors {
		if p := e.ports[d]; p != nil && p.isFaulty() {
			wasOpen, wasNeeded := e.open[d] || e.failures > 0, len(e.open) == 0 && e.Relayed > 0
			list = append(list, balance.DoorFault{Door: d, LeadsTo: p.leadsTo, Matters: wasOpen || wasNeeded})
		}
	}
	return list
}

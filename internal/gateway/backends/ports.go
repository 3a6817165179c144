package backends

import (
	"fmt"
	"net/netip"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/tasks"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

const (
	// scarcePercent is the percentage of a destination's ephemeral ports in use at which the alarm is raised.
	scarcePercent = 80
	// exhaustedTime is how long the alarm lasts after a connect has failed for lack of an ephemeral port. Only such a
	// failure reveals the ports that closed connections and other programs hold.
	exhaustedTime = time.Minute
)

// A portPool identifies the ephemeral ports for one source address and destination, which all services share. from is
// zero if the system chooses the source.
type portPool struct {
	from netip.Addr
	to   netip.AddrPort
}

// portPools returns the pools from which s connects to an address.
func (s *Service) portPools(to netip.AddrPort) (pools []portPool) {
	if engine.PipeName(to) != "" || unixsock.Is(to) {
		return nil
	}
	for _, from := range s.sources {
		if engine.Reaches(from, to.Addr()) {
			pools = append(pools, portPool{from, to})
		}
	}
	if pools == nil {
		return []portPool{{to: to}}
	}
	return pools
}

// portsInUse estimates the number of ephemeral ports in use for each pair of source and destination. It assumes that a
// service spreads its connections evenly over its source addresses.
func portsInUse(services []*rosterEntry) map[portPool]float64 {
	used := make(map[portPool]float64)
	var slicer tasks.Slicer
	for _, e := range services {
		slicer.Step()
		s := e.service
		for _, b := range s.List {
			for to, clients := range b.Leases() {
				if clients == 0 {
					continue
				}
				pools := s.portPools(to)
				for _, p := range pools {
					used[p] += float64(clients) / float64(len(pools))
				}
			}
		}
	}
	return used
}

// portTrouble returns an alarm if s has run out of ephemeral ports for a backend, or is about to.
func (s *Service) portTrouble(now time.Time, ports engine.PortRange, used map[portPool]float64) (worst api.Trouble, ok bool) {
	for _, b := range s.List {
		if t, ok := b.portTrouble(now, ports, used); ok && worst.Severity != api.Critical {
			worst = t
		}
	}
	return worst, worst.Name != ""
}

func (b *BackEnd) portTrouble(now time.Time, ports engine.PortRange, used map[portPool]float64) (t api.Trouble, ok bool) {
	c := b.service.Config
	if f := b.Summary(); now.Sub(f.ErrorAt) < exhaustedTime && f.Error == outage.Reason(syscall.EADDRNOTAVAIL) {
		t.Severity, t.Text = api.Critical, fmt.Sprintf("%s has run out of local ports for connections to %s", c.Label(), f.URI)
	} else if t.Text = b.portShortage(ports, used); t.Text != "" {
		t.Severity = api.Warning
	} else {
		return t, false
	}
	t.Name, t.About = "ports_scarce", c.Name
	t.Remedy = fmt.Sprintf("list more addresses of this host in <kz:connect.source>, give the backend more addresses or ports, or widen %s; <connect> is at %s",
		ports.Setting, report.Place(b.monitor.connectAt(c, b.uri)))
	return t, true
}

// portShortage describes the first address of b for which few ports are left, or returns "".
func (b *BackEnd) portShortage(ports engine.PortRange, used map[portPool]float64) string {
	for to, clients := range b.Leases() {
		if clients == 0 {
			continue
		}
		pools, taken := b.service.portPools(to), 0.0
		for _, p := range pools {
			taken += used[p]
		}
		fast := ports.Fast * len(pools)
		if fast == 0 || 100*taken < float64(scarcePercent*fast) {
			continue
		}
		text := fmt.Sprintf("%s: %.0f of %d local ports for connections to %s are in use", b.service.Config.Label(), taken, ports.Size*len(pools), to)
		if ports.Fast < ports.Size {
			text += fmt.Sprintf("; beyond %d, Linux before 6.8 takes milliseconds for each connect", fast)
		}
		return text
	}
	return ""
}

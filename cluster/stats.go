package cluster

import "github.com/kzfast/kzfast/internal/util/latency"

// Stats are what a member has counted since its start, and a few lengths of the moment.
// The words are those of the metrics' labels.
type Stats struct {
	Events  map[string]uint64    // join, leave, fail, restart, update, conflict
	Updates map[[2]string]uint64 // records received: direct, meta, pushpull; applied, stale, conflict
	Joins   map[[2]string]uint64 // seed, dns, beacon, rejoin; ok, refused, timeout, label, key, unlisted, other
	Beacons map[[2]string]uint64 // in, out; ok, foreign, bad_mac, bad_version, own, malformed

	UDPIn, UDPOut, TCPIn, TCPOut Traffic

	Live, Hidden, Tombstones int                // records: in use, of nobody who is alive, of members that are gone
	Convergence              *latency.Histogram // from the change of a record to its arrival
	Queue                    int                // members that our newest record is still to be sent to
	HealthScore              int                // 0 is best
	Refuted                  uint64             // how often others took this member for dead
	Keys                     int
}

// Stats counts. It waits for nobody but the membership loop's short locks.
func (c *Cluster) Stats() Stats {
	s := Stats{
		Events: make(map[string]uint64), Updates: c.reg.updates.read(), Joins: c.heal.tried.read(), Beacons: c.beacons.read(),
		UDPIn: c.mux.udpIn.read(), UDPOut: c.mux.udpOut.read(), TCPIn: c.mux.tcpIn.read(), TCPOut: c.mux.tcpOut.read(),
		Convergence: &c.reg.convergence, Queue: c.pub.waiting(),
		HealthScore: c.ml.GetHealthScore(), Refuted: c.refuted.Load(), Keys: len(c.o.Keys),
	}
	for k, n := range c.happened.read() {
		s.Events[k[0]] = n
	}
	s.Live, s.Hidden, s.Tombstones = c.reg.census()
	return s
}

// happening is what the metrics call an event, "" for one that is not counted.
func (e *Event) happening() string {
	switch e.Kind {
	case Online:
		return "join"
	case Gone:
		switch {
		case e.Restarted:
			return "restart"
		case e.Left:
			return "leave"
		}
		return "fail"
	case Changed:
		return "update"
	case Conflict:
		return "conflict"
	}
	return ""
}

// census counts the records, ours included.
func (r *registry) census() (live, hidden, tombstones int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	live = 1
	for _, s := range r.slots {
		switch {
		case s.rec == nil:
		case s.online && s.rec.instance == s.meta.instance:
			live++
		case s.meta.instance != 0 && !s.online:
			tombstones++
		default:
			hidden++
		}
	}
	return live, hidden, tombstones
}

// waiting counts the members that our newest record is still to be sent to.
func (p *publisher) waiting() (n int) {
	rec := p.self()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.readers {
		if r.sent != rec {
			n++
		}
	}
	return n
}

package accept

import (
	"crypto/tls"
	"net/netip"
	"sync/atomic"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/listeners/datagrams"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/util/latency"
)

// tlsNames are the values of the label version, beginning with that of a handshake in which
// none was agreed on.
var tlsNames = [...]string{"none", "1.0", "1.1", "1.2", "1.3"}

// A socketKey finds the counts of a socket in the registry.
type socketKey struct {
	addr netip.AddrPort
	udp  bool
}

// socketCounts are what a socket counts besides the engine. Any goroutine adds to them.
type socketCounts struct {
	datagrams.Counts
	faults front.Faults
	barred atomic.Uint64 // clients that were turned away before they could say anything

	// TLS handshakes by version: those that failed, and the others.
	broken, shook [len(tlsNames)]atomic.Uint64
	resumed       atomic.Uint64
	took          latency.Histogram
}

// refused counts a stream that the admission has refused. Per-client limits have a metric of their own.
func (c *socketCounts) refused(why front.Reason) {
	switch why {
	case front.Withdrawn, front.Draining:
		c.Draining.Add(1)
	case front.NoRoom:
		c.Full.Add(1)
	case front.LoginRefused, front.LoginPutOff:
		c.barred.Add(1)
	}
}

func (c *socketCounts) shaken(s *engine.Shaken) {
	version := 0
	if s.Version >= tls.VersionTLS10 && s.Version <= tls.VersionTLS13 {
		version = int(s.Version - tls.VersionTLS10 + 1)
	}
	if s.Err != nil {
		c.broken[version].Add(1)
		return
	}
	c.shook[version].Add(1)
	c.took.Add(s.Took)
	if s.Resumed {
		c.resumed.Add(1)
	}
}

// Measure is a [metrics.Source].
func (ls *Listeners) Measure(e metrics.Emitter) {
	stats := ls.Engine.Stats()
	e.Value(metrics.SendTimeouts, float64(stats.SendTimeouts))
	for _, p := range stats.Ports[1:] {
		at := report.Address(p.Addr)
		e.Value(metrics.ListenerConnections, float64(p.Conns), at, p.Kind)
		e.Value(metrics.ListenerConnectionsTotal, float64(p.Accepted), at, p.Kind)
		e.Value(metrics.ListenerAcceptErrors, float64(p.NoFile), at, "emfile")
		e.Value(metrics.ListenerAcceptErrors, float64(p.Aborted), at, "reset")
		e.Value(metrics.ListenerAcceptErrors, float64(p.NoMemory), at, "limit")
		e.Value(metrics.ListenerAcceptErrors, float64(p.Failed), at, "other")
		e.Value(metrics.ListenerRejected, float64(p.Refused), at, "limit")
		e.Value(metrics.WireBytes, float64(p.BytesIn), at, "in")
		e.Value(metrics.WireBytes, float64(p.BytesOut), at, "out")
	}
	for _, k := range ls.sockets {
		if len(k.ports) > 0 {
			e.Value(metrics.HTTPParseErrors, float64(k.counts.faults.Malformed.Load()), report.Address(k.addr), "malformed")
			e.Value(metrics.HTTPParseErrors, float64(k.counts.faults.TooLarge.Load()), report.Address(k.addr), "too_large")
		}
		k.counts.emit(e, report.Address(k.addr))
		if k.shaker != nil {
			k.counts.emitTLS(e, report.Address(k.addr))
			k.measureQueue(e)
		}
		if k.udp {
			k.counts.Counts.Emit(e, report.Address(k.addr))
		}
	}
}

func (c *socketCounts) emit(e metrics.Emitter, at string) {
	e.Value(metrics.ListenerRejected, float64(c.Full.Load()), at, "limit")
	e.Value(metrics.ListenerRejected, float64(c.barred.Load()), at, "acl")
	e.Value(metrics.ListenerRejected, float64(c.Draining.Load()), at, "draining")
}

func (c *socketCounts) emitTLS(e metrics.Emitter, at string) {
	for i, version := range tlsNames {
		if n := c.shook[i].Load(); n > 0 {
			e.Value(metrics.TLSHandshakes, float64(n), at, "ok", version)
		}
		if n := c.broken[i].Load(); n > 0 {
			e.Value(metrics.TLSHandshakes, float64(n), at, "error", version)
		}
	}
	e.Value(metrics.TLSResumed, float64(c.resumed.Load()), at)
	counts, sum := c.took.Read()
	e.Histogram(metrics.TLSHandshakeDuration, counts, sum, at)
}

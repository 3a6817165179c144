package traffic

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/latency"
)

// Measure is the [metrics.Source] of requests, sessions and messages.
func (t *Traffic) Measure(e metrics.Emitter) {
	list := t.counts()
	slices.SortFunc(list, compareCounts) // so that the same series stay within the bound of a metric at each scrape
	var clients float64
	for _, c := range list {
		m := series{e, c, c.serviceName(), c.carrier.String()}
		m.answers()
		if c.service == nil {
			continue
		}
		m.sessions()
		if c.dialed {
			continue
		}
		clients += float64(c.Open())
		m.messages()
		switch c.carrier {
		case session.WebSockets:
			m.webSockets()
		case session.Emulations:
			e.Value(metrics.WSEReconnects, float64(c.Reconnects), m.service)
			e.Value(metrics.WSEBufferedBytes, float64(c.Buffered), m.service)
		case session.Requests:
			e.Value(metrics.HTTPInFlight, float64(c.Open()), m.service)
		}
	}
	e.Value(metrics.ClientSessions, clients)
}

func compareCounts(a, b *count) int {
	return cmp.Or(strings.Compare(a.serviceName(), b.serviceName()), cmp.Compare(a.carrier, b.carrier))
}

func (c *count) serviceName() string {
	if c.service == nil {
		return ""
	}
	return c.service.Name
}

// A series is a count with its labels, on its way to an emitter.
type series struct {
	metrics.Emitter
	*count
	service, transport string
}

func (m *series) delays(what *metrics.Metric, d *latency.Times, labels ...string) {
	m.Histogram(what, d.Counts[:], d.Sum.Seconds(), labels...)
}

func (m *series) answers() {
	for status, n := range m.AllStatuses {
		m.Value(metrics.HTTPRequests, float64(n), m.service, m.transport, codeName(status))
	}
	if len(m.Statuses) > 0 && m.Statuses[0].Count > 0 {
		m.delays(metrics.HTTPRequestDuration, &m.Answers, m.service, m.transport)
	}
}

// codeName is a code as a label. Those that had no place of their own have none.
func codeName(code int) string {
	if code == 0 {
		return "other"
	}
	return strconv.Itoa(code)
}

func (m *series) sessions() {
	side := "accept"
	if m.dialed {
		side = "connect"
	}
	m.Value(metrics.Backpressure, m.Paused.Seconds(), m.service, side)
	if m.Opened == 0 {
		return
	}
	m.Value(metrics.Sessions, float64(m.Open()), m.service, m.count.service.Type, m.transport, side)
	m.Value(metrics.SessionsOpened, float64(m.Opened), m.service, m.transport, side)
	for why, n := range m.Closed {
		if n > 0 {
			m.Value(metrics.SessionsClosed, float64(n), m.service, m.transport, side, report.Ends[why])
		}
	}
	if m.Incomplete > 0 {
		m.Value(metrics.SessionsIncomplete, float64(m.Incomplete), m.service, m.transport, side)
	}
	if m.dialed {
		return
	}
	m.Histogram(metrics.SessionDuration, m.Lifetimes.Counts[:], m.Lifetimes.Sum.Seconds(), m.service, m.transport)
	m.Value(metrics.BalancerArrivals, float64(m.Balanced), m.service, "balancer")
	m.Value(metrics.BalancerArrivals, float64(m.Opened-m.Balanced), m.service, "direct")
	m.Value(metrics.ServiceExceptions, float64(m.Closed[session.ByFault]), m.service)
	m.Value(metrics.SlowConsumers, float64(m.Closed[session.BySlowness]), m.service)
	m.Value(metrics.WriteQueueBytes, float64(m.Queued), m.service)
	m.Value(metrics.SessionsLimit, 0, m.service)
	if c := m.count.service; c.Protected {
		m.Value(metrics.SessionTimeouts, float64(m.Closed[session.ByLogin]), c.RealmName)
	}
}

func (m *series) messages() {
	m.Value(metrics.BroadcastFanout, float64(m.Fanout), m.service)
	m.delays(metrics.HandshakeDuration, &m.Handshakes, m.service, m.transport)
	for _, d := range [...]struct {
		name string
		*session.Flow
	}{{"in", &m.In}, {"out", &m.Out}} {
		m.Value(metrics.Bytes, float64(d.Bytes), m.service, m.transport, d.name)
		sizes := make([]uint64, len(metrics.Sizes)+1)
		for i, kind := range [...]string{"binary", "text"} {
			total := uint64(0)
			for class, n := range d.Messages[i] {
				total += n
				sizes[sizeBucket(class)] += n
			}
			if total > 0 {
				m.Value(metrics.Messages, float64(total), m.service, m.transport, d.name, kind)
			}
		}
		if m.carrier != session.Requests {
			m.Histogram(metrics.MessageSize, sizes, float64(d.Bytes), m.service, d.name)
		}
	}
}

// sizeBucket is where the sizes of a [session.Flow] belong in [metrics.Sizes], whose
// bounds are the powers of 2 from 64 on.
func sizeBucket(class int) int {
	const first = 6 // 1<<6 is 64
	if class == session.NumSizes-1 {
		return 0
	}
	return min(max(class-first, 0), len(metrics.Sizes))
}

func (m *series) webSockets() {
	for i, kind := range [...]string{"close", "ping", "pong"} {
		m.Value(metrics.WSControlFrames, float64(m.In.Control[i]), m.service, "in", kind)
		m.Value(metrics.WSControlFrames, float64(m.Out.Control[i]), m.service, "out", kind)
	}
	m.codes(metrics.WSClose, &m.ClientCodes, "client")
	m.codes(metrics.WSClose, &m.ServerCodes, "server")
	for _, c := range m.Faults {
		if c.Count > 0 {
			m.Value(metrics.WSProtocolErrors, float64(c.Count), m.service, faultName(c.Code))
		}
	}
	m.delays(metrics.WSRTT, &m.RTT, m.service)
}

func (m *series) codes(what *metrics.Metric, list *session.Codes, side string) {
	for _, c := range list {
		if c.Count > 0 {
			m.Value(what, float64(c.Count), m.service, side, codeName(c.Code))
		}
	}
}

// faultName is what a client has done that was closed with that code.
func faultName(code int) string {
	switch code {
	case 1002:
		return "protocol"
	case 1007:
		return "payload"
	case 1008:
		return "policy"
	case 1009:
		return "too_big"
	}
	return "other"
}

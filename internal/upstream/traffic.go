package upstream

import (
	"errors"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/latency"
)

// An ErrorKind classifies the errors of an endpoint for metrics.
type ErrorKind uint8

// The kinds of errors.
const (
	ConnectError ErrorKind = iota // no connection, or a rejected handshake
	LostError                     // a connection broke, or a response did not come in time
	StatusError                   // a response with a status of 500 or above
	NumErrorKinds
)

// String returns the name of the kind in metrics.
func (k ErrorKind) String() string { return [...]string{"connect", "lost", "5xx"}[k] }

// A meter holds the statistics of one endpoint. The methods of [Endpoint] count each event both in the meter and in the
// backend's statistics.
type meter struct {
	stats   *Stats
	history history
	latency latency.Histogram
	errors  [NumErrorKinds]atomic.Uint64

	abandonedWait  atomic.Int64 // the total wait of clients that left without a response, in microseconds
	pinnedRequests atomic.Uint64
	users          userCount

	// The fields below are guarded by history.mu.
	samples []trafficSample // the totals at each change within trafficWindow
	before  Traffic         // the totals of one minute (trafficWindow) ago
}

// Traffic counts the responses, errors and waiting time of an endpoint over some period.
type Traffic struct {
	Served    uint64  // the number of responses for an HTTP backend, and of connections for any other
	Abandoned uint64  // clients that left after a long wait without a response
	Waited    float64 // the total wait of served and abandoned clients, in seconds
	Errors    uint64
}

type trafficSample struct {
	at     time.Time
	totals Traffic
}

// trafficWindow is the period that the recent statistics of an address cover. It matches the history from which alarms
// are derived.
const trafficWindow = time.Minute

// Latency returns the histogram of the time to the response headers, or to the connection for a backend without HTTP.
// The results are those of [latency.Histogram.Read].
func (m *meter) Latency() (counts []uint64, sum float64) { return m.latency.Read() }

// Errors returns the number of errors of one kind.
func (m *meter) Errors(kind ErrorKind) uint64 { return m.errors[kind].Load() }

// LastMinute returns the endpoint's responses, errors and waiting time over the last minute.
func (m *meter) LastMinute() Traffic {
	m.history.mu.Lock()
	defer m.history.mu.Unlock()
	t := m.totals()
	return Traffic{t.Served - m.before.Served, t.Abandoned - m.before.Abandoned, t.Waited - m.before.Waited, t.Errors - m.before.Errors}
}

func (m *meter) totals() Traffic {
	counts, sum := m.latency.Snapshot()
	t := Traffic{Abandoned: m.stats.Totals(true).Abandoned, Waited: sum + float64(m.abandonedWait.Load())/1e6}
	for _, n := range counts {
		t.Served += n
	}
	for kind := range NumErrorKinds {
		t.Errors += m.Errors(kind)
	}
	return t
}

// sample records the current traffic totals, and drops the samples that are older than a minute.
func (m *meter) sample(now time.Time) {
	m.history.mu.Lock()
	defer m.history.mu.Unlock()
	for len(m.samples) > 0 && now.Sub(m.samples[0].at) >= trafficWindow {
		m.before, m.samples = m.samples[0].totals, m.samples[1:]
	}
	latest := m.before
	if n := len(m.samples); n > 0 {
		latest = m.samples[n-1].totals
	}
	if t := m.totals(); t != latest {
		m.samples = append(m.samples, trafficSample{now, t})
	}
}

// hasSamples reports whether the last minute's statistics have yet to return to zero.
func (m *meter) hasSamples() bool {
	m.history.mu.Lock()
	defer m.history.mu.Unlock()
	return len(m.samples) > 0
}

// connected counts a new connection that took elapsed to establish. isInView says that it belongs to the internal
// WebSocket proxy that shares the pool, whose connects are left out of the backend's own statistics.
func (e *Endpoint) connected(elapsed time.Duration, isInView bool) {
	if e.IsRelayed() { // a relay says nothing about the direct path, which the statistics describe
		e.opened()
		e.Backend.pool.onRelayed()
		return
	}
	e.stats.Connected(elapsed)
	if isInView {
		e.Backend.Opened()
		e.Backend.RecordSuccess()
	} else {
		e.Backend.Connected(elapsed)
	}
	if !e.Backend.HTTP {
		e.latency.Add(elapsed)
	}
}

func (e *Endpoint) opened() {
	e.stats.Opened()
	e.Backend.Opened()
}

func (e *Endpoint) ended() {
	e.stats.Ended()
	e.Backend.Ended()
}

// RecordResponse counts an HTTP response whose headers arrived after elapsed.
func (e *Endpoint) RecordResponse(status int, elapsed time.Duration) {
	if e.IsRelayed() {
		return
	}
	e.stats.RecordResponse(status, elapsed)
	e.Backend.RecordResponse(status, elapsed)
	e.latency.Add(elapsed)
	if status >= http.StatusInternalServerError {
		e.errors[StatusError].Add(1)
	}
}

// HandshakeRejected counts a WebSocket handshake that was rejected with a 5xx status. Unlike [Endpoint.RecordResponse],
// it records no latency.
func (e *Endpoint) HandshakeRejected(status int) {
	if status >= http.StatusInternalServerError && !e.IsRelayed() {
		e.stats.CountServerError()
		e.Backend.CountServerError()
		e.errors[StatusError].Add(1)
	}
}

// Abandoned counts a client that has disconnected without an HTTP response after waiting for elapsed. It ignores waits
// below [outage.LateTime]. Such clients are not failures, and the endpoint counts as slow only if a probe is slow too.
func (e *Endpoint) Abandoned(elapsed time.Duration) {
	if e.IsRelayed() || elapsed < outage.LateTime {
		return
	}
	e.stats.CountAbandoned()
	e.Backend.CountAbandoned()
	e.abandonedWait.Add(elapsed.Microseconds())
}

// RecordNoResponse records a request that failed with err before any response, in the statistics and the outage log.
func (e *Endpoint) RecordNoResponse(err error) {
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Op == "dial" {
		e.Failed(err, 1)
		return
	}
	e.Lost(err, 1)
}

// Dropped counts a request that got no response on a new connection. Unlike [Endpoint.RecordNoResponse], it does not
// begin an outage.
func (e *Endpoint) Dropped() { e.errors[LostError].Add(1) }

// Refused counts a failed connection attempt. Unlike [Lease.Fail], it does not mark the endpoint down.
func (e *Endpoint) Refused(err error) { e.refused(err, false) }

func (e *Endpoint) refused(err error, isInView bool) {
	e.errors[ConnectError].Add(1)
	e.stats.CountRefused(err)
	if !isInView {
		e.Backend.CountRefused(err)
	}
	e.recordFailure(err, 0, true)
}

// Lost records a broken connection, and how many clients were disconnected as a result.
func (e *Endpoint) Lost(err error, clients int) {
	if e.IsRelayed() {
		return
	}
	if !errors.Is(err, io.EOF) {
		e.errors[LostError].Add(1)
	}
	e.stats.CountLost()
	e.Backend.CountLost()
	e.Failed(err, clients)
}

// Failed records a failure that is neither a failed connect nor a broken connection, and how many clients it has
// affected.
func (e *Endpoint) Failed(err error, clients int) { e.recordFailure(err, clients, false) }

func (e *Endpoint) recordFailure(err error, clients int, isDial bool) {
	own, backend := e.failureImpact(isDial)
	e.stats.Record(err, clients, own)
	e.Backend.Record(err, clients, backend)
}

// Package outage keeps the statistics of a backend and logs its outages, with the reason and the number of failed
// clients. It logs a second after the first failure, then once a minute, and once more on recovery.
//
//	down := outage.New(log, "tcp://broker:1883")
//	...
//	down.Failed(err, 1) // one client has failed because of err
//	down.Works()        // a connect succeeded
package outage

import (
	"errors"
	"io"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/secrets"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

const (
	firstLogDelay = time.Second      // lets the first log line count the clients that fail together
	logInterval   = time.Minute      // the time between log lines during an outage, so that a long one does not flood the log
	logPrecision  = time.Second / 10 // the rounding of an outage's duration in the log; probes are no more precise
)

// A Stats holds the statistics and the outage log of one backend. Its methods are safe for any goroutine, including
// event loops: counting takes a lock only while the backend is failing.
type Stats struct {
	uri           string
	sharedClients func() int  // returns the number of clients that share one backend connection; nil if each has its own
	inOutage      atomic.Bool // the backend has failed since it last worked
	isUsed        atomic.Bool // see [Stats.TakeUsed]
	counts

	parent *Stats // for the statistics of one address, those of its backend; otherwise nil
	addr   netip.AddrPort

	mu       sync.Mutex // guards the fields below
	log      *slog.Logger
	err      error     // the latest error that has not been logged, or nil
	clients  int       // the clients that were closed or refused since the last log line
	since    time.Time // when the outage began
	isLogged bool      // the outage has been logged
	timer    *time.Timer
	closed   bool
}

// New returns empty statistics for the backend at uri, whose outages go to log.
func New(log *slog.Logger, uri string) *Stats { return &Stats{log: log, uri: secrets.Hide(uri)} }

// NewShared is like New for a backend whose one connection serves all clients. It calls clients for the number of
// affected clients in each log line.
func NewShared(log *slog.Logger, uri string, clients func() int) *Stats {
	return &Stats{log: log, uri: secrets.Hide(uri), sharedClients: clients}
}

// SetLogger replaces the logger, as when a reload has renamed the service.
func (b *Stats) SetLogger(log *slog.Logger) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.log = log
}

// Failed records and logs a failed connect or a broken connection, and the number of clients that failed as a result.
// It begins an outage, unless err is [io.EOF] (an orderly close) or only shows an overload.
func (b *Stats) Failed(err error, clients int) { b.Record(err, clients, Logged) }

// Record is like Failed, but impact decides whether the failure begins an outage and is logged.
func (b *Stats) Record(err error, clients int, impact Impact) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return
	}
	b.MarkUsed()
	overloaded := isOverload(err)
	if !overloaded || !b.inOutage.Load() {
		b.last.Store(&failure{err: err, at: time.Now()})
	}
	if impact != Noted && !overloaded && !errors.Is(err, io.EOF) {
		b.failed.Add(1)
		if !b.inOutage.Swap(true) {
			b.since = time.Now()
		}
	}
	if impact != Logged {
		return
	}
	b.clients += clients
	if b.err == nil || !errors.Is(err, io.EOF) {
		b.err = err
	}
	if b.timer == nil {
		b.timer = time.AfterFunc(firstLogDelay, b.logFailures)
	}
}

// isOverload reports whether err comes from a limit or from exhausted local resources, and so says nothing about the
// health of the backend.
func isOverload(err error) bool {
	return errors.Is(err, ErrNoneFree) || errors.Is(err, ErrBackedUp) || Exhausted(err)
}

// RecordSuccess records a success, which ends any outage.
func (b *Stats) RecordSuccess() {
	b.worked.Add(1)
	b.MarkUsed()
	if b.probeFailed.Load() {
		b.probeFailed.Store(false)
	}
	if b.inOutage.Load() {
		b.recovered()
	}
}

func (b *Stats) recovered() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.inOutage.Swap(false) && b.isLogged {
		b.logRecovery()
	}
}

// Close stops the recording and logging of failures.
func (b *Stats) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	if b.timer != nil {
		b.timer.Stop()
	}
}

// logFailures logs the failures since the last log line. If there were any, it runs again after logInterval.
func (b *Stats) logFailures() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.err == nil || b.closed {
		b.timer = nil
		return
	}
	if b.sharedClients != nil {
		b.clients = b.sharedClients()
	}
	attrs := []any{"backend", b.uri, "reason", Reason(b.err), "clients", b.clients}
	if errors.Is(b.err, io.EOF) {
		b.logger().Info("back end ended connections", attrs...)
	} else {
		b.logger().Warn("back end failed", attrs...)
		b.isLogged = b.inOutage.Load()
		if !b.isLogged && !isOverload(b.err) && !b.since.IsZero() { // log the recovery if the outage has already ended; an overload is no outage
			b.logRecovery()
		}
	}
	b.err, b.clients = nil, 0
	b.timer = time.AfterFunc(logInterval, b.logFailures)
}

func (b *Stats) logRecovery() {
	b.logger().Info("back end works again", "backend", b.uri, "after", FormatElapsed(b.since))
	b.isLogged = false
}

// FormatElapsed formats the time since an outage began, for a log line.
func FormatElapsed(since time.Time) string { return time.Since(since).Round(logPrecision).String() }

// An Impact says what [Stats.Record] does with a failure.
type Impact uint8

// The values of Impact, from least to most severe.
const (
	Noted    Impact = iota // the failure is only stored as the last error
	Unlogged               // the failure also begins an outage
	Logged                 // the failure begins an outage and is logged
)

// At returns new statistics for one address of b. They use the logger of b, and stop logging when b is closed.
func (b *Stats) At(addr netip.AddrPort) *Stats {
	return &Stats{uri: b.uri, parent: b, addr: addr}
}

// logger returns the logger for b. The caller must hold b.mu, which is always locked before the parent's mutex.
func (b *Stats) logger() *slog.Logger {
	if b.parent == nil {
		return b.log
	}
	b.parent.mu.Lock()
	defer b.parent.mu.Unlock()
	if b.parent.closed {
		return slog.New(slog.DiscardHandler)
	}
	return b.parent.log.With("addr", unixsock.Format(b.addr))
}

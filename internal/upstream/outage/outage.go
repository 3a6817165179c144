// Package outage tells the operator which back end of a service does not work,
// why, and how many clients that has cost: the first time after a second, then
// once a minute for as long as it goes on, and once when it works again.
//
//	down := outage.New(log, "tcp://broker:1883")
//	...
//	down.Failed(err, 1) // a client was closed for it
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
)

const (
	gather = time.Second // before the first line: clients fail together
	period = time.Minute // between two lines
)

// A BackEnd follows one back end. Its methods are safe for any goroutine, event
// loops included: they only wait for each other, and only while something fails.
type BackEnd struct {
	uri     string
	share   func() int  // the clients that have the back end in common; nil: each has its own connection
	trouble atomic.Bool // it has failed since it last worked
	counts

	parent *BackEnd // see At
	addr   netip.AddrPort

	mu      sync.Mutex // guards what follows
	log     *slog.Logger
	err     error     // the latest since the last line; nil for none
	clients int       // closed or refused since the last line
	since   time.Time // begin of the trouble
	said    bool      // the operator knows of it
	timer   *time.Timer
	closed  bool
}

// New follows the back end that the configuration calls uri.
func New(log *slog.Logger, uri string) *BackEnd { return &BackEnd{log: log, uri: secrets.Hide(uri)} }

// NewShared follows a back end whose one connection serves all clients, of which
// there are clients() at the time of a line.
func NewShared(log *slog.Logger, uri string, clients func() int) *BackEnd {
	return &BackEnd{log: log, uri: secrets.Hide(uri), share: clients}
}

// SetLogger replaces the logger, as when a reload has renamed the service.
func (b *BackEnd) SetLogger(log *slog.Logger) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.log = log
}

// Failed says that the back end could not be connected or was lost, for how many
// clients that was the end, and why. [io.EOF] is a connection that it ended in order:
// that is said too, but no trouble. Nor are [ErrNoneFree] and what [Exhausted] reports, which come of too many clients.
func (b *BackEnd) Failed(err error, clients int) { b.Record(err, clients, Logged) }

// Record is Failed with a choice of how much the failure counts.
func (b *BackEnd) Record(err error, clients int, impact Impact) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return
	}
	overloaded := isOverload(err)
	if !overloaded || !b.trouble.Load() {
		b.last.Store(&failure{err: err, at: time.Now()})
	}
	if impact != Noted && !overloaded && !errors.Is(err, io.EOF) {
		b.failed.Add(1)
		if !b.trouble.Swap(true) {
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
		b.timer = time.AfterFunc(gather, b.say)
	}
}

// isOverload reports whether err says nothing about the health of a back end.
func isOverload(err error) bool {
	return errors.Is(err, ErrNoneFree) || errors.Is(err, ErrBackedUp) || Exhausted(err)
}

// Works says that the back end does what it should.
func (b *BackEnd) Works() {
	b.worked.Add(1)
	if b.gone.Load() {
		b.gone.Store(false)
	}
	if b.trouble.Load() {
		b.recovered()
	}
}

func (b *BackEnd) recovered() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.trouble.Swap(false) && b.said {
		b.sayWorks()
	}
}

// Close ends the log lines.
func (b *BackEnd) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	if b.timer != nil {
		b.timer.Stop()
	}
}

// say writes what has happened since the last line, if anything has, and comes
// again after a period.
func (b *BackEnd) say() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.err == nil || b.closed {
		b.timer = nil
		return
	}
	if b.share != nil {
		b.clients = b.share()
	}
	about := []any{"backend", b.uri, "reason", Reason(b.err), "clients", b.clients}
	if errors.Is(b.err, io.EOF) {
		b.logger().Info("back end ended connections", about...)
	} else {
		b.logger().Warn("back end failed", about...)
		b.said = b.trouble.Load()
		if !b.said && !isOverload(b.err) && !b.since.IsZero() { // an upgrade keeps only the text of an overload
			b.sayWorks()
		}
	}
	b.err, b.clients = nil, 0
	b.timer = time.AfterFunc(period, b.say)
}

func (b *BackEnd) sayWorks() {
	b.logger().Info("back end works again", "backend", b.uri, "after", time.Since(b.since).Round(time.Second/10).String())
	b.said = false
}

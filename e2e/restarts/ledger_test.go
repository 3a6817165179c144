//go:build linux

package restarts

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// An event is something that has happened to a client. Scripts print it as a line of JSON.
type event struct {
	Client string
	Kind   eventKind
	Detail string // the name of the backend, or the error
	at     time.Time
}

type eventKind string

const (
	arrived      eventKind = "arrived"      // a new client has begun its only attempt
	served       eventKind = "served"       // a backend has answered
	failed       eventKind = "failed"       // an attempt was refused, timed out or got an error
	dropped      eventKind = "dropped"      // a TCP client was accepted, and closed without a reply
	disconnected eventKind = "disconnected" // a resident has lost its connection, and will try again
	lostSession  eventKind = "lost-session"
)

// A ledger records what has happened to the clients of a run. It is safe for concurrent use.
type ledger struct {
	mu        sync.Mutex
	events    []event
	began     time.Time       // when the operation did
	residents map[string]bool // whether each is being served
}

func newLedger() *ledger { return &ledger{residents: make(map[string]bool)} }

// addResident announces a client that stays for the whole run, and tries again after a failure.
func (l *ledger) addResident(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.residents[name] = false
}

func (l *ledger) add(e event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e.at = time.Now()
	l.events = append(l.events, e)
	if _, ok := l.residents[e.Client]; ok && e.Kind != lostSession {
		l.residents[e.Client] = e.Kind == served
	}
}

func (l *ledger) areResidentsServed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !slices.Contains(slices.Collect(maps.Values(l.residents)), false)
}

// begin starts the time that the measures cover.
func (l *ledger) begin() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.began = time.Now()
}

// since returns the events from a time on.
func (l *ledger) since(t time.Time) []event {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.events), func(e event) bool { return e.at.Before(t) })
}

// tally returns the measures that follow from the events of the operation.
func (l *ledger) tally() outcome {
	o := outcome{failedClients: 0, droppedClients: 0, lostSessions: 0, longestWait: 0}
	waitsSince := make(map[string]time.Time)
	hasFailed := make(map[string]bool) // since it was last served
	endWait := func(client string, at time.Time) {
		if since, ok := waitsSince[client]; ok {
			o[longestWait] = max(o[longestWait], at.Sub(since).Seconds())
		}
		delete(waitsSince, client)
		delete(hasFailed, client)
	}
	for _, e := range l.since(l.began) {
		switch e.Kind {
		case served:
			endWait(e.Client, e.at)
			continue
		case lostSession:
			o[lostSessions]++
			continue
		case dropped:
			o[droppedClients]++
		}
		if _, ok := waitsSince[e.Client]; !ok {
			waitsSince[e.Client] = e.at
		}
		if (e.Kind == failed || e.Kind == dropped) && !hasFailed[e.Client] {
			hasFailed[e.Client] = true
			o[failedClients]++
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for name := range l.residents {
		endWait(name, time.Now())
	}
	return o
}

// causes summarizes the failed attempts of the operation by the kind of client and the error.
func (l *ledger) causes() []string {
	counts := make(map[string]int)
	for _, e := range l.since(l.began) {
		if e.Kind == failed || e.Kind == dropped {
			kind := strings.TrimRight(e.Client, "-0123456789")
			innermost := e.Detail[strings.LastIndex(e.Detail, ":")+1:]
			counts[kind+": "+strings.TrimSpace(innermost)]++
		}
	}
	var causes []string
	for _, cause := range slices.Sorted(maps.Keys(counts)) {
		causes = append(causes, fmt.Sprintf("%s (%d)", cause, counts[cause]))
	}
	return causes
}

//go:build linux

package storm

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// quitterLead is how long a quitter is at work before the clients arrive. The backend has then responded to many
// requests that were abandoned.
const quitterLead = 10 * time.Second

// An overload is a storm that may never end, because its clients give up and retry. Unlike in cell.run, the clients
// are not connected beforehand.
type overload struct {
	cell
	kind       clientKind
	oneAddress bool          // all clients have the same IP address, as behind a load balancer
	quitter    quitter       // none without a target
	page       string        // that a visitor requests beside the storm
	pageFor    time.Duration // from the start of the storm
}

// A recovery is what became of an overload. Of its outcome, took, failures and missing are set.
type recovery struct {
	outcome
	retried     int // clients with a failed attempt
	logins      int // of the clients, including those that the backend has not finished
	pages       harness.Spread
	failedPages int
}

// prepare starts everything but the clients.
func (o overload) prepare(t *testing.T) *site {
	t.Helper()
	s := newSite(t, o.cell)
	s.killVictim()
	if o.quitter.target != "" {
		s.startQuitter(o.quitter)
		time.Sleep(quitterLead)
	}
	if o.page != "" {
		s.visit("/", time.Second) // a proxy in use has idle connections to its backend
	}
	return s
}

// play lets the clients arrive, and waits until all are in or the cutoff has passed.
func (o overload) play(s *site, cutoff time.Duration) (r recovery) {
	s.t.Helper()
	sources := clientHosts
	if o.oneAddress {
		sources = 1
	}
	clients := s.startWave(o.kind, sources)
	began := time.Now()
	if o.page != "" {
		r.pages, r.failedPages = s.visit(o.page, o.pageFor)
	}
	log := waveLog{in: make(map[string]bool), retried: make(map[string]bool)}
	for log.read(clients); len(log.in) < o.clients && time.Since(began) < cutoff; log.read(clients) {
		if clients.Ended() {
			s.t.Fatalf("the clients' process has ended:\n%s", clients.Tail(20))
		}
		time.Sleep(500 * time.Millisecond)
	}
	r.took, r.failures, r.missing, r.retried = log.last, log.failures, o.clients-len(log.in), len(log.retried)
	if r.missing > 0 {
		r.took = time.Since(began)
	}
	logins := s.logins()
	for i := range o.clients {
		name := clientName(i)
		if log.in[name] && logins[name] == 0 {
			s.t.Fatalf("%s is in, but no backend has logged it in", name)
		}
		r.logins += logins[name]
	}
	return r
}

func (r recovery) String() string {
	return fmt.Sprintf("%d clients missing after %s; %d logins; %d clients retried; failed attempts: %s",
		r.missing, harness.Seconds(r.took), r.logins, r.retried, r.failed())
}

// A waveLog is what a wave has printed so far.
type waveLog struct {
	offset      int
	in, retried map[string]bool // by client
	last        time.Duration
	failures    []failure
}

func (l *waveLog) read(p *harness.Process) {
	for line := range strings.Lines(p.Text(l.offset)) {
		text, complete := strings.CutSuffix(line, "\n")
		if !complete {
			return
		}
		l.offset += len(line)
		event, text, _ := strings.Cut(text, " ")
		name, detail, _ := strings.Cut(text, " ")
		switch event {
		case "in":
			l.in[name] = true
			l.last = max(l.last, time.Duration(harness.Atoi(p.T, detail))*time.Millisecond)
		case "failed":
			delete(l.in, name)
			l.retried[name] = true
			l.failures = append(l.failures, failure{err: errors.New(detail)})
		}
	}
}

// onPool returns an overload of a poolServer.
func onPool(p proxy, clients int, kind clientKind, pool poolSpec, properties ...string) overload {
	return overload{kind: kind, cell: cell{proxy: p, clients: clients, backend: backendSpec{program: pooled, pool: pool}, properties: properties}}
}

// withRefusingReplica returns a small storm on three replicas, one of which responds with 503.
func withRefusingReplica(p proxy, properties ...string) overload {
	o := onPool(p, 100, patient, poolSpec{Query: 100 * time.Millisecond}, properties...)
	o.replicas, o.oneRefuses = 3, true
	return o
}

var retryStatus = []string{"kz:connect.retry.status", "502 503 504"}

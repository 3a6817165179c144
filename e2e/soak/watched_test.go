//go:build linux

package soak

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

const (
	looks       = 20                     // at the sessions page, in each episode
	lookPeriod  = 500 * time.Millisecond // between them
	probePeriod = 2 * time.Millisecond   // between two echoes at a member
	reconnects  = 5000                   // a second, in a storm
	leavers     = 1000                   // sessions that an operator closes
)

// drillWatched has an operator look at three members with 15,000 clients each: at rest, and
// while other clients come and go at the member that answers him. Those must not notice
// him, so the storm comes in turns with and without an operator.
func drillWatched(t *testing.T, r *report) {
	f := harness.NewFleet(t, harness.FleetSpec{
		Cluster: []harness.Setting{{Name: "kz:key-file", Text: harness.ClusterKey(t)}},
		Gateway: []harness.Setting{{Name: "kz:admin.pprof", Text: "enabled"}}, // for whoever wants to know why a goal is missed
		Extra: func(m *harness.Member) []harness.ServiceElement {
			return []harness.ServiceElement{{Name: "leaving", Type: "echo", Accepts: []string{"ws://" + m.Addr() + "/leaving"}}}
		},
	})
	f.Start()
	l := newLookout(t, f)
	m := f.Members[0]
	empty := m.Resident()
	l.fill(size(15000))
	full, highest := m.Resident(), m.Peak()

	unseen, rest := l.episode(false, false), l.episode(true, false)
	r.say("at rest: %v", rest)
	var alone, storm episode
	var slower []float64 // reconnects that are watched, against those before them
	for i := range max(rounds(3), 1) {
		a, s := l.episode(false, true), l.episode(true, true)
		r.say("storm %d unwatched: %v", i+1, a)
		r.say("storm %d watched: %v", i+1, s)
		alone.add(a)
		storm.add(s)
		slower = append(slower, s.waits[0]/a.waits[0])
	}
	grown := highest() - full
	closed, took := l.close()

	const limit = 200 * time.Millisecond
	r.goal("page of sessions at rest, the slowest", rest.pages.At(1) <= limit, rest.pages.Millis(), "200 ms")
	r.goal("page of sessions in a storm, the slowest", storm.pages.At(1) <= limit, storm.pages.Millis(), "200 ms")
	r.goal("reconnects a second in a storm that is watched", median(storm.rates) >= .99*reconnects, fmt.Sprintf("%.0f", median(storm.rates)), harness.Itoa(reconnects))
	r.goal("time of a reconnect, watched against unwatched", median(slower) <= 1.25, fmt.Sprintf("%.2f x, %.1f and %.1f ms", median(slower), median(storm.waits), median(alone.waits)), "1.25 x")
	r.fact("echo of other clients at rest, unwatched", unseen.echoes.Millis())
	r.fact("the same, watched", rest.echoes.Millis())
	r.fact("echo of other clients in a storm, unwatched", alone.echoes.Millis())
	r.fact("the same, watched", storm.echoes.Millis())
	r.goal("sessions closed by a filter", closed == leavers, fmt.Sprintf("%d in %d ms", closed, took.Milliseconds()), harness.Itoa(leavers))
	r.fact("memory of a member: empty, full, and what the rest added", fmt.Sprintf("%.0f, %.0f, %.0f MB", harness.MibOf(empty), harness.MibOf(full), harness.MibOf(grown)))
}

// An episode is what operators and clients went through in it.
type episode struct {
	pages  harness.Spread // until the operator had a page of sessions
	echoes harness.Spread // of a client at each member
	rates  []float64      // reconnects a second, in storms
	waits  []float64      // median time of a reconnect in milliseconds, in storms
}

func (p *episode) add(o episode) {
	p.pages, p.echoes = append(p.pages, o.pages...), append(p.echoes, o.echoes...)
	p.rates, p.waits = append(p.rates, o.rates...), append(p.waits, o.waits...)
}

func (p episode) String() string {
	text := "echoes " + p.echoes.Millis()
	if len(p.pages) > 0 {
		text += "; pages " + p.pages.Millis()
	}
	if len(p.rates) > 0 {
		text += fmt.Sprintf("; %.0f reconnects a second in %.1f ms", p.rates[0], p.waits[0])
	}
	return text
}

// A lookout is an operator of a fleet, and the programs that are its clients.
type lookout struct {
	*crew
	t       *testing.T
	f       *harness.Fleet
	sockets []*http.Client // of the members
	clients int            // of each member
}

func newLookout(t *testing.T, f *harness.Fleet) *lookout {
	t.Helper()
	l := &lookout{t: t, f: f, crew: newCrew(t, f.Dir)}
	for _, m := range f.Members {
		l.sockets = append(l.sockets, m.AdminSocket())
	}
	return l
}

// fill lets that many clients into each member.
func (l *lookout) fill(clients int) {
	l.t.Helper()
	l.clients = clients
	for _, m := range l.f.Members {
		l.load(m.URI(), "-mode", "hold", "-touch", "-conns", harness.Itoa(clients), "-duration", "1h")
	}
	harness.Eventually(l.t, 2*time.Minute, func() bool { return l.page("id").Matched == 3*clients }, "not all clients are in")
}

// page asks the first member for sessions of the whole cluster.
func (l *lookout) page(sort string) (p api.SessionPage) {
	l.t.Helper()
	q := url.Values{"filter": {"service=echo", "bytesIn>0"}, "sort": {sort}, "limit": {"100"}}
	if err := json.Unmarshal(l.ask(l.t.Context(), 0, http.MethodGet, "/api/v1/sessions?"+q.Encode(), ""), &p); err != nil {
		l.t.Fatal(err)
	}
	return p
}

// ask asks a member and reads the answer to its end, or to that of ctx.
func (l *lookout) ask(ctx context.Context, member int, method, path, body string) []byte {
	l.t.Helper()
	r, err := http.NewRequestWithContext(ctx, method, "http://localhost"+path, strings.NewReader(body))
	if err != nil {
		l.t.Fatal(err)
	}
	r.Header.Set("X-Requested-With", "kzfast")
	res, err := l.sockets[member].Do(r)
	if err == nil {
		defer res.Body.Close()
		var text []byte
		if text, err = io.ReadAll(res.Body); err == nil && res.StatusCode == http.StatusOK {
			return text
		}
		err = fmt.Errorf("%s, %v: %.200s", res.Status, err, text)
	}
	if ctx.Err() == nil {
		l.t.Errorf("%s: %v", path, err)
	}
	return nil
}

// episode lasts as long as an operator looks at the sessions, whether he does or not.
func (l *lookout) episode(watched, storm bool) (p episode) {
	l.t.Helper()
	ctx, end := context.WithCancel(l.t.Context())
	var others sync.WaitGroup
	echoes := make([]harness.Spread, len(l.f.Members))
	for i, m := range l.f.Members {
		others.Go(func() { echoes[i] = l.probe(ctx, m) })
	}
	if watched {
		others.Go(func() { l.ask(ctx, 0, http.MethodGet, "/api/v1/stream", "") })
		for i := range l.f.Members {
			others.Go(func() { l.scrape(ctx, i) })
		}
	}
	var reconnecting *clients
	if storm {
		reconnecting = l.load(l.f.Members[0].URI(), "-mode", "handshake", "-conns", "64", "-rate", harness.Itoa(reconnects), "-warmup", "0s", "-duration", (looks * lookPeriod).String())
	}
	tick := time.NewTicker(lookPeriod)
	defer tick.Stop()
	for i := range looks {
		<-tick.C
		if !watched {
			continue
		}
		began := time.Now()
		page := l.page([]string{"-opened", "client", "-bytesIn", "idle"}[i%4])
		p.pages = append(p.pages, time.Since(began))
		if page.Matched != 3*l.clients || len(page.Items) != 100 || len(page.Missing) > 0 {
			l.t.Errorf("%d sessions match, want %d; %d on the page; missing: %v", page.Matched, 3*l.clients, len(page.Items), page.Missing)
		}
	}
	if storm {
		result := reconnecting.result()
		p.rates, p.waits = []float64{result.PerSecond()}, []float64{result.Latency.P50 / 1000}
	}
	end()
	others.Wait()
	p.echoes = slices.Concat(echoes...)
	return p
}

// scrape does what Prometheus does at a member.
func (l *lookout) scrape(ctx context.Context, member int) {
	tick := time.NewTicker(5 * time.Second)
	defer tick.Stop()
	for ctx.Err() == nil {
		l.ask(ctx, member, http.MethodGet, "/metrics", "")
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

// probe echoes at m until ctx ends. The longest echo tells how long an event loop was held up.
func (l *lookout) probe(ctx context.Context, m *harness.Member) (echoes harness.Spread) {
	c, err := harness.Open(harness.Plain, m.Addr(), "ws://"+m.Addr()+"/leaving")
	if err != nil {
		l.t.Error(err)
		return nil
	}
	defer c.Close()
	tick := time.NewTicker(probePeriod)
	defer tick.Stop()
	for ctx.Err() == nil {
		<-tick.C
		began := time.Now()
		if err := c.Echo("probe"); err != nil {
			l.t.Error(err)
			return echoes
		}
		echoes = append(echoes, time.Since(began))
	}
	return echoes
}

// close lets some more clients in at all members, and has the operator close them by a filter.
func (l *lookout) close() (closed int, took time.Duration) {
	l.t.Helper()
	clients := make([]*harness.WSConn, leavers)
	for i := range clients {
		m := l.f.Members[i%len(l.f.Members)]
		c, err := harness.Open(harness.Plain, m.Addr(), "ws://"+m.Addr()+"/leaving")
		if err != nil {
			l.t.Fatal(err)
		}
		defer c.Close()
		clients[i] = c
	}
	began := time.Now()
	l.ask(l.t.Context(), 0, http.MethodPost, "/api/v1/sessions/close", `{"filter": ["service=leaving"]}`)
	for _, c := range clients {
		if _, err := c.Next(); err != nil {
			closed++
		}
	}
	return closed, time.Since(began)
}

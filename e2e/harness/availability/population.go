//go:build linux

package availability

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// A kind is a way to use the cluster. Kinds combine as bits.
type kind uint

const (
	plainSocket kind = 1 << iota // never ends, and reconnects at once; has no heartbeat
	jsSocket
	goSocket
	call // a plain WebSocket that ends by itself
	stream1
	stream2
	ownStream // through client.Transport, which resumes it at a service with grace
	request1
	request2

	ownSockets = jsSocket | goSocket
	sockets    = plainSocket | ownSockets
	calls      = call | stream1 | stream2 | ownStream
	requests   = request1 | request2
	allKinds   = sockets | calls | requests
)

var kindNames = map[kind]string{
	plainSocket: "plain WebSocket", jsSocket: "kzfast.js", goSocket: "Go client", call: "WebSocket call",
	stream1: "HTTP/1.1 stream", stream2: "HTTP/2 stream", ownStream: "client.Transport stream", request1: "HTTP/1.1 GET", request2: "HTTP/2 POST",
}

// A population is the clients of a cell, in equal numbers of each kind.
type population struct {
	cluster *cluster
	users   []*user
	began   time.Time // of the measurement
	running sync.WaitGroup
}

const (
	// rampTime spreads the clients' first connections, and thereby the ends of their calls.
	rampTime = 4 * time.Second
	// pace is the time between two messages, events or requests of a client.
	pace = time.Second
	// beat aligns clients and backends to the wall clock, because waking the processes costs more than the messages do.
	// Backends respond on the next beat, so a fifth of the clients have something in flight at any moment.
	beat = pace / 5
)

func awaitBeat() { time.Sleep(time.Until(time.Now().Truncate(beat).Add(beat))) }

func newPopulation(c *cluster) *population {
	harness.Need(c.T, harness.NodeModules)
	p := &population{cluster: c}
	kinds := slices.Sorted(maps.Keys(kindNames))
	for id := range c.Clients {
		p.users = append(p.users, &user{id: id, kind: kinds[id%len(kinds)], skipped: make(map[int]time.Time)})
	}
	return p
}

// start runs the clients until the test ends.
func (p *population) start() {
	ctx := p.cluster.T.Context()
	p.cluster.T.Cleanup(p.running.Wait)
	p.startNode(ctx)
	for _, u := range p.of(allKinds &^ jsSocket) {
		p.running.Go(func() { p.runClient(ctx, u) })
	}
}

func (p *population) of(kinds kind) []*user {
	return slices.DeleteFunc(slices.Clone(p.users), func(u *user) bool { return u.kind&kinds == 0 })
}

// each calls fn with the lock of each user of these kinds.
func (p *population) each(kinds kind, fn func(*user)) {
	for _, u := range p.of(kinds) {
		u.locked(func() { fn(u) })
	}
}

// ticks counts from 0 at the clients' pace, until ctx ends. It catches up after a delay, so that a call keeps its length.
func ticks(ctx context.Context) iter.Seq[int] {
	return func(yield func(int) bool) {
		for n, began := 0, time.Now().Truncate(beat); ctx.Err() == nil && yield(n); n++ {
			select {
			case <-time.After(time.Until(began.Add(time.Duration(n+1) * pace))):
			case <-ctx.Done():
			}
		}
	}
}

// callSize is the number of messages in a call, or of events in a stream.
func (p *population) callSize() int { return 1 + int(p.cluster.Event.callLength/pace) }

func (p *population) callTicks(ctx context.Context) iter.Seq[int] {
	return func(yield func(int) bool) {
		ticks(ctx)(func(n int) bool { return yield(n) && n+1 < p.callSize() })
	}
}

// arrived records a message or request at a backend, and returns its sender.
func (p *population) arrived(text string) *user {
	id, n, ok := parseMessage(text)
	if !ok || id >= len(p.users) {
		p.cluster.T.Errorf(integrity.Marker+"a backend got %q, which no client has sent", text)
		return nil
	}
	u := p.users[id]
	u.locked(func() { u.reportLocked(u.arrivals.add(n), time.Now(), text+" at the backend") })
	return u
}

// awaitServed waits until each client of these kinds has received something new.
func (p *population) awaitServed(kinds kind) {
	p.cluster.T.Helper()
	var waiting []*user
	if since := time.Now(); !harness.Holds(patience, func() bool {
		waiting = nil
		p.each(kinds, func(u *user) {
			if u.lastServed.Before(since) {
				waiting = append(waiting, u)
			}
		})
		return waiting == nil
	}) {
		p.cluster.T.Fatalf("%d clients are not served within %v, such as %v\n%s", len(waiting), patience, waiting[:min(len(waiting), 10)], waiting[0].history())
	}
}

func (u *user) history() (text string) {
	u.locked(func() {
		text = u.String() + "\n"
		for _, i := range u.incidents[max(0, len(u.incidents)-6):] {
			text += i.String() + "\n"
		}
	})
	return text
}

func (p *population) startMeasuring() {
	p.began = time.Now()
	p.each(allKinds, func(u *user) { u.measuring = true })
}

// finish ends the measurement. A message is lost if a later one has been echoed, and its own echo does not follow.
func (p *population) finish() {
	p.each(allKinds, func(u *user) { u.measuring = false })
	time.Sleep(pace)
	p.each(sockets, func(u *user) {
		for n, since := range u.skipped {
			u.incidents = append(u.incidents, incident{lost, u.String(), since, fmt.Sprint("no echo of message ", n)})
		}
	})
}

// incidents lists those of some kinds of clients, oldest first.
func (p *population) incidents(kinds kind, troubles trouble) (list []incident) {
	p.each(kinds, func(u *user) { list = append(list, u.incidents...) })
	list = slices.DeleteFunc(list, func(i incident) bool { return i.trouble&troubles == 0 })
	slices.SortFunc(list, func(a, b incident) int { return a.at.Compare(b.at) })
	return list
}

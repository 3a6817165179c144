//go:build linux

package storm

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A cell describes one storm. By default it is a failover: a member is killed, and its clients return to another.
type cell struct {
	proxy     proxy
	release   *harness.Release // nil is this tree
	clients   int
	clientTLS bool
	survivors int // 0 is 1
	backend   backendSpec
	replicas  int // 0 is 1

	properties []string // of the service: names and values
	peerEdits  []string // of a peer's configuration: old and new texts
	oneRefuses bool     // the first replica of the program pooled responds with 503

	restart    bool        // the backend is killed and started again, and no member dies
	hostDies   bool        // the first replica is unplugged in the middle of the storm; needs root
	midway     func(*site) // is called in the middle of the storm
	upgradable bool        // each survivor runs a copy of the program, which kzfast upgrade may replace
	limit      bool        // measure the limit
}

// An outcome is what a storm did.
type outcome struct {
	limit    time.Duration // that the backend needs for as many logins in a closed loop
	took     time.Duration // from the kill, or from the backend's new start, until the last client had a reply
	noticed  time.Duration // from the death of a host until its last bystander was closed
	failures []failure
	missing  int // clients that did not return, or were closed afterwards
	repeated int // clients that the backends logged in more than once
	closed   int // bystanders on live hosts that were closed, or whose request failed
	moved    int // bystanders that changed their backend
}

// run plays the storm.
func (c cell) run(t *testing.T) (o outcome) {
	t.Helper()
	s := newSite(t, c)
	bystanders := s.newBystanders()
	sockets := s.populate()
	stopWatching := s.watch(bystanders)
	if c.limit {
		o.limit = s.sharedLimit()
	}
	crowd := s.newCrowd(sockets)
	began := s.trigger()
	var died time.Time
	if c.hostDies || c.midway != nil {
		harness.Eventually(t, stormTimeout, func() bool { return crowd.back.Load() >= int64(c.clients/5) }, "a fifth of the clients did not return")
		if c.hostDies {
			s.lab.Pull(s.backends[0].host)
			died = time.Now()
		} else {
			c.midway(s)
		}
	}
	crowd.clients.Wait()
	stopWatching()

	o.took = crowd.last.Sub(began)
	o.failures = slices.DeleteFunc(crowd.failures, func(f failure) bool { return f.began.Before(began) })
	o.missing = c.clients - s.countConnected(crowd.sockets)
	logins := s.logins()
	for i := range c.clients {
		switch n := logins[clientName(i)]; {
		case n > 1:
			o.repeated++
		case n == 0 && o.missing == 0:
			t.Fatalf("%s is back, but no backend has logged it in", clientName(i))
		}
	}
	for _, b := range bystanders {
		switch {
		case c.restart: // closes them all
		case s.isDead(b.backend):
			o.noticed = max(o.noticed, b.failed.Sub(died))
		case b.moved:
			o.moved++
		case b.err != nil:
			t.Logf("a bystander of %s: %v", b.backend, b.err)
			o.closed++
		}
	}
	return o
}

// populate connects the clients that the storm will disconnect. They skip the login, and overflow no listen queue.
func (s *site) populate() []*socket {
	member := s.victim
	if s.restart {
		member = s.survivors[0]
	}
	depth := 4
	if s.backend.roundTrip > 0 {
		depth = min(s.backend.queue, 256)
	}
	return s.closedLoop(s.clients, depth, []string{member.Addr()}, s.clientTLS, "")
}

// trigger starts the storm, and returns the time from which it counts.
func (s *site) trigger() time.Time {
	if s.restart {
		s.backends[0].Kill()
		s.startBackend(s.backends[0])
		return time.Now()
	}
	began := time.Now()
	s.killVictim()
	return began
}

func (s *site) isDead(ip string) bool { return s.hostDies && ip == s.backends[0].ip }

// countConnected returns how many of the sockets still work. It does not try those of a dead host.
func (s *site) countConnected(sockets []*socket) int {
	const atOnce = 256
	var connected atomic.Int64
	for batch := range slices.Chunk(sockets, atOnce) {
		var asking sync.WaitGroup
		for _, ws := range batch {
			asking.Go(func() {
				if s.isDead(ws.backend) {
					connected.Add(1)
				} else if _, err := ws.ask(); err == nil {
					connected.Add(1)
				}
			})
		}
		asking.Wait()
	}
	return int(connected.Load())
}

// limits has a *limitOnce for each limitKey.
var limits sync.Map

type limitKey struct {
	backend           backendSpec
	replicas, clients int
}

type limitOnce struct {
	sync.Mutex
	took time.Duration
}

// sharedLimit returns the limit, which the first cell with this backend measures for all.
func (s *site) sharedLimit() time.Duration {
	entry, _ := limits.LoadOrStore(limitKey{s.backend, s.replicas, s.clients}, new(limitOnce))
	limit := entry.(*limitOnce)
	limit.Lock()
	defer limit.Unlock()
	if limit.took == 0 {
		limit.took = s.measureLimit()
	}
	return limit.took
}

// measureLimit logs clients in without a proxy. Each backend always has some waiting, and never more than its queue holds.
func (s *site) measureLimit() time.Duration {
	var addrs []string
	for _, b := range s.backends {
		addrs = append(addrs, b.addr)
	}
	files, began := s.backendFiles(), time.Now()
	sockets := s.closedLoop(s.clients, min(s.backend.queue, 16), addrs, s.backend.tls, "limit")
	took := time.Since(began)
	closeAll(sockets)
	harness.Eventually(s.t, harness.Patience, func() bool { return s.backendFiles() <= files+bystanderCount }, "the backends did not close the loop's connections")
	return took
}

// isClean reports whether every client returned at its first attempt with one login, and no bystander noticed.
func (o outcome) isClean() bool {
	return len(o.failures)+o.missing+o.repeated+o.closed+o.moved == 0
}

// losesNoClient reports whether every failed attempt told its client to retry, and all clients are connected.
func (o outcome) losesNoClient() bool {
	isLoss := func(f failure) bool { return !errors.Is(f.err, errRetryAfter) && !errors.Is(f.err, errTryAgain) }
	return o.missing+o.closed == 0 && !slices.ContainsFunc(o.failures, isLoss)
}

// failed returns the number of failed attempts, with their causes.
func (o outcome) failed() string {
	if len(o.failures) == 0 {
		return "0"
	}
	counts := make(map[string]int)
	for _, f := range o.failures {
		counts[f.cause()]++
	}
	var parts []string
	for _, cause := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprintf("%d (%s)", counts[cause], cause))
	}
	return strings.Join(parts, ", ")
}

func (o outcome) String() string {
	return fmt.Sprintf("last client back after %s; failed attempts: %s; %d clients missing, %d logged in more than once; %d bystanders closed, %d moved",
		harness.Seconds(o.took), o.failed(), o.missing, o.repeated, o.closed, o.moved)
}

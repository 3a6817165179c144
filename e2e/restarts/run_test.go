//go:build linux

package restarts

import (
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// publicHost is the name under which clients know every deployment.
const publicHost = "app.test"

// A run is one story with one contender. It has its own addresses and processes.
type run struct {
	story
	contender contender
	t         *testing.T
	suite     *suite
	rig       *harness.Rig

	backends  []*backend
	socketIO  *socketIOServers // if they take the place of the backends
	zone      *harness.Zone    // if the gateways look up a name
	keystore  string           // of the backends, if they have TLS
	authority string           // the CA of that keystore
	gateways  []gateway
	addresses *publicAddresses

	clients sync.WaitGroup
	ctx     context.Context // ends the clients
	ledger  *ledger
	outcome outcome
	alarms  map[string]bool
}

func newRun(t *testing.T, suite *suite, s story, c contender) *run {
	r := &run{story: s, contender: c, t: t, suite: suite, ledger: newLedger(), outcome: make(outcome), alarms: make(map[string]bool)}
	r.rig = harness.NewRig(t, s.deployment.gateways)
	return r
}

// play starts the deployment and the crowd, performs the operation, and returns the figures.
// They mean little if the machine has stalled during the operation.
func (r *run) play() (figures outcome, hasStalled bool) {
	ctx, endClients := context.WithCancel(r.rig.Ctx)
	r.ctx = ctx
	defer r.clients.Wait()
	defer endClients()

	r.startNameServer()
	r.startBackends()
	r.startGateways()
	r.openEntrance()
	r.startStreams()
	r.startCrowd()

	stalls := r.suite.stalls.Load()
	r.ledger.begin()
	r.operate(r)
	r.awaitReturns()

	maps.Copy(r.outcome, r.ledger.tally())
	r.observeSpread()
	for _, g := range r.gateways {
		g.observe()
	}
	if notes := slices.Concat(slices.Sorted(maps.Keys(r.alarms)), r.ledger.causes()); len(notes) > 0 {
		r.t.Logf("%s, %s: %s", r.name, r.contender.name, strings.Join(notes, "; "))
	}
	return r.outcome, r.suite.stalls.Load() > stalls
}

// record sets a figure of the run, unless it is higher already.
func (r *run) record(m measure, figure float64) { r.outcome[m] = max(r.outcome[m], figure) }

// observeSpread records where the WebSockets are.
func (r *run) observeSpread() {
	byGateway := make(map[string]int)
	for _, b := range r.backends {
		gateways := b.socketSources()
		r.record(fullestBackend, float64(len(gateways)))
		for _, ip := range gateways {
			byGateway[ip]++
			r.record(fullestGateway, float64(byGateway[ip]))
		}
	}
}

// await waits for progress.
func (r *run) await(what string, cond func() bool) {
	r.t.Helper()
	harness.Eventually(r.t, harness.Patience, cond, "no sign of %s", what)
}

// every calls fn at once and then at each interval, until the run ends.
func (r *run) every(interval time.Duration, fn func()) {
	r.clients.Go(func() {
		tick := time.NewTicker(interval)
		defer tick.Stop()
		for r.ctx.Err() == nil {
			fn()
			select {
			case <-tick.C:
			case <-r.ctx.Done():
			}
		}
	})
}

// pause waits for d, and reports whether the run still goes on.
func (r *run) pause(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-r.ctx.Done():
		return false
	}
}

// ip returns an address in the run's network. Gateways begin at 1, and backends at 101.
func (r *run) ip(host int) string { return fmt.Sprintf("%s.%d", r.rig.Network, host) }

func hostPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// socketPort returns the port at which clients open their WebSockets.
func (r *run) socketPort() int {
	if r.deployment.socketsVia == ownPort {
		return r.suite.ports.sockets
	}
	return r.suite.ports.pages
}

func (r *run) pagesURL() string  { return "http://" + hostPort(publicHost, r.suite.ports.pages) + "/" }
func (r *run) socketURL() string { return "ws://" + hostPort(publicHost, r.socketPort()) + socketPath }

func (r *run) writeFile(name, text string) string {
	file := filepath.Join(r.rig.Dir, name)
	must(r.t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

//go:build linux

package sessions

import (
	"crypto/tls"
	"fmt"
	"os"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
	"github.com/kzfast/kzfast/internal/testutil/sim/world"
)

const (
	// peerBufferBytes is the size of the peers' socket buffers. At 1 kB/s, it still opens the TCP window every half minute.
	peerBufferBytes = 32 << 10
	// patience is how long the peers wait when nothing happens any more. It outlasts every pause in a script, and a stop.
	patience = 45 * time.Second
	// horizon is several times as long as the slowest script.
	horizon = 10 * time.Minute
	// leadTime passes between the client's handshake and the traffic.
	leadTime = time.Second
)

// A performance is one run of a plan: the control, or the subject.
type performance struct {
	*plan
	stage                 *stage
	deployment            *deployment // nil in the control
	clientTLS, backendTLS *tls.Config
	wires                 []*wire
	isActing              bool // the event is still to come, or under way
}

// play runs a plan in a new world.
func play(p *plan, hasGateways bool) (*record, scenario.Outcome) {
	r := new(record)
	dir, err := os.MkdirTemp("", "sessions")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	return r, world.Run(p.Seed, func(w *world.World) {
		f := &performance{plan: p, stage: &stage{World: w, record: r, changed: make(chan struct{}, 1)}}
		if hasGateways {
			f.deployment = &deployment{plan: p, world: w, dir: dir}
		}
		if err := f.run(); err != nil {
			w.Failf("no-session", "%v", err)
		}
	})
}

func (f *performance) run() (err error) {
	if f.Is("tls", "on") {
		if f.clientTLS, f.backendTLS, err = tlsConfigs(f.stage.World); err != nil {
			return err
		}
	}
	r := route{subjectService, f.Get("client"), f.Get("backend"), "backend", 8000}
	backend, err := f.startServer(r)
	if err != nil {
		return err
	}
	backend.wire.dialect = f.backend.dialect
	if f.deployment != nil {
		if err := f.deploy(r, backend); err != nil {
			return err
		}
	}
	if err := f.startPeers(r, backend); err != nil {
		return err
	}
	f.await()
	if f.deployment != nil {
		f.checkOneHandshake(backend)
		f.cleanUp()
	}
	return nil
}

// deploy starts the gateways, and the sessions that come before the one under test.
func (f *performance) deploy(r route, backend *server) error {
	beside := route{"bystander", "websocket", "websocket", "echo", 8001}
	echo, err := f.startServer(beside)
	if err != nil {
		return err
	}
	if f.Is("http", "2") {
		if err := f.startNeighborBackend(); err != nil {
			return err
		}
	}
	f.deployment.routes = []route{r, beside}
	if err := f.deployment.start(); err != nil {
		return err
	}
	backend.dropProbes()
	if err := f.startBystander(beside, echo); err != nil {
		return fmt.Errorf("bystander: %w", err)
	}
	if f.Is("attempt", "retry") {
		return f.giveUpOnce(r, backend)
	}
	return nil
}

// newWire starts a process on a host of its own.
func (f *performance) newWire(host string) *wire {
	h := f.stage.Host(host)
	h.ReceiveBuffer, h.SendBuffer = peerBufferBytes, peerBufferBytes
	w := &wire{host: h, process: h.Start(host, nil)}
	f.wires = append(f.wires, w)
	return w
}

func (f *performance) startServer(r route) (s *server, err error) {
	s = &server{carrier: r.backend, tls: f.backendTLS, sendsText: r.client == "events", wire: f.newWire(r.backendHost), links: make(chan link, 8)}
	s.wire.process.Do(func() { err = s.listen(r.port) })
	return s, err
}

// entrance returns where a client connects: at the gateway, or in the control at the backend and with its carrier.
func (f *performance) entrance(r route) entrance {
	carrier, host := r.client, front
	switch {
	case f.deployment == nil && r.backend != "http":
		carrier, host = r.backend, r.backendHost
	case f.deployment == nil:
		host = r.backendHost
	case f.Is("path", "relay"):
		host = public
	}
	return entrance{carrier, address(f.stage.World, host, r.port), f.clientTLS}
}

// dial opens a client's session.
func (f *performance) dial(r route, w *wire) (l link, err error) {
	e := f.entrance(r)
	w.process.Do(func() { l, err = e.dial(w) })
	return l, err
}

func (f *performance) startPeers(r route, s *server) error {
	client := &peer{script: &f.client, account: &f.stage.client, stage: f.stage, sender: &f.backend, wire: f.newWire("client")}
	backend := &peer{script: &f.backend, account: &f.stage.backend, stage: f.stage, sender: &f.client, wire: s.wire}
	client.wire.dialect = f.client.dialect
	if f.deployment == nil {
		client.wire.dialect = f.client.dialect.direct()
	}
	f.delayBackend(s.wire)
	l, err := f.dial(r, client.wire)
	if err != nil {
		return err
	}
	f.stage.start = time.Now()
	if f.Is("begins", "connected") {
		f.stage.start = f.stage.start.Add(leadTime)
	}
	f.stage.keepsBoundaries = r.backend == "websocket" && r.client != "tcp"
	if f.deployment != nil {
		backend.reopen = func() link { return <-s.links }
		f.isActing = true
		go f.act()
	}
	client.wire.process.Go(func() { client.run(l) })
	backend.wire.process.Go(func() {
		backend.restartAt = 1
		first := f.awaitSession(s)
		backend.restartAt = 0
		backend.run(first)
	})
	if client.wire.http2 != nil {
		client.wire.process.Go(func() { f.readNeighbor(f.entrance(r), client.wire) })
	}
	return nil
}

func (f *performance) act() {
	defer func() {
		f.isActing = false
		f.stage.wake()
	}()
	if f.Is("event", "none") {
		return
	}
	time.Sleep(f.eventDelay - f.stage.now())
	f.stage.eventAt = f.stage.now()
	f.stage.Notef("%s at %s", f.Get("event"), f.Get("target"))
	if err := f.deployment.act(); err != nil {
		f.stage.Failf("event-refused", "%s: %v", f.Get("event"), err)
	}
	if f.Is("event", "stop") {
		f.stage.exitAt = f.stage.now()
		f.stage.Notef("the gateway has exited")
	}
}

// await returns when the session is over for both ends, or when they have lost their patience.
func (f *performance) await() {
	s := f.stage
	isOver := func(a *account) bool { return a.verdict != untold || a.faultAt != 0 }
	for f.isActing || !isOver(&s.client) || !isOver(&s.backend) {
		f.noteBacklogs()
		left := s.activeAt + patience - s.now()
		if left <= 0 {
			break
		}
		if s.now() > horizon {
			s.Failf("endless", "the session is still busy after %v", s.now())
			return
		}
		select {
		case <-s.changed:
		case <-time.After(left):
		}
	}
	if f.isActing {
		s.Failf("event-hangs", "the %s is not over after %v", f.Get("event"), s.now()-s.eventAt)
	}
	f.noteBacklogs()
	s.isComplete = true
}

// checkOneHandshake requires that the backend has got no handshake or request beyond those that its script has served.
func (f *performance) checkOneHandshake(backend *server) {
	looksLikeProbe := backend.carrier == "tcp"
	followsFailure := f.Is("path", "handover") && f.Is("closer", "client") && f.Is("other", "fails")
	// A handshake that is still unanswered starts again in the new process (reference/reloads.md).
	mayStartAgain := f.Is("event", "upgrade") && !f.Is("begins", "connected")
	if surplus := len(backend.links); surplus > 0 && !looksLikeProbe && !followsFailure && !mayStartAgain {
		f.stage.Failf("second-handshake", "the backend has accepted %d more sessions than its client has opened", surplus)
	}
}

// noteBacklogs counts slow reading as activity, since a library shows a long message only when it is whole.
func (f *performance) noteBacklogs() {
	for _, w := range f.wires {
		f.stage.activeAt = max(f.stage.activeAt, w.backlogAt.Sub(f.stage.start))
	}
}

// cleanUp lets every peer leave, and checks that the gateways keep nothing.
func (f *performance) cleanUp() {
	f.stage.Notef("all peers leave")
	for _, w := range f.wires {
		w.process.Kill()
	}
	f.deployment.checkIdle()
}

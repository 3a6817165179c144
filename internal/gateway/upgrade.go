package gateway

import (
	"bytes"
	"context"
	"encoding/gob"
	"fmt"
	"slices"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/listeners/accept"
	"github.com/kzfast/kzfast/internal/memory"
	"github.com/kzfast/kzfast/internal/reload/inherit"
	"github.com/kzfast/kzfast/internal/session"
)

// Upgrade passes all connections to the new process, which next describes. exec replaces this process, and must keep the
// given files open. If exec or an earlier step fails, this process goes on, without the connections that no snapshot can
// hold. number is that of the reload.
//
// Each step stops more of the gateway than the one before, so that the slow work is done while clients are still served.
// restore.go has the new process's side.
func (g *Gateway) Upgrade(ctx context.Context, number int64, next *Outlook, exec func(state []byte, files []int) error) error {
	u := newUpgrader(g)
	u.next, u.version, u.prospects = next, next.stateFormat(), prospectsOf(g, next, realmsOf(g.cfg))
	u.state = &wholeState{state: &state{
		Format: int(u.version), Release: g.given.Version, Config: next.Config, Previous: g.cfg.Snapshot(g.stores.Contents()), Number: number,
		Closed: make(map[string]int), Realms: realmsOf(g.cfg),
	}}
	defer u.rollBack()
	for _, step := range []func(context.Context) error{
		u.retireHeartbeats,   // everybody is served
		u.awaitRequests,      // likewise
		u.prepareConnections, // likewise
		u.pauseRequests,      // new requests wait
		u.pauseAccepts,       // new connections wait
		u.rejectPaced,        // likewise
		u.pauseControlPlane,  // operators and other members wait
		u.pauseLoops,         // everybody waits
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	snapshot, files, err := u.encodeSnapshot()
	if err != nil {
		return err
	}
	return exec(snapshot, files)
}

// An upgrader is the old process's side of a binary upgrade.
type upgrader struct {
	*Gateway
	sockets   accept.Upgrade
	next      *Outlook
	version   byte // of the snapshot; 0 is the latest
	prospects map[*session.Route]*prospect

	// What the steps leave for later ones.
	holdsClients      bool
	overdue           map[uint32]bool // the requests that finishRequests has given up on
	late              int             // HTTP/2 connections that were still open then
	inheritable       engine.Inheritable
	unkeepable        [][]eviction // by loop
	lastChecked       uint32       // the newest conversation that prepareConnections has seen
	handshakeDeadline time.Time
	state             *wholeState
	files             []int // that the snapshot refers to

	undo []func()
}

func newUpgrader(g *Gateway) *upgrader {
	return &upgrader{Gateway: g, sockets: accept.Upgrade{Listeners: g.listeners}, overdue: make(map[uint32]bool)}
}

// onFailure registers how to undo what a step has just done.
func (u *upgrader) onFailure(undo func()) { u.undo = append(u.undo, undo) }

// rollBack undoes the steps in reverse order: the loops run again before the listeners and operators that depend on them.
func (u *upgrader) rollBack() {
	for _, undo := range u.undo {
		defer undo()
	}
}

// retireHeartbeats moves the clients whose heartbeats an earlier release would forward to the backend of an http.proxy.
func (u *upgrader) retireHeartbeats(ctx context.Context) error {
	if u.version >= front.HeartbeatSnapshotVersion {
		return nil
	}
	clients, undo := front.RetireHeartbeats(ctx, u.listeners.Workers)
	u.onFailure(undo)
	if clients > 0 {
		u.log.Info("clients reconnected for the rollback", "clients", clients, "reason", "the earlier release has no heartbeat through http.proxy")
	}
	return context.Cause(ctx)
}

// awaitRequests lets the requests finish that no snapshot can hold.
func (u *upgrader) awaitRequests(ctx context.Context) error {
	u.onFailure(u.finishRequests(ctx))
	u.late = u.listeners.Answering()
	return context.Cause(ctx)
}

// prepareConnections does the work for each connection that needs no pause.
func (u *upgrader) prepareConnections(ctx context.Context) error {
	if err := u.checkMemory(u.next); err != nil { // clients may have come during the wait
		return err
	}
	release, err := u.reserveFiles(0)
	if err != nil {
		return err
	}
	u.onFailure(release)
	if u.acme != nil {
		u.onFailure(u.acme.HoldCommands())
	}
	inheritable, undo := u.listeners.Engine.MakeInheritable()
	u.onFailure(undo)
	u.inheritable, u.unkeepable, u.lastChecked = inheritable, make([][]eviction, len(u.traffic.Sessions)), session.LastID()
	u.findUnkeepable(ctx, u.unkeepable, func(id uint32) bool { return !u.isUnchecked(id) })
	return nil
}

// isUnchecked reports whether a conversation began after prepareConnections. IDs wrap around.
func (u *upgrader) isUnchecked(id uint32) bool { return int32(id-u.lastChecked) > 0 }

// pauseRequests holds new requests back. It is the last step that yields to a shutdown, which gives the requests in flight
// more time than an upgrade.
func (u *upgrader) pauseRequests(ctx context.Context) error {
	u.onFailure(u.management.pause())
	if u.servesGRPC() {
		u.finishCalls(ctx)
	}
	u.onFailure(u.holdRequests(ctx))
	if u.servesGRPC() { // those that have closed since must not stand in for a newcomer
		u.late = min(u.late, u.listeners.Answering())
	}
	return context.Cause(ctx)
}

// servesGRPC reports whether there are clients that speak nothing but HTTP/2.
func (u *upgrader) servesGRPC() bool {
	return slices.ContainsFunc(u.cfg.Services, (*conf.Service).IsGRPC)
}

// holdClients leaves new connections in the backlog from now on.
func (u *upgrader) holdClients() {
	if !u.holdsClients {
		u.holdsClients = true
		u.onFailure(u.sockets.HoldClients())
	}
}

// pauseAccepts leaves new connections in the backlog, closes those that no snapshot can hold, and waits for TLS handshakes.
func (u *upgrader) pauseAccepts(ctx context.Context) error {
	u.holdClients()
	u.findUnkeepable(ctx, u.unkeepable, u.isUnchecked)
	u.closeUnkeepable(ctx, u.unkeepable, u.state.Closed)
	u.handshakeDeadline = time.Now().Add(accept.UpgradeGrace)
	ctx, cancel := context.WithDeadline(ctx, u.handshakeDeadline)
	defer cancel()
	u.sockets.AwaitHandshakes(ctx, u.late)
	return nil
}

// pauseControlPlane announces the pause to the other members, blocks operators' changes, and saves the state that these
// would change.
func (u *upgrader) pauseControlPlane(ctx context.Context) error {
	if joined := u.members.Joined; joined != nil {
		u.onFailure(joined.Hold(ctx, longestPause(u.listeners.Engine.Stats().Conns)))
	}
	u.onFailure(u.management.blockChanges())
	files, err := u.snapshotComponents(u.state)
	u.onFailure(func() { inherit.Close(files...) })
	u.files = append(u.files, files...)
	return err
}

// pauseLoops stops the garbage collector, the services and the event loops, and saves the listeners and connections.
func (u *upgrader) pauseLoops(ctx context.Context) error {
	conns := u.listeners.Engine.Stats().Conns
	resumeCollector := memory.Collector.Suspend(upgradeBase+upgradePerConn*int64(conns), conns)
	u.undo = slices.Insert(u.undo, 0, resumeCollector) // undone last, because it takes a collection
	u.onFailure(u.services.hold())
	var listeners []int
	u.state.Listeners, u.state.Datagrams, listeners = u.sockets.Keep()
	ctx, cancel := context.WithDeadline(ctx, u.handshakeDeadline)
	defer cancel()
	connections, thaw, err := u.freezeLoops(ctx, u.state.state, u.late, u.services.numberRoutes())
	if err != nil {
		return err
	}
	u.onFailure(thaw)
	u.files = slices.Concat(u.files, listeners, connections)
	return nil
}

// encodeSnapshot adds what could change until the loops stopped. It also returns the files that are still close-on-exec.
func (u *upgrader) encodeSnapshot() (snapshot []byte, closeOnExec []int, err error) {
	s := u.state.state
	s.LastID = session.LastID()
	if joined := u.members.Joined; joined != nil {
		s.Member = joined.Past()
		u.onFailure(s.Member.Close)
		u.files = append(u.files, s.Member.Files()...)
	}
	u.snapshot(u.state, true)
	s.Files, closeOnExec = withInheritable(u.files, u.inheritable)
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(s); err != nil {
		return nil, nil, fmt.Errorf("state not written: %w", err)
	}
	return b.Bytes(), closeOnExec, nil
}

// longestPause is what other members are told to expect at most: several times what a slow machine takes.
func longestPause(conns int) time.Duration {
	return 10*time.Second + time.Duration(conns)*100*time.Microsecond
}

// withInheritable returns all that the new process gets, and those of files that are still close-on-exec. The new process
// closes the sockets that are inheritable and not in its snapshot.
func withInheritable(files []int, conns engine.Inheritable) (all, closeOnExec []int) {
	var wanted, open fdSet
	wanted.add(files...)
	sockets := slices.AppendSeq(make([]int, 0, len(files)), conns.FDs())
	open.add(sockets...)
	return append(files, wanted.missing(sockets)...), open.missing(files)
}

// snapshotComponents fills in the routes of s, and the components that are not late. It returns the files that the new
// process has to get for them, which the caller closes if there will be none.
func (u *upgrader) snapshotComponents(s *wholeState) (files []int, err error) {
	s.Routes = u.services.describeRoutes()
	u.snapshot(s, false)
	for _, k := range s.Doors {
		files = append(files, k.FD)
	}
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(&s.seen); err != nil {
		return files, fmt.Errorf("what operators see: %w", err)
	}
	s.Background = b.Bytes()
	return files, nil
}

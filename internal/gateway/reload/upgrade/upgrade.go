package upgrade

import (
	"bytes"
	"context"
	"encoding/gob"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/certs/acme"
	"github.com/kzfast/kzfast/internal/gateway/backends/backendrelay"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/operators/management"
	"github.com/kzfast/kzfast/internal/gateway/reload"
	"github.com/kzfast/kzfast/internal/gateway/reload/dryrun"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/gateway/tunnels"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/snapshot/inherit"
	"github.com/kzfast/kzfast/internal/util/memory"
	"github.com/kzfast/kzfast/internal/util/panics"
)

// A Generation holds the gateway components that own connections. In a binary upgrade, the old process saves the
// connections from its components, and the new process restores them into its own.
type Generation struct {
	Log       *slog.Logger
	Panics    *panics.Catcher
	Services  *reload.Catalog
	Listeners *accept.Listeners
	Tunnels   *tunnels.Tunnels
	Relays    *backendrelay.Relays
}

// Options configure [Run]. They describe the new binary, and list further components that the old process pauses or
// saves.
type Options struct {
	Config     *conf.Config
	Workers    []*session.Worker
	Cluster    *cluster.Cluster // Cluster is nil for a standalone gateway.
	ACME       *acme.Manager    // ACME is nil if the gateway obtains no certificates.
	Management *management.Server

	Next    *dryrun.Plan        // Next describes the new process.
	Changes dryrun.RouteChanges // Changes compares the running routes with those of Next.

	// SaveComponents adds the state other than connections to s. It is called twice: while the loops still run, and
	// with late set once they have stopped.
	SaveComponents func(s *Snapshot, late bool)
}

// Run performs a binary upgrade, which passes the open connections to a new process. It adds the gateway's state to
// header, encodes it, and calls exec, which replaces this process and must keep the given files open. If exec or an
// earlier step fails, this process resumes, without the connections that it has closed because they could not be saved.
//
// Each step pauses more of the gateway than the one before, so that the slow work is done while clients are still
// served.
func Run(ctx context.Context, g Generation, o Options, header *wire.State, exec func(state []byte, files []int) error) error {
	u := newUpgrader(g, o)
	u.version = o.Next.SnapshotVersion()
	u.state = &Snapshot{State: header}
	u.state.Format, u.state.Config, u.state.Closed = int(u.version), o.Next.Config, make(map[string]int)
	defer u.rollBack()
	for _, step := range []func(context.Context) error{
		u.awaitRequests, // All clients are still served during the first two steps.
		u.prepareConnections,
		u.pauseRequests,     // From here on, new requests wait.
		u.pauseAccepts,      // From here on, new connections wait.
		u.pauseControlPlane, // From here on, operators and other members wait.
		u.pauseLoops,        // From here on, all clients wait.
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	encoded, files, err := u.encodeSnapshot()
	if err != nil {
		return err
	}
	return exec(encoded, files)
}

// An upgrader is the old process's side of a binary upgrade.
type upgrader struct {
	Generation
	Options
	sockets accept.Upgrade
	version byte // version is the snapshot version to write. Zero means the latest.

	// The following fields are set by earlier steps of the upgrade, and read by later ones.
	holdsClients      bool
	overdue           map[uint32]bool // overdue has the IDs of the requests that finishRequests has given up on.
	late              int             // late counts the HTTP/2 connections that outlasted finishRequests.
	inheritable       engine.Inheritable
	unsavable         [][]eviction // unsavable lists for each loop the sessions that no snapshot can hold.
	lastChecked       uint32       // lastChecked is the ID of the newest session that prepareConnections has seen.
	handshakeDeadline time.Time
	state             *Snapshot
	files             []int // files has the descriptors that the snapshot refers to.

	undo []func()
}

func newUpgrader(g Generation, o Options) *upgrader {
	return &upgrader{Generation: g, Options: o, sockets: accept.Upgrade{Listeners: g.Listeners}, overdue: make(map[uint32]bool)}
}

// onFailure registers how to undo what a step has just done.
func (u *upgrader) onFailure(undo func()) { u.undo = append(u.undo, undo) }

// rollBack undoes the steps in reverse order: the loops run again before the listeners and operators that depend on
// them.
func (u *upgrader) rollBack() {
	for _, undo := range u.undo {
		defer undo()
	}
}

// awaitRequests gives the HTTP requests that cannot survive a binary upgrade time to finish.
func (u *upgrader) awaitRequests(ctx context.Context) error {
	u.onFailure(u.finishRequests(ctx))
	u.late = u.Listeners.HTTP2Conns()
	return context.Cause(ctx)
}

// prepareConnections does the slow work of an upgrade while clients are still served. It checks memory, reserves
// descriptors, makes the sockets survive exec, and finds the sessions that cannot be saved.
func (u *upgrader) prepareConnections(ctx context.Context) error {
	if err := checkMemory(u.Listeners.Engine); err != nil { // More clients may have connected since the first check.
		return err
	}
	release, err := reserveFiles(u.Listeners.Engine, 0)
	if err != nil {
		return err
	}
	u.onFailure(release)
	if u.ACME != nil {
		u.onFailure(u.ACME.HoldCommands())
	}
	inheritable, undo := u.Listeners.Engine.MakeInheritable()
	u.onFailure(undo)
	u.inheritable, u.unsavable, u.lastChecked = inheritable, make([][]eviction, len(u.Workers)), session.LastID()
	u.findUnsavable(ctx, u.unsavable, func(id uint32) bool { return !u.isUnchecked(id) })
	return nil
}

// isUnchecked reports whether the session with that ID began after the first search for sessions that cannot be saved.
func (u *upgrader) isUnchecked(id uint32) bool { return session.IsIssuedAfter(id, u.lastChecked) }

// pauseRequests holds new requests back. It is the last step at which a shutdown cancels the upgrade, so that requests
// in flight get the shutdown's longer timeout.
func (u *upgrader) pauseRequests(ctx context.Context) error {
	u.onFailure(u.Management.Pause())
	if u.servesGRPC() {
		u.finishCalls(ctx)
	}
	u.onFailure(u.holdRequests(ctx))
	if u.servesGRPC() { // Later steps do not wait for u.late overdue HTTP/2 connections, so deduct those that have closed.
		u.late = min(u.late, u.Listeners.HTTP2Conns())
	}
	return context.Cause(ctx)
}

// servesGRPC reports whether the gateway serves gRPC, whose clients cannot fall back to HTTP/1.1.
func (u *upgrader) servesGRPC() bool {
	return slices.ContainsFunc(u.Config.Services, (*conf.Service).IsGRPC)
}

// holdClients stops accepting connections, which then wait in the kernel's listen backlog.
func (u *upgrader) holdClients() {
	if !u.holdsClients {
		u.holdsClients = true
		u.onFailure(u.sockets.HoldClients())
	}
}

// pauseAccepts leaves new connections in the backlog, closes those that no snapshot can hold, and waits for TLS
// handshakes.
func (u *upgrader) pauseAccepts(ctx context.Context) error {
	u.holdClients()
	u.findUnsavable(ctx, u.unsavable, u.isUnchecked)
	u.closeUnsavable(ctx, u.unsavable, u.state.Closed)
	u.handshakeDeadline = time.Now().Add(accept.UpgradeGrace)
	ctx, cancel := context.WithDeadline(ctx, u.handshakeDeadline)
	defer cancel()
	u.sockets.AwaitHandshakes(ctx, u.late)
	return nil
}

// pauseControlPlane tells the other cluster members that this one is about to pause, and blocks admin commands that
// change state. It then saves the routes, the counters and the admin state.
func (u *upgrader) pauseControlPlane(ctx context.Context) error {
	if joined := u.Cluster; joined != nil {
		u.onFailure(joined.Hold(ctx, longestPause(u.Listeners.Engine.Stats().Conns)))
	}
	u.onFailure(u.Management.BlockChanges())
	u.state.Routes = u.Services.DescribeRoutes()
	u.SaveComponents(u.state, false)
	var files []int
	for _, k := range u.state.Doors {
		files = append(files, k.FD)
	}
	u.onFailure(func() { inherit.Close(files...) })
	u.files = append(u.files, files...)
	return u.state.EncodeMonitoring()
}

// pauseLoops stops the garbage collector, the services and the event loops, and saves the listeners and connections.
func (u *upgrader) pauseLoops(ctx context.Context) error {
	conns := u.Listeners.Engine.Stats().Conns
	resumeCollector := memory.Collector.Suspend(upgradeBase+upgradePerConn*int64(conns), conns)
	u.undo = slices.Insert(u.undo, 0, resumeCollector) // This is undone last, because it runs a garbage collection.
	u.onFailure(u.Services.PauseInput(u.Listeners))
	var listeners []int
	u.state.Listeners, u.state.Datagrams, listeners = u.sockets.Keep()
	ctx, cancel := context.WithDeadline(ctx, u.handshakeDeadline)
	defer cancel()
	connections, thaw, err := u.freezeLoops(ctx, u.state.State, u.late, numberRoutes(u.Services))
	if err != nil {
		return err
	}
	u.onFailure(thaw)
	u.files = slices.Concat(u.files, listeners, connections)
	return nil
}

// encodeSnapshot adds the state that kept changing until the loops were paused, and encodes the snapshot. It also
// returns the files that are still close-on-exec.
func (u *upgrader) encodeSnapshot() (encoded []byte, closeOnExec []int, err error) {
	s := u.state.State
	s.LastID = session.LastID()
	if joined := u.Cluster; joined != nil {
		s.Member = joined.Past()
		u.onFailure(s.Member.Close)
		u.files = append(u.files, s.Member.Files()...)
	}
	u.SaveComponents(u.state, true)
	s.Files, closeOnExec = InheritedFiles(u.files, u.inheritable)
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(s); err != nil {
		return nil, nil, fmt.Errorf("state not written: %w", err)
	}
	return b.Bytes(), closeOnExec, nil
}

// longestPause returns how long other members should expect this one to be unresponsive during a binary upgrade with
// conns connections. It is several times what a slow machine needs.
func longestPause(conns int) time.Duration {
	return 10*time.Second + time.Duration(conns)*100*time.Microsecond
}

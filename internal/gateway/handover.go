package gateway

import (
	"bytes"
	"context"
	"encoding/gob"
	"fmt"
	"slices"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/gateway/accept"
	"github.com/kzfast/kzfast/internal/memory"
	"github.com/kzfast/kzfast/internal/reload/inherit"
	"github.com/kzfast/kzfast/internal/session"
)

// Upgrade gives all connections to the new process, which has described itself by next. replace puts that in the place of
// this one, and has to keep these files open as well. If it returns, with an error, this process goes on, without the
// connections that an upgrade ends: see snapshot. number is that of the reload.
func (g *Gateway) Upgrade(ctx context.Context, number int64, next *Outlook, replace func(state []byte, files []int) error) error {
	h := newHandover(g)
	h.version, h.prospects = next.stateFormat(), prospectsOf(g, next, realmsOf(g.cfg))
	return h.run(ctx, number, next, replace)
}

// A handover is the old process's side of an upgrade.
type handover struct {
	*Gateway
	sockets   accept.Handover
	version   byte            // of the snapshot; 0 is the latest
	overdue   map[uint32]bool // the requests that finishRequests has given up on
	prospects map[*session.Route]*prospect
}

func newHandover(g *Gateway) handover {
	return handover{Gateway: g, sockets: accept.Handover{Listeners: g.listeners}, overdue: make(map[uint32]bool)}
}

func (g handover) run(ctx context.Context, number int64, next *Outlook, replace func(state []byte, files []int) error) error {
	resumeCollector := func() {}
	defer func() { resumeCollector() }() // last, because it takes a collection
	defer g.finishRequests(ctx)()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	late := g.listeners.Answering()
	if err := g.checkMemory(next); err != nil { // clients may have come meanwhile
		return err
	}
	inheritable, undo := g.listeners.Engine.MakeInheritable()
	defer undo()
	unkeepable, newest := make([][]doomed, len(g.traffic.Sessions)), session.LastID()
	isLater := func(id uint32) bool { return int32(id-newest) > 0 }
	g.findUnkeepable(ctx, unkeepable, func(id uint32) bool { return !isLater(id) })
	defer g.management.pause()()
	defer g.holdRequests(ctx)()
	if ctx.Err() != nil { // a shutdown, which gives the requests in flight more time than a reload
		return context.Cause(ctx)
	}
	s := &state{
		Format: int(next.stateFormat()), Release: g.given.Version, Config: next.Config, Previous: g.cfg.Files(), Number: number,
		Closed: make(map[string]int), Realms: realmsOf(g.cfg),
	}
	defer g.sockets.HoldClients()()
	g.findUnkeepable(ctx, unkeepable, isLater)
	g.closeUnkeepable(ctx, unkeepable, s.Closed)
	handshakes, cancel := context.WithTimeout(ctx, accept.HandoverGrace)
	defer cancel()
	g.sockets.AwaitHandshakes(handshakes, late)
	if g.members.Joined != nil {
		defer g.members.Joined.Hold(ctx, longestPause(g.listeners.Engine.Stats().Conns))()
	}
	defer g.management.blockChanges()()
	whole := &wholeState{state: s}
	files, err := g.snapshotComponents(whole)
	defer inherit.Close(files...)
	if err != nil {
		return err
	}
	conns := g.listeners.Engine.Stats().Conns
	resumeCollector = memory.Collector.Suspend(upgradeBase+upgradePerConn*int64(conns), conns)
	defer g.services.hold()()
	var open []int
	s.Listeners, s.Datagrams, open = g.sockets.Keep()
	files = slices.Concat(files, open)
	open, thaw, err := g.keepLoops(handshakes, s, late, g.services.numberRoutes())
	if err != nil {
		return err
	}
	defer thaw()
	files = append(files, open...)
	s.LastID = session.LastID()
	if g.members.Joined != nil {
		s.Member = g.members.Joined.Past()
		defer s.Member.Close()
		files = append(files, s.Member.Files()...)
	}
	g.snapshot(whole, true)
	s.Files, files = withInheritable(files, inheritable)
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(s); err != nil {
		return fmt.Errorf("state not written: %w", err)
	}
	return replace(b.Bytes(), files)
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
func (g handover) snapshotComponents(s *wholeState) (files []int, err error) {
	s.Routes = g.services.describeRoutes()
	g.snapshot(s, false)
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

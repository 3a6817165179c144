package broadcast

import (
	"slices"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/udp"
	"github.com/kzfast/kzfast/wsproto"
)

func init() {
	columns.Register("broadcast", new(KeptLoop))
	columns.Register("subscriber", new(KeptSubscriber))
}

// A KeptLoop is what the service has on a loop, on its way into the new process.
// Loops stand still only when all that was published has been delivered, so there
// is nothing between a source and the hubs.
type KeptLoop struct {
	First   uint64 // number of Late[0]
	Late    []session.KeptShared
	Service *KeptService // with the first loop
}

// A KeptService is what belongs to no loop in particular.
type KeptService struct {
	Connection   *KeptConnection // nil between connections
	Sockets      []KeptSocket
	Dropped, Cut int64
	Word         string // see session.Positions
	Next         uint64 // number of the next message
	Began        int64  // see feedIndex.began
	BackEnds     []outage.KeptBackEnd
}

// A KeptConnection is that to the back end.
type KeptConnection struct {
	BackEnd string // its URI
	Far     any
	Said    KeptAssembly
	End     string // bounds of its messages
	Length  int
	Rest    []byte // of a message that is not complete
}

// A KeptSocket receives datagrams.
type KeptSocket struct {
	BackEnd, Interface string
	FD                 int
	Membership         udp.KeptMembership
}

// A KeptAssembly is a message of which something is missing.
type KeptAssembly struct {
	Message any
	Unheard bool
}

// A KeptSubscriber is a [subscriber] that is not up to date, or has said half a message.
type KeptSubscriber struct {
	Behind bool
	Next   uint64
	Said   KeptAssembly
	Since  string // its place, which is looked for; "" for none
}

// Files are the descriptors of sockets that are not the engine's.
func (k *KeptLoop) Files() (list []int) {
	if k.Service != nil {
		for _, s := range k.Service.Sockets {
			list = append(list, s.FD)
		}
	}
	return list
}

// Hold pauses the sources for an upgrade.
func (s *Service) Hold() (goOn func()) {
	var held []func()
	for _, src := range s.sources {
		if l, ok := src.(*listener); ok {
			held = append(held, l.hold())
		}
	}
	return func() {
		for _, goOn := range held {
			goOn()
		}
	}
}

// SnapshotLoopState is for an upgrade.
func (s *Service) SnapshotLoopState(w *session.Worker, p session.Passage) any {
	late := &s.hubs[w.Index].backlog
	k := &KeptLoop{First: late.first}
	for _, m := range late.bursts {
		k.Late = append(k.Late, m.Keep())
	}
	if w.Index == 0 {
		k.Service = &KeptService{Dropped: s.dropped.Load(), Cut: s.disconnected.Load(), BackEnds: outage.Snapshot(upstream.StatsOf(s.backends))}
		s.index.snapshot(k.Service)
		for _, src := range s.sources {
			src.keep(k.Service, p)
		}
	}
	return k
}

// RestoreLoopState is for an upgrade.
func (s *Service) RestoreLoopState(w *session.Worker, kept any, p session.Passage) bool {
	k, ok := kept.(*KeptLoop)
	if !ok {
		return false
	}
	s.hub(w).resume(k)
	if k.Service == nil {
		return true
	}
	s.dropped.Add(k.Service.Dropped)
	s.disconnected.Add(k.Service.Cut)
	outage.Restore(upstream.StatsOf(s.backends), k.Service.BackEnds)
	s.index.restore(k.Service, s.hub(w).backlog.bursts)
	if s.index != nil && s.index.restored {
		s.seedAddedLoops(slices.Clone(s.hub(w).backlog.bursts))
	}
	for _, src := range s.sources {
		src.resume(k.Service, p)
	}
	for _, socket := range k.Service.Sockets { // of back ends that are none any more
		socket.close()
	}
	return true
}

// seedAddedLoops gives the replay buffer to the loops that the old process did not have. The posted tasks run after all
// loops are restored, and before the first delivery.
func (s *Service) seedAddedLoops(bursts []*session.Shared) {
	for _, w := range s.o.Workers()[1:] {
		w.Loop.Post(func() {
			h := s.hub(w)
			if len(h.backlog.bursts) > 0 {
				return
			}
			for _, m := range bursts {
				h.backlog.add(m, h.replayBytes)
				h.advance(m)
			}
		})
	}
}

// resume takes over a backlog. That of a second loop, of which this one has the subscribers as
// well, is only for them to be sent at once.
func (h *hub) resume(k *KeptLoop) {
	h.restoredBacklog = &h.backlog
	if h.behind > 0 {
		h.restoredBacklog = new(backlog)
	}
	*h.restoredBacklog = backlog{first: k.First}
	for i := range k.Late {
		h.restoredBacklog.add(h.from.s.index.restoreBurst(&k.Late[i]), h.window)
	}
	if n := len(h.restoredBacklog.bursts); n > 0 {
		h.advance(h.restoredBacklog.bursts[n-1])
	}
	h.from.w.Loop.Post(func() {
		if h.restoredBacklog = nil; h.behind == 0 && h.replayBytes == 0 {
			h.dropBacklog()
		}
	})
}

// rejoin puts s where it was in the backlog of the old process.
func (h *hub) rejoin(s *subscriber, next uint64) {
	switch h.restoredBacklog {
	case nil:
	case &h.backlog:
		s.pace, s.next = behind, next
		h.markBehind(next)
		h.from.w.Loop.Post(func() { s.Drained(s.ch) }) // the limits may be others now
	default:
		for n := max(next, h.restoredBacklog.first); n < h.restoredBacklog.end(); n++ {
			s.ch.SendShared(h.restoredBacklog.at(n))
		}
	}
}

// Keep implements [session.Session].
func (s *subscriber) Snapshot(session.Passage) (any, bool) {
	said := s.said.keep()
	if s.pace == steady && said == (KeptAssembly{}) {
		return nil, true
	}
	k := &KeptSubscriber{Behind: s.pace == behind, Next: s.next, Said: said}
	if s.cursor != nil {
		k.Since = s.cursor.String()
	}
	return k, s.pace != cut
}

// Continue implements [session.Continuer].
func (s *Service) Continue(ch session.Channel, kept any, p session.Passage) session.Receiver {
	sub := s.subscribe(ch)
	if k, ok := kept.(*KeptSubscriber); ok {
		sub.said.resume(k.Said)
		if k.Behind {
			sub.h.rejoin(sub, k.Next)
		}
		if k.Since != "" && s.index != nil {
			sub.continueSeek(k.Since)
		}
	}
	switch {
	case s.index == nil || !sub.needsToken():
	case p == nil: // from another service of this process
		sub.closeForNewToken()
	default:
		sub.h.from.w.Loop.Post(func() { // the first loop may still be restoring the index
			if !s.index.restored {
				sub.closeForNewToken()
			}
		})
	}
	return sub
}

// closeForNewToken asks a client to reconnect, because it would take the markers of its new service for feed data.
func (s *subscriber) closeForNewToken() {
	s.suspend()
	s.ch.Close(wsproto.CodeServiceRestart, "")
}

// continueSeek looks for the client's position once all loops are restored: the first may still be restoring the index.
func (s *subscriber) continueSeek(since string) {
	s.pace = seeking
	s.h.from.w.Loop.Post(func() {
		if s.pace == seeking {
			s.endSeek()
			s.resumeAt([]byte(since))
		}
	})
}

func (a *assembly) keep() KeptAssembly { return KeptAssembly{a.Assembler.Keep(), a.unheard} }

func (a *assembly) resume(k KeptAssembly) {
	a.unheard = k.Unheard
	a.Assembler.Continue(k.Message)
}

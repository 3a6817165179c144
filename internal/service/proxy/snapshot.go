package proxy

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

func init() { columns.Register("proxy", new(PairSnapshot)) }

// A PairSnapshot saves a proxied session, one client and its backend connection, for a binary upgrade. If the backend
// is not connected yet, the new process dials again.
type PairSnapshot struct {
	Far      any    // Far is the snapshot of the backend connection, or nil if there is none.
	BackEnd  string // BackEnd is the URI of the backend.
	Early    []byte
	Protocol string
	Head     []byte
	HasHead  bool
	Vendor   bool
	Gateway  bool // The client is another gateway.
	NearHeld bool
	FarHeld  bool
	Dialing  bool                  // The pair was queued, dialing or connected.
	Closing  bool                  // The gateway has begun to close the client.
	Asked    bool                  // The client has half-closed.
	Deflate  bool                  // The client has negotiated compression.
	Close    *websocket.CloseFrame // Close is the client's Close frame if it is still unanswered, or nil.
	Left     *LeaverSnapshot
	Request  *RequestSnapshot  // Request is the forwarded request that the backend has yet to accept, or nil.
	Key      uint64            // Key is the client's sticky pin if it has one, and otherwise its hash key.
	Session  uint64            // Session is the load-balancing hash key if Key identifies a sticky backend.
	Trip     *HandoverSnapshot // Trip is the state for moving the client to another backend, or nil if kz:handover is off.
	Stream   *StreamSnapshot   // Stream is nil unless the client speaks TCP.

	RelayedTo netip.AddrPort // RelayedTo is the backend's address if Far goes through another member.
	WaitUntil time.Time      // WaitUntil is the deadline of the wait for a backend. It is unused if kz:handover is on.
}

// A RequestSnapshot saves, for a binary upgrade, the parts of a client's HTTP request that are forwarded to backends.
type RequestSnapshot struct {
	Host, Below, Query  string
	Fields              []http1.Field
	User, Roles, Claims string // These are set if the backend is told who has logged in.
	Addr                netip.Addr
	Accept              string
	ID                  *http1.Field // ID is the header with the request ID, or nil.
}

// A LeaverSnapshot is the snapshot of a client that has left before its messages have reached the backend.
type LeaverSnapshot struct {
	Service, Accept string // These name the client's route. They are empty if no backend was connected yet.
	HasBye          bool
	Code            wsproto.Code
	Reason          string
}

// Snapshot returns a *[PairSnapshot] snapshot for a binary upgrade. It reports false if the backend connection cannot
// be passed to the new process.
func (p *pair) Snapshot(pass session.Passage) (any, bool) {
	k, ok := p.snapshot(pass)
	return &k, ok
}

func (p *pair) snapshot(pass session.Passage) (k PairSnapshot, ok bool) {
	k = PairSnapshot{Protocol: p.protocol, Vendor: p.isKaazing, Gateway: p.isGateway, NearHeld: p.clientPaused, FarHeld: p.backendPaused, Dialing: p.state != stateIdle, Asked: p.hasClientClosed(), Deflate: p.deflate}
	if p.isCutOff() {
		k.Closing = p.client != nil || p.end.up.state == failed
	}
	k.Stream = p.end.byteStream().snapshot()
	r := p.lease.Request()
	k.Key = r.Key
	if r.Pin != 0 {
		k.Key, k.Session = r.Pin, r.Key
	}
	if p.early != nil {
		k.Early = slices.Clone(p.early.B)
	}
	if k.Asked && p.end.up.frame.code != 0 {
		k.Close = &websocket.CloseFrame{Code: p.end.up.frame.code, Reason: p.end.up.frame.reason}
	}
	if p.preamble != nil {
		k.Head, k.HasHead = *p.preamble, true
	}
	if q := p.handshake; q != nil && q.request != nil {
		k.Request = q.request.snapshot()
	}
	if p.handover != nil {
		k.Trip = p.handover.snapshot(p)
	} else {
		k.WaitUntil = p.lease.Admission().SnapshotWaitDeadline()
	}
	isAborted := k.Closing && p.end.up.state != delivered
	if isAborted || !p.isConnected() {
		// There is no backend connection to save. A connection whose client closed cleanly does not count as aborted,
		// and is saved below, since its backend may still be processing messages.
		if p.handover != nil && p.handover.moved && !k.Closing {
			k.Far = noConnection
		}
		return k, true
	}
	if p.backend == nil { // The backend has ended, and the client is still reading.
		return k, k.Closing
	}
	k.BackEnd, k.RelayedTo = p.lease.URI(), p.lease.RelayedTo()
	k.Far, ok = p.backend.Snapshot(pass)
	return k, ok
}

// Continue restores the proxied session of the client ch from its snapshot after a binary upgrade, and returns its
// receiver. If that fails, it closes ch and returns nil.
func (s *Service) Continue(ch session.Channel, snapshot any, pass session.Passage) session.Receiver {
	k, ok := snapshot.(*PairSnapshot)
	if !ok { // The session comes from another type of service, so it starts like a new client.
		user, _ := session.LoginOf(ch)
		return s.Open(ch, &session.Request{Principal: user})
	}
	p := s.restorePair(ch.Worker(), k)
	p.client = ch
	if !p.updatePreamble(ch) {
		failClient(p, closeFrame{code: wsproto.CodePolicyViolation})
		return nil
	}
	if !p.restoreBackend(k, pass) {
		failClient(p, closeFrame{code: wsproto.CodeServiceRestart})
		return nil
	}
	if k.Far != nil {
		session.CountRestoredBackend(p.backend, ch)
	}
	p.resume(ch)
	return p
}

// unpause resumes reading from a paused side if the other side's queue is below the current limit.
func (p *pair) unpause() {
	if p.backend != nil && p.isConnected() && !p.backend.Congested() {
		p.Drained(p.backend)
	}
	if p.client != nil && !p.client.Congested() {
		p.Drained(p.client)
	}
}

func (s *Service) restorePair(w *session.Worker, k *PairSnapshot) *pair {
	p := &pair{s: s, w: w, protocol: k.Protocol, isKaazing: k.Vendor, isGateway: k.Gateway, clientPaused: k.NearHeld, backendPaused: k.FarHeld, deflate: k.Deflate}
	switch {
	case k.Closing && k.BackEnd != "":
		p.teardown().up.state = delivered
	case k.Closing:
		p.teardown().up.state = failed
	case k.Close != nil:
		p.teardown().up = direction{ending, closeFrame{k.Close.Code, k.Close.Reason}}
	case k.Left != nil:
		p.teardown().up = direction{ending, closeFrame{k.Left.Code, k.Left.Reason}}
	case k.Asked:
		p.teardown().up.state = ending
	}
	if k.Stream != nil {
		k.Stream.restore(p)
	}
	if k.HasHead {
		p.preamble = &k.Head
	}
	if q := k.Request; q != nil {
		p.handshake = takeHandshake(p.w)
		p.handshake.request = q.clientRequest()
	}
	if s.o.Handover != mode.NoHandover && k.Trip != nil {
		// Enable handovers only if the snapshot has their state. Without it, the number of messages sent is unknown.
		p.handover = k.Trip.restore(s)
		if p.handover.Len() > 0 {
			p.listForSweep()
		}
	}
	p.lease = s.upstreams.NewLease(upstream.Request{Key: cmp.Or(k.Session, k.Key), Pin: k.Key, HealthyOnly: p.handover != nil, Framed: true})
	if k.Early != nil {
		p.early = buffers.Clone(k.Early)
	}
	return p
}

// restoreBackend takes over the connection to the backend, or dials again.
func (p *pair) restoreBackend(k *PairSnapshot, pass session.Passage) bool {
	wantsBackend := k.Early != nil || k.Dialing || k.Asked
	switch travels := k.Trip != nil && k.Trip.Travels && !k.Closing; {
	case travels && p.handover == nil: // The client is between two backends, but the new configuration has turned handovers off.
		return false
	case travels, k.Far == nil && !k.Closing && wantsBackend:
		k.Far, p.state = nil, stateQueued
		p.lease.Admission().RestoreDeadline(k.WaitUntil)
		p.w.Loop.Post(p.redial) // Dial only after all loops have restored their leases, which count against the limits.
		return true
	case k.Far == nil:
		return true
	}
	d, to := p.dialingTo(k.BackEnd)
	p.backend = session.RestoreBackendConn(p.w, k.Far, d, to, p, pass)
	if p.backend == nil {
		return false
	}
	p.state = stateConnected
	if backend := websocket.Of(p.backend); backend != nil && backend.ForwardedCode() != 0 {
		p.teardown().down = direction{ending, closeFrame{code: p.closeCode(backend.ForwardedCode())}}
	}
	p.lease.RestoreRoute(k.BackEnd, p.backend.RemoteAddr(), k.RelayedTo)
	p.backend.SetHighWater(p.s.o.MaxPending)
	if p.backendPaused { // Its socket is still paused, but a close has to know that there is a backlog to wait for.
		p.backend.Pause()
	}
	return true
}

// redial finds a backend for a restored pair, unless it has ended or a reload has queued it meanwhile.
func (p *pair) redial() {
	if p.state == stateQueued && !p.lease.Admission().IsWaiting() && p.backend == nil && p.needsBackend() {
		p.dial()
	}
}

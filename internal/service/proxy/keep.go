package proxy

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/reload/columns"
	"github.com/kzfast/kzfast/internal/service/mode"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

func init() { columns.Register("proxy", new(KeptPair)) }

// A KeptPair is the snapshot of a [pair]. If its backend is not connected yet, the new process dials again.
type KeptPair struct {
	Far      any    // nil before it was connected
	BackEnd  string // its URI
	Early    []byte
	Protocol string
	Head     []byte
	HasHead  bool
	Vendor   bool
	Gateway  bool // the client is one
	NearHeld bool
	FarHeld  bool
	Dialing  bool                  // it was queued, dialing or connected
	Closing  bool                  // the client was told to end
	Asked    bool                  // the client has half-closed
	Deflate  bool                  // the client compresses
	Close    *websocket.CloseFrame // of a client that waits for the answer
	Left     *KeptLeaver
	Request  *KeptRequest      // that the backend has yet to agree to; nil for one of our own
	Key      uint64            // by which the policy hash knows the client: its pin, or else its key
	Session  uint64            // its key, if it has a pin
	Trip     *HandoverSnapshot // nil without a handover
	Stream   *StreamSnapshot   // nil unless the client speaks TCP

	RelayedTo netip.AddrPort // the backend's address, if Far goes through another member
	WaitUntil time.Time      // see upstream.Lease.KeepDeadline; a handover has its own
}

// A KeptRequest is the snapshot of a [clientRequest].
type KeptRequest struct {
	Host, Below, Query string
	Fields             []http1.Field
	User, Roles        string // a headers.Login, if the backend is told
	Addr               netip.Addr
	Accept             string
	ID                 *http1.Field // the request's ID, if it has one
}

// A KeptLeaver is the snapshot of a client that has left before its messages have reached the backend.
type KeptLeaver struct {
	Service, Accept string // where it came in; empty before the backend was connected
	HasBye          bool
	Code            wsproto.Code
	Reason          string
}

// Keep implements [session.Session].
func (p *pair) Keep(pass session.Passage) (any, bool) {
	k, ok := p.snapshot(pass)
	return &k, ok
}

func (p *pair) snapshot(pass session.Passage) (k KeptPair, ok bool) {
	k = KeptPair{Protocol: p.protocol, Vendor: p.vendor, Gateway: p.isGateway, NearHeld: p.nearPaused, FarHeld: p.farPaused, Dialing: p.state != stateIdle, Closing: p.isCutOff() && (p.near != nil || p.end.up.state == failed), Asked: p.hasClientClosed(), Deflate: p.deflate}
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
	if p.head != nil {
		k.Head, k.HasHead = *p.head, true
	}
	if q := p.handshake; q != nil && q.clientRequest != nil {
		k.Request = q.snapshot()
	}
	if p.handover != nil && (session.Reads(pass, websocket.DeflateSnapshot) || !websocket.Deflates(p.far)) {
		k.Trip = p.handover.snapshot(p)
	} else {
		k.WaitUntil = p.lease.KeepDeadline()
	}
	if k.Closing && p.end.up.state != delivered || !p.isConnected() { // after a confirmation, the backend may still be working
		if p.handover != nil && p.handover.moved && !k.Closing {
			k.Far = noConnection
		}
		return k, true
	}
	if p.far == nil { // it has ended, and the client is still reading
		return k, k.Closing
	}
	k.BackEnd, k.RelayedTo = p.lease.URI(), p.lease.RelayedTo()
	k.Far, ok = p.far.Keep(pass)
	return k, ok
}

// Continue implements [session.Continuer].
func (s *Service) Continue(ch session.Channel, kept any, pass session.Passage) session.Receiver {
	k, ok := kept.(*KeptPair)
	if !ok { // its service had no backend
		user, _ := session.LoginOf(ch)
		return s.Open(ch, &session.Request{Principal: user})
	}
	p := s.restorePair(ch.Worker(), k)
	p.near = ch
	if k.Stream == nil && isBytes(ch) { // releases up to 1.7.0 have not measured its traffic
		newByteStream(p).traffic.markTransfer(p.w.Ticks())
	}
	if !p.updateHead(ch) {
		ch.Close(wsproto.CodePolicyViolation, "")
		return nil
	}
	if !p.restoreBackend(k, pass) {
		ch.Close(wsproto.CodeServiceRestart, "")
		return nil
	}
	if k.Far != nil {
		session.StillServes(p.far, ch)
	}
	p.resume(ch)
	return p
}

// unpause reads again from a side that was held up, if the other has room by the limits of now.
func (p *pair) unpause() {
	if p.far != nil && p.isConnected() && !p.far.Over() {
		p.Drained(p.far)
	}
	if p.near != nil && !p.near.Over() {
		p.Drained(p.near)
	}
}

func (s *Service) restorePair(w *session.Worker, k *KeptPair) *pair {
	p := &pair{s: s, w: w, protocol: k.Protocol, vendor: k.Vendor, isGateway: k.Gateway, nearPaused: k.NearHeld, farPaused: k.FarHeld, deflate: k.Deflate}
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
		p.head = &k.Head
	}
	if q := k.Request; q != nil {
		p.handshake = &handshake{clientRequest: q.clientRequest()}
	}
	if s.o.Handover != mode.NoHandover && k.Trip != nil { // a release without handovers has not counted what was sent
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
func (p *pair) restoreBackend(k *KeptPair, pass session.Passage) bool {
	switch travels := k.Trip != nil && k.Trip.Travels && !k.Closing; {
	case travels && p.handover == nil: // the configuration does not want it any more
		return false
	case travels, k.Far == nil && !k.Closing && (k.Early != nil || k.Dialing || k.Asked):
		k.Far, p.state = nil, stateQueued
		p.lease.RestoreDeadline(k.WaitUntil)
		p.w.Loop.Post(p.redial) // when all loops have restored their leases, which count against the limits
		return true
	case k.Far == nil:
		return true
	}
	d, to := p.dialingTo(k.BackEnd)
	if p.far = session.ContinueDialed(p.w, k.Far, d, to, p, pass); p.far == nil {
		return false
	}
	p.state = stateConnected
	if far := websocket.Of(p.far); far != nil && far.AwaitsAnswer() {
		p.teardown().down = direction{ending, closeFrame{code: p.closeCode(far.PeerCode())}}
	}
	p.lease.RestoreRoute(k.BackEnd, p.far.RemoteAddr(), k.RelayedTo)
	p.far.SetHighWater(p.s.o.MaxPending)
	return true
}

// redial finds a backend for a restored pair, unless it has ended or a reload has queued it meanwhile.
func (p *pair) redial() {
	if p.state == stateQueued && !p.lease.IsWaiting() && p.far == nil && p.needsBackend() {
		p.dial()
	}
}

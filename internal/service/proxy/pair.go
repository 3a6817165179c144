package proxy

import (
	"net/http"
	"time"

	"github.com/kzfast/kzfast/balance/outcomes"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/replay"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// A pair is a proxied session: one client connection and its backend connection. It receives the events of both, which
// run on the same event loop.
type pair struct {
	s             *Service
	w             *session.Worker
	client        session.Channel // This is the client connection, or nil once it has ended.
	backend       session.Dialed  // This is the backend connection, or nil while there is none.
	early         *buffers.Buffer // early buffers what the client sends before the backend is connected.
	protocol      string
	preamble      *[]byte    // preamble is the connection preamble from [Options.Preamble], or nil.
	handshake     *handshake // handshake holds a forwarded request until a backend accepts it. Otherwise it is nil.
	handover      *handover  // handover is the state for moving the client to another backend, or nil if kz:handover is off.
	lease         upstream.Lease
	began         time.Duration // began is when the dial started or, once connected, when it finished, by [clock].
	end           *teardown     // end tracks the closing of both connections. It is nil until a close begins, unless the client speaks TCP.
	state         backendState
	sends         uint8 // sends counts the handshakes that reached a backend and failed, up to 2; see mayResend.
	isKaazing     bool  // The client uses a library of KAAZING Gateway.
	isGateway     bool  // The client is another gateway, according to its User-Agent.
	sawData       bool  // Either side has sent data.
	clientPaused  bool  // Reading from the client is paused.
	backendPaused bool  // Reading from the backend is paused.
	deflate       bool  // The client has negotiated compression, so the backend is offered it too.
	hasWaited     bool  // The client has been queued, and has had no reply since.
	hasGivenUp    bool  // The client has probably left while it was queued.

	isUnvouched bool // Another member relays the client without vouching for its address. Only a balanced service sets it.

	ticket  outcomes.Ticket // ticket is used to report whether the session has started successfully.
	earlyAt uint32          // earlyAt is when a TCP client's data was last buffered or, after hasGivenUp, when the backend first replied; see [clockMillis].
}

// Pair returns p, which identifies this receiver as one that proxies to a backend.
func (p *pair) Pair() session.Pair { return p }

// Connected is called when the backend connection is ready. It answers the client's pending handshake, or forwards what
// the client has sent meanwhile.
func (p *pair) Connected(session.Channel) {
	if p.state == stateRedialing {
		p.backend.Abort()
		return
	}
	p.sends = 0
	now := clock()
	p.logBackend(p.lease.LogEntry(now-p.began, nil))
	p.countResponse(http.StatusSwitchingProtocols)
	p.lease.Connected(now - p.began)
	p.state, p.began = stateConnected, now
	p.recordStart()
	if p.handover != nil {
		p.handover.onConnected(p.s)
	}
	p.backend.SetHighWater(p.s.o.MaxPending)
	h := p.handshake
	if p.awaitsResponse() {
		h.accept(p)
		if hasBegun := p.respond(); hasBegun {
			h.release(p.w)
		} else {
			p.backend.Abort()
		}
		return
	}
	p.handshake = nil
	h.release(p.w)
	if p.client != nil {
		session.Serves(p.backend, p.client)
		p.passDeflated(p.client)
	}
	if p.early != nil {
		p.forwardEarly()
	}
	if p.end != nil {
		p.end.onConnected()
	}
	if p.client != nil && p.backend != nil && !p.backend.Congested() {
		p.client.Resume()
		p.clientPaused = false
	}
}

// passDeflated lets the client's compressed messages reach the backend without being inflated. It does nothing if
// handovers are on, because messages may then be replayed to a backend that does not support compression.
func (p *pair) passDeflated(client session.Channel) {
	if p.handover == nil {
		websocket.PassDeflated(client, p.backend)
	}
}

// adopt uses the pre-opened connection r as the session's backend connection. Any greeting that the backend has already
// sent goes to the client first.
func (p *pair) adopt(r *idleConn) {
	p.handshake.release(p.w)
	p.backend, p.state, p.lease, p.handshake = r.ch, stateConnected, r.lease, nil
	r.ch.SetHighWater(p.s.o.MaxPending)
	r.ch.Rehome(p, nil, session.DialInfo{})
	p.began = clock()
	p.recordStart()
	p.logBackend(p.lease.LogEntry(0, nil))
	session.Serves(p.backend, p.client)
	if n := len(r.greeting); n > 0 {
		p.Frame(r.ch, &wsproto.Frame{Op: wsproto.OpBinary, Fin: true, Len: int64(n), Data: r.greeting})
	}
	if !p.backendPaused {
		r.ch.Resume()
	}
}

// Frame forwards f, received on ch, to the other side, and pauses ch if that side's send queue is full.
func (p *pair) Frame(ch session.Channel, f *wsproto.Frame) {
	p.sawData = true
	if s := p.end.byteStream(); s != nil {
		s.count(ch, len(f.Data), f.Data)
	}
	if ch == p.client {
		p.fromClient(f)
		return
	}
	if p.hasWaited && p.isConnected() {
		p.noteReply()
	}
	if p.client == nil || !p.isConnected() { // Drop frames that were already read when the session was aborted.
		return
	}
	if p.handover != nil {
		p.handover.midMessage = !f.Last()
	}
	p.client.SendFrame(f)
	p.pauseBackendIfCongested()
}

func (p *pair) pauseBackendIfCongested() {
	if !p.backendPaused && p.client != nil && p.client.Congested() { // Forwarding the frame may have completed a close, which clears p.client.
		p.backendPaused = true
		p.backend.Pause()
	}
}

func (p *pair) fromClient(f *wsproto.Frame) {
	if p.isCutOff() {
		return
	}
	if !p.isConnected() {
		p.bufferEarly(f)
		return
	}
	if p.handover != nil {
		p.recordForReplay(f)
	}
	websocket.Forward(p.backend, f)
	p.pauseClientIfCongested()
}

// CanForwardMasked reports whether frames read on from go straight to the backend, so that they need not be unmasked
// first. It must agree with fromClient.
func (p *pair) CanForwardMasked(from session.Channel) bool {
	return from == p.client && p.isConnected() && p.handover == nil
}

func (p *pair) pauseClientIfCongested() {
	if !p.clientPaused && p.backend != nil && p.backend.Congested() {
		p.clientPaused = true
		p.client.Pause()
	}
}

// maxEarly limits the bytes of client messages that are buffered until the backend is connected. It allows for one read
// after decompression. One message of the maximum size is allowed in addition, since a message may span many reads.
const maxEarly = 1 << 20

// bufferEarly buffers the client's frame f until the backend is connected. It pauses the client, so that at most one
// read is buffered, unless [pair.readsEarly] reports true.
func (p *pair) bufferEarly(f *wsproto.Frame) {
	if p.early == nil {
		p.early = buffers.Get(0)
	}
	most := maxEarly + p.s.o.MaxMessage
	if p.handover != nil {
		most += max(2*p.s.o.ReplayBytes, p.s.o.MaxPending) // Leave room for the replayed messages, or for what is read before the client is paused.
	}
	if len(p.early.B)+len(f.Data) > most {
		session.RecordLimitExceeded(p.client, session.ErrTooMuchEarly)
		p.closeClient(wsproto.CodeTooBig, "")
		return
	}
	p.early = replay.AppendRecord(p.early, f)
	if isBytes(p.client) {
		p.earlyAt = clockMillis()
	}
	if !p.clientPaused && !p.readsEarly() {
		p.clientPaused = true
		p.client.Pause()
	}
	if p.backend == nil && p.state != stateQueued {
		if p.handover != nil { // With a deferred dial, the wait starts at the client's first message.
			p.handover.waitingSince = clock()
		}
		p.dial()
	}
}

func (p *pair) forwardEarly() {
	replay.Records(p.early.B).Each(func(f *wsproto.Frame) {
		if p.handover != nil {
			p.recordForReplay(f)
		}
		p.backend.SendFrame(f)
	})
	p.dropEarly()
}

func (p *pair) dropEarly() {
	if p.early != nil {
		buffers.Put(p.early)
		p.early = nil
		p.w.SetHolding(p, false)
	}
}

// Drained resumes reading from the other side, now that the send queue of ch has room again.
func (p *pair) Drained(ch session.Channel) {
	if ch == p.client {
		if p.backendPaused && p.backend != nil {
			p.backendPaused = false
			p.backend.Resume()
		}
		return
	}
	if p.clientPaused && p.isConnected() && p.client != nil {
		p.clientPaused = false
		p.client.Resume()
	}
}

// Closed handles the end of ch, the client or the backend connection. It closes the other side, or tries another
// backend.
func (p *pair) Closed(ch session.Channel, code wsproto.Code, reason []byte) {
	if ch != p.client {
		p.backendClosed(code, reason)
		return
	}
	if p.isConnected() {
		p.lease.Admission().RecordFirstReplyWait(ch)
	}
	frame := closeFrame{p.codeForBackend(code), string(reason)}
	p.noteClosed()
	p.recordDeparture()
	p.client = nil
	p.teardown().onClientClosed(ch, frame)
}

// backendClosed handles the end of the backend connection. It tries another backend if it can, and otherwise closes
// the client.
func (p *pair) backendClosed(code wsproto.Code, reason []byte) {
	backend, cause := p.backend, p.backend.Cause()
	p.end.byteStream().judgeEarlyFIN(false)
	p.backend = nil
	countSend(p, backend)
	p.recordEnd(code, cause)
	isHandedOver := p.isConnected() && p.tryHandover(code, reason, cause)
	switch {
	case isHandedOver:
		return
	case p.isConnected():
		p.lease.Release()
		p.teardown().onBackendClosed(backend, closeFrame{code, string(reason)})
	case p.awaitsResponse() && p.handshake.response != nil:
		p.onRejected()
	case p.isFailedHandshake(backend):
		p.onFailedHandshake(causeOf(backend))
	default:
		p.onDialError(causeOf(backend))
	}
	if p.client == nil && p.backend == nil && p.state != stateQueued {
		p.release()
	}
}

// release frees the lease and the replay buffer of a pair that has ended.
func (p *pair) release() {
	p.lease.Release()
	if p.handover != nil {
		p.handover.Truncate()
	}
	p.s.untrackOrphan(p)
}

// hasControlFrames reports whether the client uses standard WebSocket pings and close codes. KAAZING's client libraries
// do not.
func (p *pair) hasControlFrames() bool {
	return p.client != nil && p.client.Kind().HasControlFrames() && !p.isKaazing
}

// PingPeer returns the side opposite from, to which pings and pongs are forwarded, or nil if they cannot be forwarded
// now.
func (p *pair) PingPeer(from session.Channel) session.Channel {
	if !p.isConnected() || p.isCutOff() || !p.hasControlFrames() {
		return nil
	}
	if from == p.client {
		return p.backend
	}
	return p.client
}

// Forwarded applies backpressure after a control frame or spliced bytes: it pauses from if the other side's send queue
// is full.
func (p *pair) Forwarded(from session.Channel) {
	p.sawData = p.sawData || from.Kind() == session.KindBytes
	switch {
	case p.client == nil || p.backend == nil || !p.isConnected():
	case from == p.client:
		p.pauseClientIfCongested()
	default:
		p.pauseBackendIfCongested()
	}
}

// closeCode returns the close code to send to one side after the other has ended with code. p.client must still be set.
func (p *pair) closeCode(code wsproto.Code) wsproto.Code {
	staysEmpty := code == wsproto.CodeNoStatus && p.s.o.ForwardEmptyClose && p.hasControlFrames()
	if code.Sendable() || staysEmpty {
		return code
	}
	return wsproto.CodeNormal
}

// codeForBackend returns the close code for the backend after the client has ended with code. It preserves 1006, so
// that the backend of a vanished client also loses its connection without a Close frame.
func (p *pair) codeForBackend(code wsproto.Code) wsproto.Code {
	if code == wsproto.CodeAbnormal {
		return code
	}
	return p.closeCode(code)
}

// Destination returns the opposite TCP stream, to which the input of from may be spliced in the kernel. It returns nil
// if there is none, or if the bytes must be recorded for replay to another backend.
func (p *pair) Destination(from *session.Stream) *session.Stream {
	client, backend := streamOf(p.client), streamOf(p.backend)
	switch {
	case client == nil || backend == nil || !p.isConnected() || p.isCutOff() || p.handover != nil:
		return nil
	case from == client:
		return backend
	}
	return client
}

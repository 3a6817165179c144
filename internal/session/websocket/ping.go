package websocket

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// With [session.Options].ForwardControl, pings and pongs are forwarded between a client and its backend. The gateway
// answers a Ping itself only if the other side is missing, has no pings in its protocol, or disconnects before its Pong
// arrives. It also answers for a slow resumable client, whose session must survive the backend's ping timeout.

// pongWait is how long a resumable client may take to answer a backend's Ping before the gateway answers instead. It
// exceeds most round trips, and is half of the shortest timeout that backends commonly use.
const pongWait = 500 * time.Millisecond

// pendingPings are the pings that were forwarded to a WebSocket, and that it has not answered.
type pendingPings struct {
	from   *Conn
	latest string // latest is the payload of the last Ping, the only one that needs an answer (RFC 6455 §5.5.3).
	count  int
	stop   func() // stop cancels the timer that answers for a late client. It is nil if no timer is set.

	isAnswered  bool // The gateway has answered for the peer. Late pongs still count as solicited.
	isOvertaken bool // The gateway has since sent its own Ping, and the peer may answer only the newest Ping.
}

// ownPingPrefix, followed by a one-byte hop count, is the payload of a gateway's own Ping when ping forwarding is on.
// Each gateway increments the count in a Ping that it forwards, and decrements it in the Pong. A Pong with the count 0
// therefore answers the gateway's own Ping.
const ownPingPrefix = "kzfast"

// hopCount returns a pointer to the hop count in payload, or nil if the Ping did not originate at a gateway.
func hopCount(payload []byte) *byte {
	if n := len(ownPingPrefix); len(payload) == n+1 && string(payload[:n]) == ownPingPrefix {
		return &payload[n]
	}
	return nil
}

// ownPing returns the payload of a Ping that the gateway sends to s.
func (s *Conn) ownPing() []byte {
	if !s.forwardsPings() {
		return nil
	}
	return []byte(ownPingPrefix + "\x00")
}

// signOfLife is the payload of an unsolicited Pong that reports progress. A gateway that receives it does not forward
// it.
const signOfLife = ownPingPrefix + "\x00"

// AppendSignOfLife appends to dst an unsolicited Pong frame, which tells the recipient that the other end of a proxied
// connection is still making progress. The frame is masked if it goes to a backend.
func AppendSignOfLife(w *session.Worker, dst []byte, to session.Side) []byte {
	if to == session.ClientSide {
		return wsproto.AppendFrame(dst, wsproto.OpPong, []byte(signOfLife))
	}
	return wsproto.AppendMaskedFrame(dst, wsproto.OpPong, []byte(signOfLife), w.Mask())
}

// signOfFailure is the payload of a Pong that tells the next gateway that the following Close frame stands for a
// failure.
const signOfFailure = ownPingPrefix + " failure"

// ReportFailure sends a Pong that tells a client, if it is a gateway, that the next Close frame stands for a failure.
func ReportFailure(client session.Channel) {
	if s := Of(client); s != nil && !s.IsLink() && s.State == session.StateOpen && !s.out.inFrame {
		s.sendPong([]byte(signOfFailure))
	}
}

// HasReportedFailure reports whether the backend, another gateway, has signaled with a Pong that its Close frame stands
// for a failure.
func HasReportedFailure(backend session.Channel) bool {
	s := Of(backend)
	return s != nil && s.isBackend() && s.extra.dialed.hasReportedFailure
}

// signOfStream is the payload of a Pong that tells a gateway with a TCP client that the backend speaks TCP too.
const signOfStream = ownPingPrefix + " stream"

// ReportStream sends a Pong that tells a new client, another gateway, that the backend speaks raw TCP.
func ReportStream(client session.Channel) {
	if s := asConn(client); isBetweenFrames(s) {
		s.sendPong([]byte(signOfStream))
	}
}

// forwardsPings reports whether pings are forwarded to and from s. They are not if s uses KAAZING's extensions, which
// have pings of their own.
func (s *Conn) forwardsPings() bool {
	r := s.Route()
	if r == nil || !r.Options.ForwardControl || s.State != session.StateOpen {
		return false
	}
	hasExtension := s.extra != nil && s.extra.ext != nil
	return !hasExtension && !s.AwaitsAnswer()
}

// pingPeer returns the WebSocket to which the pings and pongs of s are forwarded, or nil.
func (s *Conn) pingPeer() *Conn {
	if !s.forwardsPings() {
		return nil
	}
	if r := s.forwarder(); r != nil {
		if to := Of(r.PingPeer(s)); to != nil && to.forwardsPings() {
			return to
		}
	}
	return nil
}

// onPing forwards or answers a Ping.
func (s *Conn) onPing(f *wsproto.Frame) {
	if string(f.Data) == signOfFIN && onFINFrame(s, f.Op) {
		return
	}
	to := s.pingPeer()
	if to == nil || to.out.inFrame {
		s.pong(f)
		return
	}
	// A resumable client pings to test its connection, so answer at once. If a busy backend delayed the Pong, the
	// client would reconnect for nothing.
	if s.IsLink() && !s.t.Congested() {
		s.sendPong(s.ownPing())
	}
	p := s.loop().pendingPings[to]
	p.from, p.latest, p.count, p.isAnswered, p.isOvertaken = s, string(f.Data), p.count+1, false, false
	s.loop().pendingPings[to] = p
	if hops := hopCount(f.Data); hops != nil {
		*hops++
	}
	to.control(wsproto.OpPing, f.Data)
	to.limitPongWait()
	s.controlForwarded()
}

// limitPongWait makes the gateway answer a Ping that was forwarded to a resumable client: after pongWait, or at once if
// the client has long been silent.
func (s *Conn) limitPongWait() {
	r := s.linkReceiver()
	if r == nil || r.AbsentAfter() == 0 {
		return
	}
	switch p, isPending := s.loop().pendingPings[s]; {
	case !isPending:
	case s.Silence() >= r.AbsentAfter():
		s.answerForLateClient()
	case p.stop == nil:
		p.stop = s.Worker().Loop.After(pongWait, s.answerForLateClient)
		s.loop().pendingPings[s] = p
	}
}

// answerForLateClient answers a backend's Ping on behalf of a slow resumable client. The Ping stays on record, because
// the client's own Pong may still arrive.
func (s *Conn) answerForLateClient() {
	p := s.loop().pendingPings[s]
	if p.stop != nil {
		p.stop()
	}
	s.loop().pendingPings[s] = pendingPings{from: p.from, latest: p.latest, count: p.count, isAnswered: true}
	p.answer()
}

// answer sends the Pong for the latest forwarded Ping to its sender, unless the gateway has already answered it.
func (p *pendingPings) answer() {
	if !p.isAnswered && p.from.State == session.StateOpen {
		p.from.sendPong([]byte(p.latest))
	}
}

// forgetPendingPings removes p, the pending pings of s.
func (s *Conn) forgetPendingPings(p pendingPings) {
	delete(s.loop().pendingPings, s)
	if p.stop != nil {
		p.stop()
	}
}

// onPong forwards a Pong unless it answers a Ping of ours. It reports whether the Pong answers a forwarded Ping.
func (s *Conn) onPong(payload []byte) (isAnswer bool) {
	if s.isBackend() && string(payload) == signOfFailure {
		s.extra.dialed.hasReportedFailure = true
		return false
	}
	if s.isBackend() && string(payload) == signOfStream {
		if stream := session.ByteStreamOf(s); stream != nil {
			stream.MarkChainedToTCP()
		}
		return false
	}
	if string(payload) == signOfFIN && onFINFrame(s, wsproto.OpPong) {
		return false
	}
	if hops := hopCount(payload); hops != nil {
		if *hops == 0 {
			s.onSignOfLife()
			s.observeRTT()
			if s.loop().pendingPings[s].isOvertaken {
				s.answerPendingPing()
			}
			return false
		}
		*hops--
	} else if !s.forwardsPings() {
		s.observeRTT()
	}
	to := s.takePendingPing(payload) // A pending Ping gets its Pong even if a reload has turned forwarding off since.
	isAnswer = to != nil
	if !isAnswer {
		to = s.pingPeer()
	}
	if to != nil && to.State == session.StateOpen {
		to.sendPong(payload)
		s.controlForwarded()
	}
	return isAnswer
}

// takePendingPing returns the sender of the forwarded Ping that a Pong of s answers, or nil.
func (s *Conn) takePendingPing(pong []byte) *Conn {
	p := s.loop().pendingPings[s]
	switch {
	case p.count > 1:
		p.count--
		s.loop().pendingPings[s] = p
	case p.count == 1 && p.latest == string(pong):
		s.forgetPendingPings(p)
	default:
		return nil
	}
	return p.from
}

func (s *Conn) controlForwarded() {
	if r := s.forwarder(); r != nil {
		r.Forwarded(s)
	}
}

// sendPong sends a Pong now, or at the end of the frame in progress.
func (s *Conn) sendPong(payload []byte) {
	if s.out.inFrame {
		s.deferPong(payload)
	} else {
		s.control(wsproto.OpPong, payload)
	}
}

// answerPendingPing sends a Pong on behalf of s for the latest unanswered Ping that was forwarded to s.
func (s *Conn) answerPendingPing() {
	if p, ok := s.loop().pendingPings[s]; ok {
		s.forgetPendingPings(p)
		p.answer()
	}
}

// AnswerPendingPings answers all forwarded pings before an upgrade, because the next process may not forward their
// pongs.
func AnswerPendingPings(w *session.Worker) {
	for s := range stateOf(w).pendingPings {
		s.answerPendingPing()
	}
}

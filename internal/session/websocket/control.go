package websocket

import (
	"errors"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// These limits protect against frames that cost CPU time but carry little data. A client that exceeds one is closed
// with 1008.
const (
	// MaxControlRate limits the control frames that a client sends per second.
	MaxControlRate = 250
	// maxDelayedControl is the number of extra control frames allowed after congestion, when delayed ones arrive all at
	// once.
	maxDelayedControl = 2000
	// maxFragments limits the fragments of one message if they average less than minFragment bytes.
	maxFragments = 1024
	minFragment  = 64
)

var (
	// ErrControlRate is the error with which a client that exceeds [MaxControlRate] is closed.
	ErrControlRate = &wsproto.CloseError{Code: wsproto.CodePolicyViolation, Err: errors.New("too many control frames")}
	errFragments   = &wsproto.CloseError{Code: wsproto.CodePolicyViolation, Err: errors.New("too many small fragments")}
)

// A controlRate limits a peer's control frames per second. The upper bits count the frames, and the lower bits identify
// the second being counted. A negative count is an extra allowance that does not expire.
type controlRate int16

const (
	ticksPerSecond = 100
	secondBits     = 4
	secondMask     = 1<<secondBits - 1
)

// within counts one received control frame, and reports whether the peer is still below [MaxControlRate].
func (r *controlRate) within(w *session.Worker) bool {
	count, second := *r>>secondBits, controlRate(w.Ticks()/ticksPerSecond&secondMask)
	if second != *r&secondMask {
		count = min(count, 0)
	}
	*r = min(count+1, MaxControlRate)<<secondBits | second
	return count+1 < MaxControlRate
}

// allowDelayed grants credit for the control frames that have piled up during congestion in either direction.
func (r *controlRate) allowDelayed() { *r = -maxDelayedControl << secondBits }

// onControl handles a control frame that has arrived whole (RFC 6455 §5.5). The answers to forwarded pings do not count
// against the rate, because the other side has asked for them.
func (s *Conn) onControl(f *wsproto.Frame) {
	if f.Op == wsproto.OpPong {
		isAnswer := s.onPong(f.Data)
		if isAnswer {
			return
		}
	}
	isWithinRate := s.rate.within(s.Worker())
	switch {
	case !isWithinRate && !s.isBackend():
		s.Fail(ErrControlRate)
	case f.Op == wsproto.OpPing:
		s.onPing(f)
	case f.Op == wsproto.OpClose:
		s.onClose(f.Data)
	}
}

// ping sends a Ping that originates at the gateway.
func (s *Conn) ping() {
	l := s.loop()
	if !s.isBackend() {
		l.pinged[&s.Entry] = time.Now()
	}
	if p, ok := l.pendingPings[s]; ok {
		p.isOvertaken = true
		l.pendingPings[s] = p
	}
	s.control(wsproto.OpPing, s.ownPing())
}

// observeRTT records the round-trip time of the gateway's Ping.
func (s *Conn) observeRTT() {
	if at, ok := s.loop().pinged[&s.Entry]; ok {
		s.Tally.RTT.Observe(time.Since(at))
		delete(s.loop().pinged, &s.Entry)
	}
}

// pong answers the Ping f. While the send queue is full, only the latest Ping is answered (RFC 6455 §5.5.3): before the
// next frame, or when the queue has room again.
func (s *Conn) pong(f *wsproto.Frame) {
	switch {
	case s.State != session.StateOpen:
	case s.out.inFrame || s.t.Congested():
		s.deferPong(f.Data)
	case s.isBackend():
		s.control(wsproto.OpPong, f.Data)
	default:
		f.Op = wsproto.OpPong
		s.Tally.Out.CountControl(f.Op, 1)
		if !s.loop().reply.put(s, f) {
			s.queueFrame(f)
		}
	}
}

// control sends a control frame. A frame for a backend gets a fresh masking key, without overwriting the stored key of
// a partly sent data frame.
func (s *Conn) control(op wsproto.Opcode, payload []byte) {
	w := s.Worker()
	s.Tally.Out.CountControl(op, 1)
	if s.isBackend() {
		w.Out = wsproto.AppendMaskedFrame(w.Out[:0], op, payload, w.Mask())
	} else {
		w.Out = wsproto.AppendFrame(w.Out[:0], op, payload)
	}
	s.write(w.Out)
}

// deferPong saves a Pong to be sent later, replacing any Pong saved earlier.
func (s *Conn) deferPong(payload []byte) {
	x := s.ensureExtra()
	x.pong = buffers.Set(x.pong, payload)
}

// flushControl sends the deferred Ping and Pong, unless a data frame has been sent in part. The peer's time to answer
// the Ping starts now.
func (s *Conn) flushControl() {
	x := s.extra
	if x == nil {
		return
	}
	if !x.ping && x.pong == nil {
		return
	}
	if s.out.inFrame || s.State != session.StateOpen {
		return
	}
	if x.ping {
		s.ping()
		s.silence.asked(s.Worker())
	}
	if x.pong != nil {
		s.control(wsproto.OpPong, x.pong.B)
	}
	x.clearDeferred()
}

// clearDeferred clears the deferred Ping and Pong.
func (x *extra) clearDeferred() {
	buffers.Put(x.pong)
	x.ping, x.pong = false, nil
}

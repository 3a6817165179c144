package session

import (
	"errors"
	"io"
	"os"
	"time"

	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// Bounds of what costs much and says nothing. A peer that passes one is
// closed with 1008.
const (
	// MaxControlRate is the number of control frames in a second.
	MaxControlRate = 250
	// maxAfterClose is the number of reads from a client after our own Close.
	maxAfterClose = 255
	// maxFragments is the number of fragments of a message, once they are
	// shorter than minFragment bytes on average.
	maxFragments = 1024
	minFragment  = 64
)

var (
	// ErrControlRate is the end of a peer that sends more than [MaxControlRate].
	ErrControlRate = &wsproto.CloseError{Code: wsproto.CodePolicyViolation, Err: errors.New("too many control frames")}
	errFragments   = &wsproto.CloseError{Code: wsproto.CodePolicyViolation, Err: errors.New("too many small fragments")}
)

// A controlRate counts the control frames of the current second.
type controlRate struct{ second, count uint8 }

// within reports whether one more control frame is within bounds.
func (r *controlRate) within(w *Worker) bool {
	if second := uint8(w.Ticks() / 100); second != r.second {
		r.second, r.count = second, 0
	}
	r.count++
	return r.count < MaxControlRate
}

// onControl handles a control frame that has arrived whole (RFC 6455 §5.5). The answers to forwarded pings do not count
// against the rate, because the other side has asked for them.
func (s *WebSocket) onControl(f *wsproto.Frame) {
	switch {
	case f.Op == wsproto.OpPong && s.onPong(f.Data):
	case !s.rate.within(s.Worker()) && !s.dials():
		s.Fail(ErrControlRate)
	case f.Op == wsproto.OpPing:
		s.onPing(f)
	case f.Op == wsproto.OpClose:
		s.onClose(f.Data)
	}
}

// ping sends a Ping of our own.
func (s *WebSocket) ping() {
	if !s.dials() {
		s.Worker().pinged[&s.Entry] = time.Now()
	}
	s.control(wsproto.OpPing, s.ownPing())
}

// answered measures how long the peer took to answer our Ping.
func (s *WebSocket) answered() {
	w := s.Worker()
	if at, ok := w.pinged[&s.Entry]; ok {
		s.Tally.RTT.Observe(time.Since(at))
		delete(w.pinged, &s.Entry)
	}
}

// pong answers a Ping. A peer that does not read its pongs gets no more of them
// until it does: only the latest need be answered (RFC 6455 §5.5.3).
func (s *WebSocket) pong(f *wsproto.Frame) {
	switch {
	case s.State != StateOpen || s.t.Over():
	case s.out.inFrame:
		s.owePong(f.Data)
	case s.dials():
		s.control(wsproto.OpPong, f.Data)
	default:
		f.Op = wsproto.OpPong
		s.Tally.Out.control(f.Op, 1)
		if !s.Worker().reply.put(s, f) {
			s.queueFrame(f)
		}
	}
}

// control sends a control frame. Ours to a back end has a mask of its own: that of a
// data frame may still be needed.
func (s *WebSocket) control(op wsproto.Opcode, payload []byte) {
	w := s.Worker()
	s.Tally.Out.control(op, 1)
	if s.dials() {
		w.Out = wsproto.AppendMaskedFrame(w.Out[:0], op, payload, w.Mask())
	} else {
		w.Out = wsproto.AppendFrame(w.Out[:0], op, payload)
	}
	s.write(w.Out)
}

// owePong keeps a Pong until the frame under way has ended, in place of an earlier
// one.
func (s *WebSocket) owePong(payload []byte) {
	x := s.more()
	x.pong = buffers.Set(x.pong, payload)
}

// payControl sends the control frames that waited for the end of a frame. A peer
// that was to be pinged has all the time to answer from now on.
func (s *WebSocket) payControl() {
	x := s.extra
	if s.out.inFrame || !x.ping && x.pong == nil {
		return
	}
	if x.ping {
		s.ping()
		s.silence.asked(s.Worker())
	}
	if x.pong != nil {
		s.control(wsproto.OpPong, x.pong.B)
	}
	x.settle()
}

// settle forgets what is owed.
func (x *extra) settle() {
	x.ping = false
	if x.pong != nil {
		buffers.Put(x.pong)
		x.pong = nil
	}
}

func (s *WebSocket) onClose(payload []byte) {
	code, reason, err := wsproto.ParseClose(payload)
	if err != nil {
		s.Fail(err)
		return
	}
	if r, ok := s.recv.(CloseDeferrer); !ok || s.State != StateOpen || !r.DeferClose(code, reason) {
		s.AnswerClose(code, reason)
	}
}

// AnswerClose completes the closing handshake after the peer's Close frame.
func (s *WebSocket) AnswerClose(code wsproto.Code, reason []byte) {
	if s.State == StateOpen {
		if s.Ends(ByClient); len(reason) > 0 {
			s.note(Ending{Reason: string(reason)})
		}
		s.writeClose(code, reason)
	}
	s.finish(code, reason, nil)
	s.t.Close()
}

// Close implements [Channel]: our Close frame goes out after what is queued,
// and the peer's is awaited for the close timeout from when it has ours. Inside a frame there is no
// place for one: the connection ends as it is, which is 1006 for the peer.
func (s *WebSocket) Close(code wsproto.Code, reason string) {
	if s.State != StateOpen {
		return
	}
	s.Ends(ByServer)
	s.note(Ending{Code: code, Reason: reason})
	switch {
	case s.shaking():
		s.t.Abort()
		return
	case s.out.inFrame || code == wsproto.CodeAbnormal: // which the peer learns from the missing Close frame
		s.sent()
		s.keepClient()
		s.State = StateEnded
		s.t.Close()
		return
	}
	s.writeClose(code, []byte(reason))
	s.State, s.rate.count = StateClosing, 0
	s.t.SetTimeout(s.Worker().CloseTimeout)
	s.t.Resume()
}

// Fail ends the connection for a fault of the peer's (RFC 6455 §7.1.7), with the
// code of a [*wsproto.CloseError] or 1002. The peer's Close is not awaited.
func (s *WebSocket) Fail(err error) {
	code := wsproto.CodeProtocolError
	var ce *wsproto.CloseError
	if errors.As(err, &ce) {
		code = ce.Code
	}
	if s.State == StateClosing {
		code = wsproto.CodeAbnormal
	} else {
		s.Tally.Faults.Count(int(code), 1)
		if code == wsproto.CodeTooBig {
			s.more().tooBig = true
		}
		if r, ok := s.recv.(FaultReporter); ok {
			r.ReportFault(code)
		}
		s.writeClose(code, nil)
	}
	s.finish(code, nil, err)
	s.t.Close()
}

// writeClose queues a Close frame, unless that would end up inside a frame;
// CodeNoStatus makes an empty one.
func (s *WebSocket) writeClose(code wsproto.Code, reason []byte) {
	if s.out.inFrame {
		s.sent()
		return
	}
	w := s.Worker()
	s.Tally.Out.control(wsproto.OpClose, 1)
	if s.dials() {
		w.Out = wsproto.AppendMaskedClose(w.Out[:0], code, reason, w.Mask())
	} else {
		w.Out = wsproto.AppendClose(w.Out[:0], code, reason)
	}
	s.write(w.Out)
}

// EOF implements [Handler]: a TCP end without a Close frame.
func (s *WebSocket) EOF() {
	s.lose(io.ErrUnexpectedEOF)
	s.t.Close()
}

// Closed implements [Handler].
func (s *WebSocket) Closed(err error) {
	s.lose(err)
	s.release()
	if x := s.extra; x != nil {
		x.settle()
		if x.deflate != nil {
			x.deflate.release()
			x.deflate.out.release()
			if x.deflate.job != nil {
				s.Worker().inflations.cancel(x.deflate.job)
			}
		}
	}
	s.Worker().Remove(s)
}

// timedOut ends the connection with a peer that has been silent for too long.
func (s *WebSocket) timedOut() { s.lose(os.ErrDeadlineExceeded) }

// lose tells the service that there was no orderly end.
func (s *WebSocket) lose(cause error) { s.finish(wsproto.CodeAbnormal, nil, cause) }

// finish tells the service, once, that the conversation is over.
func (s *WebSocket) finish(code wsproto.Code, reason []byte, cause error) {
	s.State = StateEnded
	defer s.answerPendingPing() // if the other side goes on, by a handover or a return
	if s.told {
		return
	}
	if s.index == linked {
		s.finishLink(code, reason, cause)
		return
	}
	s.Fails(cause)
	s.Worker().Over(s, code)
	if s.dials() {
		s.extra.dialed.cause = cause
	}
	s.recv.Closed(s, code, reason)
}

// mayStillSend counts the reads since our Close. What was under way then is
// looked through for the peer's; a client that has ours and never stops is cut.
func (s *WebSocket) mayStillSend() bool {
	if s.dials() {
		return true
	}
	if s.rate.count == maxAfterClose && !Sending(s.t) {
		s.lose(nil)
		s.t.CloseFast()
		return false
	}
	s.rate.count++ // wraps around while our Close is on its way
	return true
}

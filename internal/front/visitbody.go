package front

import (
	"errors"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// This file frames and rate limits the response body.

var (
	nameContentLength = []byte("Content-Length")
	chunkedEncoding   = http1.Field{Name: []byte("Transfer-Encoding"), Value: []byte("chunked")}
	keepAlive         = http1.Field{Name: nameConnection, Value: []byte("keep-alive")}
	lastChunk         = []byte("0\r\n\r\n")
)

// Stream sends the status and headers in [visit.Reply]. The body of length bytes follows in calls of Write or SendFile.
// A negative length means unknown.
func (v *visit) Stream(length int64) {
	w := v.w
	r := &w.res
	v.limitStream(length >= 0)
	v.editReply()
	if v.offer.Enabled {
		length = v.compressStream(length)
	}
	switch {
	case v.isHead || r.Status == 204 || r.Status == 304:
		v.framing = bodiless
	case length >= 0:
	case v.http10:
		v.setUnframed(true)
	default:
		v.framing = framedByUs
	}
	keepsHTTP10 := length >= 0 && r.Layout == http1.LayoutSorted
	endsHTTP10 := v.http10 && !keepsHTTP10
	abandonsBody := v.x.bodyUnread && !v.duplex
	v.close = v.isLast() || endsHTTP10 || abandonsBody
	v.addFraming(length)
	v.countResponse(r.Status)
	w.Out = w.Out[:0]
	w.render()
	v.x.t.Write(w.Out)
	v.restartHalfCloseTimer()
}

// addFraming adds the headers that tell the client where a streamed body ends, and whether the connection closes
// afterwards.
func (v *visit) addFraming(length int64) {
	r := &v.w.res
	if length >= 0 {
		f := http1.Field{Name: nameContentLength, Value: strconv.AppendInt(nil, length, 10)}
		if r.Length == http1.LengthLast {
			r.Last = append(r.Last, f)
		} else {
			r.Fields = append(r.Fields, f)
		}
	}
	r.Length, r.Body, r.HTTP10 = http1.LengthNone, nil, v.http10
	if r.Layout == http1.LayoutSorted {
		v.addOwnFieldsLast()
	} else if v.close {
		r.AddClose()
	}
	if v.framing == framedByUs {
		r.Last = append(r.Last, chunkedEncoding)
	}
}

// addOwnFieldsLast appends the gateway's CORS and Connection headers after the handler's, in the same order as
// [visit.Respond].
func (v *visit) addOwnFieldsLast() {
	r := &v.w.res
	r.Last = append(r.Last, r.cors...)
	if r.varies {
		r.Last = append(r.Last, http1.Field{Name: nameVary, Value: valueOrigin})
	}
	r.cors, r.varies = nil, false
	switch {
	case v.close:
		r.Last = append(r.Last, http1.Field{Name: nameConnection, Value: valueClose})
	case v.http10:
		r.Last = append(r.Last, keepAlive)
	}
}

// Write sends p as part of the response body, and compresses or chunks it if necessary.
func (v *visit) Write(p []byte) {
	if v.inner.watchesIDs() {
		v.inner.noteEvents(p)
	}
	if e := v.encoding; e != nil && e.head != nil && len(p) > 0 {
		v.releaseHead(v.beginningOf(p))
	}
	switch {
	case len(p) == 0 || v.framing == bodiless:
		return
	case v.encoding != nil:
		v.writeCompressed(p)
		return
	case v.framing == framedByUs:
		v.writeChunk(p)
	default:
		v.x.t.Send(p)
	}
	v.wrote(len(p))
}

func (v *visit) writeChunk(p []byte) {
	t := v.x.t
	t.Write(append(strconv.AppendInt(v.w.chunkSize[:0], int64(len(p)), 16), '\r', '\n'))
	t.Write(p)
	t.Write(lastChunk[1:3])
}

// SendFile sends up to n bytes of the response body from the file fd at offset, and returns how many it has sent. It
// returns [errors.ErrUnsupported] if the body has to be compressed or chunked.
func (v *visit) SendFile(fd int, offset int64, n int) (int, error) {
	if !v.isVerbatim() {
		return 0, errors.ErrUnsupported
	}
	sent, err := v.x.t.SendFile(fd, offset, n)
	v.wrote(sent)
	return sent, err
}

// SpliceFrom moves up to n bytes of the response body from the socket fd to the client with splice(2), and returns how
// many. It returns 0 if the body has to be compressed, chunked or rate limited.
func (v *visit) SpliceFrom(fd, n int) int {
	if !v.isVerbatim() || v.pacer != nil {
		return 0
	}
	moved := v.x.t.SpliceFrom(fd, n)
	if moved > 0 {
		v.wrote(moved)
	}
	return moved
}

// isVerbatim reports whether the client gets the body as the handler writes it, so that it may bypass Write.
func (v *visit) isVerbatim() bool {
	needsNoFraming := v.framing == framedBySite || v.framing == unframed
	return v.encoding == nil && needsNoFraming
}

// wrote updates the traffic counters, the rate limit and the timers after n bytes of the response body were written.
func (v *visit) wrote(n int) {
	v.Tunnelled(0, n)
	if v.pacer != nil {
		if wait := v.pacer.spend(n); wait > 0 {
			v.wakeIn(wait)
		}
	}
	if v.inner != noInnerSession {
		// The backend is a gateway with a bounded replay buffer. A slow client may lag by more than that, so stop counting on
		// it to resume.
		isRateLimited := v.pacer != nil && v.pacer.tokens <= 0
		if v.x.t.Over() || isRateLimited {
			v.inner = noInnerSession
		}
	}
	v.restartHalfCloseTimer()
	if !v.paused {
		v.restartBodyTimer() // In full duplex, the client may be waiting for these bytes before it sends more.
	}
}

// Over reports backpressure: the handler should stop writing the response until its Drained method is called.
func (v *visit) Over() bool { return v.Room() == 0 }

// Room returns how many bytes of the response body should be written now at most. It is 0 while the send queue is full,
// the rate limit is reached, or the response waits for the compressor.
func (v *visit) Room() int {
	room := v.x.t.WriteSize()
	if v.mustStream() {
		room = cheapWrite
	}
	switch {
	case v.x.t.Over(), v.encoding != nil && v.encoding.yielding:
		return 0
	case v.pacer != nil:
		return min(max(v.pacer.tokens, 0), room)
	}
	return room
}

// A pacer is a token bucket that limits a response to tcp.maximum.outbound.rate. The kernel can pace a socket too, but
// only on Linux, and not a single HTTP/2 stream.
type pacer struct {
	rate   int64 // rate is in bytes per second.
	tokens int   // tokens is how many bytes may be written now. It is negative after a larger write.
	filled time.Time
}

func (v *visit) startPacing() {
	if v.route.Rate > 0 {
		const initialBurstDivisor = 20 // A response starts with the tokens for a twentieth of a second.
		v.pacer = &pacer{rate: v.route.Rate, tokens: int(max(v.route.Rate/initialBurstDivisor, 1)), filled: time.Now()}
	}
}

// spend takes the tokens for n bytes, and returns how long the writer has to wait until the bucket has tokens again.
func (p *pacer) spend(n int) time.Duration {
	p.tokens -= n
	if p.tokens > 0 {
		return 0
	}
	return max(time.Duration(float64(1-p.tokens)/float64(p.rate)*float64(time.Second)), 1)
}

// fill refills the bucket for the time that has passed. The bucket's capacity allows for timers that fire up to two
// ticks late.
func (p *pacer) fill() {
	now := time.Now()
	earned := now.Sub(p.filled).Seconds() * float64(p.rate)
	burst := 2 * session.Tick.Seconds() * float64(p.rate)
	p.tokens, p.filled = max(int(min(float64(p.tokens)+earned, burst)), 1), now
}

// wakeIn starts a timer that tells the handler of a rate-limited response, after d, that it may write again.
func (v *visit) wakeIn(d time.Duration) {
	v.stopWaking()
	v.stopWake = v.w.Loop.After(d, func() {
		v.stopWake = nil
		if v.pacer != nil {
			v.pacer.fill()
		}
		if !v.Over() {
			v.drained()
		}
	})
}

func (v *visit) stopWaking() {
	if v.stopWake != nil {
		v.stopWake()
		v.stopWake = nil
	}
}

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

// Stream sends the status and headers in [requestContext.Reply]. The body of length bytes follows in calls of Write or
// SendFile. A negative length means unknown.
func (rc *requestContext) Stream(length int64) {
	w := rc.w
	r := &w.res
	rc.limitStream(length >= 0)
	rc.editReply()
	if rc.offer.Enabled {
		length = rc.compressStream(length)
	}
	switch {
	case rc.isHead || r.Status == 204 || r.Status == 304:
		rc.framing = bodiless
	case length >= 0:
	case rc.http10:
		rc.setUnframed(true)
	default:
		rc.framing = framedByChunks
	}
	canReuseHTTP10 := length >= 0 && r.Layout == http1.LayoutSorted
	endsHTTP10 := rc.http10 && !canReuseHTTP10
	abandonsBody := rc.x.bodyUnread && !rc.duplex
	rc.close = rc.isLast() || endsHTTP10 || abandonsBody
	rc.addFraming(length)
	rc.countResponse(r.Status)
	w.Out = w.Out[:0]
	w.render()
	rc.x.t.Write(w.Out)
	rc.restartHalfCloseTimer()
}

// addFraming adds the headers that tell the client where a streamed body ends, and whether the connection closes
// afterwards.
func (rc *requestContext) addFraming(length int64) {
	r := &rc.w.res
	if length >= 0 {
		f := http1.Field{Name: nameContentLength, Value: strconv.AppendInt(nil, length, 10)}
		if r.Length == http1.LengthLast {
			r.Last = append(r.Last, f)
		} else {
			r.Fields = append(r.Fields, f)
		}
	}
	r.Length, r.Body, r.HTTP10 = http1.LengthNone, nil, rc.http10
	if r.Layout == http1.LayoutSorted {
		rc.addOwnFieldsLast()
	} else if rc.close {
		r.AddClose()
	}
	if rc.framing == framedByChunks {
		r.Last = append(r.Last, chunkedEncoding)
	}
}

// addOwnFieldsLast appends the gateway's CORS and Connection headers after the handler's, in the same order as
// [requestContext.Respond].
func (rc *requestContext) addOwnFieldsLast() {
	r := &rc.w.res
	r.Last = append(r.Last, r.cors...)
	if r.varies {
		r.Last = append(r.Last, http1.Field{Name: nameVary, Value: valueOrigin})
	}
	r.cors, r.varies = nil, false
	switch {
	case rc.close:
		r.Last = append(r.Last, http1.Field{Name: nameConnection, Value: valueClose})
	case rc.http10:
		r.Last = append(r.Last, keepAlive)
	}
}

// Write sends p as part of the response body, and compresses or chunks it if necessary.
func (rc *requestContext) Write(p []byte) {
	if rc.inner.watchesIDs() {
		rc.inner.noteEvents(p)
	}
	if e := rc.encoding; e != nil && e.head != nil && len(p) > 0 {
		rc.releaseHead(rc.beginningOf(p))
	}
	switch {
	case len(p) == 0 || rc.framing == bodiless:
		return
	case rc.encoding != nil:
		rc.writeCompressed(p)
		return
	case rc.framing == framedByChunks:
		rc.writeChunk(p)
	default:
		rc.x.t.Send(p)
	}
	rc.wrote(len(p))
}

func (rc *requestContext) writeChunk(p []byte) {
	t := rc.x.t
	t.Write(append(strconv.AppendInt(rc.w.chunkSize[:0], int64(len(p)), 16), '\r', '\n'))
	t.Write(p)
	t.Write(lastChunk[1:3])
}

// SendFile sends up to n bytes of the response body from the file fd at offset, and returns how many it has sent. It
// returns [errors.ErrUnsupported] if the body has to be compressed or chunked.
func (rc *requestContext) SendFile(fd int, offset int64, n int) (int, error) {
	if !rc.isVerbatim() {
		return 0, errors.ErrUnsupported
	}
	sent, err := rc.x.t.SendFile(fd, offset, n)
	rc.wrote(sent)
	return sent, err
}

// SpliceFrom moves up to n bytes of the response body from the socket fd to the client with splice(2), and returns how
// many. It returns 0 if the body has to be compressed, chunked or rate limited.
func (rc *requestContext) SpliceFrom(fd, n int) int {
	if !rc.isVerbatim() || rc.pacer != nil {
		return 0
	}
	moved := rc.x.t.SpliceFrom(fd, n)
	if moved > 0 {
		rc.wrote(moved)
	}
	return moved
}

// isVerbatim reports whether the client gets the body as the handler writes it, so that it may bypass Write.
func (rc *requestContext) isVerbatim() bool {
	needsNoFraming := rc.framing == framedByHandler || rc.framing == unframed
	return rc.encoding == nil && needsNoFraming
}

// wrote updates the traffic counters, the rate limit and the timers after n bytes of the response body were written.
func (rc *requestContext) wrote(n int) {
	rc.Tunnelled(0, n)
	if rc.pacer != nil {
		if wait := rc.pacer.spend(n); wait > 0 {
			rc.wakeIn(wait)
		}
	}
	if rc.inner != noInnerSession {
		// The backend is a gateway that can replay only a limited amount of data. A slow client may fall further behind
		// than that, so no longer assume that it can resume.
		isRateLimited := rc.pacer != nil && rc.pacer.tokens <= 0
		if rc.x.t.Congested() || isRateLimited {
			rc.inner = noInnerSession
		}
	}
	rc.restartHalfCloseTimer()
	if !rc.paused {
		rc.restartBodyTimer() // In full duplex, the client may be waiting for these bytes before it sends more.
	}
}

// Congested reports backpressure: the handler should stop writing the response until its Drained method is called.
func (rc *requestContext) Congested() bool { return rc.Room() == 0 }

// Room returns how many bytes of the response body should be written now at most. It is 0 while the send queue is full,
// the rate limit is reached, or the response waits for the compressor.
func (rc *requestContext) Room() int {
	room := rc.x.t.WriteSize()
	if rc.mustStream() {
		room = cheapWrite
	}
	switch {
	case rc.x.t.Congested(), rc.encoding != nil && rc.encoding.yielding:
		return 0
	case rc.pacer != nil:
		return min(max(rc.pacer.tokens, 0), room)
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

func (rc *requestContext) startPacing() {
	if rc.route.Rate > 0 {
		const initialBurstDivisor = 20 // A response starts with the tokens for a twentieth of a second.
		rc.pacer = &pacer{rate: rc.route.Rate, tokens: int(max(rc.route.Rate/initialBurstDivisor, 1)), filled: time.Now()}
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
func (rc *requestContext) wakeIn(d time.Duration) {
	rc.stopWaking()
	rc.stopWake = rc.w.Loop.After(d, func() {
		rc.stopWake = nil
		if rc.pacer != nil {
			rc.pacer.fill()
		}
		if !rc.Congested() {
			rc.drained()
		}
	})
}

func (rc *requestContext) stopWaking() {
	if rc.stopWake != nil {
		rc.stopWake()
		rc.stopWake = nil
	}
}

package front

import (
	"errors"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// This file frames and paces the response body. visitdata.go has the request body.

var (
	nameContentLength = []byte("Content-Length")
	chunkedEncoding   = http1.Field{Name: []byte("Transfer-Encoding"), Value: []byte("chunked")}
	keepAlive         = http1.Field{Name: nameConnection, Value: []byte("keep-alive")}
	lastChunk         = []byte("0\r\n\r\n")
)

// Stream implements [httpsite.Visit].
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
	v.close = v.isLast() || v.http10 && !keepsHTTP10 || v.x.bodyUnread && !v.duplex
	v.addFraming(length)
	v.countResponse(r.Status)
	w.Out = w.Out[:0]
	w.render()
	v.x.t.Write(w.Out)
	v.limitSilence()
}

// addFraming adds the fields that tell the client where a streamed body and the connection end.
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
	r.Length, r.Body, r.HTTP10, r.upgrade = http1.LengthNone, nil, v.http10, false
	if r.Layout == http1.LayoutSorted {
		v.addOwnFieldsLast()
	} else if v.close {
		r.AddClose()
	}
	if v.framing == framedByUs {
		r.Last = append(r.Last, chunkedEncoding)
	}
}

// addOwnFieldsLast puts the gateway's fields behind the site's, where [visit.Respond] has them.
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

// Write implements [httpsite.Visit].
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

// SendFile implements [httpsite.Visit].
func (v *visit) SendFile(fd int, offset int64, n int) (int, error) {
	if !v.isVerbatim() {
		return 0, errors.ErrUnsupported
	}
	sent, err := v.x.t.SendFile(fd, offset, n)
	v.wrote(sent)
	return sent, err
}

// SpliceFrom implements [httpsite.Visit].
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

// isVerbatim reports whether the client gets the body as the site writes it, so that it may bypass Write.
func (v *visit) isVerbatim() bool {
	return v.encoding == nil && (v.framing == framedBySite || v.framing == unframed)
}

// wrote accounts for n bytes of the body.
func (v *visit) wrote(n int) {
	v.Tunnelled(0, n)
	if v.pacer != nil {
		if wait := v.pacer.spend(n); wait > 0 {
			v.wakeIn(wait)
		}
	}
	if v.inner != noInnerSession && (v.x.t.Over() || v.pacer != nil && v.pacer.tokens <= 0) { // a slow client may lack more than the gateway behind has kept
		v.inner = noInnerSession
	}
	v.limitSilence()
	if !v.paused {
		v.restartBodyTimer() // in full duplex, the client may be waiting for these bytes
	}
}

// Over implements [httpsite.Visit].
func (v *visit) Over() bool { return v.Room() == 0 }

// Room implements [httpsite.Visit].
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

// A pacer holds a response to tcp.maximum.outbound.rate. The kernel does the same for a socket, but only on Linux, and
// not for a stream of HTTP/2.
type pacer struct {
	rate   int64 // bytes per second
	tokens int   // bytes that may be written; negative after a write of more
	filled time.Time
}

func (v *visit) startPacing() {
	if v.route.Rate > 0 {
		v.pacer = &pacer{rate: v.route.Rate, tokens: int(max(v.route.Rate/20, 1)), filled: time.Now()}
	}
}

// spend takes the tokens for n bytes, and returns how long it takes until there are some again.
func (p *pacer) spend(n int) time.Duration {
	if p.tokens -= n; p.tokens > 0 {
		return 0
	}
	return max(time.Duration(float64(1-p.tokens)/float64(p.rate)*float64(time.Second)), 1)
}

// fill adds the tokens for the time that has passed. Timers fire up to two ticks late, so that much may be saved up.
func (p *pacer) fill() {
	now := time.Now()
	earned := now.Sub(p.filled).Seconds() * float64(p.rate)
	burst := 2 * session.Tick.Seconds() * float64(p.rate)
	p.tokens, p.filled = max(int(min(float64(p.tokens)+earned, burst)), 1), now
}

// wakeIn tells the site after d that it may write again.
func (v *visit) wakeIn(d time.Duration) {
	v.stopWaking()
	v.stopWake = v.w.Loop.After(d, func() {
		if v.stopWake = nil; v.pacer != nil {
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

package h2client

import (
	"testing"
	"time"

	x "golang.org/x/net/http2"

	"github.com/kzfast/kzfast/internal/session"
)

// newPingedCall returns a call whose server has just got its first PING, and has 20 s to respond.
func newPingedCall(t *testing.T) *rig {
	r := newRig(t)
	r.o.PingInterval, r.o.PingTimeout = time.Minute, 20*time.Second
	r.write(callHead)
	r.socket.Out.Reset()
	r.wantPingAfter(time.Minute)
	return r
}

func (r *rig) pass(d time.Duration) {
	for range d / session.Tick {
		r.loop.Advance(session.Tick)
	}
}

func (r *rig) wantPingAfter(d time.Duration) {
	r.t.Helper()
	r.flush()
	r.pass(d)
	r.wantFrames()
	r.pass(session.Tick)
	r.wantFrames("PING 0 false")
}

func TestNoPingsByDefault(t *testing.T) {
	r := newCall(t)
	r.pass(time.Hour)
	r.wantFrames()
}

func TestFrozenServerEndsTheCall(t *testing.T) {
	r := newPingedCall(t)
	r.Pause()
	r.headers(1, false, ":status", "200") // any frame is a sign of life
	r.wantPingAfter(time.Minute)
	r.pass(20*time.Second - session.Tick)
	r.wantEvents()
	r.pass(session.Tick)
	r.wantEvents("closed: " + ErrPingTimeout.Error())
	if r.wantText(responseHead); !r.socket.Aborted {
		t.Error("the socket waits for the server")
	}
}

func TestPingsKeepToTheServersPolicy(t *testing.T) {
	r := newPingedCall(t)
	r.pass(19 * time.Second)
	r.server.WritePing(true, [8]byte{})
	r.wantPingAfter(time.Minute)
	r.server.WritePing(true, [8]byte{})
	r.EndCall()
	r.wantFrames("RST_STREAM 1 CANCEL")
	r.pass(time.Hour)
	r.wantFrames()
	r.write(callHead)
	r.socket.Out.Reset()
	r.wantPingAfter(0)
	r.wantEvents()
}

func TestTooManyPingsSlowsOtherCalls(t *testing.T) {
	r, other := newPingedCall(t), newPingedCall(t)
	other.o.Scratch = r.o.Scratch
	r.server.WriteGoAway(1, x.ErrCodeEnhanceYourCalm, []byte("too_many_pings"))
	r.wantEvents("closed: " + ErrTooManyPings.Error())
	other.server.WritePing(true, [8]byte{})
	other.wantPingAfter(permittedPingInterval)
}

func TestOwnStallIsNoPingTimeout(t *testing.T) {
	r := newPingedCall(t)
	r.loop.Advance(time.Hour)
	r.wantEvents()
}

// A slowLink always has a backlog.
type slowLink struct {
	session.Transport
	received int64
}

func (l *slowLink) Backlog() (int64, bool) { return l.received, true }

func TestPingWaitsBehindASlowUpload(t *testing.T) {
	r := newPingedCall(t)
	link := &slowLink{Transport: r.socket}
	r.Transport = link
	for range 10 {
		link.received++
		r.pass(15 * time.Second)
	}
	r.wantEvents()
	r.pass(20 * time.Second)
	r.wantEvents("closed: " + ErrPingTimeout.Error())
}

func TestLongTimeoutDoesNotDelayTheNextPing(t *testing.T) {
	r := newPingedCall(t)
	r.o.PingTimeout = time.Hour
	for range 2 {
		r.server.WritePing(true, [8]byte{})
		r.wantPingAfter(time.Minute)
	}
}

func TestConnectionWithAnUnansweredPingIsNotReused(t *testing.T) {
	if newPingedCall(t).EndCall() {
		t.Error("the connection is reusable")
	}
}

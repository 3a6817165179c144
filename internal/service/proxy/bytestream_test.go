package proxy

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

const streamPong = "kzfast stream"

// endOf describes what the peer of c sees of its end.
func endOf(c *looptest.Conn) string {
	switch {
	case c.Aborted:
		return "abort"
	case c.Resets && c.SaidAll:
		return "FIN, reset"
	case c.Resets:
		return "reset"
	case c.Closed, c.SaidAll:
		return "FIN"
	}
	return "open"
}

func wantEnd(t *testing.T, name string, c *looptest.Conn, want string) {
	t.Helper()
	if got := endOf(c); got != want {
		t.Errorf("the %s sees %q, want %q", name, got, want)
	}
}

func connectedStream(t *testing.T) (r *rig, near, far *looptest.Conn) {
	r = newRig(t, Options{})
	near, far = r.acceptTCP(""), r.last(1)
	far.Connect()
	return r, near, far
}

func TestCutUploadIsNotCompleted(t *testing.T) {
	for name, cut := range map[string]func(session.Session){
		"a deadline": func(c session.Session) { session.CloseNow(c, wsproto.CodeGoingAway) },
		"a kick":     func(c session.Session) { c.Worker().Kill(c, wsproto.CodeNormal) },
	} {
		t.Run(name, func(t *testing.T) {
			_, near, far := connectedStream(t)
			far.Full = true
			near.Says("an upload")
			client := near.Handler.(*session.Stream)
			cut(client)
			wantEnd(t, "client", near, "reset")
			wantEnd(t, "backend", far, "abort")
			if !client.IsIncomplete() {
				t.Error("the access log shows no loss")
			}
		})
	}
}

func TestFailedWriteResetsTheWriter(t *testing.T) {
	for _, name := range []string{"client", "backend"} {
		for responseAge, wantLinger := range map[time.Duration]time.Duration{0: 2 * time.Second, time.Minute: 0} {
			t.Run(name+"/"+responseAge.String(), func(t *testing.T) {
				r, writer, reader := connectedStream(t)
				client := writer.Handler.(*session.Stream)
				if name == "backend" {
					writer, reader = reader, writer
				}
				reader.Says("413")
				r.l.Advance(responseAge)
				writer.Says("a line")
				reader.Handler.Closed(syscall.EPIPE)
				wantEnd(t, name, writer, "FIN, reset")
				if linger, _ := writer.Handler.(*session.Stream).LingerTime(); linger != wantLinger {
					t.Errorf("the reset waits for %v, want %v", linger, wantLinger)
				}
				if !client.IsIncomplete() {
					t.Error("the access log shows no loss")
				}
			})
		}
	}
}

func TestRefusedCloseNotifyIsNoLoss(t *testing.T) {
	_, near, far := connectedStream(t)
	client := near.Handler.(*session.Stream)
	far.Says("\x17\x03\x03\x00\x13" + strings.Repeat("x", 0x13))
	near.Handler.Closed(syscall.EPIPE)
	if client.IsIncomplete() {
		t.Error("the access log shows a loss")
	}
}

func TestCloseWaitsBrieflyForTheBacklogOfATCPBackend(t *testing.T) {
	r := newRig(t, Options{})
	_, near := acceptSender(t, r, session.Options{})
	far := r.last(1)
	far.Connect()
	near.Full = true
	far.Says("feed")
	near.send(wsproto.OpClose, normalClose)
	r.lookFor(time.Second, far)
	near.want(":feed")
	r.lookFor(time.Second, far)
	near.want("close:" + normalClose)
}

func TestEOFOfAWebSocketBackend(t *testing.T) {
	for name, tt := range map[string]struct {
		before func(far frameWire)
		want   string
	}{
		"between messages":  {func(frameWire) {}, "FIN"},
		"inside a frame":    {func(far frameWire) { far.Says("\x82\x05ab") }, "reset"},
		"between fragments": {func(far frameWire) { far.Says("\x02\x02ab") }, "reset"},
		"from a gateway":    {func(far frameWire) { far.send(wsproto.OpPong, streamPong) }, "reset"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newWebSocketRig(t)
			near, far := r.acceptTCP("request"), frameWire{r.last(1), t, false}
			far.acceptHandshake()
			far.send(wsproto.OpText, "reply")
			tt.before(far)
			far.Handler.EOF()
			wantEnd(t, "client", near, tt.want)
		})
	}
}

func TestHalfCloseAtOnceWaitsForTheInnerGateway(t *testing.T) {
	r := newWebSocketRig(t)
	near, far := r.acceptTCP(""), frameWire{r.last(1), t, false}
	near.Handler.EOF()
	far.acceptHandshake()
	far.send(wsproto.OpPong, streamPong)
	r.l.Settle()
	far.want("ping:" + finPing)
	far.send(wsproto.OpPong, finPing) // The inner gateway declines.
	far.want("close:" + normalClose)
	r.lookFor(2*time.Minute, far.Conn)
	wantEnd(t, "client", near, "open")
	far.send(wsproto.OpBinary, "reply")
	far.send(wsproto.OpClose, normalClose)
	wantEnd(t, "client", near, "FIN")
	if near.Text() != "reply" {
		t.Errorf("the client got %q", near.Text())
	}
}

func TestResetBehindAnEarlyResponseLingers(t *testing.T) {
	for bytes, want := range map[int]time.Duration{100: 0, 16 << 10: 2 * time.Second} {
		_, near, far := connectedStream(t)
		near.Says(strings.Repeat("x", bytes))
		far.Says("413")
		far.Handler.Closed(syscall.ECONNRESET)
		wantEnd(t, "client", near, "reset")
		if linger, _ := near.Handler.(*session.Stream).LingerTime(); linger != want {
			t.Errorf("after %d bytes, the reset waits for %v, want %v", bytes, linger, want)
		}
	}
}

// The backend would keep its slot without learning that its client has gone.
func TestResetDuringADialDoesNotLingerForAGreeting(t *testing.T) {
	r := newRig(t, Options{})
	near, far := r.acceptTCP(""), r.last(1)
	near.Says("request")
	near.Handler.Closed(syscall.ECONNRESET)
	far.Connect()
	wantEnd(t, "backend", far, "reset")
	backend := far.Handler.(*session.Stream)
	backend.Discarded([]byte("220 ready\r\n"))
	if linger, _ := backend.LingerTime(); linger != 0 {
		t.Errorf("the reset waits for %v", linger)
	}
}

// innerEnd returns the two sides of a gateway whose client is another gateway with a TCP client.
func innerEnd(t *testing.T) (r *rig, near frameWire, far *looptest.Conn) {
	return innerEndOf(t, "request")
}

// innerEndOf is innerEnd for a stream that begins with the bytes first.
func innerEndOf(t *testing.T, first string) (r *rig, near frameWire, far *looptest.Conn) {
	r = newRig(t, Options{})
	near = frameWire{new(looptest.Conn), t, true}
	request := session.Request{Fields: []http1.Field{streamField}}
	websocket.Accept(r.w, near.Conn, &session.Route{Service: r.s}, &session.Upgrade{Request: request})
	near.want("pong:" + streamPong)
	far = r.last(1)
	far.Connect()
	near.send(wsproto.OpBinary, first)
	return r, near, far
}

func TestInnerGatewayPassesTheEndOfAStreamOn(t *testing.T) {
	for name, tt := range map[string]struct {
		end  func(near frameWire)
		want string
	}{
		"a FIN":   {func(near frameWire) { near.send(wsproto.OpClose, normalClose) }, "FIN"},
		"a drain": {func(near frameWire) { near.send(wsproto.OpClose, goingAwayClose) }, "reset"},
		"a reset": {func(near frameWire) { near.Handler.EOF() }, "reset"},
		"a reset behind a FIN": {func(near frameWire) {
			near.send(wsproto.OpClose, normalClose)
			near.Handler.Closed(syscall.ECONNRESET)
		}, "FIN, reset"},
	} {
		t.Run(name, func(t *testing.T) {
			_, near, far := innerEnd(t)
			tt.end(near)
			wantEnd(t, "backend", far, tt.want)
		})
	}
}

func TestInnerGatewayForwardsRepliesBehindAHalfClose(t *testing.T) {
	r, near, far := innerEnd(t)
	near.send(wsproto.OpClose, normalClose)
	r.lookFor(20*time.Second, far)
	near.take() // signs of life
	far.Says("reply")
	far.Handler.EOF()
	near.want(":reply", "close:"+normalClose)
}

func TestTrafficSurvivesAnUpgrade(t *testing.T) {
	for _, before := range []StreamSnapshot{{}, {IsDatabase: true}, {HadTransfer: true, IsUpload: true}, {HasSentFIN: true}, {HasReceivedFIN: true}, {IsActive: true, IsBackendGateway: true}, {IsActive: true, IsTransfer: true, IsBackendHop: true}} {
		r := newRig(t, Options{})
		kept := looptest.Carried(t, &PairSnapshot{Stream: &before}).(*PairSnapshot)
		after := r.s.restorePair(r.w, kept).end.byteStream().snapshot()
		if after == nil || *after != before {
			t.Errorf("%+v has become %+v", before, after)
		}
	}
}

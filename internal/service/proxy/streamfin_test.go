package proxy

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

const finPing = "kzfast fin"

func TestOuterGatewayClosesAfterBothFINs(t *testing.T) {
	t.Run("the backend's first", func(t *testing.T) {
		_, near, far := outerEnd(t, "")
		far.send(wsproto.OpPing, finPing)
		wantEnd(t, "client", near, "FIN")
		near.Says("upload")
		near.Handler.EOF()
		far.want(":upload", "close:"+normalClose)
	})
	t.Run("the client's first", func(t *testing.T) {
		_, near, far := outerEnd(t, "request")
		near.Handler.EOF()
		far.want(":request", "ping:"+finPing)
		far.send(wsproto.OpPing, finPing)
		far.want("close:" + normalClose)
		far.send(wsproto.OpClose, normalClose)
		wantEnd(t, "client", near, "FIN")
	})
}

// The FIN comes in the same read as the data that has paused the WebSocket.
func TestWebSocketIsReadAgainAfterItsFIN(t *testing.T) {
	_, client, toInner := outerEnd(t, "")
	_, toOuter, backend := innerEnd(t)
	client.Full, backend.Full = true, true
	for _, ws := range []frameWire{toInner, toOuter} {
		ws.send(wsproto.OpBinary, "the rest")
		wasPaused := ws.Paused
		if ws.send(wsproto.OpPing, finPing); !wasPaused || ws.Paused {
			t.Errorf("paused before the FIN: %v; after it: %v", wasPaused, ws.Paused)
		}
	}
}

func TestOrdinaryBackendGetsNoFINPing(t *testing.T) {
	r := newWebSocketRig(t)
	near, far := r.acceptTCP("request"), frameWire{r.last(1), t, false}
	far.acceptHandshake()
	near.Handler.EOF()
	far.want(":request", "close:"+normalClose)
}

// An inner gateway that sends a Close frame for its backend's FIN drops what it has not read by then.
func TestCloseInPlaceOfAFINResetsAnUpload(t *testing.T) {
	for name, tt := range map[string]struct {
		request, reply string
		halfCloses     bool
		want           string
	}{
		"nothing sent":         {want: "FIN"},
		"an answered request":  {request: "request", reply: "reply", want: "FIN"},
		"an upload":            {request: "upload", want: "reset"},
		"a FIN that it misses": {request: "upload", reply: "greeting", halfCloses: true, want: "reset"},
	} {
		t.Run(name, func(t *testing.T) {
			_, near, far := outerEnd(t, tt.request)
			if tt.halfCloses {
				near.Handler.EOF()
			}
			if tt.reply != "" {
				far.send(wsproto.OpBinary, tt.reply)
			}
			far.send(wsproto.OpClose, normalClose)
			wantEnd(t, "client", near, tt.want)
		})
	}
}

func TestDeclinedFINResetsABackendThatMayAwaitMore(t *testing.T) {
	for reply, want := range map[string]string{"": "reset", "reply": "FIN"} {
		_, near, far := innerEnd(t)
		if reply != "" {
			far.Says(reply)
			near.take()
		}
		far.Handler.EOF()
		near.want("ping:" + finPing)
		near.send(wsproto.OpPong, finPing)
		wantEnd(t, "backend", far, want)
	}
}

func TestCloseAfterBothFINsWaitsForTheLastBytes(t *testing.T) {
	r, near, far := innerEnd(t)
	far.Handler.EOF()
	near.want("ping:" + finPing)
	near.send(wsproto.OpBinary, "the rest")
	far.Queued = 1
	near.send(wsproto.OpClose, normalClose)
	wantEnd(t, "backend", far, "FIN")
	r.l.Advance(session.Tick / 2)
	near.want(signOfLife)
	far.Queued = 0
	r.l.Advance(session.Tick)
	near.want("close:" + normalClose)
}

// The outer gateway has sent a Close frame for its client's FIN, which the close timeout then limits.
func TestSilentBackendBehindACloseIsAFailure(t *testing.T) {
	r, near, far := innerEnd(t)
	near.send(wsproto.OpClose, normalClose)
	r.lookFor(time.Minute, far)
	near.take()
	far.Handler.Closed(nil)
	near.want("pong:kzfast failure", signOfLife)
}

package proxy

import (
	"fmt"
	"io"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// A frameWire is the other end of a connection that speaks WebSocket.
type frameWire struct {
	*looptest.Conn
	t        *testing.T
	isClient bool
}

func (w frameWire) send(op wsproto.Opcode, payload string) {
	if w.isClient {
		w.Says(string(wsproto.AppendMaskedFrame(nil, op, []byte(payload), [4]byte{1, 2, 3, 4})))
	} else {
		w.Says(string(wsproto.AppendFrame(nil, op, []byte(payload))))
	}
}

// take returns the frames that have arrived since the last call, each as "ping:payload" or the like.
func (w frameWire) take() (frames []string) {
	w.t.Helper()
	names := map[ws.OpCode]string{ws.OpText: "text", ws.OpPing: "ping", ws.OpPong: "pong", ws.OpClose: "close"}
	for in := strings.NewReader(w.Text()); in.Len() > 0; {
		header, err := ws.ReadHeader(in)
		if err != nil {
			w.t.Fatal(err)
		}
		f := ws.Frame{Header: header, Payload: make([]byte, header.Length)}
		if _, err := io.ReadFull(in, f.Payload); err != nil {
			w.t.Fatal(err)
		}
		ws.Cipher(f.Payload, f.Header.Mask, 0)
		frames = append(frames, names[f.Header.OpCode]+":"+string(f.Payload))
	}
	w.Out.Reset()
	return frames
}

func (w frameWire) want(frames ...string) {
	w.t.Helper()
	if got := w.take(); !slices.Equal(got, frames) {
		w.t.Errorf("got the frames %q, want %q", got, frames)
	}
}

const pingInterval = 10 * time.Second

// dialingPair accepts a WebSocket at a service that forwards control frames. Its backend is being dialed.
func dialingPair(t *testing.T, o Options, u *session.Upgrade) (r *rig, near, far frameWire) {
	if o.ForwardEmptyClose = true; o.Targets == nil {
		o.Targets = []Target{{Addrs: addrs(backEnd), WebSocket: &session.Dialing{Host: "b", Inactivity: 2 * pingInterval}}}
	}
	r = newRig(t, o)
	near = frameWire{&looptest.Conn{Remote: netip.MustParseAddrPort("127.0.0.9:5000")}, t, true}
	websocket.Accept(r.w, near.Conn, &session.Route{Service: r.s, Options: session.Options{ForwardControl: true, Inactivity: 2 * pingInterval}}, u)
	return r, near, frameWire{r.last(1), t, false}
}

func (w frameWire) acceptHandshake() {
	key := regexp.MustCompile(`Sec-WebSocket-Key: (\S+)`).FindStringSubmatch(w.Text())[1]
	w.Out.Reset()
	w.Says(fmt.Sprintf("HTTP/1.1 101 OK\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n\r\n", wsproto.AppendAccept(nil, []byte(key))))
}

// inBothDirections runs test with the client as from, and with the backend.
func inBothDirections(t *testing.T, test func(t *testing.T, r *rig, from, to frameWire)) {
	for _, name := range []string{"from the client", "from the backend"} {
		t.Run(name, func(t *testing.T) {
			r, from, to := dialingPair(t, Options{}, new(session.Upgrade))
			if to.acceptHandshake(); name == "from the backend" {
				from, to = to, from
			}
			test(t, r, from, to)
		})
	}
}

func TestOwnPingsDoNotLeak(t *testing.T) {
	t.Parallel()
	inBothDirections(t, func(t *testing.T, r *rig, from, to frameWire) {
		r.l.Advance(pingInterval)
		to.Handler.Timeout()
		own := strings.TrimPrefix(strings.Join(to.take(), ""), "ping:")
		from.send(wsproto.OpPing, "")
		to.want("ping:")
		to.send(wsproto.OpPong, own)
		from.want()
		to.send(wsproto.OpPong, "")
		from.want("pong:")

		// Another gateway in the chain has the same payload, and gets its answer.
		from.send(wsproto.OpPing, own)
		to.send(wsproto.OpPong, strings.TrimPrefix(strings.Join(to.take(), ""), "ping:"))
		from.want("pong:" + own)

		r.l.Advance(pingInterval)
		if to.Handler.Timeout(); to.Closed {
			t.Error("a peer that has answered was closed")
		}
	})
}

// RFC 6455 §5.5.3 lets a peer answer only the latest of several pings.
func TestPongForOwnPingAnswersTheForwardedPingBeforeIt(t *testing.T) {
	t.Parallel()
	inBothDirections(t, func(_ *testing.T, r *rig, from, to frameWire) {
		from.send(wsproto.OpPing, "first")
		to.want("ping:first")
		r.l.Advance(pingInterval)
		to.Handler.Timeout()
		to.send(wsproto.OpPong, strings.TrimPrefix(strings.Join(to.take(), ""), "ping:"))
		from.want("pong:first")
	})
}

func TestControlFramesRespectBackpressure(t *testing.T) {
	t.Parallel()
	for _, op := range []wsproto.Opcode{wsproto.OpPing, wsproto.OpPong} {
		inBothDirections(t, func(t *testing.T, _ *rig, from, to frameWire) {
			to.Full = true
			if from.send(op, "x"); !from.Paused || len(to.take()) != 1 {
				t.Errorf("opcode %v: the sender is not paused behind its frame", op)
			}
			if to.Drain(); from.Paused {
				t.Errorf("opcode %v: the sender stays paused", op)
			}
		})
	}
}

func TestPongWaitsForTheEndOfAFrame(t *testing.T) {
	t.Parallel()
	r, near, far := dialingPair(t, Options{}, new(session.Upgrade))
	far.acceptHandshake()
	near.send(wsproto.OpPing, "p")
	far.want("ping:p")
	text := strings.Repeat("x", 70_000)
	frame := string(wsproto.AppendFrame(nil, wsproto.OpText, []byte(text)))
	far.Says(frame[:100])
	websocket.AnswerPendingPings(r.w)
	far.Says(frame[100:])
	if got := near.take(); !slices.Equal(got, []string{"text:" + text, "pong:p"}) {
		t.Errorf("got the frames %.20q", got)
	}
}

func TestControlRateSparesOnlyRequestedPongs(t *testing.T) {
	t.Parallel()
	const requested = 4 * websocket.MaxControlRate
	for _, flood := range []wsproto.Opcode{wsproto.OpPing, wsproto.OpPong} {
		_, near, far := dialingPair(t, Options{}, new(session.Upgrade))
		far.acceptHandshake()
		for range requested {
			far.send(wsproto.OpPing, "")
		}
		for range near.take() {
			near.send(wsproto.OpPong, "")
		}
		if n := len(far.take()); n != requested || near.Closed {
			t.Fatalf("%d of %d pings were answered; closed: %v", n, requested, near.Closed)
		}
		for range requested {
			near.send(flood, "")
		}
		near.want("close:\x03\xf0")
		if n := len(far.take()); n > websocket.MaxControlRate+1 { // with the Close frame
			t.Errorf("the backend got %d frames of a flood", n)
		}
	}
}

func TestGatewayAnswersPingsThatNobodyElseCan(t *testing.T) {
	t.Parallel()
	t.Run("backend is not connected", func(t *testing.T) {
		_, near, far := dialingPair(t, Options{}, new(session.Upgrade))
		near.send(wsproto.OpPing, "p")
		near.want("pong:p")
		far.acceptHandshake()
		far.want()
	})
	t.Run("TCP backend", func(t *testing.T) {
		_, near, far := dialingPair(t, Options{Targets: []Target{{Addrs: addrs(backEnd)}}}, new(session.Upgrade))
		far.Connect()
		near.send(wsproto.OpPing, "p")
		near.send(wsproto.OpPong, "q")
		near.want("pong:p")
		far.want()
	})
	t.Run("handover", func(t *testing.T) {
		_, near, far := dialingPair(t, Options{Handover: mode.OnAnyEnd, Wait: time.Minute}, new(session.Upgrade))
		far.acceptHandshake()
		near.send(wsproto.OpPing, "lost")
		far.Lose()
		near.send(wsproto.OpPing, "between")
		near.want("pong:lost", "pong:between")
	})
	t.Run("not for a client that is gone", func(t *testing.T) {
		_, near, far := dialingPair(t, Options{}, new(session.Upgrade))
		far.acceptHandshake()
		far.send(wsproto.OpPing, "p")
		near.Lose()
		far.want()
	})
	for name, u := range map[string]*session.Upgrade{
		"extended handshake":  {Request: session.Request{Kaazing: true}},
		"x-kaazing-ping-pong": {Extensions: wsx.Extensions{PingPong: true}},
	} {
		t.Run(name, func(t *testing.T) {
			_, near, far := dialingPair(t, Options{}, u)
			far.acceptHandshake()
			near.send(wsproto.OpPing, "near")
			far.send(wsproto.OpPing, "far")
			near.want("pong:near")
			far.want("pong:far")
		})
	}
}

// An emulated client, an event stream and a TCP client are channels like the recorder.
func TestClientWithoutControlFrames(t *testing.T) {
	t.Parallel()
	r := newRig(t, Options{ForwardEmptyClose: true, Targets: []Target{{Addrs: addrs(backEnd), WebSocket: &session.Dialing{Host: "b"}}}})
	c := r.open("")
	far := frameWire{r.last(1), t, false}
	far.acceptHandshake()
	far.send(wsproto.OpPing, "p")
	c.recv.Closed(c.recorder, wsproto.CodeNoStatus, nil)
	far.want("pong:p", "close:\x03\xe8")
	if to := c.recv.(*pair).PingPeer(c.recv.(*pair).backend); to != nil || len(c.frames) > 0 {
		t.Errorf("the client got %v, and is the peer for pings: %v", c.frames, to != nil)
	}
}

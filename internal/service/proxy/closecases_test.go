package proxy

import (
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

func failOnPanic(t *testing.T) {
	if err := recover(); err != nil {
		t.Errorf("panic: %v", err)
	}
}

func TestBackendRestartsDuringAFrameOfTheClient(t *testing.T) {
	defer failOnPanic(t)
	targets := []Target{{Addrs: addrs(backEnd, "127.0.0.1:6001"), WebSocket: &session.Dialing{Host: "b"}}}
	r, near, far := dialingPair(t, Options{Targets: targets, Handover: mode.OnAnyEnd, ReplayBytes: 1 << 20, MaxPending: 1 << 20}, new(session.Upgrade))
	far.acceptHandshake()
	frame := string(wsproto.AppendMaskedFrame(nil, wsproto.OpText, []byte(strings.Repeat("x", 100_000)), [4]byte{1, 2, 3, 4}))
	near.Says(frame[:50_000])
	far.send(wsproto.OpClose, "\x03\xf4")
	near.Says(frame[50_000:])
	r.l.Settle()
	near.want()
}

// closingPair returns a client that has sent so many messages and a Close frame, and its backend, which has received them.
func closingPair(t *testing.T, messages int) (r *rig, near, far frameWire) {
	t.Helper()
	r, near, far = dialingPair(t, Options{Targets: []Target{{Addrs: addrs(backEnd), WebSocket: &session.Dialing{Host: "b"}}}}, new(session.Upgrade))
	far.acceptHandshake()
	for range messages {
		near.send(wsproto.OpText, "x")
	}
	near.send(wsproto.OpClose, "\x0f\xa0")
	far.take()
	return r, near, far
}

func TestEOFAnswersACloseOnlyWithoutABacklog(t *testing.T) {
	for messages, isAnswered := range map[int]bool{0: true, 3: true, 100: false} {
		r, near, far := closingPair(t, messages)
		far.Handler.EOF()
		r.l.Settle()
		if got := near.take(); slices.Contains(got, signOfLife) == isAnswered || len(got) != 1 || !near.Closed {
			t.Errorf("after %d messages the client got %q; closed: %v", messages, got, near.Closed)
		}
	}
}

func TestBackendGetsTheTimeThatItsClientWaits(t *testing.T) {
	for name, tt := range map[string]struct {
		messages  int
		meanwhile func(near, far frameWire, since time.Duration)
		want      time.Duration
	}{
		"idle":                  {want: 5 * time.Second},
		"silent with a backlog": {messages: 20, want: 25 * time.Second},
		"the client leaves at once": {messages: 100, want: 5 * time.Second, meanwhile: func(near, _ frameWire, since time.Duration) {
			if since == time.Second {
				near.Handler.Closed(syscall.ECONNRESET)
			}
		}},
		"the client gives up": {messages: 100, want: 10 * time.Second, meanwhile: func(near, _ frameWire, since time.Duration) {
			if since == 10*time.Second {
				near.Handler.Closed(syscall.ECONNRESET)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			r, near, far := closingPair(t, tt.messages)
			var waited time.Duration
			for !far.Closed && waited < time.Hour {
				r.l.Advance(time.Second)
				if waited += time.Second; tt.meanwhile != nil {
					tt.meanwhile(near, far, waited)
				}
				far.Handler.Timeout()
			}
			if (waited - tt.want).Abs() > 2*time.Second {
				t.Errorf("cut after %v, want %v", waited, tt.want)
			}
		})
	}
}

func TestBackendMayHalfCloseBehindItsCloseFrame(t *testing.T) {
	_, near, far := dialingPair(t, Options{Targets: []Target{{Addrs: addrs(backEnd), WebSocket: &session.Dialing{Host: "b"}}}}, new(session.Upgrade))
	far.acceptHandshake()
	far.send(wsproto.OpClose, "\x0f\xa0")
	far.Handler.EOF()
	near.send(wsproto.OpText, "last")
	near.send(wsproto.OpClose, "\x0f\xa0")
	if got := far.take(); len(got) != 2 || !far.Closed {
		t.Errorf("the backend got %q, want the message and the answer; closed: %v", got, far.Closed)
	}
}

func TestLostBackendIsNoCleanCloseAfterAnUpgrade(t *testing.T) {
	for name, upgrades := range map[string]bool{"without": false, "with": true} {
		t.Run(name, func(t *testing.T) {
			o := Options{Targets: []Target{{Addrs: addrs(backEnd), WebSocket: &session.Dialing{Host: "b"}}}}
			r := newRig(t, o)
			near := frameWire{&looptest.Conn{Remote: netip.MustParseAddrPort("127.0.0.9:5000")}, t, true}
			client := websocket.Accept(r.w, near.Conn, &session.Route{Service: r.s}, new(session.Upgrade))
			far := frameWire{r.last(1), t, false}
			far.acceptHandshake()
			near.send(wsproto.OpText, "never read")
			near.send(wsproto.OpClose, "\x03\xe8")
			if upgrades {
				next, p := newRig(t, o), new(passage)
				about, ok := r.w.Snapshot(client, p)
				if !ok {
					t.Fatal("the client cannot go on")
				}
				looptest.Carried(t, about.What).(*websocket.WebSocketSnapshot).Continue(next.w, about, &session.Route{Service: next.s}, p)
				far.Conn, near.Conn = p.Conns[0], p.Conns[1]
			}
			far.Handler.Closed(syscall.ECONNRESET)
			if near.want(signOfLife); !near.Closed {
				t.Error("the client stays connected")
			}
		})
	}
}

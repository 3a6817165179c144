package proxy

import (
	"errors"
	"net/netip"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

const normalClose = "\x03\xe8"

func newWebSocketRig(t *testing.T) *rig {
	return newRig(t, Options{Targets: []Target{{Addrs: addrs(backEnd), WebSocket: &session.Dialing{Host: "b"}}}})
}

// acceptSender returns a client that has sent one message.
func acceptSender(t *testing.T, r *rig, o session.Options) (*websocket.Conn, frameWire) {
	near := frameWire{&looptest.Conn{Remote: netip.MustParseAddrPort("127.0.0.9:5000")}, t, true}
	client := websocket.Accept(r.w, near.Conn, &session.Route{Service: r.s, Options: o}, new(session.Upgrade))
	near.send(wsproto.OpText, "x")
	return client, near
}

// signOfLife precedes a FIN that is no answer.
const signOfLife = "pong:kzfast\x00"

func wantCutAndCounted(t *testing.T, near frameWire, tally *session.Tally) {
	t.Helper()
	if near.want(signOfLife); !near.Closed || tally.Incomplete != 1 {
		t.Errorf("closed: %v; %d incomplete sessions, want 1", near.Closed, tally.Incomplete)
	}
}

// A sink is a service without a backend.
type sink struct{}

func (sink) Open(session.Channel, *session.Request) session.Receiver { return session.Discard{} }

func (sink) Continue(session.Channel, any, session.Passage) session.Receiver {
	return session.Discard{}
}

func TestClosingClientEndsWhenItsServiceChangesType(t *testing.T) {
	for _, by := range []string{"reload", "upgrade"} {
		t.Run(by, func(t *testing.T) {
			r, route := newWebSocketRig(t), &session.Route{Service: sink{}}
			client, near := acceptSender(t, r, session.Options{})
			frameWire{r.last(1), t, false}.acceptHandshake()
			near.send(wsproto.OpClose, normalClose)
			if by == "reload" {
				session.Reassign(client, route, nil)
			} else {
				p := new(passage)
				about, _ := r.w.Snapshot(client, p)
				r = newWebSocketRig(t)
				looptest.Carried(t, about.What).(*websocket.WebSocketSnapshot).Continue(r.w, about, route, p)
				near.Conn = p.Conns[1]
			}
			wantCutAndCounted(t, near, r.w.Tally(route, session.WebSockets))
		})
	}
}

func TestDiscardedMessagesAreNotConfirmed(t *testing.T) {
	r := newWebSocketRig(t)
	client, near := acceptSender(t, r, session.Options{})
	near.send(wsproto.OpClose, normalClose)
	r.w.Kill(client, wsproto.CodeNormal) // before the backend is connected
	wantCutAndCounted(t, near, client.Tally)
}

func TestStalledBackendMakesItsClientIncomplete(t *testing.T) {
	r := newWebSocketRig(t)
	r.w.EndBy = func(error) session.End { return session.BySlowness }
	client, _ := acceptSender(t, r, session.Options{})
	far := frameWire{r.last(1), t, false}
	far.acceptHandshake()
	far.Handler.Closed(errors.New("send timeout"))
	if n := client.Tally.Incomplete; n != 1 {
		t.Errorf("%d incomplete sessions on the client's side, want 1", n)
	}
}

func TestClosingConnectionsOfAClientAreBounded(t *testing.T) {
	r := newWebSocketRig(t)
	limits := clientlimit.NewTables().Limits(clientlimit.Rules{Connections: 1})
	addr := netip.MustParseAddr("127.0.0.9")
	var backends []frameWire
	for i := range 30 {
		claim, exceeded := limits.Reserve(addr, "")
		if exceeded != clientlimit.None {
			break
		}
		client, near := acceptSender(t, r, session.Options{Clients: limits})
		client.Hold(&claim)
		backends = append(backends, frameWire{r.last(i + 1), t, false})
		backends[i].acceptHandshake()
		near.send(wsproto.OpClose, normalClose)
		if i%2 == 0 {
			session.Recount(client) // as in a reload
		}
	}
	if len(backends) != 9 {
		t.Fatalf("%d connections, want the limit and 8 more", len(backends))
	}
	backends[0].send(wsproto.OpClose, normalClose)
	if _, exceeded := limits.Reserve(addr, ""); exceeded != clientlimit.None {
		t.Error("refused although a connection has ended")
	}
}

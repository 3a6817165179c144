//go:build linux

package httpproxy

import (
	"context"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// An edgePair is a cluster of two members with a plain http.proxy, and a Go client that talks through one of them. Each
// echo causes its next message, so it falls silent after a loss.
type edgePair struct {
	*harness.Rig
	next                      atomic.Pointer[harness.Member] // gets the client's next connection
	handshakes, echoes, moves atomic.Int64
}

// newEdgePair puts a gateway of that type between the edges and the backend, unless the type is empty.
func newEdgePair(t *testing.T, innerType, properties string) *edgePair {
	e := &edgePair{Rig: harness.NewRig(t, 2)}
	behind := harness.WSBackend(t, e.Members[0].IP, func(_ *http.Request, ws *harness.WSConn) {
		e.handshakes.Add(1)
		for first, payload, err := ws.RawFrame(); err == nil; first, payload, err = ws.RawFrame() {
			if ws.Reply(first, payload); first == 0x88 {
				return
			}
		}
	}).Addr
	if scheme := map[string]string{"proxy": "ws", "http.proxy": "http"}[innerType]; scheme != "" {
		behind = harness.NewRig(t, 1).Run(0, harness.Svc("inner", innerType, scheme, "/", harness.Elements("connect", scheme+"://"+behind+"/"), properties)).Addr()
	}
	e.RunCluster(harness.Elements("service", harness.Elements("name", "edge", "accept", "http://"+e.Members[0].Addr()+"/", "connect", "http://"+behind+"/", "type", "http.proxy")+
		harness.Options("http.bind", "{ip}:{port}")))
	e.SeeOneAnother()
	e.next.Store(e.Members[0])
	e.startClient(t)
	return e
}

func (e *edgePair) startClient(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	turn := make(chan struct{}, 1)
	c, err := client.New("ws://"+e.Members[0].Addr()+"/", client.Options{
		InBand: true, DirectiveTimeout: time.Hour, // only a greeting opens it
		HandshakeTimeout: harness.Patience, AnswerTimeout: harness.Patience, ResponseTimeout: time.Second,
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, e.next.Load().Addr())
		},
	}, client.Handlers{
		State: func(s client.State) {
			switch {
			case s.Phase == client.Open && s.Moved:
				e.moves.Add(1)
			case s.Phase == client.Open:
				turn <- struct{}{}
			case s.Phase == client.Closed && !s.Moved && ctx.Err() == nil:
				t.Errorf("closed with %d: %v", s.Code, s.Err)
				cancel()
			}
		},
		Message: func(m client.Message) {
			if want := harness.Itoa(int(e.echoes.Add(1) - 1)); string(m.Data) != want {
				t.Errorf("%s got %q, want %s", integrity.Marker, m.Data, want)
				return
			}
			turn <- struct{}{}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { _ = c.Run(ctx) })
	running.Go(func() {
		for pace := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-pace {
			select {
			case <-turn:
				_ = c.Send(ctx, client.Text(harness.Itoa(int(e.echoes.Load())))) // a failure silences the client
			case <-ctx.Done():
			}
		}
	})
	e.want(0, 1)
}

// want waits for more echoes, and checks how often the client has moved and the backend has seen a handshake.
func (e *edgePair) want(moves, handshakes int64) {
	e.T.Helper()
	before := e.echoes.Load()
	harness.Eventually(e.T, harness.Patience, func() bool { return e.echoes.Load() > before+2 }, "the client is silent")
	if e.moves.Load() != moves || e.handshakes.Load() != handshakes {
		e.T.Fatalf("%d moves and %d handshakes, want %d and %d", e.moves.Load(), e.handshakes.Load(), moves, handshakes)
	}
}

// drainFirst sends the client to the second member, and its next connection to the first again.
func (e *edgePair) drainFirst(deadline string, moves, handshakes int64) {
	e.T.Helper()
	e.next.Store(e.Members[1])
	e.Members[0].Command("drain", "--deadline", deadline, "--wait")
	e.want(moves, handshakes)
	e.Members[0].Command("undrain")
	e.SeeOneAnother()
	e.next.Store(e.Members[0])
}

func TestGoClientMovesThroughHTTPProxy(t *testing.T) {
	t.Parallel()
	for name, innerType := range map[string]string{"backend": "", "inner-proxy": "proxy", "inner-http.proxy": "http.proxy"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := newEdgePair(t, innerType, "")
			e.drainFirst("1m", 1, 2)
			e.Members[1].Terminate()
			e.want(2, 3)
		})
	}
}

// The edges neither greet nor move the client of a resumable session, which outlasts their drain and their death.
func TestInnerGatewayKeepsItsSessionBehindHTTPProxy(t *testing.T) {
	t.Parallel()
	e := newEdgePair(t, "http.proxy", harness.Props("kz:client.grace", "5 minutes"))
	e.drainFirst("1s", 0, 1)
	e.Members[1].Kill()
	e.want(0, 1)
}

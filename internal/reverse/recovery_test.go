package reverse

import (
	"context"
	"testing"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/recovery"
	"github.com/kzfast/kzfast/wsproto"
)

// The inner gateway has a fixed pool of idle connections, and takes 200 ms to replace one that was used.
func TestRecoveryOfClientsThatWaitForATunnel(t *testing.T) {
	const poolSize, roundTrip = 8, 100 * time.Millisecond
	// An engine cannot run in a bubble. Its loop is held here, and the simulated one calls the shard in its place.
	outers := []*testOuter{newTestOuter(t, "first", 1), newTestOuter(t, "second", 1)}
	held, release := make(chan struct{}), make(chan struct{})
	defer close(release)
	for _, o := range outers {
		o.shards[0].loop.Post(func() {
			held <- struct{}{}
			<-release
		})
		<-held
	}
	now := time.Now()

	scenario := recovery.Scenario{Capacity: 5 * poolSize, Timeout: time.Second, ServiceTime: roundTrip}
	recovery.Run(t, scenario, func(t *testing.T, inner *recovery.Server) recovery.Attempt {
		time.Sleep(time.Until(now)) // the engine's timers count from its start
		loop, sh, name := recovery.NewLoop(t), outers[0].shards[0], outers[0].name
		outers = outers[1:]
		var bind func()
		bind = func() {
			c := &tunnelConn{webSocket: true}
			c.Socket = &idleSocket{onOffer: func() {
				delay := inner.Submit()
				loop.AfterExactly(delay, func() { c.handleControl(wsproto.OpPong) })
				loop.AfterExactly(delay+roundTrip, bind)
			}}
			sh.addIdle(c, name, Peer{})
		}
		for range poolSize {
			loop.Post(bind)
		}
		return func(ctx context.Context) bool {
			client := &waitingClient{connected: make(chan bool, 1)}
			loop.Post(func() { sh.dial(name, client.open) })
			defer loop.Post(func() { client.conn.Abort() })
			return recovery.Await(ctx, client.connected)
		}
	})
}

// An idleSocket takes the first write for the offer of a client.
type idleSocket struct {
	Socket
	onOffer func()
}

func (s *idleSocket) Write([]byte) {
	s.onOffer()
	s.onOffer = func() {}
}
func (*idleSocket) SetTimeout(time.Duration) {}
func (*idleSocket) Abort()                   {}

type waitingClient struct {
	session.Ignore
	conn      *engine.Conn
	connected chan bool
}

func (c *waitingClient) open(conn *engine.Conn) engine.Handler {
	c.conn = conn
	return c
}

func (c *waitingClient) Connected() { c.connected <- true }

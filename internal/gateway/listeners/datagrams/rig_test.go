package datagrams

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A rig is a socket on a real engine. The test plays the services of its clients.
type rig struct {
	*Socket
	t   *testing.T
	log strings.Builder
}

// newRig starts a socket at 127.0.0.1, which begins no sessions by itself.
func newRig(t *testing.T, loops int) *rig {
	t.Helper()
	r := &rig{t: t}
	e := testkit.Must(engine.New(engine.Options{Loops: loops, Logger: slog.New(slog.DiscardHandler)}))
	o := Options{
		Accept: netip.MustParseAddrPort("127.0.0.1:0"), Engine: e, Route: new(front.Route), Idle: time.Minute,
		Counts: new(Counts), Log: slog.New(slog.NewTextHandler(&r.log, nil)),
	}
	o.Route.Unbound.Store(true)
	for i := range loops {
		o.Workers = append(o.Workers, &front.Worker{Worker: &session.Worker{Loop: timelessLoop{engine: e.Loop(i)}, Index: i}})
	}
	r.Socket = testkit.Must(Listen(o))
	t.Cleanup(func() {
		r.Close()
		if err := e.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
	r.Start()
	return r
}

// A timelessLoop is a loop whose timers never fire.
type timelessLoop struct {
	session.Loop
	engine *engine.Loop
}

func (l timelessLoop) Post(fn func()) bool                { return l.engine.Post(fn) }
func (l timelessLoop) RunTime() time.Time                 { return l.engine.RunTime() }
func (l timelessLoop) After(time.Duration, func()) func() { return func() {} }

// settled calls fn when the loops have done all that was posted, and stand still.
func (r *rig) settled(fn func()) {
	thaw, _ := r.Engine.Freeze()
	defer thaw()
	fn()
}

// A service is a function that gets a client's datagrams.
type service struct {
	session.Ignore
	data func([]byte)
}

func (s service) Data(p []byte) { s.data(p) }

// connect returns a client and the socket from which it sends. Its loop is the one that reads if offset is 0.
func (r *rig) connect(offset int, data func([]byte)) (c *Client, conn *net.UDPConn) {
	conn = testkit.Must(net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(r.Addr())))
	r.t.Cleanup(func() { conn.Close() })
	w := r.Workers[(r.reader.loop.Index()+offset)%len(r.Workers)].Worker
	r.settled(func() {
		r.Resume(&KeptClient{Client: conn.LocalAddr().(*net.UDPAddr).AddrPort()}, w, func(t session.Transport) session.Handler {
			c = t.(*Client)
			return service{data: data}
		})
	})
	return c, conn
}

// await waits until cond holds, which may read what belongs to the loops.
func (r *rig) await(what string, cond func() bool) {
	r.t.Helper()
	testkit.Eventually(r.t, what, func() (holds bool) {
		r.Engine.Park(func() { holds = cond() })
		return holds
	})
}

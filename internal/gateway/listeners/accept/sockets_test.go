package accept

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A port waits as long for a request as its most patient service, unless the gateway has a time of its own for it.
func TestPatienceOfAPort(t *testing.T) {
	ls := new(Listeners)
	p := ls.newPort(false)
	for _, keep := range []time.Duration{2 * time.Second, time.Minute, 3 * time.Second} {
		p.widen(&conf.AcceptOptions{KeepaliveTimeout: keep}, false, true)
	}
	if p.Idle != time.Minute {
		t.Errorf("waits %v, want that of the most patient service", p.Idle)
	}
	p = ls.newPort(false)
	p.widen(&conf.AcceptOptions{KeepaliveTimeout: time.Minute}, false, false)
	if p.Idle != 0 {
		t.Errorf("waits %v, want what the gateway says", p.Idle)
	}
}

// A port alone has a socket for each kind of address, so that one that the old process has goes on in a reload. An
// accept at [::] has one for both.
func TestSocketsOfAPort(t *testing.T) {
	for _, c := range []struct {
		binds string
		want  []string
	}{
		{"8001", []string{"tcp 0.0.0.0:8001", "tcp [::]:8001"}},
		{"[::]:8001", []string{"tcp [::]:8001"}},
		{"8001 [::]:8001 10.0.0.1:8001", []string{"tcp [::]:8001"}},
		{"8001 10.0.0.1:8001", []string{"tcp 0.0.0.0:8001", "tcp [::]:8001"}},
	} {
		text := `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway">`
		for i, bind := range strings.Fields(c.binds) {
			text += fmt.Sprintf("<service><name>%d</name><accept>ws://gw%[1]d:8001/</accept><type>echo</type><accept-options><ws.bind>%s</ws.bind></accept-options></service>", i, bind)
		}
		cfg, faults := conf.Parse("m.xml", []byte(text+"</gateway-config>"), conf.Options{})
		if cfg == nil {
			t.Fatal(faults)
		}
		ls := &Listeners{Options: Options{Config: cfg, RouteFor: func(*conf.Service, *conf.Accept) (*front.Route, error) {
			return &front.Route{Origins: new(origin.Policy)}, nil
		}}}
		if err := ls.Plan(); err != nil {
			t.Fatal(err)
		}
		if got := ls.Planned(); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", c.binds, got, c.want)
		}
	}
}

// A nopCarrier stands in for the tunnel of a client.
type nopCarrier struct{}

func (nopCarrier) Take(p []byte) (int, bool) { return len(p), true }
func (nopCarrier) Delivered(int)             {}
func (nopCarrier) End()                      {}
func (nopCarrier) Release(bool)              {}
func (nopCarrier) Addr() netip.AddrPort      { return engine.PipeAddr("office") }
func (nopCarrier) Lasts() bool               { return true }

// A helloRecorder stands in for a TLS handshake.
type helloRecorder struct {
	session.Ignore
	read string
}

func (r *helloRecorder) Data(p []byte) { r.read += string(p) }

// A deferred handshake begins with all that has arrived once the upgrade is called off, unless its client has left.
func TestDeferredHandshakeBeginsWhenTheUpgradeIsCalledOff(t *testing.T) {
	t.Parallel()
	e := testkit.Must(engine.New(engine.Options{Loops: 1, Logger: slog.New(slog.DiscardHandler)}))
	t.Cleanup(func() { _ = e.Stop(context.Background()) })
	l := e.Loop(0)
	onLoop := func(fn func()) { testkit.Must(0, session.OnLoop(t.Context(), l, fn)) }
	awaitPolls := func() {
		var done atomic.Bool
		onLoop(func() { l.After(2*deferPoll, func() { done.Store(true) }) })
		testkit.Eventually(t, "the polls", func() bool { e.Advance(deferPoll); return done.Load() })
	}
	var deferring atomic.Bool
	var handshakes []*helloRecorder
	shake := func(*engine.Conn) engine.Handler {
		handshakes = append(handshakes, new(helloRecorder))
		return handshakes[len(handshakes)-1]
	}
	connect := func(hello string) *engine.Carried {
		x := l.Carry(nopCarrier{})
		x.Accept(nopCarrier{}.Addr(), func(c *engine.Conn) engine.Handler {
			return &beforeTLS{c: c, startHandshake: shake, deferring: &deferring}
		})
		x.Receive([]byte(hello))
		return x
	}

	deferring.Store(true)
	var stays, leaves *engine.Carried
	onLoop(func() { stays, leaves = connect("\x16one"), connect("\x16gone") })
	awaitPolls()
	onLoop(func() {
		if stays.Receive([]byte(" two")); len(handshakes) > 0 {
			t.Error("a handshake has begun during the upgrade")
		}
		leaves.Fail(io.ErrUnexpectedEOF)
	})
	awaitPolls() // The loop closes the failed connection in a later turn.
	deferring.Store(false)
	awaitPolls()
	onLoop(func() {
		if len(handshakes) != 1 {
			t.Errorf("%d handshakes have begun, want 1", len(handshakes))
			return
		}
		if stays.Receive([]byte(" three")); handshakes[0].read != "\x16one two three" {
			t.Errorf("the handshake has read %q", handshakes[0].read)
		}
	})
}

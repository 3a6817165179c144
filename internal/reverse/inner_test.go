package reverse

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A steppedInner is an inner gateway with one loop that neither ticks nor dials. The test plays the outer gateway.
type steppedInner struct {
	*Inner
	endpoint *endpointState
}

func newSteppedInner(t *testing.T) *steppedInner {
	e, log := newEngine(t, 1)
	n := &InnerName{Name: Name{URI: office}, RawURI: office, Ready: func() bool { return true }}
	in := NewInner(e, InnerOptions{Names: []*InnerName{n}, MaxBackoff: time.Hour, IdleConns: 1, Log: log.Logger()})
	return &steppedInner{in, in.connector.endpoint(Endpoint{Host: "outer"})}
}

// step runs fn on the loop, and waits for what it has posted.
func (in *steppedInner) step(fn func()) {
	testkit.Must(0, session.OnLoop(context.Background(), in.connector.loop, fn))
	testkit.Must(0, session.OnLoop(context.Background(), in.connector.loop, func() {}))
}

// newConn returns a connection that has no socket.
func (in *steppedInner) newConn() *tunnelConn {
	conn := &tunnelConn{handler: session.Ignore{}, client: true}
	in.connector.loop.Carry(new(script)).Accept(someClient, func(c *engine.Conn) engine.Handler {
		conn.Socket = c
		return conn
	})
	return conn
}

// connect gives the connector a connection that has been welcomed, and feeds it replies. It returns the link that has
// taken the connection, or nil.
func (in *steppedInner) connect(replies ...frame) (k *link) {
	in.step(func() {
		conn := in.newConn()
		in.connector.assignLink(conn, in.endpoint.Endpoint, &welcome{Loops: 1})
		k, _ = conn.handler.(*link)
		conn.Data(frames(replies...))
	})
	return k
}

var (
	helloAnswered = jsonFrame(typeHelloReply, helloReply{})
	officeBound   = jsonFrame(typeBindReply, bindReply{Loops: 1, Names: []bindResult{{Name: office}}})
)

// After an outage, the other links do not resume one per backoff: the outer gateway waits only a second or two for them.
func TestResumedLinkEndsTheBackoff(t *testing.T) {
	t.Parallel()
	in := newSteppedInner(t)
	k := in.connect(helloAnswered, officeBound)
	in.step(func() {
		k.EOF()
		in.connector.dialFailed(in.endpoint.Endpoint, errSilent)
	})
	in.connect(helloAnswered)
	in.step(func() {
		if n := in.endpoint.dialsDue(demand{resume: 31}, time.Hour); n != 31 {
			t.Errorf("%d of 31 links are redialed", n)
		}
		if err := in.connector.lastErr; err != nil {
			t.Errorf("the status still shows: %v", err)
		}
	})
}

// New connections on which the hello is never answered do not keep a silent link and its clients waiting forever.
func TestUnansweredHellosEndTheLink(t *testing.T) {
	t.Parallel()
	in := newSteppedInner(t)
	k := in.connect(helloAnswered, officeBound).side.(*innerLink)
	in.step(func() {
		for i := range 2 * toTicks(innerSilenceTimeout) {
			if k.tick(); k.state == linkClosed {
				if i < toTicks(innerSilenceTimeout) {
					t.Errorf("the link is closed after only %d ticks", i)
				}
				return
			}
			if k.needsConn {
				k.shard.resumeLink(k.ref, in.newConn(), k.endpoint)
			}
		}
		t.Error("the link is still waiting")
	})
}

// An outer gateway that binds a name and then breaks the protocol is not redialed in a tight loop.
func TestShortLivedLinkBacksOff(t *testing.T) {
	t.Parallel()
	in := newSteppedInner(t)
	in.connect(helloAnswered, officeBound, frame{typeOpen, 1, []byte("not SOCKS")})
	in.step(func() {
		if links, failures := len(in.shards[0].links), in.endpoint.failures; links != 0 || failures != 1 {
			t.Errorf("%d links and %d failures, want 0 and 1", links, failures)
		}
	})

	k := in.connect(helloAnswered, officeBound).side.(*innerLink)
	in.step(func() {
		k.created = k.created.Add(-staleAge)
		k.close(errBye)
	})
	in.step(func() {
		if in.endpoint.failures != 0 {
			t.Error("the end of a link that has worked counts as a failure")
		}
	})
}

// The connector compares each result with each of the previous reply, so the peer must not choose their number.
func TestBindResultsAreBounded(t *testing.T) {
	t.Parallel()
	in := newSteppedInner(t)
	reply := bindReply{Loops: 1}
	for range 100 {
		reply.Names = append(reply.Names, bindResult{Name: office})
	}
	k := in.connect(helloAnswered, jsonFrame(typeBindReply, reply)).side.(*innerLink)
	in.step(func() {
		if n := len(k.ref.results); n != 1 {
			t.Errorf("%d results for one name", n)
		}
	})
}

// A timedSocket records its last timeout.
type timedSocket struct {
	Socket
	timeout time.Duration
}

func (s *timedSocket) SetTimeout(d time.Duration) { s.timeout = d }

// Only the reply to BIND ends the handshake timeout of an idle connection.
func TestPongDoesNotExtendTheWaitForBind(t *testing.T) {
	t.Parallel()
	in := newSteppedInner(t)
	in.step(func() {
		conn := in.newConn()
		socket := &timedSocket{Socket: conn.Socket}
		conn.Socket, conn.webSocket, in.endpoint.dedicated = socket, true, true
		in.connector.assignIdle(conn, in.endpoint)
		pong := func() { socket.timeout = 0; conn.Data([]byte("\x8a\x00")) }
		if pong(); socket.timeout != 0 {
			t.Errorf("a Pong has extended the wait by %v", socket.timeout)
		}
		conn.handler.Data(socksMessage{uri: office}.append(nil))
		if pong(); socket.timeout == 0 {
			t.Error("a Pong after the reply has not restarted the timer")
		}
	})
}

// A link is redialed at once when it loses a connection that has worked, and with backoff when resume attempts are cut.
func TestCutResumesBackOff(t *testing.T) {
	t.Parallel()
	for name, replies := range map[string][]frame{"before the hello reply": nil, "after the hello reply": {helloAnswered}} {
		in := newSteppedInner(t)
		k := in.connect(helloAnswered, officeBound).side.(*innerLink)
		var waits []int // in ticks
		cut := func() {
			in.step(func() {
				n := 0
				for k.EOF(); !k.needsConn && k.state != linkClosed; n++ {
					k.tick()
				}
				waits = append(waits, n)
			})
		}
		for range 5 {
			cut()
			in.connect(replies...)
		}
		in.step(func() {
			k.Data(frames(helloAnswered)) // an established link ignores it
			for range toTicks(staleAge) {
				k.tick()
				k.Data(nil)
			}
		})
		cut()
		in.connect(replies...)
		cut()
		if want := []int{0, 1, 2, 2, 2, 0, 1}; !slices.Equal(waits, want) {
			t.Errorf("%s: the link waits %v ticks, want %v", name, waits, want)
		}
	}
}

// A link that ends up on another loop leaves the requested one without a link, which must not be redialed in a tight loop.
func TestLinkOnTheWrongLoopBacksOff(t *testing.T) {
	t.Parallel()
	in := newSteppedInner(t)
	boundOn := func(loop, loops int) frame {
		return jsonFrame(typeBindReply, bindReply{Loop: loop, Loops: loops, Names: []bindResult{{Name: office}}})
	}
	wantFailures := func(when string, want int) {
		in.step(func() {
			if got := in.endpoint.failures; got != want {
				t.Errorf("%s: %d failures, want %d", when, got, want)
			}
		})
	}
	for i := range 3 {
		in.connect(helloAnswered, boundOn(1, 2), boundOn(1, 2))
		wantFailures("wrong loop", i+1)
	}
	k := in.connect(helloAnswered, boundOn(0, 2))
	wantFailures("requested loop", 0)

	in.step(func() {
		k.side.(*innerLink).ref.outerLoop = 2
		k.Data(frames(boundOn(0, 2)))
	})
	wantFailures("a reload has removed the link's loop", 0)
}

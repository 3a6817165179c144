package snmp

import (
	"net/netip"
	"runtime"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
	"github.com/kzfast/kzfast/wsproto"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// A client is a channel that records what it is sent. The test runs its loop.
type client struct {
	sessiontest.Stub
	w      *session.Worker
	loop   *looptest.Loop[session.Transport]
	sent   [][]byte
	over   bool
	paused bool
	closed wsproto.Code
}

func newClient() *client {
	l := &looptest.Loop[session.Transport]{Time: time.Unix(1e9, 0), Posted: make(chan func(), 100)}
	w := session.NewWorker(l, 0, 0)
	return &client{Stub: sessiontest.NewStub(w), loop: l, w: w}
}

func (c *client) SendFrame(f *wsproto.Frame)        { c.sent = append(c.sent, append([]byte{}, f.Data...)) }
func (c *client) SendShared(m *session.Shared)      { c.sent = append(c.sent, m.Messages[0].Payload) }
func (c *client) Congested() bool                   { return c.over }
func (c *client) SetHighWater(int)                  {}
func (c *client) Pause()                            { c.paused = true }
func (c *client) Resume()                           { c.paused = false }
func (c *client) Close(code wsproto.Code, _ string) { c.closed = code }
func (c *client) Abort()                            {}
func (c *client) Worker() *session.Worker           { return c.w }
func (c *client) RemoteAddr() netip.AddrPort        { return netip.MustParseAddrPort("10.0.0.9:1") }
func (c *client) ask(recv session.Receiver, p []byte) {
	recv.Frame(c, &wsproto.Frame{Op: wsproto.OpBinary, Fin: true, Len: int64(len(p)), Data: p})
}

// TestSlowClient asks much and reads nothing: what it wants waits in its own connection, and
// comes in order once it reads.
func TestSlowClient(t *testing.T) {
	s := New(member(1).options())
	s.Start()
	defer s.Stop()
	c := newClient()
	recv := s.Open(c, &session.Request{Principal: "ann"})
	const requests = 2 * maxWaiting
	for i := range requests {
		c.ask(recv, vendorclient.EncodeSNMP(vendorclient.SNMPGet, i, 0, root+"2.1.1.1"))
	}
	c.over = true
	(<-c.loop.Posted)()
	if !c.paused || len(c.sent) != 1 || len(c.loop.Posted) > 0 {
		t.Errorf("paused %v, %d answers", c.paused, len(c.sent))
	}
	c.over = false
	recv.Drained(c)
	for len(c.sent) < requests {
		(<-c.loop.Posted)()
	}
	for i, p := range c.sent {
		if m, err := vendorclient.DecodeSNMP(p); err != nil || m.ID != i {
			t.Errorf("answer %d: %+v, %v", i, m, err)
		}
	}
	if c.paused {
		t.Error("still paused")
	}
	recv.Closed(c, wsproto.CodeNormal, nil)
}

// TestSubscription has what is told end with the conversation.
func TestSubscription(t *testing.T) {
	s := New(member(1).options())
	s.Start()
	defer s.Stop()
	c := newClient()
	recv := s.Open(c, &session.Request{})
	c.ask(recv, []byte("nonsense")) // is dropped
	c.ask(recv, vendorclient.EncodeSNMP(vendorclient.SNMPSubscribe, 0, 0))
	for len(c.sent) == 0 {
		(<-c.loop.Posted)()
	}
	if m, err := vendorclient.DecodeSNMP(c.sent[0]); err != nil || m.Kind != vendorclient.SNMPTrap {
		t.Errorf("%+v, %v", m, err)
	}
	recv.Closed(c, wsproto.CodeNormal, nil)
}

// brokenServices has a fault in what it tells.
type brokenServices struct{}

func (brokenServices) Services() []api.Service { panic("no services") }

// TestPanic has a question that cannot be answered cost this answer alone.
func TestPanic(t *testing.T) {
	o := member(1).options()
	o.Services = brokenServices{}
	s := New(o)
	s.Start()
	defer s.Stop()
	c := newClient()
	recv := s.Open(c, &session.Request{})
	for i, name := range []string{"3.1.2.1.3", "5.30.0"} {
		c.ask(recv, vendorclient.EncodeSNMP(vendorclient.SNMPGet, i, 0, root+name))
		(<-c.loop.Posted)()
		m, err := vendorclient.DecodeSNMP(c.sent[i])
		if err != nil || m.ID != i || m.Kind != vendorclient.SNMPResponse || (m.Status == genErr) != (i == 0) {
			t.Errorf("%s: %+v, %v", name, m, err)
		}
	}
	recv.Closed(c, wsproto.CodeNormal, nil)
}

// TestCrowd has operators beyond the limit refused, and their places given back. Without its
// worker the service holds nobody up.
func TestCrowd(t *testing.T) {
	s := New(member(0).options())
	c := newClient()
	var all []session.Receiver
	for range maxOperators {
		recv := s.Open(c, &session.Request{})
		c.ask(recv, vendorclient.EncodeSNMP(vendorclient.SNMPGet, 1, 0, root+"2.1.1.1"))
		all = append(all, recv)
	}
	if recv := s.Open(c, &session.Request{}); recv != nil || c.closed != wsproto.CodeTryAgainLater {
		t.Errorf("one more was let in: %v", c.closed)
	}
	for _, recv := range all {
		recv.Closed(c, wsproto.CodeNormal, nil)
	}
	s.Start()
	defer s.Stop()
	for s.operators.Load() > 0 {
		select {
		case fn := <-c.loop.Posted:
			fn()
		default:
			runtime.Gosched()
		}
	}
	if s.Open(c, &session.Request{}) == nil {
		t.Error("nobody is let in any more")
	}
}

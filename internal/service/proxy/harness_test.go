package proxy

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"net/url"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/wsproto"
)

// A recorder is a client's Channel that records what the service does with it.
type recorder struct {
	sessiontest.Stub
	w       *session.Worker
	out     []byte
	frames  []wsproto.Opcode // of what was sent
	over    bool
	paused  bool
	high    int
	closes  []wsproto.Code
	reason  string
	aborted bool
	// isClosing is set by CloseWrite, after which Close sends nothing more.
	isClosing bool
}

func (r *recorder) SendFrame(f *wsproto.Frame) {
	r.frames = append(r.frames, f.Op)
	r.out = append(r.out, f.Data...)
}
func (r *recorder) SendShared(*session.Shared) {}
func (r *recorder) Congested() bool            { return r.over }
func (r *recorder) SetHighWater(n int)         { r.high = n }
func (r *recorder) Pause()                     { r.paused = true }
func (r *recorder) Resume()                    { r.paused = false }
func (r *recorder) Close(c wsproto.Code, reason string) {
	if !r.isClosing {
		r.closes = append(r.closes, c)
		r.reason = reason
	}
}
func (r *recorder) CloseWrite(c wsproto.Code, reason string) bool {
	r.Close(c, reason)
	r.isClosing = true
	return true
}
func (r *recorder) Abort()                     { r.aborted = true }
func (r *recorder) Worker() *session.Worker    { return r.w }
func (r *recorder) RemoteAddr() netip.AddrPort { return netip.MustParseAddrPort("127.0.0.9:5000") }

type loop = looptest.Loop[session.Transport]

var addrs = looptest.Addrs

const backEnd = "127.0.0.1:6000"

// A rig is a service on one loop.
type rig struct {
	t *testing.T
	s *Service
	w *session.Worker
	l *loop
}

// newRig makes a service of o, with one TCP back end unless o has others.
func newRig(t *testing.T, o Options) *rig {
	l := &loop{Time: time.Unix(1e9, 0)}
	w := session.NewWorker(l, 0, 5*time.Second)
	w.CloseTimeout, o.MaxPending = 5*time.Second, cmp.Or(o.MaxPending, 64000)
	if o.Targets == nil {
		o.Targets = []Target{{Addrs: addrs(backEnd)}}
	}
	if o.Workers == nil {
		o.Workers = func() []*session.Worker { return []*session.Worker{w} }
	}
	for i := range o.Targets {
		if o.Targets[i].Dial == nil {
			o.Targets[i].Dial = func(ctx context.Context, to session.DialInfo) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, "tcp", to.Addr.String())
			}
		}
		if dial := o.Targets[i].Dial; o.Targets[i].Probe == nil {
			o.Targets[i].Probe = func(ctx context.Context, addr netip.AddrPort) error {
				c, err := dial(ctx, session.DialInfo{Addr: addr})
				if err == nil {
					c.Close()
				}
				return err
			}
		}
	}
	return &rig{t, New(o), w, l}
}

// newHTTPRig makes a service with one HTTP backend, whose connections are pipes that serve handles.
func newHTTPRig(t *testing.T, serve func(net.Conn)) *rig {
	return newRig(t, Options{Targets: []Target{{
		Addrs: addrs(backEnd), HTTP: &url.URL{Scheme: "http", Host: backEnd, Path: "/"},
		Dial: func(context.Context, session.DialInfo) (net.Conn, error) {
			near, far := net.Pipe()
			go func() {
				defer far.Close()
				serve(far)
			}()
			return near, nil
		},
	}}})
}

// A client is one conversation with the service.
type client struct {
	*recorder
	recv session.Receiver
}

func (r *rig) open(protocol string) *client {
	return r.openFor(&session.Request{Protocol: protocol})
}

func (r *rig) openFor(o *session.Request) *client {
	r.t.Helper()
	ch := &recorder{Stub: sessiontest.NewStub(r.w), w: r.w}
	recv := r.s.Open(ch, o)
	if recv == nil {
		r.t.Fatal("Open refused the conversation")
	}
	return &client{ch, recv}
}

// last is the newest connection to a back end, of which there must be n; nil
// for none.
func (r *rig) last(n int) *looptest.Conn {
	r.t.Helper()
	if len(r.l.Dials) != n {
		r.t.Fatalf("%d connects, want %d", len(r.l.Dials), n)
	}
	if n == 0 {
		return nil
	}
	return r.l.Dials[n-1]
}

// joined is a client with its connected back end.
func (r *rig) joined() (*client, *looptest.Conn) {
	r.t.Helper()
	c := r.open("")
	far := r.last(len(r.l.Dials))
	far.Connect()
	return c, far
}

func (c *client) says(op wsproto.Opcode, fin bool, data string) {
	c.recv.Frame(c.recorder, &wsproto.Frame{Op: op, Fin: fin, Len: int64(len(data)), Data: []byte(data)})
}
func (c *client) text(data string)       { c.says(wsproto.OpText, true, data) }
func (c *client) ends(code wsproto.Code) { c.recv.Closed(c.recorder, code, []byte("bye")) }
func (c *client) taken()                 { c.over = false; c.recv.Drained(c.recorder) }

// closedWith checks that the service closed the client once, with code.
func (c *client) closedWith(t *testing.T, code wsproto.Code) {
	t.Helper()
	if len(c.closes) != 1 || c.closes[0] != code {
		t.Errorf("client closed with %v, want %v once", c.closes, code)
	}
	if c.paused {
		t.Error("a client that is being closed is paused: its answer is never read")
	}
}

// failures is the number of connects that failed.
func failures(s *Service) (n int) {
	for _, b := range s.Pool().Backends() {
		for i, k := range b.Summary().Connects {
			if i != int(outage.OK) {
				n += int(k)
			}
		}
	}
	return n
}

func setDrained(s *Service, backend int, drained bool) {
	s.Pool().Backends()[backend].SetDrained(drained)
	s.CloseIdle()
}

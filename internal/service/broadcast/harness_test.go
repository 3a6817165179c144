package broadcast

import (
	"cmp"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

// A recorder is a subscriber's Channel that records what it is sent.
type recorder struct {
	sessiontest.Stub
	w       *session.Worker
	bursts  []*session.Shared
	over    bool
	paused  bool
	aborts  int
	onSend  func()
	onAbort func()
	forget  bool // bursts are not recorded
}

func (r *recorder) SendFrame(*wsproto.Frame) {}
func (r *recorder) SendShared(m *session.Shared) {
	if !r.forget {
		r.bursts = append(r.bursts, m)
	}
	if r.onSend != nil {
		r.onSend()
	}
}
func (r *recorder) Congested() bool            { return r.over }
func (r *recorder) SetHighWater(int)           {}
func (r *recorder) Pause()                     { r.paused = true }
func (r *recorder) Resume()                    { r.paused = false }
func (r *recorder) Close(wsproto.Code, string) {}
func (r *recorder) Abort() {
	r.aborts++
	if r.onAbort != nil {
		r.onAbort()
	}
}
func (r *recorder) Worker() *session.Worker    { return r.w }
func (r *recorder) RemoteAddr() netip.AddrPort { return netip.MustParseAddrPort("127.0.0.9:5000") }

// heard are the messages of r's bursts: those of one burst joined by commas,
// the bursts by blanks.
func (r *recorder) heard() string {
	var bursts []string
	for _, m := range r.bursts {
		var list []string
		for _, msg := range m.Messages {
			list = append(list, string(msg.Payload))
		}
		bursts = append(bursts, strings.Join(list, ","))
	}
	return strings.Join(bursts, " ")
}

type loop = looptest.Loop[session.Transport]

var addrs = looptest.Addrs

// A rig is a service on still loops.
type rig struct {
	t       *testing.T
	s       *Service
	loops   []*loop
	workers []*session.Worker
}

// newRig makes a service of o on so many loops, with one TCP back end unless
// o has others.
func newRig(t *testing.T, loops int, o Options) *rig {
	r := &rig{t: t}
	for i := range loops {
		l := &loop{Time: time.Unix(1e9, 0)}
		r.loops = append(r.loops, l)
		r.workers = append(r.workers, session.NewWorker(l, i, 5*time.Second))
	}
	o.State = NewState(len(r.workers))
	o.Workers = func() []*session.Worker { return r.workers }
	if o.BackEnds == nil {
		o.BackEnds = []BackEnd{{Addrs: addrs("127.0.0.1:6000")}}
	}
	r.s = newService(o)
	return r
}

// newService is New with values for the options that a test leaves out.
func newService(o Options) *Service {
	o.ReconnectDelay, o.MaxPending = cmp.Or(o.ReconnectDelay, 3*time.Second), cmp.Or(o.MaxPending, 16<<20)
	return New(o)
}

// settle runs turns of all loops until nothing is posted.
func (r *rig) settle() {
	for more := true; more; {
		more = false
		for _, l := range r.loops {
			more = more || len(l.Posts) > 0
			l.Turn()
		}
	}
}

// start starts the service and connects its back end.
func (r *rig) start() *looptest.Conn {
	r.t.Helper()
	r.s.Start()
	r.settle()
	b := r.last(1)
	b.Connect()
	return b
}

// last is the newest connection to a back end, of which there must be n.
func (r *rig) last(n int) *looptest.Conn {
	r.t.Helper()
	if got := len(r.loops[0].Dials); got != n {
		r.t.Fatalf("%d connects, want %d", got, n)
	}
	return r.loops[0].Dials[n-1]
}

// A client is one subscriber.
type client struct {
	*recorder
	recv session.Receiver
}

func (r *rig) open(loop int) *client {
	ch := &recorder{Stub: sessiontest.NewStub(r.workers[loop]), w: r.workers[loop]}
	return &client{ch, r.s.Open(ch, &session.Request{})}
}

func (c *client) ends() { c.recv.Closed(c.recorder, wsproto.CodeAbnormal, nil) }
func (c *client) says(op wsproto.Opcode, fin bool, data string) {
	c.recv.Frame(c.recorder, &wsproto.Frame{Op: op, Fin: fin, Len: int64(len(data)), Data: []byte(data)})
}

// hears checks all that c has heard.
func (c *client) hears(t *testing.T, name, want string) {
	t.Helper()
	if got := c.heard(); got != want {
		t.Errorf("%s heard %q, want %q", name, got, want)
	}
}

// burst is a burst of one message.
func burst(payload string) *parcel {
	m := new(parcel)
	m.Add(wsproto.OpBinary, []byte(payload))
	return m
}

package resume

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

type budget struct{ used, limit, conns int64 }

func (b *budget) ReserveBytes(n int)               { b.used += int64(n) }
func (b *budget) QueuedBytes() (used, limit int64) { return b.used, b.limit }
func (b *budget) ReserveConns(n int)               { b.conns += int64(n) }

const (
	testGrace  = 30 * time.Second
	testWindow = 4 << 10
)

var clientAddr = netip.MustParseAddrPort("192.0.2.1:4000")

// An owner is one loop of a member.
type owner struct {
	*Table
	t       *testing.T
	loop    *looptest.Loop[session.Transport]
	budget  *budget
	options *Options
	route   *session.Route
	service *service
}

func newOwner(t *testing.T) *owner {
	b := &budget{limit: 1 << 30}
	return newLoopOf(t, &Registry{Budget: b}, 0)
}

func newLoopOf(t *testing.T, r *Registry, index int) *owner {
	o := &owner{
		t: t, loop: &looptest.Loop[session.Transport]{Time: time.Unix(1e9, 0)}, budget: r.Budget.(*budget),
		options: &Options{Grace: testGrace, Window: testWindow, Stats: new(Stats)}, service: new(service),
	}
	o.route = &session.Route{Service: o.service, Options: session.Options{Limits: wsproto.Limits{MaxMessage: 1 << 20}}}
	o.Table = r.NewTable(session.NewWorker(o.loop, index, 0))
	return o
}

// wantNothingLeft lets every wait run out.
func (o *owner) wantNothingLeft() {
	o.t.Helper()
	for range 5 {
		o.loop.Advance(testGrace + noticeTime)
	}
	stats := o.options.Stats
	if o.Len() != 0 || o.w.Count() != 0 || *o.budget != (budget{limit: o.budget.limit}) || stats.Absent.Load() != 0 || stats.KeptBytes.Load() != 0 {
		o.t.Errorf("left: %d sessions, %d listed, budget %+v, %d absent", o.Len(), o.w.Count(), *o.budget, stats.Absent.Load())
	}
}

// A service stands for a proxy with its backend, and is the receiver of its latest session.
type service struct {
	session.Terminal
	ch       session.Channel
	got      []string
	partial  string
	closed   wsproto.Code
	reason   string
	isPaused bool
}

func (s *service) Open(ch session.Channel, _ *session.Request) session.Receiver {
	s.ch = ch
	return s
}

func (s *service) Continue(ch session.Channel, _ any, _ session.Passage) session.Receiver {
	return s.Open(ch, nil)
}

func (s *service) Snapshot(session.Passage) (any, bool) { return &session.StreamSnapshot{}, true }
func (s *service) Drained(session.Channel)              { s.isPaused = false }

func (s *service) Frame(_ session.Channel, f *wsproto.Frame) {
	if s.partial += string(f.Data); f.Last() {
		s.got, s.partial = append(s.got, s.partial), ""
	}
}

func (s *service) Closed(_ session.Channel, code wsproto.Code, reason []byte) {
	if s.closed != 0 {
		panic("closed twice")
	}
	s.closed, s.reason = code, string(reason)
}

// send writes a frame as a proxy does, which pauses its backend afterwards if the channel is over.
func (s *service) send(f wsproto.Frame) {
	s.ch.SendFrame(&f)
	s.isPaused = s.isPaused || s.ch.Congested()
}

func (s *service) say(messages ...string) {
	for _, m := range messages {
		s.send(textFrame([]byte(m)))
	}
}

// A wire is the client's end of one connection.
type wire struct {
	*looptest.Conn
	decoder   wsproto.Decoder
	partial   []byte
	closeCode wsproto.Code
	isCut     bool
}

func newWire() *wire { return &wire{Conn: &looptest.Conn{Remote: clientAddr}} }

func masked(text string) []byte {
	return wsproto.AppendMaskedFrame(nil, wsproto.OpText, []byte(text), [4]byte{1, 2, 3, 4})
}

func (w *wire) say(messages ...string) {
	for _, m := range messages {
		w.Handler.Data(masked(m))
	}
}

func (w *wire) sayClose(code wsproto.Code) {
	w.Handler.Data(wsproto.AppendMaskedClose(nil, code, nil, [4]byte{}))
	w.cut()
}

func (w *wire) cut() {
	if !w.isCut {
		w.isCut = true
		w.Handler.Closed(fmt.Errorf("connection reset"))
	}
}

// read returns the messages that are complete in the next n bytes.
func (w *wire) read(n int) (messages []string) {
	var f wsproto.Frame
	for p := w.Out.Next(n); len(p) > 0; {
		used, ok, err := w.decoder.Next(p, &wsproto.Limits{Client: true, MaxMessage: 1 << 30, NoUTF8: true}, &f)
		if p = p[used:]; err != nil {
			panic(err)
		}
		if !ok {
			break
		}
		if w.partial = append(w.partial, f.Data...); !f.Last() {
			continue
		}
		if f.Op == wsproto.OpClose {
			w.closeCode, _, _ = wsproto.ParseClose(w.partial)
		} else {
			messages = append(messages, string(w.partial))
		}
		w.partial = nil
	}
	return messages
}

// A peer is the client of one socket, for tests that spell out the protocol. In its messages, "~" stands for the control
// mark and "$" for the secret.
type peer struct {
	*wire
	owner  *owner
	socket *Socket
	secret string
}

// open begins a session whose client has not answered the greeting.
func (o *owner) open() *peer {
	p := &peer{wire: newWire(), owner: o}
	p.socket, _ = o.AcceptSocket(p.Conn, o.route, o.options, &Request{Word: []byte("word")}, &session.Upgrade{Request: session.Request{Principal: "joe"}})
	p.secret = strings.Fields(p.read(p.Out.Len())[0])[1]
	return p
}

func (o *owner) begin() *peer {
	p := o.open()
	p.send("~A$ 0")
	return p
}

func (p *peer) send(messages ...string) {
	for _, m := range messages {
		p.say(strings.NewReplacer("~", controlMark, "$", p.secret).Replace(m))
	}
	p.owner.loop.Settle()
}

func (p *peer) want(messages ...string) {
	p.owner.t.Helper()
	got := strings.NewReplacer(controlMark, "~", p.secret, "$").Replace(strings.Join(p.read(p.Out.Len()), "|"))
	if want := strings.Join(messages, "|"); got != want {
		p.owner.t.Fatalf("the client got %.200q, want %.200q", got, want)
	}
}

// back returns the same client on a new connection, which has been prompted.
func (p *peer) back() *peer {
	p.owner.t.Helper()
	next := &peer{wire: newWire(), owner: p.owner, socket: p.socket, secret: p.secret}
	p.socket.Reattach(next.Conn, p.owner.route, &Request{Word: []byte("word")}, &session.Upgrade{})
	next.want("~Rword")
	return next
}

// upgrade moves the only conversation of o, if it has one, and what lingers, to a new process. It returns the connections
// that were kept.
func (o *owner) upgrade(restore func(*session.Snapshot, session.Passage)) []*looptest.Conn {
	p := new(looptest.Passage[session.Transport])
	var all []*session.Snapshot
	for c := range o.w.All() {
		about, ok := o.w.Snapshot(c, p)
		if !ok {
			o.t.Fatal("the session cannot be kept")
		}
		all = append(all, about)
	}
	for about := range o.Lingering() {
		all = append(all, about)
	}
	service := o.service
	*o = *newOwner(o.t)
	o.service, o.route.Service = service, service
	for _, about := range all {
		about.What = looptest.Carried(o.t, about.What)
		restore(about, p)
	}
	return p.Conns
}

package front

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/streaming"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// A ferry is a [Passage] on which each tape goes on as itself.
type ferry struct {
	tapes []*tape
	port  *Port
}

func (f *ferry) Save(t session.Transport) (int, bool) {
	f.tapes = append(f.tapes, t.(*tape))
	return len(f.tapes) - 1, true
}

func (f *ferry) Continue(number int, open func(session.Transport) session.Handler) {
	if t := f.tapes[number]; !t.stranded {
		t.handler = open(t)
	}
}

func (f *ferry) Port(int, session.Transport) *Port { return f.port }

// renew is the new process: a worker that goes on with what w does for clients of
// route, and with the requests on conns.
func renew(t *testing.T, w *Worker, l *stillLoop, route *Route, conns ...*tape) *Worker {
	t.Helper()
	l.settle()
	f := &ferry{port: new(Port)}
	f.port.Routes.Store(&Routes{Router: oneRoute{route}})
	var list []session.Snapshot
	for c := range w.All() {
		about, ok := w.Snapshot(c, f)
		if !ok {
			t.Fatalf("%T cannot go on", c)
		}
		if w.RouteOf(c) != &route.Route {
			t.Fatalf("%T belongs to another route", c)
		}
		if about != nil {
			list = append(list, *about)
		}
	}
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(columns.Of(list)); err != nil {
		t.Fatal(err)
	}
	var table columns.Table
	if err := gob.NewDecoder(&b).Decode(&table); err != nil {
		t.Fatal(err)
	}
	if err := columns.Into(&table, &list); err != nil {
		t.Fatal(err)
	}
	for _, s := range l.timers {
		s.fn = nil
	}
	next := NewWorker(l, w.Index, w.options)
	next.Streams.Loops, next.MoveTo = w.Streams.Loops, w.MoveTo
	next.SetUptime(w.Uptime())
	for i := range list {
		next.RestoreSession(&list[i], route, f)
	}
	for _, c := range conns {
		if at, read, ok := Replayable(c.handler); ok {
			c.handler = next.Open(at, f.port)
			if len(read) > 0 {
				c.data(read)
			}
		}
	}
	l.settle()
	return next
}

// The vendor's handshake and the extensions it agrees on go on at any byte.
func TestKeepInner(t *testing.T) {
	request := []byte(innerPingPong)
	in := wsxHead + string(masked(wsproto.OpText, false, request[:50])) + string(masked(wsproto.OpContinuation, true, request[50:])) +
		string(masked(wsproto.OpText, true, []byte("\x01\x01\x01\x02"))) + string(masked(wsproto.OpText, true, []byte("\x01\x01\x01\x02literal"))) +
		string(masked(wsproto.OpText, true, []byte("\x01\x01\x01\x02\x09\x00"))) + string(masked(wsproto.OpPing, true, nil))
	want := wsxAnswer + directiveN + inner101(t, 322, "x-kaazing-idle-timeout; timeout=2000", "x-kaazing-ping-pong; 01010102") + endMarker + directiveN +
		"\x81\x04\x01\x01\x01\x02" + string(plain(wsproto.OpText, true, []byte("\x01\x01\x01\x02literal"))) + "\x81\x06\x01\x01\x01\x02\x0A\x00" + "\x8A\x00"
	for cut := 1; cut < len(in); cut++ {
		w, l := newTestWorker()
		route, e := echoRoute()
		route.Options.Inactivity = 2 * time.Second
		c := connect(w, route)
		c.data([]byte(in[:cut]))
		w = renew(t, w, l, route, c)
		c.data([]byte(in[cut:]))
		if got := c.text(); got != want || e.opened != 1 {
			t.Fatalf("cut at %d: got %q, want %q; %d conversations", cut, got, want, e.opened)
		}
		c.take()
		l.advance(time.Second)
		c.handler.Timeout()
		if got := c.text(); got != "\x81\x06\x01\x01\x01\x02\x09\x00" {
			t.Fatalf("cut at %d: after half of the timeout: %q", cut, got)
		}
		if n := renew(t, w, l, route, c).Count(); n != 1 {
			t.Fatalf("%d conversations", n)
		}
	}
}

// An upstream request goes on at any byte, whatever its encoding.
func TestKeepUpload(t *testing.T) {
	for _, suffix := range []string{"cbm", "ctem"} {
		for _, chunked := range []bool{false, true} {
			t.Run(fmt.Sprint(suffix, chunked), func(t *testing.T) {
				keepUpload(t, suffix, chunked)
			})
		}
	}
}

func keepUpload(t *testing.T, suffix string, chunked bool) {
	const from = 60 // the head before that holds nothing of interest
	for cut := from; ; cut++ {
		c, _ := newWSE(t, suffix, "X-Accept-Commands: ping\r\nX-Sequence-No: 0\r\n")
		down := c.stream("", "X-Sequence-No: 1\r\n")
		down.take()
		body := c.body(wse.AppendReconnect(wse.AppendPing(c.frames("one", "t\nwo", "thr\x00ee"), wse.BinaryMixed)))
		head := fmt.Sprintf("POST %s HTTP/1.1\r\n%sX-Sequence-No: 1\r\n", c.up, host)
		in := fmt.Sprintf("%sContent-Length: %d\r\n\r\n%s", head, len(body), body)
		if chunked {
			in = fmt.Sprintf("%sTransfer-Encoding: chunked\r\n\r\n5\r\n%s\r\n%x;x=y\r\n%s\r\n0\r\n\r\n", head, body[:5], len(body)-5, body[5:])
		}
		in += "OPTIONS * HTTP/1.1\r\nHost: x\r\n\r\n"
		if cut == len(in) {
			return
		}
		up := connect(c.w, c.route)
		up.data([]byte(in[:cut]))
		c.w = renew(t, c.w, c.l, c.route, up)
		up.data([]byte(in[cut:]))
		want := string(wse.AppendPong(messages(c.enc, "one", "t\nwo", "thr\x00ee"), c.enc))
		if got := down.text(); got != want {
			t.Fatalf("cut at %d: echo %q, want %q", cut, got, want)
		}
		if got := up.text(); !strings.HasPrefix(got, upOK+"HTTP/1.1 204 ") {
			t.Fatalf("cut at %d: upstream answered %q", cut, got)
		}
	}
}

// messages are text messages as a client with that encoding gets them.
func messages(e wse.Encoding, texts ...string) (b []byte) {
	for _, s := range texts {
		b = wse.AppendMessage(b, e, true, []byte(s))
	}
	return b
}

// An upload that waits for its service goes on waiting, and loses nothing.
func TestKeepStalledUpload(t *testing.T) {
	c, _ := newWSE(t, "cbm", "")
	down := c.stream("", "")
	down.take()
	down.over = true // the service pauses the client after the first message
	body := append(c.frames("first"), c.frames("second")...)
	up := httpRequest(c.w, c.route, fmt.Sprintf("POST %s HTTP/1.1\r\n%sContent-Length: %d\r\n\r\n", c.up, host, len(body)+4), body[:len(c.frames("first"))]...)
	up.data(body[len(c.frames("first")):])
	c.w = renew(t, c.w, c.l, c.route, up)
	if !up.paused {
		t.Error("the client is read from")
	}
	down.over = false
	down.handler.Drained()
	c.l.settle()
	up.data([]byte(reconnect))
	if got, want := down.text(), string(messages(c.enc, "first", "second")); got != want || up.text() != upOK {
		t.Errorf("echo %q, want %q; upstream answered %q", got, want, up.text())
	}
}

// A long-poll is answered by the new process, and what stands behind it is served.
func TestKeepPoll(t *testing.T) {
	c, _ := newWSE(t, "cbm", "X-Sequence-No: 0\r\n")
	poll := c.stream("?.ki=p&.kd=s", "X-Sequence-No: 1\r\n")
	poll.data([]byte("OPTIONS * HTTP/1.1\r\nHost: x\r\n\r\n"))
	c.w = renew(t, c.w, c.l, c.route, poll)
	if poll.timeout <= 0 {
		t.Error("no heartbeat is due")
	}
	c.post("X-Sequence-No: 1\r\n", c.frames("hello"))
	c.l.settle()
	if got, want := poll.text(), string(messages(c.enc, "hello"))+reconnect; !strings.Contains(got, "\r\n\r\n"+want+"HTTP/1.1 204 ") {
		t.Errorf("got %q, want an answer with %q", got, want)
	}
}

// A downstream goes on in its body, with padding too.
func TestKeepDownstream(t *testing.T) {
	for _, query := range []string{"", "?.kbp=64", "?.kb=1"} {
		answers := make([]string, 2)
		for reloaded := range answers {
			c, _ := newWSE(t, "cbm", "")
			down := c.stream(query, "")
			for _, s := range []string{"one", "two", strings.Repeat("x", 1024)} {
				if reloaded == 1 {
					c.w = renew(t, c.w, c.l, c.route)
				}
				c.post("", c.frames(s))
			}
			if down.closed != (query == "?.kb=1") {
				t.Errorf("%s: closed %v", query, down.closed)
			}
			answers[reloaded] = down.text()
		}
		if answers[0] != answers[1] {
			t.Errorf("%s: got %q, want %q", query, answers[1], answers[0])
		}
	}
}

// A client between two requests finds what was said meanwhile, and has the rest of its time.
func TestKeepWaiting(t *testing.T) {
	c, e := newWSE(t, "cbm", "")
	c.stream("?.kb=1&.kp=2048", "") // its padding fills it, so it ends at once
	other := created(t, c.w, c.l, c.route, "cbm", "")
	c.post("", c.frames("hello"))
	c.l.advance(detachTimeout / 2)
	c.w = renew(t, c.w, c.l, c.route)
	if n, m := countsOf(c.w).lost, countsOf(c.w).expected; n != 1 || m != 1 {
		t.Errorf("%d sessions lost and %d expected, want one each", n, m)
	}
	down := c.stream("", "")
	if got, want := down.text(), nop+string(messages(c.enc, "hello")); !strings.HasSuffix(got, "\r\n\r\n"+want) {
		t.Errorf("got %q, want %q", got, want)
	}
	c.l.advance(detachTimeout/2 + time.Second)
	if c.w.Count() != 1 || len(e.closed) != 1 {
		t.Errorf("%d sessions, %v ended; want one of each", c.w.Count(), e.closed)
	}
	other.w = c.w
	if got := other.stream("", "").text(); !strings.HasPrefix(got, "HTTP/1.1 404 ") {
		t.Errorf("the session that nobody has come for: %q", got)
	}
}

func TestKeepEvents(t *testing.T) {
	w, l := newTestWorker()
	route, e := eventsRoute()
	c, s, path := follow(t, w, route, "/sse")
	say := func(what string) {
		for s := range w.All() {
			e.Frame(s.(*streaming.EventStream), text(what))
		}
	}
	say("one")
	w = renew(t, w, l, route, c)
	say("two")
	if got, want := string(c.take()), "data:one\n\ndata:two\n\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	c.handler.EOF()
	say("three")
	w = renew(t, w, l, route)
	again := httpRequest(w, route, "GET "+path+" HTTP/1.1\r\n"+host+"\r\n")
	say("four")
	if got, want := again.text(), eventsHead+"data:three\n\ndata:four\n\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if eventStreams(w)[s.ID] == s {
		t.Error("nothing was renewed")
	}
}

// A relay goes on at any byte that the member or the client sends; until the member has
// agreed, members are asked anew.
func TestKeepRelay(t *testing.T) {
	frame := string(plain(wsproto.OpText, true, []byte("hi")))
	answer := upgradeAnswer + frame
	for cut := range len(answer) + 1 {
		w, l := newTestWorker()
		route, _ := balancerRoute(Decision{Action: ActionRelay, Dial: netip.MustParseAddrPort("127.0.0.5:8001"), Authority: "127.0.0.5:8001", Path: "/echo"})
		c := connect(w, route)
		c.data([]byte(upgradeHead + "early"))
		l.dials[0].data([]byte(answer[:cut]))
		w = renew(t, w, l, route, c)
		if agreed := cut >= len(upgradeAnswer); agreed != (len(l.dials) == 1) {
			t.Fatalf("cut at %d: %d members asked", cut, len(l.dials))
		}
		member := l.dials[len(l.dials)-1]
		if len(l.dials) > 1 {
			member.data([]byte(answer))
		} else {
			member.data([]byte(answer[cut:]))
		}
		c.data([]byte(" and late"))
		if got := c.text(); got != answer || !strings.HasSuffix(member.text(), "\r\n\r\nearly and late") {
			t.Fatalf("cut at %d: client got %q, member %q", cut, got, member.text())
		}
		member.handler.Closed(nil)
		c.handler.Closed(nil)
		if !c.closed || w.Count() != 0 {
			t.Fatalf("cut at %d: the tunnel stays", cut)
		}
	}
}

// Who waits for a login is asked about again, inside a handshake and before one.
func TestKeepLogin(t *testing.T) {
	for _, head := range []string{upgradeHead, wsxHead + string(masked(wsproto.OpText, true, []byte(innerPingPong)))} {
		w, l := newTestWorker()
		route, e := echoRoute()
		g := &slowGuard{}
		route.Authenticator = g
		c := connect(w, route)
		c.data([]byte(head))
		w = renew(t, w, l, route, c)
		if len(g.later) != 2 || e.opened != 0 {
			t.Fatalf("asked %d times; %d conversations", len(g.later), e.opened)
		}
		g.later[0](Login{Status: 403}) // of the old process
		g.later[1](Login{Principal: "joe"})
		l.settle()
		c.take()
		c.data(masked(wsproto.OpText, true, []byte("hello")))
		if got, want := c.text(), string(plain(wsproto.OpText, true, []byte("hello"))); got != want || w.Count() != 1 {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// A session is found on the loop that has it when its id names another.
func TestKeepStray(t *testing.T) {
	c, _ := newWSE(t, "cbm", "")
	moved := -1
	c.w.Streams.Loops = 1 << 20 // its id names none of the first two
	c.w.MoveTo = func(_ session.Transport, _ *Port, loop int, _ []byte) { moved = loop }
	c.w = renew(t, c.w, c.l, c.route)
	here := c.w
	c.w = NewWorker(c.l, 1, here.options)
	c.w.Streams.Loops, c.w.MoveTo = here.Streams.Loops, here.MoveTo
	if c.stream("", ""); moved != 0 {
		t.Errorf("moved to loop %d", moved)
	}
	c.w = here
	down := c.stream("", "")
	c.post("", c.frames("hello"))
	if got := down.text(); !strings.HasSuffix(got, string(messages(c.enc, "hello"))) {
		t.Errorf("got %q", got)
	}
	down.handler.EOF()
	if n := countsOf(here).strays; n != 0 {
		t.Errorf("%d strays are left", n)
	}
}

// A relayed event stream ends with its connection, so only a reset shows that it is cut.
func TestEvictedRelayIsResetUnlessItIsAWebSocket(t *testing.T) {
	for _, webSocket := range []bool{true, false} {
		w, l := newTestWorker()
		route, _ := balancerRoute(Decision{Action: ActionRelay, Dial: netip.MustParseAddrPort("127.0.0.5:8001"), Authority: "127.0.0.5:8001", Path: "/echo"})
		c := connect(w, route)
		request, response := upgradeHead, upgradeAnswer
		if !webSocket {
			request, response = "GET /echo HTTP/1.1\r\n"+host+"Accept: text/event-stream\r\n\r\n", "HTTP/1.1 200 OK\r\n\r\ndata: ha"
		}
		c.data([]byte(request))
		l.dials[0].data([]byte(response))
		c.take()
		for relay := range w.All() {
			session.Evict(relay)
		}
		if got := c.text(); c.aborted == webSocket || webSocket && got != "\x88\x02\x03\xf4" {
			t.Errorf("WebSocket %t: reset %t after %q", webSocket, c.aborted, got)
		}
	}
}

func TestRelayWhoseClientHasLeftIsNotKept(t *testing.T) {
	w, l := newTestWorker()
	route, _ := balancerRoute(Decision{Action: ActionRelay, Dial: netip.MustParseAddrPort("127.0.0.5:8001"), Authority: "127.0.0.5:8001", Path: "/echo"})
	c := connect(w, route)
	c.data([]byte(upgradeHead))
	c.handler.Closed(nil) // the member has not responded, and its connection is still closing
	if w = renew(t, w, l, route); w.Count() != 0 {
		t.Error("the new process has a relay without connections")
	}
}

// Only a reset tells the peers of another protocol than WebSocket that their stream is incomplete.
func TestKeptUpgradeWithoutFramesIsClosedByAReset(t *testing.T) {
	w, l := newTestWorker()
	site, server := new(slowReader), new(tape)
	route := pageRoute(site, nil)
	c := connect(w, route)
	c.data(fmt.Appendf(nil, pageHead, "", ""))
	site.visit.Switch(nil, []http1.Field{{Name: []byte("Upgrade"), Value: []byte("tcp")}}, server, nil)
	for kept := range renew(t, w, l, route).All() {
		kept.Close(wsproto.CodeGoingAway, "")
	}
	if !c.aborted || !server.aborted {
		t.Errorf("reset: client %v, server %v", c.aborted, server.aborted)
	}
}

func TestRelayEndsIfAnUpgradeLosesOneOfItsStreams(t *testing.T) {
	for _, lost := range []string{"client", "server", "client and server"} {
		w, l := newTestWorker()
		route, _ := balancerRoute(Decision{Action: ActionRelay, Dial: netip.MustParseAddrPort("127.0.0.5:8001"), Authority: "127.0.0.5:8001", Path: "/echo"})
		client := connect(w, route)
		client.data([]byte(upgradeHead))
		server := l.dials[0]
		server.data([]byte(upgradeAnswer))
		client.stranded, server.stranded = strings.Contains(lost, "client"), strings.Contains(lost, "server")
		w = renew(t, w, l, route)
		for _, c := range []*tape{client, server} {
			if !c.stranded && c.closed {
				c.handler.Closed(nil)
			}
		}
		if w.Count() != 0 {
			t.Errorf("without its %s, the relay stays open", lost)
		}
	}
}

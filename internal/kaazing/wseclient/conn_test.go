package wseclient

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

// A caller is a service that keeps what it hears.
type caller struct {
	session.Discard
	ch      session.Channel
	closed  []wsproto.Code
	heard   []string
	drained int
}

func (c *caller) Connected(ch session.Channel) { c.ch = ch }
func (c *caller) Closed(_ session.Channel, code wsproto.Code, _ []byte) {
	c.closed = append(c.closed, code)
}

func (c *caller) Frame(_ session.Channel, f *wsproto.Frame) {
	c.heard = append(c.heard, fmt.Sprintf("%d:%s", f.Op, f.Data))
}
func (c *caller) Drained(session.Channel) { c.drained++ }

// An emulatedRig plays the back end of an [Conn].
type emulatedRig struct {
	t *testing.T
	w *session.Worker
	l *sessiontest.StillLoop
	*caller
	e *Conn
}

func (r *emulatedRig) turn() {
	for len(r.l.Posts) > 0 {
		posts := r.l.Posts
		r.l.Posts = nil
		for _, fn := range posts {
			fn()
		}
	}
}

// pass moves the time, and fires the timers of the loop.
func (r *emulatedRig) pass(d time.Duration) {
	r.l.Time = r.l.Time.Add(d)
	for _, timer := range r.l.Timers {
		if fn := timer.Fn; fn != nil && !timer.Due.After(r.l.Time) {
			timer.Fn = nil
			fn()
		}
	}
	r.turn()
}

// conn is connection number i, which must have asked for something that begins like that.
func (r *emulatedRig) conn(i int, request string) (c *sessiontest.Tape, sent string) {
	r.t.Helper()
	r.turn()
	if i >= len(r.l.Dials) {
		r.t.Fatalf("%d connections, want number %d with %q", len(r.l.Dials), i, request)
	}
	c = r.l.Dials[i]
	if h, ok := c.Handler.(interface{ Connected() }); ok {
		h.Connected()
	}
	if sent = string(c.Take()); !strings.HasPrefix(sent, request) {
		r.t.Fatalf("connection %d asked %q, want %q", i, sent, request)
	}
	return c, sent
}

const (
	createdHead = "HTTP/1.1 201 Created\r\nContent-Type: text/plain;charset=UTF-8\r\n"
	createdBody = "http://inside:8000/echo/;e/ubm/ID?a\nhttp://inside:8000/echo/;e/dbm/ID?a\n"
	downHead    = "HTTP/1.1 200 OK\r\nContent-Type: application/octet-stream\r\nConnection: close\r\nX-Idle-Timeout: 20\r\n\r\n"
	accepted    = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"
	reconnects  = "\x0101\xFF"
	closes      = "\x0102\xFF"
)

func sized(head, body string) []byte {
	return fmt.Appendf(nil, "%sContent-Length: %d\r\n\r\n%s", head, len(body), body)
}

func dialEmulated(t *testing.T) *emulatedRig {
	w, l := sessiontest.NewWorker()
	r := &emulatedRig{t: t, w: w, l: l, caller: new(caller)}
	d := &session.Dialing{Host: "b:80", Target: "/echo/?a", Emulated: true}
	r.e = Dial(w, session.DialInfo{Addr: netip.MustParseAddrPort("127.0.0.1:1")}, d, "chat", r.caller).(*Conn)
	return r
}

// opened is a conversation whose downstream is connection 1.
func opened(t *testing.T) (r *emulatedRig, up, down *sessiontest.Tape) {
	t.Helper()
	r = dialEmulated(t)
	up, sent := r.conn(0, "POST /echo/;e/cbm?a HTTP/1.1\r\nHost: b:80\r\n")
	if !strings.Contains(sent, "X-WebSocket-Protocol: chat\r\n") {
		t.Errorf("created by %q", sent)
	}
	for _, b := range sized(createdHead+"X-WebSocket-Protocol: chat\r\n", createdBody) {
		up.Data([]byte{b})
	}
	if r.ch != r.e {
		t.Fatal("not connected")
	}
	down, _ = r.conn(1, "GET /echo/;e/dbm/ID?a HTTP/1.1\r\nHost: b:80\r\nUser-Agent: kzfast\r\nX-Sequence-No: 1\r\n\r\n")
	down.Data([]byte(downHead + "\x0100\xFF"))
	return r, up, down
}

func (r *emulatedRig) says(op wsproto.Opcode, text string) {
	r.e.SendFrame(&wsproto.Frame{Op: op, Fin: true, Len: int64(len(text)), Data: []byte(text)})
}

// content is that of the upstream request on c.
func (r *emulatedRig) content(i int) string {
	r.t.Helper()
	_, sent := r.conn(i, "POST /echo/;e/ubm/ID?a HTTP/1.1\r\n")
	_, content, _ := strings.Cut(sent, "\r\n\r\n")
	if !strings.Contains(sent, fmt.Sprintf("Content-Length: %d\r\n", len(content))) {
		r.t.Errorf("sent %q", sent)
	}
	return content
}

func TestEmulated(t *testing.T) {
	r, up, down := opened(t)
	for _, b := range []byte("\x81\x02hi\x80\x00\x89\x00" + reconnects) {
		down.Data([]byte{b})
	}
	if got := strings.Join(r.heard, " "); got != "1:hi 2:" {
		t.Errorf("heard %q", got)
	}
	down, _ = r.conn(2, "GET /echo/;e/dbm/ID?a HTTP/1.1\r\nHost: b:80\r\nUser-Agent: kzfast\r\nX-Sequence-No: 2\r\n")
	if got := r.content(0); got != "\x8A\x00"+reconnects {
		t.Errorf("answered the ping with %q", got)
	}
	r.says(wsproto.OpText, "one")
	r.says(wsproto.OpBinary, "two")
	r.turn()
	if len(up.Take()) > 0 {
		t.Error("a second upstream request before the first was answered")
	}
	up.Data([]byte(accepted))
	if got := r.content(0); got != "\x81\x03one\x80\x03two"+reconnects {
		t.Errorf("said %q", got)
	}
	up.Data([]byte(accepted))
	up.Handler.Timeout()
	if !up.Closed {
		t.Error("a connection is kept that a server may be about to close")
	}
	r.e.Close(wsproto.CodeNormal, "")
	if got := r.content(3); got != closes+reconnects {
		t.Errorf("closed by %q", got)
	}
	down.Data([]byte(downHead + "\x81\x01x" + closes + reconnects))
	r.l.Dials[3].Data([]byte(accepted))
	if len(r.closed) != 1 || r.closed[0] != wsproto.CodeNormal || r.e.Cause() != nil || !r.l.Dials[3].Closed || len(r.heard) != 2 {
		t.Errorf("closed %v, cause %v, heard %q", r.closed, r.e.Cause(), r.heard)
	}
	r.pass(time.Hour)
	if len(r.l.Dials) != 4 || len(r.closed) != 1 {
		t.Errorf("%d connections, closed %v after the end", len(r.l.Dials), r.closed)
	}
}

// The back end closes while something is on its way to it.
func TestEmulatedBackEndCloses(t *testing.T) {
	r, up, down := opened(t)
	r.says(wsproto.OpBinary, "x")
	r.content(0)
	down.Data([]byte(closes + reconnects))
	if len(r.closed) != 1 || r.closed[0] != wsproto.CodeNormal || r.e.Cause() != nil {
		t.Errorf("closed %v, cause %v", r.closed, r.e.Cause())
	}
	up.Data([]byte(accepted))
	if got := r.content(0); got != closes+reconnects {
		t.Errorf("answered by %q", got)
	}
	up.Data([]byte(accepted))
	if !up.Closed || len(r.l.Dials) != 2 {
		t.Errorf("closed %v, %d connections", up.Closed, len(r.l.Dials))
	}
}

func TestEmulatedRefused(t *testing.T) {
	for name, answer := range map[string]string{
		"status":              "HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n",
		"redirect":            "HTTP/1.1 302 Found\r\nLocation: http://c/\r\nContent-Length: 0\r\n\r\n",
		"no content type":     string(sized("HTTP/1.1 201 Created\r\n", createdBody)),
		"content type":        string(sized("HTTP/1.1 201 Created\r\nContent-Type: text/html\r\n", createdBody)),
		"protocol":            string(sized(createdHead+"X-WebSocket-Protocol: other\r\n", createdBody)),
		"extension":           string(sized(createdHead+"X-WebSocket-Extensions: x\r\n", createdBody)),
		"no downstream":       string(sized(createdHead, "http://inside:8000/u\n")),
		"scheme":              string(sized(createdHead, "ws://inside/u\nws://inside/d\n")),
		"no path":             string(sized(createdHead, "http://inside\nhttp://inside/d\n")),
		"header in a URL":     string(sized(createdHead, "http://inside/u\r\nX: y\nhttp://inside/d\n")),
		"endless":             createdHead + "\r\n" + strings.Repeat("x", maxCreated+1),
		"not HTTP":            "SSH-2.0-x\r\n",
		"length that is none": createdHead + "Content-Length: x\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			r := dialEmulated(t)
			r.l.Dials[0].Data([]byte(answer))
			if len(r.closed) != 1 || r.e.Cause() == nil || !r.l.Dials[0].Aborted || r.ch != nil {
				t.Errorf("closed %v, cause %v", r.closed, r.e.Cause())
			}
		})
	}
}

func TestEmulatedRedirected(t *testing.T) {
	for name, to := range map[string]*session.Dialing{"followed": {Host: "second", Target: "/b", Emulated: true}, "nowhere": nil} {
		t.Run(name, func(t *testing.T) {
			r := dialEmulated(t)
			var found func(session.DialInfo, *session.Dialing)
			r.e.Redirected = func(_ *session.Worker, _ netip.AddrPort, location string, then func(session.DialInfo, *session.Dialing)) {
				if location != "http://second/b?x" {
					t.Errorf("sent to %q", location)
				}
				found = then
			}
			r.l.Dials[0].Data([]byte("HTTP/1.1 302 Found\r\nLocation: http://second/b/;e/cbm?x\r\nContent-Length: 0\r\n\r\n"))
			found(session.DialInfo{Addr: netip.MustParseAddrPort("127.0.0.2:2")}, to)
			if to == nil {
				if len(r.closed) != 1 || r.e.Cause() == nil {
					t.Errorf("closed %v, cause %v", r.closed, r.e.Cause())
				}
				return
			}
			second, _ := r.conn(1, "POST /b/;e/cbm HTTP/1.1\r\nHost: second\r\n")
			second.Data(sized(createdHead, createdBody))
			if r.ch != r.e || len(r.closed) > 0 {
				t.Error("not connected")
			}
		})
	}
}

// A downstream that breaks the protocol ends the conversation, and the back end is told.
func TestEmulatedFault(t *testing.T) {
	for name, said := range map[string]string{
		"frame":   "\x42",
		"command": "\x0199\xFF",
		"text":    "\x81\x01\xFF",
		"size":    "\x80\xFF\xFF\xFF\x7F",
	} {
		t.Run(name, func(t *testing.T) {
			r, up, down := opened(t)
			down.Data([]byte(said))
			var fault *wsproto.CloseError
			if len(r.closed) != 1 || !errors.As(r.e.Cause(), &fault) {
				t.Errorf("closed %v, cause %v", r.closed, r.e.Cause())
			}
			if got := r.content(0); got != closes+reconnects {
				t.Errorf("the back end is told %q", got)
			}
			up.Data([]byte(accepted))
			down.Data([]byte("more"))
			down.Handler.EOF()
			if !up.Closed || !down.Closed {
				t.Error("connections stay")
			}
		})
	}
}

// Whatever ends a request without an answer ends the conversation.
func TestEmulatedLost(t *testing.T) {
	for name, lose := range map[string]func(r *emulatedRig, up, down *sessiontest.Tape){
		"downstream": func(_ *emulatedRig, _, down *sessiontest.Tape) { down.Handler.EOF() },
		"upstream": func(r *emulatedRig, up, _ *sessiontest.Tape) {
			r.says(wsproto.OpBinary, "x")
			r.turn()
			up.Handler.Closed(os.ErrClosed)
		},
		"refused": func(r *emulatedRig, up, _ *sessiontest.Tape) {
			r.says(wsproto.OpBinary, "x")
			r.turn()
			up.Data([]byte("HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n"))
		},
		"silence": func(r *emulatedRig, _, down *sessiontest.Tape) {
			r.pass(20 * time.Second)
			down.Handler.Timeout()
			if len(r.closed) > 0 {
				r.t.Error("closed before the heartbeat could come")
			}
			r.pass(10 * time.Second)
			down.Handler.Timeout()
		},
	} {
		t.Run(name, func(t *testing.T) {
			r, up, down := opened(t)
			lose(r, up, down)
			if len(r.closed) != 1 || r.closed[0] != wsproto.CodeAbnormal || r.e.Cause() == nil || !down.Aborted {
				t.Errorf("closed %v, cause %v", r.closed, r.e.Cause())
			}
			r.e.Abort()
			r.pass(time.Hour)
			if len(r.closed) != 1 {
				t.Errorf("closed %v", r.closed)
			}
		})
	}
}

// A back end is asked for signs of life in time for the inactivity timeout.
func TestEmulatedInactivity(t *testing.T) {
	r := dialEmulated(t)
	r.e.Inactivity = 5 * time.Second
	r.l.Dials[0].Data(sized(createdHead, createdBody))
	down, _ := r.conn(1, "GET /echo/;e/dbm/ID?a&.kkt=2 HTTP/1.1\r\n")
	down.Data([]byte(downHead + "\x0100\xFF"))
	for range 3 {
		r.pass(4 * time.Second)
		down.Handler.Timeout()
		down.Data([]byte("\x0100\xFF"))
	}
	if len(r.closed) > 0 {
		t.Error("given up in spite of heartbeats")
	}
	r.pass(5 * time.Second)
	if down.Handler.Timeout(); len(r.closed) != 1 || !errors.Is(r.e.Cause(), os.ErrDeadlineExceeded) {
		t.Errorf("closed %v, cause %v", r.closed, r.e.Cause())
	}
}

// A proxy that holds back the downstream is asked for short answers, and what it held back comes first.
func TestEmulatedBehindProxy(t *testing.T) {
	r := dialEmulated(t)
	r.l.Dials[0].Data(sized(createdHead, createdBody))
	first, _ := r.conn(1, "GET ")
	r.pass(proxyDelay)
	first.Handler.Timeout()
	second, _ := r.conn(2, "GET /echo/;e/dbm/ID?a&.ki=p&.kd=s&.kkt=30 HTTP/1.1\r\n")
	if !second.Paused {
		t.Error("the second downstream is read before the first has ended")
	}
	first.Data([]byte(downHead + "\x80\x01a" + reconnects))
	if second.Paused {
		t.Error("the second downstream is not read")
	}
	poll := "HTTP/1.1 200 OK\r\nContent-Type: application/octet-stream\r\n"
	second.Data(sized(poll, "\x80\x01b"+reconnects))
	r.conn(2, "GET /echo/;e/dbm/ID?a&.ki=p&.kd=s&.kkt=30 HTTP/1.1\r\n")
	second.Data(sized(poll, "\x80\x01c"+reconnects))
	if got := strings.Join(r.heard, " "); got != "2:a 2:b 2:c" {
		t.Errorf("heard %q", got)
	}
}

func TestEmulatedBackPressure(t *testing.T) {
	r, up, down := opened(t)
	r.e.SetHighWater(100)
	r.says(wsproto.OpBinary, strings.Repeat("x", 90))
	if r.e.Congested() {
		t.Error("over too early")
	}
	r.content(0)
	r.says(wsproto.OpBinary, strings.Repeat("x", 90))
	if !r.e.Congested() {
		t.Error("not over")
	}
	up.Data([]byte(accepted))
	if r.drained != 0 {
		t.Error("drained too early")
	}
	r.content(0)
	up.Data([]byte(accepted))
	if r.drained != 1 || r.e.Congested() {
		t.Errorf("drained %d times", r.drained)
	}
	r.e.Pause()
	r.pass(time.Hour)
	down.Handler.Timeout()
	if !down.Paused || len(r.closed) > 0 {
		t.Error("a back end that is not read from is given up")
	}
	r.e.Resume()
	big := make([]byte, 1<<20)
	for i := range 17 {
		r.e.SendFrame(&wsproto.Frame{Op: wsproto.OpBinary, Fin: true, Len: 99 << 20, Off: int64(i << 20), Data: big})
	}
	r.turn()
	if len(r.closed) != 1 || r.closed[0] != wsproto.CodeTooBig || r.e.message.Len() > 0 {
		t.Errorf("closed %v after a message without an end", r.closed)
	}
}

func FuzzEmulated(f *testing.F) {
	f.Add(sized(createdHead, createdBody), []byte(downHead+"\x81\x02hi"+reconnects), []byte(accepted))
	f.Fuzz(func(t *testing.T, create, down, up []byte) {
		r := dialEmulated(t)
		for range 3 {
			for _, in := range [][]byte{create, down, up} {
				r.says(wsproto.OpText, "x")
				r.turn()
				for _, c := range r.l.Dials {
					c.Data([]byte(string(in)))
				}
			}
		}
		r.e.Close(wsproto.CodeNormal, "")
		r.pass(time.Hour)
		if r.l.Dials[0].Handler.Timeout(); len(r.closed) != 1 {
			t.Fatalf("closed %v", r.closed)
		}
	})
}

func TestEmulatedBackendGetsLastBytesSlowly(t *testing.T) {
	r, up, _ := opened(t)
	up.Handler.(*requester).Connected()
	r.says(wsproto.OpBinary, "x")
	r.content(0)
	up.Queued = 1
	r.e.Close(wsproto.CodeNormal, "")
	fireTimers := func() {
		r.l.Time = r.l.Time.Add(time.Minute)
		for _, timer := range r.l.Timers {
			if fn := timer.Fn; fn != nil {
				timer.Fn = nil
				fn()
			}
		}
	}
	for range 5 {
		fireTimers()
	}
	if up.Aborted {
		t.Fatal("cut while it was receiving")
	}
	up.Queued = 0
	fireTimers()
	if fireTimers(); !up.Aborted {
		t.Error("not cut although it has everything and does not answer")
	}
}

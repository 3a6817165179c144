package proxy

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

// An asker is a client that waits for the answer of one of two back ends.
type asker struct {
	*rig
	answer *session.HandshakeResponse // nil until it has come
	leave  func()
}

func asks(t *testing.T, forwards bool) *asker {
	t.Helper()
	ws := &session.Dialing{Host: "b", Target: "/chat"}
	a := &asker{rig: newRig(t, Options{Forwarding: Forwarding{Client: forwards}, Targets: []Target{
		{Addrs: addrs(backEnd), WebSocket: ws}, {Addrs: addrs("127.0.0.1:7000"), WebSocket: ws},
	}})}
	a.leave = a.s.ForwardHandshake(a.w, &session.Request{
		Host: []byte("gw"), Query: []byte("id=7"), Protocols: []string{"a", "b"}, Fields: []http1.Field{{Name: []byte("Cookie"), Value: []byte("x=1")}},
		Client: &looptest.Conn{Remote: netip.MustParseAddrPort("192.0.2.1:5")}}, func(answer *session.HandshakeResponse) { a.answer = answer })
	return a
}

// begins opens the conversation that the client was promised.
func (a *asker) begins() *client {
	a.t.Helper()
	if a.answer == nil || a.answer.Status != 101 {
		a.t.Fatalf("the client is told %+v", a.answer)
	}
	return a.openFor(&session.Request{Protocol: a.answer.Protocol, Begun: a.answer.Begun})
}

// A back end that cannot be connected has nothing to say; the next one decides.
func TestNextBackEndIsAsked(t *testing.T) {
	a := asks(t, true)
	a.last(1).Refuse()
	far := a.last(2)
	far.Connect()
	if got := far.Text(); !strings.HasPrefix(got, "GET /chat?id=7 HTTP/1.1\r\nHost: b\r\n") || !strings.Contains(got, "\r\nCookie: x=1\r\n") || !strings.Contains(got, "\r\nX-Forwarded-For: 192.0.2.1\r\n") {
		t.Errorf("asked %q", got)
	}
	far.Says("HTTP/1.1 401 Who are you\r\nWWW-Authenticate: Basic\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nlog")
	if a.answer != nil {
		t.Error("the client has half of an answer")
	}
	far.Says("\r\n3\r\n in\r\n0\r\n\r\n")
	if got := a.answer; got == nil || got.Status != 401 || got.Reason != "Who are you" || len(got.Fields) != 1 || string(got.Body) != "log in" {
		t.Errorf("the client is told %+v", got)
	}
	if f := a.s.Pool().Backends()[1].Summary(); !f.Up || f.Connections != 0 {
		t.Errorf("the back end that answers is said to be %+v", f)
	}
}

// What has no content is complete with its head, on a connection that stays open.
func TestAnswerWithoutContent(t *testing.T) {
	for _, head := range []string{"204 Nothing", "304 As before"} {
		a := asks(t, true)
		far := a.last(1)
		far.Connect()
		far.Says("HTTP/1.1 " + head + "\r\n\r\n")
		if a.answer == nil {
			far.Handler.Closed(nil)
			t.Errorf("%s: the client waits for the end of the connection", head)
		}
	}
}

func TestNoBackEndAnswers(t *testing.T) {
	a := asks(t, true)
	a.last(1).Refuse()
	a.last(2).Refuse()
	a.l.Settle()
	if a.answer == nil || a.answer.Status != 502 {
		t.Errorf("the client is told %+v", a.answer)
	}
}

// A client that has gone costs the back end nothing more.
func TestAskerLeaves(t *testing.T) {
	for _, agreed := range []bool{false, true} {
		a := asks(t, true)
		far := a.last(1)
		far.Connect()
		if agreed {
			far.Says(answerOf(t, far))
		}
		a.leave()
		if !far.Aborted {
			t.Errorf("agreed %v: the connection to the back end stays", agreed)
		}
		far.Handler.Closed(nil)
		a.last(1)
	}
}

// Where the back end chooses a subprotocol and nothing else, clients do not wait for it for ever.
func TestLateChoice(t *testing.T) {
	a := asks(t, false)
	far := a.last(1)
	a.l.Advance(time.Second)
	c := a.begins()
	if a.answer.Protocol != "a" {
		t.Errorf("the client is told %q", a.answer.Protocol)
	}
	c.text("hello")
	far.Connect()
	answer := answerOf(t, far)
	far.Out.Reset()
	far.Says(answer)
	if len(far.Text()) == 0 || c.paused {
		t.Errorf("the back end hears %d bytes, the client is held up %v", len(far.Text()), c.paused)
	}
	gone := asks(t, false)
	gone.last(1).Refuse()
	gone.last(2).Refuse()
	gone.l.Settle()
	gone.begins().closedWith(t, wsproto.CodeTryAgainLater)
}

// What lies below the accept is asked below the connect URI, however the two end.
func TestTarget(t *testing.T) {
	for _, tt := range []struct{ connect, below, query, want string }{
		{"/", "", "", "/"}, {"", "", "a=1", "/?a=1"}, {"/chat", "", "", "/chat"}, {"/chat", "/", "", "/chat/"}, {"/chat", "/x/", "", "/chat/x/"},
		{"/socket.io/", "", "EIO=4", "/socket.io/?EIO=4"}, {"/socket.io/", "x%2Fy", "", "/socket.io/x%2Fy"}, {"/chat", "x", "", "/chat/x"},
		{"/a?b=1", ";v=2", "c", "/a;v=2?b=1&c"}, {"/a?b=1", "", "", "/a?b=1"},
	} {
		if got := (&clientRequest{subpath: tt.below, query: tt.query}).target(tt.connect); got != tt.want {
			t.Errorf("%q below %q with %q is %q, want %q", tt.below, tt.connect, tt.query, got, tt.want)
		}
	}
	for query, want := range map[string]string{".kl=Y": "", "a=.k&.kn=5&b": "a=.k&b", "x.k=1": "x.k=1", "": ""} {
		if got := new(Forwarding).stripGatewayParams([]byte(query)); got != want {
			t.Errorf("of %q goes on %q, want %q", query, got, want)
		}
	}
}

package websocket

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

// A back end sends us on: the WebSocket is opened where it says, and the service hears of no end.
func TestRedirected(t *testing.T) {
	first, second := netip.MustParseAddrPort("127.0.0.1:1"), netip.MustParseAddrPort("127.0.0.2:2")
	for _, tt := range []struct {
		name string
		to   *session.Dialing
	}{{"followed", &session.Dialing{Host: "second", Target: "/b"}}, {"nowhere", nil}} {
		t.Run(tt.name, func(t *testing.T) {
			w, l := sessiontest.NewWorker()
			h := &holder{}
			var found func(session.DialInfo, *session.Dialing)
			s := Dial(w, session.DialInfo{Addr: first}, &session.Dialing{Host: "first", Target: "/a", Redirected: func(_ *session.Worker, _ netip.AddrPort, location string, then func(session.DialInfo, *session.Dialing)) {
				if location != "/b" {
					t.Errorf("sent to %q", location)
				}
				found = then
			}}, "chat", h)
			if got := string(l.Dials[0].Take()); !strings.HasPrefix(got, "GET /a HTTP/1.1\r\nHost: first\r\n") || !strings.HasSuffix(got, "User-Agent: kzfast\r\n\r\n") {
				t.Errorf("asked %q", got)
			}
			old := l.Dials[0]
			old.Data([]byte("HTTP/1.1 302 Found\r\nLocation: /b\r\nContent-Length: 2\r\n\r\n"))
			old.Data([]byte("no"))
			found(session.DialInfo{Addr: second}, tt.to)
			old.Handler.Closed(nil)
			if tt.to == nil {
				if len(l.Dials) != 1 || len(h.closed) != 1 || s.Cause() == nil {
					t.Errorf("%d connects, closed %v, cause %v; want an end", len(l.Dials), h.closed, s.Cause())
				}
				return
			}
			next := l.Dials[1]
			if got := string(next.Take()); !strings.HasPrefix(got, "GET /b HTTP/1.1\r\nHost: second\r\n") || !strings.Contains(got, "Sec-WebSocket-Protocol: chat\r\n") {
				t.Errorf("asked %q", got)
			}
			next.Data([]byte("HTTP/1.1 101 X\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: " +
				string(wsproto.AppendAccept(nil, []byte(s.extra.dialed.handshake.Key))) + "\r\n\r\n"))
			if h.ch != s || len(h.closed) != 0 {
				t.Errorf("connected %v, closed %v", h.ch, h.closed)
			}
		})
	}
}

// A back end may answer more than once before it agrees: early hints, or that it is working on it.
func TestInterimAnswersBeforeTheUpgrade(t *testing.T) {
	for _, pieces := range []int{1, 7, 300} {
		w, l := sessiontest.NewWorker()
		h := &holder{}
		s := Dial(w, session.DialInfo{Addr: netip.MustParseAddrPort("127.0.0.1:1")}, &session.Dialing{Host: "h", Target: "/"}, "", h)
		answer := "HTTP/1.1 103 Early Hints\r\nLink: </a.css>; rel=preload\r\n\r\nHTTP/1.1 102 Processing\r\n\r\n" +
			"HTTP/1.1 101 X\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: " +
			string(wsproto.AppendAccept(nil, []byte(s.extra.dialed.handshake.Key))) + "\r\n\r\n"
		for len(answer) > 0 {
			n := min(len(answer), (len(answer)+pieces-1)/pieces)
			l.Dials[0].Data([]byte(answer[:n]))
			answer = answer[n:]
		}
		if h.ch != s || len(h.closed) != 0 {
			t.Errorf("in %d pieces: connected %v, closed %v, cause %v", pieces, h.ch, h.closed, s.Cause())
		}
	}
}

// The second handshake fails in each case, as it does if the first has spent a ticket. A 400 may then be the client's fault.
func TestOnlyUnusableCompressionIsRememberedIfTheSecondDialFails(t *testing.T) {
	const (
		redirect   = "HTTP/1.1 302 Found\r\nLocation: /b\r\n\r\n"
		keeps      = "HTTP/1.1 101 X\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Extensions: permessage-deflate\r\nSec-WebSocket-Accept: KEY\r\n\r\n"
		badRequest = "HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n"
		forbidden  = "HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n"
	)
	for name, tt := range map[string]struct {
		responses []string
		offers    bool // The next client's handshake offers compression.
	}{
		"keeps its context":     {[]string{keeps, forbidden}, false},
		"behind a redirect":     {[]string{redirect, keeps, forbidden}, false},
		"refuses the client":    {[]string{badRequest, forbidden}, true},
		"refuses the handshake": {[]string{badRequest, badRequest}, true},
	} {
		t.Run(name, func(t *testing.T) {
			w, l := sessiontest.NewWorker()
			to := session.DialInfo{Addr: netip.MustParseAddrPort("127.0.0.1:1")}
			d := &session.Dialing{Redirected: func(_ *session.Worker, _ netip.AddrPort, location string, then func(session.DialInfo, *session.Dialing)) {
				then(to, &session.Dialing{Host: "second", Target: location})
			}}
			warnings := 0
			d.OnDeflatePause = func(string) { warnings++ }
			dial := func(target string) *wsproto.Handshake {
				shake := &wsproto.Handshake{Host: "first", Target: target, Deflate: true}
				DialHandshake(w, to, d, shake, &holder{})
				return shake
			}
			shake := dial("/a?ticket=1")
			for i, response := range tt.responses {
				l.Dials[i].Data([]byte(strings.Replace(response, "KEY", string(wsproto.AppendAccept(nil, []byte(shake.Key))), 1)))
			}
			if len(l.Dials) != len(tt.responses) || shake.Deflate {
				t.Fatalf("%d dials, want %d; the last offered compression: %t", len(l.Dials), len(tt.responses), shake.Deflate)
			}
			if offers := dial("/c").Deflate; offers != tt.offers || (warnings == 0) != tt.offers {
				t.Errorf("the next handshake offers compression: %t, want %t; %d warnings", offers, tt.offers, warnings)
			}
		})
	}
}

// The request of a default handshake is cached. Every dial must still send what its own handshake encodes, whatever
// other clients of the backend have sent before.
func TestEveryDialSendsItsOwnHandshake(t *testing.T) {
	w, l := sessiontest.NewWorker()
	keys := make(map[string]bool)
	for _, d := range []*session.Dialing{{Host: "first", Target: "/a?b"}, {Host: "second", Target: "/"}} {
		for _, protocol := range []string{"chat", "", "", "mqtt", ""} {
			key := Dial(w, session.DialInfo{}, d, protocol, &holder{}).extra.dialed.handshake.Key
			if keys[key] {
				t.Errorf("the key %s was used before", key)
			}
			keys[key] = true
			hs := wsproto.Handshake{Host: d.Host, Target: d.Target, Key: key, Protocols: strings.Fields(protocol), Lines: agent}
			want, _ := hs.Append(nil)
			if got := l.Dials[len(l.Dials)-1].Take(); string(got) != string(want) {
				t.Errorf("the request is\n%s\nwant\n%s", got, want)
			}
		}
	}
}

func TestInvalidDefaultHandshakeIsNeverSent(t *testing.T) {
	w, l := sessiontest.NewWorker()
	d := &session.Dialing{Host: "h", Target: "/a\r\nX: y"}
	for i := range 2 {
		Dial(w, session.DialInfo{}, d, "", &holder{})
		if got := l.Dials[i].Take(); len(got) > 0 {
			t.Errorf("dial %d sent %q", i, got)
		}
	}
}

// The response is parsed in the read buffer, which the next read overwrites.
func TestResponseAndGreetingSurviveTheReadBuffer(t *testing.T) {
	const greeting = "\x81\x02hi"
	for size := 1; size < 200; size++ {
		w, l := sessiontest.NewWorker()
		buffer := make([]byte, size)
		r := &overwriter{buffer: buffer}
		s := Dial(w, session.DialInfo{}, &session.Dialing{Host: "h", Target: "/"}, "", r)
		input := strings.NewReader("HTTP/1.1 102 Processing\r\n\r\nHTTP/1.1 101 X\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n" +
			"Sec-WebSocket-Accept: " + string(wsproto.AppendAccept(nil, []byte(s.extra.dialed.handshake.Key))) + "\r\n\r\n" + greeting)
		for input.Len() > 0 {
			n, _ := input.Read(buffer)
			l.Dials[0].Handler.Data(buffer[:n])
		}
		if r.received != "hi" || s.in != nil {
			t.Errorf("reads of %d bytes: received %q, cause %v, input state %v", size, r.received, s.Cause(), s.in)
		}
	}
}

// An overwriter clears the read buffer when it is connected, as a read from another connection would.
type overwriter struct {
	session.Discard
	buffer   []byte
	received string
}

func (o *overwriter) Connected(session.Channel) { clear(o.buffer) }

func (o *overwriter) Frame(_ session.Channel, f *wsproto.Frame) { o.received += string(f.Data) }

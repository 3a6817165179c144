package front

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
)

// A meetingPlace keeps what inner gateways say.
type meetingPlace struct {
	session.Ignore
	refuses bool
	met     int
	heard   []byte
}

func (m *meetingPlace) Subprotocol() string { return "socks/5+" }
func (m *meetingPlace) Data(p []byte)       { m.heard = append(m.heard, p...) }

func (m *meetingPlace) AcceptTunnel(session.Transport) session.Handler {
	if m.met++; m.refuses {
		return nil
	}
	return m
}

func meetingRoute() (*Route, *meetingPlace) {
	route, _ := echoRoute()
	m := new(meetingPlace)
	route.Service, route.Rendezvous, route.Extension = nil, m, KaazingOptions(KaazingSettings{NoExtended: true, NoEmulated: true})
	return route, m
}

func TestMeet(t *testing.T) {
	with := func(line string) string { return strings.TrimSuffix(upgradeHead, "\r\n") + line + "\r\n\r\n" }
	for name, tt := range map[string]struct{ head, status, protocol string }{
		"no subprotocol":    {upgradeHead, "101", ""},
		"ours among others": {with("Sec-WebSocket-Protocol: x-kaazing-handshake, socks/5+"), "101", "socks/5+"},
		"only others":       {with("Sec-WebSocket-Protocol: chat"), "101", ""},
		"a slash":           {strings.Replace(upgradeHead, "/echo", "/echo/", 1), "101", ""},
		"its own origin":    {with("Origin: wss://LocalHost:443"), "101", ""},
		"another site":      {with("Origin: http://other.test:8001"), "403", ""},
		"a local file":      {with("Origin: null"), "403", ""},
		"a path below":      {strings.Replace(upgradeHead, "/echo", "/echo/x", 1), "404", ""},
		"no key":            {strings.Replace(upgradeHead, "Sec-WebSocket-Key", "Other", 1), "400", ""},
		"no upgrade":        {"GET /echo HTTP/1.1\r\nHost: localhost:8001\r\n\r\n", "4", ""},
	} {
		t.Run(name, func(t *testing.T) {
			w, _ := newTestWorker()
			route, m := meetingRoute()
			c := connect(w, route)
			c.data([]byte(tt.head))
			_, protocol, _ := strings.Cut(c.text(), "Sec-WebSocket-Protocol: ")
			protocol, _, _ = strings.Cut(protocol, "\r\n")
			if !strings.HasPrefix(c.text(), "HTTP/1.1 "+tt.status) || protocol != tt.protocol || (m.met == 1) != (tt.status == "101") {
				t.Errorf("met %d times, answered %q; want %s with %q", m.met, c.text(), tt.status, tt.protocol)
			}
		})
	}
}

// What follows the head belongs to the tunnel, wherever it is cut. A tunnel is no conversation, and a member that
// drains takes it.
func TestMeetAtEverySplit(t *testing.T) {
	const said = upgradeHead + "greeting"
	for i := 1; i < len(said); i++ {
		w, _ := newTestWorker()
		route, m := meetingRoute()
		route.Draining.Store(i%2 == 0)
		c := connect(w, route)
		c.data([]byte(said[:i]))
		c.data([]byte(said[i:]))
		if c.text() != upgradeAnswer || string(m.heard) != "greeting" || w.Count() != 0 {
			t.Fatalf("cut at %d: answered %q, heard %q, %d conversations", i, c.text(), m.heard, w.Count())
		}
	}
}

func TestMeetRefused(t *testing.T) {
	w, _ := newTestWorker()
	route, m := meetingRoute()
	m.refuses = true
	c := connect(w, route)
	if c.data([]byte(upgradeHead + "greeting")); !c.closed || m.heard != nil {
		t.Errorf("closed %v, heard %q", c.closed, m.heard)
	}
}

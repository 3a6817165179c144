//go:build linux

package reverse

import (
	"bufio"
	"crypto/sha1"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A scripted is a gateway of the other side that speaks the published protocol (spec/reverse.md), over TCP or a
// WebSocket. It has none of the product's code, and sends each byte by itself.
type scripted struct {
	t *testing.T
	net.Conn
	in        *bufio.Reader
	webSocket bool
	masks     bool
	deaf      bool // to pings
	pings     int
	unread    []byte
}

func (s *scripted) frame(op byte, payload string) {
	b := append([]byte{0x80 | op, byte(len(payload))}, payload...)
	if s.masks {
		b = harness.Frame(op, []byte(payload))
	}
	s.Write(b)
}

func (s *scripted) says(text string) {
	for i := range len(text) {
		if s.webSocket {
			s.frame(harness.OpBinary, text[i:i+1])
		} else {
			s.Write([]byte{text[i]})
		}
	}
}

// message reads the next one of a WebSocket, or some bytes of TCP. A Close frame is the end.
func (s *scripted) message() ([]byte, error) {
	s.SetReadDeadline(harness.Deadline())
	for s.webSocket {
		var head [6]byte
		if _, err := io.ReadFull(s.in, head[:2]); err != nil {
			return nil, err
		}
		op, size, masked := head[0]&0xF, int(head[1]&0x7F), head[1]&0x80 != 0
		if masked == s.masks || head[0]&0xF0 != 0x80 {
			return nil, fmt.Errorf("frame header % x", head[:2])
		}
		if size == 126 {
			io.ReadFull(s.in, head[:2])
			size = int(binary.BigEndian.Uint16(head[:]))
		}
		if masked {
			io.ReadFull(s.in, head[2:])
		}
		payload := make([]byte, size)
		io.ReadFull(s.in, payload)
		for i := range payload {
			payload[i] ^= head[2+i%4]
		}
		switch op {
		case harness.OpBinary:
			return payload, nil
		case harness.OpPing:
			if s.pings++; !s.deaf {
				s.frame(harness.OpPong, string(payload))
			}
		case harness.OpClose:
			return nil, io.EOF
		}
	}
	b := make([]byte, 4096)
	n, err := s.in.Read(b)
	return b[:n], err
}

func (s *scripted) reads(n int) (string, error) {
	for len(s.unread) < n {
		more, err := s.message()
		if s.unread = append(s.unread, more...); err != nil {
			return string(s.unread), err
		}
	}
	text := string(s.unread[:n])
	s.unread = s.unread[n:]
	return text, nil
}

func (s *scripted) hears(want string) {
	s.t.Helper()
	if got, err := s.reads(len(want)); got != want {
		s.t.Fatalf("heard % x (%v), want % x", got, err, want)
	}
}

func (s *scripted) hearsEnd() {
	s.t.Helper()
	if got, err := s.reads(1); !errors.Is(err, io.EOF) {
		s.t.Fatalf("heard % x and %v in the place of the end", got, err)
	}
}

// byURI is a request or a reply with the address type FE.
func byURI(code byte, uri string, port uint16) string {
	b := binary.BigEndian.AppendUint32([]byte{5, code, 0, 0xFE}, uint32(len(uri)))
	return string(binary.BigEndian.AppendUint16(append(append(b, uri...), 0), port))
}

// byAddress is the second reply to BIND.
func byAddress(client string) string {
	at := netip.MustParseAddrPort(client)
	return string(binary.BigEndian.AppendUint16(append([]byte{5, 0, 0, 1}, at.Addr().AsSlice()...), at.Port()))
}

// eachMeeting runs a test at a meeting place over TCP and at one over a WebSocket. block gives the options of a layer.
func eachMeeting(t *testing.T, test func(t *testing.T, r *harness.Rig, addr string, webSocket bool, block func(side, layer string) string)) {
	t.Parallel()
	for _, scheme := range []string{"tcp", "wsn"} {
		t.Run(scheme, func(t *testing.T) {
			t.Parallel()
			r := harness.NewRig(t, 1)
			addr := r.Members[0].IP + ":" + harness.Itoa(harness.FreePort())
			test(t, r, addr, scheme != "tcp", func(side, layer string) string {
				text := harness.Elements(layer+".transport", "socks://"+addr, "socks.mode", "reverse")
				if scheme != "tcp" {
					text += harness.Elements("socks.transport", "wsn://"+addr+"/kwic")
				}
				return harness.Elements(side+"-options", text)
			})
		})
	}
}

// TestReverseScriptedInner plays an inner KAAZING Gateway to an outer kzfast.
func TestReverseScriptedInner(t *testing.T) {
	eachMeeting(t, func(t *testing.T, r *harness.Rig, addr string, webSocket bool, block func(side, layer string) string) {
		proxy := func(accept, connect, layer string) string {
			return harness.Elements("service", harness.Elements("name", layer, "accept", accept, "connect", connect, "type", "proxy")+block("connect", layer))
		}
		raw := r.Members[0].IP + ":" + harness.Itoa(harness.FreePort())
		m := r.Run(0, proxy("tcp://"+raw, "pipe://serviceA", "pipe")+proxy("udp://"+raw, "udp://turn.example.com:3478", "udp")+
			proxy("ws://{ip}:{port}/app", "ws://inside.example.com:8081/app1", "http"))
		greets := func() *scripted {
			c, err := harness.Plain(addr)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { c.Close() })
			s := &scripted{t: t, Conn: c, in: bufio.NewReader(c), masks: true}
			if webSocket {
				io.WriteString(c, harness.UpgradeRequest(addr, "/kwic", "Sec-WebSocket-Protocol: x-kaazing-handshake, null, socks/5+", "User-Agent: Kaazing Gateway", "Origin: ws://"+addr))
				if a, err := harness.ReadReply(s.in); err != nil || a.Status != 101 || a.Header.Get("Sec-WebSocket-Protocol") != "socks/5+" {
					t.Fatalf("the handshake: %+v, %v", a, err)
				}
				s.webSocket = true
			}
			s.says("\x05\x01\x00")
			s.hears("\x05\x00")
			return s
		}
		binds := func(uri string, port uint16) *scripted {
			s := greets()
			s.says(byURI(2, uri, port))
			s.hears(byURI(0, uri, port))
			return s
		}
		comes := func(network, text string) net.Conn {
			c, err := net.Dial(network, raw)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { c.Close() })
			c.SetDeadline(harness.Deadline())
			io.WriteString(c, text)
			return c
		}
		gets := func(c net.Conn, want string) {
			t.Helper()
			got := make([]byte, len(want))
			if _, err := io.ReadFull(c, got); string(got) != want {
				t.Fatalf("the client reads %q (%v), want %q", got, err, want)
			}
		}

		for _, refused := range []struct {
			command, code byte
			uri           string
			port          uint16
		}{{1, 7, "pipe://serviceA", 0}, {2, 5, "pipe://serviceB", 0}, {2, 5, "http://inside.example.com:8081/app1", 8082}} {
			s := greets()
			s.says(byURI(refused.command, refused.uri, refused.port))
			s.hears(byURI(refused.code, refused.uri, refused.port))
			s.hearsEnd()
		}

		client := comes("tcp", "hello") // before there is a tunnel
		s := binds("pipe://serviceA", 0)
		s.hears(byAddress(client.LocalAddr().String()) + "hello")
		waiting := binds("pipe://serviceA", 0)
		m.Reload()
		s.says("world")
		gets(client, "world")
		client.Close()
		s.hearsEnd()
		client = comes("tcp", "second")
		waiting.hears(byAddress(client.LocalAddr().String()) + "second")

		s = binds("udp://turn.example.com:3478", 3478)
		client = comes("udp", "one")
		s.hears(byAddress(client.LocalAddr().String()))
		if webSocket {
			if got, err := s.message(); string(got) != "one" {
				t.Fatalf("the datagram is %q: %v", got, err)
			}
			s.frame(harness.OpBinary, "two")
		} else {
			s.hears("\x00\x03one")
			s.says("\x00\x03two")
		}
		gets(client, "two")

		s = binds("http://inside.example.com:8081/app1", 8081)
		page := m.Connect(t, "/app")
		s.hears(byAddress(page.LocalAddr().String()) + "GET /app1 HTTP/1.1\r\nHost: inside.example.com:8081\r\n")

		if webSocket { // a tunnel that has died in silence gets none of the client's bytes, and he gets the next one
			dead := binds("pipe://serviceA", 0)
			dead.deaf = true
			client = comes("tcp", "third")
			dead.hears(byAddress(client.LocalAddr().String()))
			if got, err := dead.reads(1); got != "" || dead.pings != 1 {
				t.Fatalf("the dead tunnel gets %q and %d pings: %v", got, dead.pings, err)
			}
			binds("pipe://serviceA", 0).hears(byAddress(client.LocalAddr().String()) + "third")
		}
	})
}

// TestReverseScriptedOuter plays an outer KAAZING Gateway to an inner kzfast.
func TestReverseScriptedOuter(t *testing.T) {
	eachMeeting(t, func(t *testing.T, r *harness.Rig, addr string, webSocket bool, block func(side, layer string) string) {
		names := map[string]uint16{"pipe://serviceA": 0, "http://inside.example.com:8081/app1": 8081, "udp://turn.example.com:3478": 3478}
		bound := make(map[string]chan *scripted)
		for uri := range names {
			bound[uri] = make(chan *scripted, 1000)
		}
		ln, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer ln.Close()
		faults := make(chan error, 1000)
		go func() {
			for {
				c, err := ln.Accept()
				if err != nil {
					return
				}
				go func() {
					s := &scripted{t: t, Conn: c, in: bufio.NewReader(c)}
					if uri, err := s.answersBind(webSocket, names); err != nil {
						faults <- err
					} else if uri != "" {
						bound[uri] <- s
					}
				}()
			}
		}()
		tunnel := func(uri string) *scripted {
			t.Helper()
			harness.Eventually(t, harness.Patience, func() bool { return len(bound[uri])+len(faults) > 0 }, "%s is not bound", uri)
			if len(faults) > 0 {
				t.Fatal(<-faults)
			}
			s := <-bound[uri]
			t.Cleanup(func() { s.Close() })
			return s
		}
		echo := func(accept, layer string) string {
			return harness.Elements("service", harness.Elements("name", layer, "accept", accept, "type", "echo")+block("accept", layer))
		}
		m := r.Run(0, echo("pipe://serviceA", "pipe")+echo("ws://inside.example.com:8081/app1", "http")+echo("udp://turn.example.com:3478", "udp"))

		s := tunnel("pipe://serviceA")
		s.says(byAddress("203.0.113.9:4711") + "hello")
		s.hears("hello")
		if got := m.Says("sessions"); !strings.Contains(got, "203.0.113.9") {
			t.Errorf("the client's address is not among the sessions:\n%s", got)
		}
		m.Reload()
		s.says("again")
		s.hears("again")
		for range 10 { // more than have waited, and whichever address the second reply has
			s = tunnel("pipe://serviceA")
			s.says(byURI(0, "pipe://serviceA", 0) + "next")
			s.hears("next")
		}
		if webSocket {
			s.frame(harness.OpClose, "\x03\xe8")
		} else {
			s.Conn.(*net.TCPConn).CloseWrite()
		}
		s.hearsEnd()

		s = tunnel("http://inside.example.com:8081/app1")
		s.says(byAddress("203.0.113.9:4712") + harness.UpgradeRequest("inside.example.com:8081", "/app1"))
		s.hears("HTTP/1.1 101 ")

		s = tunnel("udp://turn.example.com:3478")
		if s.says(byAddress("203.0.113.9:4713")); !webSocket {
			s.says("\x00\x03one\x00\x03two")
			s.hears("\x00\x03one\x00\x03two")
			return
		}
		s.frame(harness.OpBinary, "one")
		s.frame(harness.OpBinary, "two")
		for _, want := range []string{"one", "two"} {
			if got, err := s.message(); string(got) != want {
				t.Fatalf("the datagram is %q, want %q: %v", got, want, err)
			}
		}
	})
}

// answersBind plays the outer side up to the first reply, and gives the name that is bound; "" if the peer leaves
// before it asks for one.
func (s *scripted) answersBind(webSocket bool, names map[string]uint16) (uri string, err error) {
	if first, _ := s.in.Peek(1); len(first) == 0 {
		return "", nil
	}
	if webSocket {
		r, err := http.ReadRequest(s.in)
		if err != nil || r.URL.Path != "/kwic" || r.Header.Get("Sec-WebSocket-Protocol") != "socks/5+" {
			return "", fmt.Errorf("the handshake %+v: %v", r, err)
		}
		sum := sha1.Sum([]byte(r.Header.Get("Sec-WebSocket-Key") + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"))
		s.says("HTTP/1.1 101 Web Socket Protocol Handshake\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Protocol: socks/5+\r\n" +
			"Sec-WebSocket-Accept: " + base64.StdEncoding.EncodeToString(sum[:]) + "\r\n\r\n")
		s.webSocket = true
	}
	if got, err := s.reads(4); err == nil && got != "\x05\x02\x00\x80" {
		return "", fmt.Errorf("the greeting % x", got)
	}
	s.says("\x05\x00")
	head, _ := s.reads(8)
	if head == "" { // it needs no more, or has been reloaded meanwhile
		return "", nil
	}
	rest, err := s.reads(int(binary.BigEndian.Uint32([]byte(head[4:]))) + 3)
	for uri, port := range names {
		if head+rest == byURI(2, uri, port) {
			s.says(byURI(0, uri, port))
			return uri, nil
		}
	}
	return "", fmt.Errorf("the request % x: %v", head+rest, err)
}

package rulestest

import (
	"bufio"
	"crypto/sha1"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A gate stalls a server. The zero value is open.
type gate struct {
	mu      sync.Mutex
	opened  chan struct{} // nil while open
	places  int           // how many more it stalls
	reached bool
}

// shut stalls the next n callers of pass.
func (g *gate) shut(n int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.opened, g.places, g.reached = make(chan struct{}), n, false
}

func (g *gate) open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.opened != nil {
		close(g.opened)
	}
	g.opened, g.places = nil, 0
}

func (g *gate) pass() {
	g.mu.Lock()
	opened, stalls := g.opened, g.places > 0
	if stalls {
		g.places, g.reached = g.places-1, true
	}
	g.mu.Unlock()
	if stalls {
		<-opened
	}
}

func (g *gate) isReached() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.reached
}

// A backend echoes, and records what reaches it. Unless its scheme is tcp or ssl it speaks HTTP: it accepts any upgrade,
// never ends its response to /stream, and responds to other requests at once.
type backend struct {
	url  string
	gate gate // before the TLS handshake, where the gateway is still dialing and has sent nothing of its client

	received testkit.Log // the data of all clients

	mu       sync.Mutex
	arrivals int           // TCP connections, handshakes and requests, without health checks
	peers    []*peer       // that are open, the oldest first
	headers  []http.Header // of all requests and handshakes
	invalid  []error       // violations of RFC 6455
}

// A peer is a connection on which a backend can send.
type peer struct {
	net.Conn
	frame func(text string) []byte
}

func startBackend(t testing.TB, scheme string) *backend {
	l, err := net.Listen("tcp", loopback+":0")
	if err != nil {
		t.Fatal(err)
	}
	b := &backend{url: scheme + "://" + l.Addr().String()}
	t.Cleanup(func() {
		l.Close()
		b.gate.open()
	})
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go b.serve(conn, scheme)
		}
	}()
	return b
}

func (b *backend) serve(conn net.Conn, scheme string) {
	defer conn.Close()
	if scheme == "ssl" || scheme == "wss" || scheme == "https" {
		b.gate.pass()
		secure := tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{serverIdentity.Cert}})
		if secure.Handshake() != nil {
			return
		}
		conn = secure
	}
	in := bufio.NewReader(conn)
	if scheme == "tcp" || scheme == "ssl" {
		b.echoBytes(conn, in)
		return
	}
	for b.serveRequest(conn, in) {
	}
}

// serveRequest reports whether the connection can carry another request.
func (b *backend) serveRequest(conn net.Conn, in *bufio.Reader) bool {
	req, err := http.ReadRequest(in)
	if err != nil {
		return false
	}
	b.mu.Lock()
	b.headers = append(b.headers, req.Header)
	b.mu.Unlock()
	io.Copy(&b.received, req.Body)
	session := ""
	if id := req.Header.Get(sessionIDHeader); id != "" {
		session = sessionIDHeader + ": " + id + "\r\n"
	}
	const switching = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n%s\r\n"
	switch upgrade := req.Header.Get("Upgrade"); {
	case strings.EqualFold(upgrade, "websocket"):
		sum := sha1.Sum([]byte(req.Header.Get("Sec-WebSocket-Key") + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"))
		fmt.Fprintf(conn, switching, upgrade, "Sec-WebSocket-Accept: "+base64.StdEncoding.EncodeToString(sum[:])+"\r\n"+session)
		b.echoFrames(conn, in)
	case upgrade != "":
		fmt.Fprintf(conn, switching, upgrade, session)
		b.echoBytes(conn, in)
	case strings.HasSuffix(req.URL.Path, "/events"):
		io.WriteString(conn, "HTTP/1.1 200 OK\r\nBackend: events\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n")
		fmt.Fprintf(&b.received, "%s %q\n", req.URL, req.Header)
		defer b.add(&peer{conn, func(text string) []byte { return fmt.Appendf(nil, "%x\r\ndata: %s\n\n\r\n", len(text)+8, text) }})()
		io.Copy(io.Discard, in)
	case strings.HasSuffix(req.URL.Path, "/stream"):
		io.WriteString(conn, "HTTP/1.1 200 OK\r\n"+session+"Content-Type: text/csv\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n")
		defer b.add(&peer{conn, func(text string) []byte { return fmt.Appendf(nil, "%x\r\n%s\r\n", len(text), text) }})()
		io.Copy(io.Discard, in)
	case req.URL.Path == "/text.txt":
		fmt.Fprintf(conn, "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: %d\r\n\r\n%s", len(pageText), pageText)
		return true
	default:
		if req.URL.Path != "/" { // a health check
			b.add(nil)()
		}
		io.WriteString(conn, "HTTP/1.1 200 OK\r\n"+session+"Content-Length: 4\r\n\r\npage")
		return true
	}
	return false
}

func (b *backend) echoBytes(conn net.Conn, in io.Reader) {
	defer b.add(&peer{conn, func(text string) []byte { return []byte(text) }})()
	io.Copy(conn, io.TeeReader(in, &b.received))
}

func (b *backend) echoFrames(conn net.Conn, in io.Reader) {
	defer b.add(&peer{conn, func(text string) []byte { return ws.MustCompileFrame(ws.NewTextFrame([]byte(text))) }})()
	for state := ws.StateServerSide; ; {
		f, err := readFrame(in)
		if err != nil {
			return
		}
		if err := ws.CheckHeader(f.Header, state); err != nil {
			b.mu.Lock()
			b.invalid = append(b.invalid, err)
			b.mu.Unlock()
			return
		}
		f = ws.UnmaskFrameInPlace(f)
		switch f.Header.OpCode {
		case ws.OpClose: // it goes on reading, to see whatever the gateway sends afterwards
			conn.(interface{ CloseWrite() error }).CloseWrite()
		case ws.OpPing:
			conn.Write(ws.MustCompileFrame(ws.NewPongFrame(f.Payload)))
		case ws.OpPong:
		default:
			if state = state.Clear(ws.StateFragmented); !f.Header.Fin {
				state = state.Set(ws.StateFragmented)
			}
			b.received.Write(f.Payload)
			conn.Write(ws.MustCompileFrame(f))
		}
	}
}

// add counts an arrival, and keeps p until remove is called.
func (b *backend) add(p *peer) (remove func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.arrivals++
	if p != nil {
		b.peers = append(b.peers, p)
	}
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.peers = slices.DeleteFunc(b.peers, func(other *peer) bool { return other == p })
	}
}

func (b *backend) counts() (arrivals, open int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.arrivals, len(b.peers)
}

// push sends text on all connections.
func (b *backend) push(text string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range b.peers {
		p.Write(p.frame(text))
	}
}

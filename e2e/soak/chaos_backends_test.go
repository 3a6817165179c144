//go:build linux

package soak

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
)

// chaosBackends are the servers behind the gateways. They verify what they get, and do what the client's flow says.
type chaosBackends struct {
	run      *chaosRun
	web, tcp *chaosServer
	chats    [2]*chaosServer // WebSocket servers that hand their clients over
	line     *chaosServer    // HTTP proxy that the tunnels pass
	feedAddr string

	queueWeb, queueTCP *chaosServer            // for the clients of withdrawals
	handovers          map[string]*chaosServer // the same, by the name of the member that uses it

	uplinks map[string]*chaosServer // to the far backend, by the name of the member
	pair    [2]*chaosServer         // of which one is drained

	silenced atomic.Int64 // how often the line has silently lost its connections

	failsProbes  atomic.Bool // the web server responds to /health with 503
	probesFailed atomic.Int64
}

// A chaosServer is a server that operations restart, one at a time.
type chaosServer struct {
	*harness.Server
	name       string
	authority  string // by which gateways connect to it
	restarting sync.Mutex
	moved      atomic.Bool  // to another address
	requests   atomic.Int64 // of clients, without WebSockets

	mu      sync.Mutex
	leaving context.Context // done when the clients are to be handed over
	leave   context.CancelFunc
}

func newChaosBackends(t *testing.T, d *perimeter.DMZ, run *chaosRun) *chaosBackends {
	t.Helper()
	ip := d.Network + ".240"
	b := &chaosBackends{run: run, feedAddr: serveChaosFeed(t, ip, &run.pacer)}
	listen := func(name string, serve func(s *chaosServer, c net.Conn)) *chaosServer {
		s := &chaosServer{name: name}
		s.renew()
		s.Server = &harness.Server{T: t, Addr: fmt.Sprintf("%s:%d", ip, harness.FreePort()), Handle: func(c net.Conn) {
			defer c.Close()
			serve(s, c)
		}}
		s.Start()
		s.authority = s.Addr
		t.Cleanup(s.Stop)
		return s
	}
	b.web, b.tcp = listen(chaosWeb, b.serveHTTP), listen(chaosTCP, b.serveTCP)
	b.chats = [2]*chaosServer{listen("chat-1", b.serveHTTP), listen("chat-2", b.serveHTTP)}
	b.queueWeb, b.queueTCP = listen("queue-web", b.serveHTTP), listen("queue-tcp", b.serveTCP)
	b.handovers = make(map[string]*chaosServer)
	b.uplinks = make(map[string]*chaosServer)
	b.pair = [2]*chaosServer{listen("pair-1", b.serveHTTP), listen("pair-2", b.serveHTTP)}
	var meetingPlaces []string
	for _, m := range d.Members {
		b.handovers[m.Name] = listen("chat of "+m.Name, b.serveHTTP)
		b.uplinks[m.Name] = listen("uplink of "+m.Name, b.serveHTTP)
		meetingPlaces = append(meetingPlaces, d.MeetAddr(m))
	}
	b.line = listen(chaosLine, func(_ *chaosServer, c net.Conn) { b.serveLine(c, meetingPlaces) })
	return b
}

// renew has the clients that come from here on stay.
func (s *chaosServer) renew() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leaving, s.leave = context.WithCancel(context.Background())
}

// handOver closes the listener, and each WebSocket with its count and token.
func (s *chaosServer) handOver() {
	s.L.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leave()
}

// comeBack listens again after a handover.
func (s *chaosServer) comeBack() {
	s.renew()
	s.Start()
}

// onHandOver calls fn at the next handover, unless stop is called before.
func (s *chaosServer) onHandOver(fn func()) (stop func() bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return context.AfterFunc(s.leaving, fn)
}

// A chaosUpload verifies what a backend reads of a flow.
type chaosUpload struct {
	flow   *chaosFlow
	offset int
}

func (u *chaosUpload) Write(p []byte) (int, error) {
	if err := u.flow.verify(u.offset, p); err != nil {
		u.flow.backendFault.Store(&err)
		return 0, err
	}
	u.offset += len(p)
	return len(p), nil
}

// readUpload copies the flow's data from r to w.
func (f *chaosFlow) readUpload(w io.Writer, r io.Reader) error {
	n, err := io.Copy(io.MultiWriter(&chaosUpload{flow: f}, w), r)
	if err == nil && int(n) < len(f.data) {
		return fmt.Errorf("upload %w after %d bytes", endTruncated, n)
	}
	return err
}

func (b *chaosBackends) serveTCP(_ *chaosServer, c net.Conn) {
	id := make([]byte, chaosIDLength)
	if _, err := io.ReadFull(c, id); err != nil {
		return
	}
	f := b.run.flowByID(string(id))
	if f == nil {
		return
	}
	f.arrivals.Add(1)
	switch f.mode {
	case modeEcho:
		_ = f.readUpload(c, c)
	case modeDownload:
		_ = f.send(c)
	case modeUpload:
		if f.readUpload(io.Discard, c) == nil {
			_, _ = c.Write(f.data)
		}
	case modeLateUpload:
		_, _ = c.Write(f.data)
		_ = c.(*net.TCPConn).CloseWrite()
		f.uploaded <- f.readUpload(io.Discard, c)
	}
}

func (b *chaosBackends) serveHTTP(s *chaosServer, c net.Conn) {
	for in := bufio.NewReader(c); ; {
		req, err := http.ReadRequest(in)
		if err != nil {
			return
		}
		b.run.sight(req.Header.Get(chaosUserHeader), req.Method+" "+req.RequestURI+" at "+s.name)
		if key := req.Header.Get("Sec-WebSocket-Key"); key != "" {
			fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n\r\n", harness.AcceptOf(key))
			b.serveWebSocket(s, &harness.WSConn{Conn: c, In: in}, req.Header.Get("Kz-Resume"))
			return
		}
		if req.RequestURI == "/health" && b.failsProbes.Load() {
			b.probesFailed.Add(1)
			fmt.Fprint(c, "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
			return
		}
		if req.RequestURI == "/" || req.RequestURI == "/health" { // a gateway finds out whether the server is back
			fmt.Fprint(c, "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
			return
		}
		f := b.run.flowByID(req.URL.Query().Get("flow"))
		if f == nil {
			return
		}
		s.requests.Add(1)
		if err := f.respond(c, req); err != nil || req.Close {
			if errors.Is(err, endTruncated) || errors.Is(err, endUnexpected) {
				f.backendFault.Store(&err)
			}
			return
		}
	}
}

// respond serves the flow's request.
func (f *chaosFlow) respond(c net.Conn, req *http.Request) error {
	if n := f.arrivals.Add(1); f.mode == modeNoLogin || n > 1 && req.Method == http.MethodPost {
		return fmt.Errorf("%w: a POST that was repeated or had no login", endUnexpected)
	}
	if f.mode == modeUpload {
		if err := f.readUpload(io.Discard, req.Body); err != nil {
			return err
		}
		_, err := io.WriteString(c, "HTTP/1.1 204 No Content\r\n\r\n")
		return err
	}
	contentType, framing, body := "application/octet-stream", "Content-Length: "+harness.Itoa(len(f.data)), io.Writer(c)
	if f.mode == modeEvents {
		contentType = "text/event-stream"
	}
	chunked := f.chunked || f.mode == modeEvents
	if chunked {
		framing, body = "Transfer-Encoding: chunked", httputil.NewChunkedWriter(c)
	}
	_, err := fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nFlow: %d\r\nContent-Type: %s\r\n%s\r\n\r\n", f.id, contentType, framing)
	switch {
	case err != nil:
	case f.mode == modeEcho:
		err = f.readUpload(body, req.Body)
	default:
		err = f.send(body)
	}
	if err == nil && chunked {
		_, err = io.WriteString(c, "0\r\n\r\n")
	}
	return err
}

// chaosMessages sends each write as a message of a server.
type chaosMessages struct{ *harness.WSConn }

func (m chaosMessages) Write(p []byte) (int, error) {
	m.Reply(0x80|harness.OpBinary, p)
	return len(p), nil
}

func chaosCloseFrame(code uint16, reason string) []byte {
	return append(binary.BigEndian.AppendUint16(nil, code), reason...)
}

// serveWebSocket serves a flow whose first message is its id. The token of a handover is that id and the bytes taken.
func (b *chaosBackends) serveWebSocket(s *chaosServer, c *harness.WSConn, token string) {
	var (
		turn   sync.Mutex
		upload chaosUpload
		taken  int
		left   bool
	)
	if id, offset, ok := strings.Cut(token, "+"); ok {
		upload.flow = b.run.flowByID(id)
		fmt.Sscan(offset, &upload.offset)
	}
	defer s.onHandOver(func() {
		turn.Lock()
		defer turn.Unlock()
		reason := "#" + harness.Itoa(taken)
		if left = true; upload.flow != nil {
			reason += fmt.Sprintf(" %d+%d", upload.flow.id, upload.offset)
		}
		c.Reply(0x80|harness.OpClose, chaosCloseFrame(1012, reason))
	})()
	take := func(op byte, p []byte) (more bool) {
		turn.Lock()
		defer turn.Unlock()
		switch {
		case left:
			return op != harness.OpClose
		case op == harness.OpClose:
			c.Reply(0x80|harness.OpClose, p)
			return false
		case op == harness.OpPing:
			c.Reply(0x80|harness.OpPong, p)
			return true
		case upload.flow == nil:
			if upload.flow = b.run.flowByID(string(p)); upload.flow == nil {
				return false
			}
			upload.flow.arrivals.Add(1)
		default:
			if _, err := upload.Write(p); err != nil {
				return false
			}
		}
		taken++
		c.Reply(0x80|harness.OpBinary, p)
		if f := upload.flow; f.mode == modeDownload {
			if f.send(chaosMessages{c}) != nil {
				return false
			}
			left = true
			c.Reply(0x80|harness.OpClose, chaosCloseFrame(1000, ""))
			_ = c.Conn.(*net.TCPConn).CloseWrite()
		}
		return true
	}
	for messages := (chaosMessageReader{conn: c}); ; {
		if op, p, err := messages.next(); err != nil || !take(op, p) {
			return
		}
	}
}

// serveLine is an HTTP proxy to the meeting places.
func (b *chaosBackends) serveLine(near net.Conn, meetingPlaces []string) {
	in := bufio.NewReader(near)
	req, err := http.ReadRequest(in)
	if err != nil || !slices.Contains(meetingPlaces, req.Host) {
		return
	}
	far, err := harness.Plain(req.Host)
	if err != nil {
		fmt.Fprint(near, "HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n")
		return
	}
	defer far.Close()
	fmt.Fprint(near, "HTTP/1.1 200 OK\r\n\r\n")
	born := b.silenced.Load()
	var both sync.WaitGroup
	carry := func(to net.Conn, from io.Reader) {
		for buf := make([]byte, 32<<10); ; {
			n, err := from.Read(buf)
			if b.silenced.Load() != born {
				if err != nil {
					return
				}
				continue
			}
			if _, failed := to.Write(buf[:n]); failed != nil || err != nil {
				to.Close()
				return
			}
		}
	}
	both.Go(func() { carry(far, in) })
	carry(near, far)
	both.Wait()
}

package gateway

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/wsproto"
)

// A churnBackend does what a path or a message asks for, which includes failing.
type churnBackend struct {
	addr string
	busy atomic.Int64 // requests and WebSockets under way
}

// churnDelay is how long a slow churnBackend takes. Impatient clients leave meanwhile.
const churnDelay = 30 * time.Millisecond

// churnStall outlasts kz:response.timeout and every client. It has to end, because pacing keeps some abandoned handshakes
// open for 30 s or until their response.
const churnStall = 4 * time.Second

// churnPayload is passed on in several chunks.
var churnPayload = make([]byte, 100<<10)

func newChurnBackend(t *testing.T) *churnBackend {
	b := new(churnBackend)
	s := freeport.NewServer(t, b)
	t.Cleanup(s.Close)
	b.addr = s.Listener.Addr().String()
	return b
}

func (b *churnBackend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b.busy.Add(1)
	defer b.busy.Add(-1)
	switch r.URL.Path {
	case "/slow":
		time.Sleep(churnDelay)
	case "/stall":
		select {
		case <-r.Context().Done():
			return
		case <-time.After(churnStall):
		}
	case "/drop":
		panic(http.ErrAbortHandler)
	case "/reject":
		w.WriteHeader(http.StatusForbidden)
		return
	}
	switch {
	case r.Header.Get("Upgrade") != "":
		serveChurnWebSocket(w, r)
	case r.URL.Path == "/stream":
		w.Header().Set("Content-Type", "text/event-stream")
		for i := 0; i < 10 && r.Context().Err() == nil; i++ {
			_, _ = io.WriteString(w, "data: event\n\n")
			_ = http.NewResponseController(w).Flush()
			time.Sleep(churnDelay)
		}
	}
}

func serveChurnWebSocket(w http.ResponseWriter, r *http.Request) {
	c, rw, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer c.Close()
	fmt.Fprintf(c, "HTTP/1.1 101 X\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: %s\r\n\r\n",
		wsproto.AppendAccept(nil, []byte(r.Header.Get("Sec-WebSocket-Key"))))
	isClosing := false
	for {
		f, err := readChurnFrame(rw)
		if err != nil || isClosing && f.Header.OpCode == ws.OpClose {
			return
		}
		f = ws.UnmaskFrameInPlace(f)
		switch text := string(f.Payload); {
		case isClosing:
		case f.Header.OpCode == ws.OpClose:
			_ = ws.WriteFrame(c, f)
			return
		case text == "drop":
			return
		case text == "flood":
			for range 8 {
				_ = ws.WriteFrame(c, ws.NewBinaryFrame(churnPayload))
			}
		case text == "half":
			_, _ = c.Write(append(wsproto.AppendHeader(nil, wsproto.OpBinary, true, false, 2*int64(len(churnPayload))), churnPayload...))
			return
		case text == "restart":
			isClosing = true
			_, _ = c.Write(wsproto.AppendClose(nil, wsproto.CodeGoingAway, nil))
		case text == "close":
			isClosing = true
			_, _ = c.Write(wsproto.AppendClose(nil, wsproto.CodeNormal, nil))
		default:
			_ = ws.WriteFrame(c, f)
		}
	}
}

// churn has 14 clients come and go at addr until ctx ends. Each follows a random sequence of its own.
func churn(ctx context.Context, addr string, seed uint64) {
	var clients sync.WaitGroup
	for i := range uint64(14) {
		c := &churnClient{addr: addr, rand: rand.New(rand.NewPCG(seed, i))}
		clients.Go(func() {
			for ctx.Err() == nil {
				pick(c.rand, c.request, c.stream, c.webSocket, c.resumableWebSocket, c.resumableWebSocket)()
				c.leave()
				time.Sleep(c.upTo(churnDelay))
			}
		})
	}
	clients.Wait()
}

func pick[T any](r *rand.Rand, list ...T) T { return list[r.IntN(len(list))] }

// A churnClient has one connection at a time. It ignores errors, since it provokes them.
type churnClient struct {
	addr string
	rand *rand.Rand
	conn *net.TCPConn // nil between two connections
	in   *bufio.Reader
}

func (c *churnClient) upTo(d time.Duration) time.Duration {
	return time.Duration(c.rand.Int64N(int64(d)))
}

// leave closes or resets the connection.
func (c *churnClient) leave() {
	if c.conn != nil {
		_ = c.conn.SetLinger(pick(c.rand, 0, -1))
		c.conn.Close()
		c.conn = nil
	}
}

// get sends a request on a new connection. It returns nil if the client has run out of patience.
func (c *churnClient) get(target string, lines ...string) *http.Response {
	c.leave()
	conn, err := net.Dial("tcp", c.addr)
	if err != nil {
		return nil
	}
	c.conn, c.in = conn.(*net.TCPConn), bufio.NewReader(conn)
	_ = conn.SetDeadline(time.Now().Add(c.upTo(pick(c.rand, time.Millisecond, churnDelay, 10*churnDelay, 40*churnDelay))))
	fmt.Fprintf(conn, "GET %s HTTP/1.1\r\n%s\r\n\r\n", target, strings.Join(with(lines, "Host: "+c.addr), "\r\n"))
	r, err := http.ReadResponse(c.in, nil)
	if err != nil {
		return nil
	}
	_ = conn.SetDeadline(time.Now().Add(c.upTo(5 * churnDelay)))
	return r
}

func (c *churnClient) path() string {
	return pick(c.rand, "/", "/", "/", "/", "/", "/", "/slow", "/slow", "/slow", "/reject", "/drop", "/stall")
}

func (c *churnClient) request() { c.get(c.path()) }

func (c *churnClient) stream() {
	r := c.get("/stream", "Kz-Session: stream")
	if r == nil {
		return
	}
	var id, secret string
	_, _ = fmt.Sscan(r.Header.Get("Kz-Session"), &id, &secret)
	for offset := int64(0); r != nil && id != ""; {
		n, err := io.Copy(io.Discard, r.Body)
		if err == nil || c.rand.IntN(4) == 0 {
			return
		}
		offset += n
		r = c.get("/stream?.kresume="+id, "Kz-Session: "+secret+" "+pick(c.rand, fmt.Sprint(offset), fmt.Sprint(offset), "cancel"))
	}
}

func (c *churnClient) handshake(path string, lines ...string) bool {
	r := c.get(path, with(upgradeHeaders, lines...)...)
	return r != nil && r.StatusCode == http.StatusSwitchingProtocols
}

func (c *churnClient) send(text string) {
	_, _ = c.conn.Write(wsproto.AppendMaskedFrame(nil, wsproto.OpText, []byte(text), [4]byte{}))
}

func readChurnFrame(r io.Reader) (f ws.Frame, err error) {
	if f.Header, err = ws.ReadHeader(r); err == nil {
		f.Payload, err = io.ReadAll(io.LimitReader(r, f.Header.Length))
	}
	return f, err
}

func (c *churnClient) receive() string {
	f, _ := readChurnFrame(c.in)
	return string(f.Payload)
}

// talk sends a few messages, and reads some of the replies.
func (c *churnClient) talk() {
	for range c.rand.IntN(4) {
		c.send(pick(c.rand, "echo", "echo", "echo", string(churnPayload), "flood", "half", "drop", "restart", "close"))
		if c.rand.IntN(2) == 0 {
			c.receive()
		}
	}
	if c.rand.IntN(8) == 0 {
		_, _ = c.conn.Write(append(wsproto.AppendMaskedHeader(nil, wsproto.OpBinary, true, false, 2*int64(len(churnPayload)), [4]byte{}), churnPayload...))
	}
}

// sayGoodbye may send a Close frame, and may wait for the answer.
func (c *churnClient) sayGoodbye() {
	if c.rand.IntN(2) == 0 {
		_, _ = c.conn.Write(wsproto.AppendMaskedClose(nil, wsproto.CodeNormal, nil, [4]byte{}))
	}
	if c.rand.IntN(2) == 0 {
		_, _ = io.Copy(io.Discard, c.in)
	}
}

func (c *churnClient) webSocket() {
	if c.handshake(c.path()) {
		c.talk()
		c.sayGoodbye()
	}
}

func (c *churnClient) resumableWebSocket() {
	const token, mark = "churnchurnchurnchurn", "\uf0ff"
	path := c.path()
	if !c.handshake(path, "Kz-Session: "+token) {
		return
	}
	var greeting, secret, id string
	if _, err := fmt.Sscan(c.receive(), &greeting, &secret, &id); err != nil || greeting != mark+"S"+token {
		return
	}
	if c.rand.IntN(4) > 0 {
		c.send(mark + "A" + secret + " 0")
	}
	c.talk()
	for attempt := 1; c.rand.IntN(2) == 0; attempt++ {
		c.leave()
		time.Sleep(c.upTo(churnDelay))
		if !c.handshake(path, "Kz-Session: "+token+"."+id) {
			return
		}
		c.receive()
		c.send(fmt.Sprintf("%sC%s %d 0", mark, secret, attempt))
		c.receive()
		c.talk()
	}
	if c.rand.IntN(8) > 0 { // the others keep their slots for the grace period
		c.send(mark + "E" + secret + " 1000 ")
	}
	c.sayGoodbye()
}

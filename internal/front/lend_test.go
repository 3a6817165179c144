package front

import (
	"io"
	"net"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/session"
)

// A pieces is a net.Conn that is read in the given pieces.
type pieces struct {
	net.Conn
	list [][]byte
}

func (c *pieces) Read(p []byte) (int, error) {
	if len(c.list) == 0 {
		return 0, io.EOF
	}
	n := copy(p, c.list[0])
	if c.list[0] = c.list[0][n:]; len(c.list[0]) == 0 {
		c.list = c.list[1:]
	}
	return n, nil
}

func (*pieces) Close() error { return nil }

// lend is a connection at net/http whose client sends the pieces, of which the first has the head of a
// request. What goes back to a loop is appended to back.
func lend(t *testing.T, back *string, pieceList ...string) *LentConn {
	t.Helper()
	p := &Port{TakeBack: func(c net.Conn, received []byte) {
		*back += string(received)
		for _, piece := range c.(*pieces).list {
			*back += string(piece)
		}
	}}
	var r http1.Request
	n, err := r.Parse([]byte(pieceList[0]), http1.Limits{})
	if n == 0 || err != nil {
		t.Fatal(n, err)
	}
	c := new(pieces)
	for _, piece := range pieceList[1:] {
		c.list = append(c.list, []byte(piece))
	}
	return newLentConn(c, p, new(Route), &r, []byte(pieceList[0]), n)
}

// net/http gets one request as it is. What follows goes back, however it is cut.
func TestLentConn(t *testing.T) {
	const next = "GET /next HTTP/1.1\r\nHost: h\r\n\r\n"
	for _, request := range []struct{ head, content string }{
		{"GET / HTTP/1.1\r\nHost: h\r\n\r\n", ""},
		{"POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n", "3\r\nabc\r\n0\r\n\r\n"},
		{"POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\n\r\n", "\r\n\r\nx"},
	} {
		in, size := request.head+request.content+next, len(request.head+request.content)
		for cut := len(request.head); cut <= len(in); cut++ {
			for _, room := range []int{1, 4, 4096} {
				back := ""
				c := lend(t, &back, in[:cut], in[cut:])
				var passed []byte
				buf := make([]byte, room)
				for len(passed) < size {
					n, err := c.Read(buf)
					if err != nil {
						t.Fatal(err)
					}
					passed = append(passed, buf[:n]...)
				}
				c.Read(buf[:1]) // as net/http does until it has answered
				c.Answered()
				if n, err := c.Read(buf); n > 0 || err != io.EOF {
					t.Fatalf("behind the request: %d, %v", n, err)
				}
				if c.Close(); string(passed) != in[:size] || back != next {
					t.Fatalf("cut at %d, reads of %d: %q passes, %q goes back", cut, room, passed, back)
				}
			}
		}
	}
}

// Content that net/http has given up reading is no request.
func TestLentConnUnreadContent(t *testing.T) {
	back := ""
	c := lend(t, &back, "POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n", "GET / HTTP/1.1\r\nHost: h\r\n\r\n")
	if n, err := c.Read(make([]byte, 1000)); n == 0 || err != nil {
		t.Fatal(n, err)
	}
	c.Answered()
	if n, err := c.Read(make([]byte, 1000)); n > 0 || err != io.EOF {
		t.Errorf("%d bytes of the content passed for a request, %v", n, err)
	}
	if c.Close(); back != "" {
		t.Errorf("%q went back to a loop", back)
	}
}

// net/http wants a Host line, even beside an authority in the target, and no empty line before.
func TestLentConnHost(t *testing.T) {
	back := ""
	c := lend(t, &back, "\r\nGET http://h/ HTTP/1.1\r\nX-A: b\r\n\r\nGET")
	got := make([]byte, 100)
	n, err := c.Read(got)
	if want := "GET http://h/ HTTP/1.1\r\nHost: h\r\nX-A: b\r\n\r\n"; err != nil || string(got[:n]) != want {
		t.Errorf("got %q, %v, want %q", got[:n], err, want)
	}
	c.Answered()
	c.Read(got)
	if c.Close(); back != "GET" {
		t.Errorf("%q goes back, want the rest", back)
	}
}

func TestLentConnTunnel(t *testing.T) {
	const head = "GET / HTTP/1.1\r\nHost: h\r\nUpgrade: x\r\nConnection: upgrade\r\n\r\n"
	c := lend(t, nil, head+"\x00\x01\x02", "\x00rest")
	got := make([]byte, 100)
	if n, err := c.Read(got); err != nil || string(got[:n]) != head {
		t.Fatalf("got %q, %v, want the head", got[:n], err)
	}
	c.Tunnel()
	if got, _ := io.ReadAll(c); string(got) != "\x00\x01\x02\x00rest" {
		t.Fatalf("got %q", got)
	}
}

// What net/http is to answer waits for the answers before it.
func TestHandOverBehindAnswers(t *testing.T) {
	w, _ := newTestWorker()
	var handed *LentConn
	p := &Port{Lend: func(c *LentConn) { handed = c }}
	p.Routes.Store(&Routes{Router: oneRoute{&Route{Route: session.Route{Path: "/"}, HTTP: true, Origins: new(origin.Policy)}}})
	const request = "GET /page HTTP/1.1\r\nHost: localhost:8001\r\n\r\n"
	own, peer := net.Pipe()
	defer own.Close()
	defer peer.Close()
	c := &tape{pending: 10, socket: own}
	c.handler = w.Open(c, p)
	c.data([]byte(request + "GET"))
	for range 3 {
		if handed != nil || c.aborted || !c.paused || c.timeout <= 0 {
			t.Fatalf("handed %v, aborted %v, paused %v, looked at again in %v; want it to wait", handed, c.aborted, c.paused, c.timeout)
		}
		c.timeout = 0
		c.handler.Timeout()
	}
	c.pending = 0
	c.handler.Timeout()
	if handed == nil {
		t.Fatal("not handed over")
	}
	got := make([]byte, 100)
	if n, err := handed.Read(got); err != nil || string(got[:n]) != request {
		t.Errorf("net/http reads %q, %v, want the request", got[:n], err)
	}
	if string(handed.in) != "GET" {
		t.Errorf("%q is left, want all that was sent", handed.in)
	}
}

// What a client could not say the usual way, net/http is told. The method in the query counts for those that prove
// where they come from.
func TestMethodOfLentRequest(t *testing.T) {
	for lines, want := range map[string]string{"": "GET /x", "X-Origin: http://localhost:8001\r\nOrigin: http://localhost:8001\r\n": "DELETE /x"} {
		w, _ := newTestWorker()
		var handed *LentConn
		p := &Port{Lend: func(c *LentConn) { handed = c }}
		p.Routes.Store(&Routes{Router: oneRoute{&Route{Route: session.Route{Path: "/"}, HTTP: true, Origins: &origin.Policy{Accept: "http://localhost:8001"}}}})
		own, peer := net.Pipe()
		defer own.Close()
		defer peer.Close()
		c := &tape{socket: own}
		c.handler = w.Open(c, p)
		c.data([]byte("GET /x?.km=D HTTP/1.1\r\nHost: localhost:8001\r\n" + lines + "\r\n"))
		if handed == nil || handed.Method+" "+handed.Path != want {
			t.Errorf("%q: got %+v, want %s", lines, handed, want)
		}
	}
}

// A client that does not read its answers gets no more of them until it does.
func TestAnswersWaitForTheirReader(t *testing.T) {
	w, _ := newTestWorker()
	c := connect(w, &Route{Route: session.Route{Path: "/echo", Service: new(echoService)}, Origins: &origin.Policy{Accept: "http://localhost:8001"}})
	const request = "POST /echo/;api/get-cookies HTTP/1.1\r\nHost: localhost:8001\r\nContent-Length: 0\r\n\r\n"
	answers := func() int { return strings.Count(string(c.take()), "HTTP/1.1 200 OK") }
	c.over = true
	c.data([]byte(strings.Repeat(request, 3) + request[:20]))
	if n := answers(); n != 1 || !c.paused || c.timeout != 0 {
		t.Fatalf("%d answers, paused %v, timeout %v, want 1 and to wait", n, c.paused, c.timeout)
	}
	c.over = false
	c.handler.Drained()
	if n := answers(); n != 2 || c.paused {
		t.Fatalf("%d answers, paused %v, want the 2 others", n, c.paused)
	}
	c.data([]byte(request[20:]))
	if n := answers(); n != 1 {
		t.Errorf("%d answers to the request that came in two parts", n)
	}
	c.handler.Drained()
	c.over = true
	c.data([]byte(request))
	c.over, c.timeout = false, 0
	c.handler.Drained()
	if n := answers(); n != 1 || c.paused || c.timeout <= 0 {
		t.Errorf("%d answers, paused %v, timeout %v, want 1 and an idle connection", n, c.paused, c.timeout)
	}
}

package gateway

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// httpProxyAt is an http.proxy service; rest follows its type.
func httpProxyAt(name, accept, connect, rest string) string {
	return "<service><name>" + name + "</name><accept>" + accept + "</accept><connect>" + connect + "</connect><type>http.proxy</type>" + rest + "</service>"
}

// dialRaw opens a TCP connection that lasts until the test ends.
func dialRaw(t *testing.T, at string) (*net.TCPConn, *bufio.Reader) {
	t.Helper()
	c, err := net.DialTimeout("tcp", at, patience)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(patience))
	return c.(*net.TCPConn), bufio.NewReader(c)
}

// rawBackEnd has serve handle each request, whose head has been read, and returns the backend's URL. It answers the
// health checks that reach it in a slow run by itself.
func rawBackEnd(t *testing.T, serve func(c *net.TCPConn, in *bufio.Reader, r *http.Request)) string {
	t.Helper()
	l, err := net.Listen("tcp", freeport.At(t, "127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	handle(t, l, func(c net.Conn) {
		in := bufio.NewReader(c)
		switch r, err := http.ReadRequest(in); {
		case err != nil:
		case r.UserAgent() == "kzfast" && r.Header.Get("Accept") == "*/*":
			io.WriteString(c, "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
		default:
			serve(c.(*net.TCPConn), in, r)
		}
	})
	return "http://" + l.Addr().String() + "/"
}

// For every status that the gateway generates, a request whose body is itself a request, followed by a second request, gives
// two right responses or one and a closed connection.
func TestRequestBodyIsNeverARequest(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.170")
	back := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/smuggled":
			t.Errorf("the back end got the body as a request")
		case "/hang":
			io.Copy(io.Discard, r.Body)
			<-r.Context().Done()
		}
		fmt.Fprint(w, r.URL.Path, " ", r.Header.Get("Via"))
	}))
	t.Cleanup(back.Close)
	s, at, dead := newStage(t), freeport.At(t, ip), freeport.At(t, ip)
	site, valid := "http://"+at, "<authorization-constraint><require-valid-user/></authorization-constraint>"
	start(t, strings.TrimSuffix(s.realm("Basic", ""), "</security>")+realmOfServer("away", "Basic", "kz:http", "<url>http://"+dead+"</url>")+"</security>"+
		httpProxyAt("open", site+"/open/", back.URL+"/", "")+
		httpProxyAt("guarded", site+"/guarded/", back.URL+"/", protected)+
		httpProxyAt("away", site+"/away/", back.URL+"/", "<realm-name>away</realm-name>"+valid)+
		httpProxyAt("cors", site+"/cors/", back.URL+"/", "<cross-site-constraint><allow-origin>http://friend.example:80</allow-origin></cross-site-constraint>")+
		httpProxyAt("dead", site+"/dead/", "http://"+dead+"/", "")+
		httpProxyAt("slow", site+"/slow/", back.URL+"/", "<properties><kz:response.timeout>200ms</kz:response.timeout></properties>")+
		strings.Replace(s.directory(site+"/files/", "", ""), "</properties>", "<kz:range>on</kz:range></properties>", 1)+
		strings.Replace(s.directory(site+"/private/", "", protected), ">pages<", ">private<", 1)+
		"<service><name>moved</name><accept>"+site+"/moved/</accept><type>http.redirect</type><properties><location>http://other.example/</location><status-code>307</status-code></properties></service>"+
		"<service><name>balancer</name><accept>ws://"+at+"/balanced</accept><type>balancer</type></service>"+
		"<service><name>echo</name><accept>ws://"+at+"/echo</accept><balance>ws://"+at+"/balanced</balance><type>echo</type></service>")
	_, via, _ := strings.Cut(body(t, get(t, at, "/open/", at)), " ")
	handshake, basic := strings.Join(upgradeHeaders, "\r\n")+"\r\n", "Authorization: Basic "
	for _, c := range []struct {
		status        int
		line, headers string
	}{
		{200, "OPTIONS /cors/x", "Origin: http://friend.example\r\nAccess-Control-Request-Method: POST\r\n"},
		{200, "GET /files/page.html", ""},
		{204, "OPTIONS *", ""},
		{301, "GET /open", ""},
		{302, "POST /balanced/;e/cb", "X-WebSocket-Version: wseb-1.0\r\n"},
		{304, "GET /files/page.html", "If-None-Match: *\r\n"},
		{307, "POST /moved/x", ""},
		{308, "POST /open", ""},
		{400, "GET /echo", handshake},
		{400, "POST /open/x", "Content-Length: 1, 2\r\n"},
		{401, "POST /guarded/x", ""},
		{401, "POST /guarded/x", "Expect: 100-continue\r\n"},
		{401, "GET /guarded/x", handshake},
		{401, "POST /private/page.html", ""},
		{401, "POST /guarded/x", basic + token("ann") + "\r\n"},
		{403, "POST /cors/x", "Origin: http://stranger.example\r\n"},
		{404, "POST /nothing", ""},
		{404, "GET /nothing", handshake},
		{404, "GET /files/missing", ""},
		{404, "POST /echo/;e/ub/0123456789abcdef0123456789abcdef", ""},
		{405, "POST /files/page.html", ""},
		{405, "CONNECT /open/x", ""},
		{413, "POST /echo/;e/cb", "X-WebSocket-Version: wseb-1.0\r\n"},
		{416, "GET /files/page.html", "Range: bytes=100-\r\n"},
		{426, "POST /echo", ""},
		{431, "POST /open/x", "X-Long: " + strings.Repeat("x", 100_000) + "\r\n"},
		{501, "BREW /files/page.html", ""},
		{502, "POST /dead/x", ""},
		{503, "POST /away/x", basic + token("joe") + "\r\n"},
		{504, "POST /slow/hang", ""},
		{505, "POST /open/x HTTP/3.0\r\nX-Rest:", ""},
		{508, "POST /open/x", "Via: " + via + "\r\n"},
	} {
		smuggled := "GET /open/smuggled HTTP/1.1\r\nHost: " + at + "\r\n\r\n"
		if c.status == 413 {
			smuggled = strings.Repeat(smuggled, 100)
		}
		for framing, rest := range map[string]string{
			"length":  fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(smuggled), smuggled),
			"chunked": fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(smuggled), smuggled),
		} {
			for _, pause := range []time.Duration{0, 50 * time.Millisecond} { // the body comes with the head, or behind the response
				t.Run(fmt.Sprint(c.status, " ", c.line, " ", framing, " ", pause), func(t *testing.T) {
					t.Parallel()
					conn, in := dialRaw(t, at)
					text := c.line + " HTTP/1.1\r\nHost: " + at + "\r\n" + c.headers + rest + "GET /open/second HTTP/1.1\r\nHost: " + at + "\r\n\r\n"
					if head := strings.Index(text, "\r\n\r\n") + 4; pause > 0 {
						io.WriteString(conn, text[:head])
						time.Sleep(pause)
						text = text[head:]
					}
					io.WriteString(conn, text)
					first, err := http.ReadResponse(in, nil)
					if err != nil {
						t.Fatal(err)
					}
					if body(t, first); first.StatusCode != c.status {
						t.Errorf("status %s, want %d", first.Status, c.status)
					}
					if _, err := in.Peek(1); errors.Is(err, os.ErrDeadlineExceeded) {
						t.Fatal("no second response, and the connection stays open")
					} else if err != nil {
						return
					}
					second, err := http.ReadResponse(in, nil)
					if err != nil {
						t.Fatal(err)
					}
					if text := body(t, second); !strings.HasPrefix(text, "/second ") {
						t.Errorf("the second response is %s %q", second.Status, text)
					}
				})
			}
		}
	}
}

// A proxy in front must learn that it cannot reuse the connection.
func TestResponseBeforeTheBodySaysClose(t *testing.T) {
	t.Parallel()
	s, at := newStage(t), freeport.At(t, freeport.Loopback("127.0.0.170"))
	start(t, s.realm("Basic", "")+s.directory("http://"+at+"/", "", protected))
	if r := ask(t, at, "POST", "/", at, "Content-Length: 10"); r.StatusCode != 401 || !r.Close {
		t.Errorf("with a body: %s, close %v", r.Status, r.Close)
	}
	if r := get(t, at, "/", at); r.StatusCode != 401 || r.Close {
		t.Errorf("without a body: %s, close %v", r.Status, r.Close)
	}
}

// A backend that responds with 200 before the request body has ended gets the rest of the body.
func TestFullDuplex(t *testing.T) {
	t.Parallel()
	const size = 3 << 20
	for name, c := range map[string]struct {
		before, after string // the response, around the rest of the request body
		halfClose     bool
		reusable      bool
	}{
		"complete response":  {before: "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok", reusable: true},
		"streaming response": {before: "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n", after: "0\r\n\r\n", reusable: true},
		"half-closed":        {before: "HTTP/1.1 200 OK\r\n\r\nok", halfClose: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			received := make(chan int64, 1)
			back := rawBackEnd(t, func(conn *net.TCPConn, _ *bufio.Reader, r *http.Request) {
				if r.Method == "GET" {
					io.WriteString(conn, "HTTP/1.1 204 No Content\r\n\r\n")
					return
				}
				if io.WriteString(conn, c.before); c.halfClose {
					conn.CloseWrite()
				}
				n, _ := io.Copy(io.Discard, r.Body)
				io.WriteString(conn, c.after)
				received <- n
			})
			at := freeport.At(t, freeport.Loopback("127.0.0.171"))
			start(t, httpProxyAt("proxy", "http://"+at+"/", back, ""))
			conn, in := dialRaw(t, at)
			fmt.Fprintf(conn, "POST / HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\nx", at, size)
			r, err := http.ReadResponse(in, nil)
			if err != nil || r.Close == c.reusable {
				t.Fatalf("got %+v, %v", r, err)
			}
			if c.after == "" && body(t, r) != "ok" {
				t.Error("the response is not complete before the request is")
			}
			if _, err := conn.Write(make([]byte, size-1)); err != nil {
				t.Fatal(err)
			}
			if n := <-received; n != size {
				t.Errorf(integrity.Marker+"the back end got %d bytes of %d", n, size)
			}
			if body(t, r); c.reusable {
				fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: %s\r\n\r\n", at)
				if r, err := http.ReadResponse(in, nil); err != nil || r.StatusCode != 204 {
					t.Errorf("the next request: %+v, %v", r, err)
				}
			}
		})
	}
}

// A client may half-close behind its request, also after a slow upload and while a login server is asked.
func TestHalfCloseBehindARequest(t *testing.T) {
	t.Parallel()
	back := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body)
		time.Sleep(400 * time.Millisecond)
		w.Write(text)
	}))
	t.Cleanup(back.Close)
	at := freeport.At(t, freeport.Loopback("127.0.0.171"))
	start(t, "<security>"+realmOfServer("slow", "Basic", "kz:http", "<url>"+back.URL+"</url>")+"</security>"+
		httpProxyAt("open", "http://"+at+"/open/", back.URL+"/", "")+
		httpProxyAt("guarded", "http://"+at+"/guarded/", back.URL+"/", "<realm-name>slow</realm-name><authorization-constraint><require-valid-user/></authorization-constraint>"))
	for path, pause := range map[string]time.Duration{"/open/": 500 * time.Millisecond, "/guarded/": 0} {
		conn, in := dialRaw(t, at)
		fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: %s\r\nAuthorization: Basic %s\r\nContent-Length: 4\r\n\r\nab", path, at, token("joe"))
		time.Sleep(pause)
		io.WriteString(conn, "cd")
		conn.CloseWrite()
		if text, err := io.ReadAll(in); err != nil || !strings.HasSuffix(string(text), "\r\n\r\nabcd") {
			t.Errorf("%s: %q, %v", path, text, err)
		}
	}
}

// Either side of an upgraded connection may half-close, and still gets what the other side sends.
func TestHalfCloseBehindAnUpgrade(t *testing.T) {
	t.Parallel()
	heard := make(chan string, 1)
	back := rawBackEnd(t, func(c *net.TCPConn, in *bufio.Reader, r *http.Request) {
		io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\nfirst ")
		if r.URL.Path == "/server" {
			c.CloseWrite()
		}
		text, _ := io.ReadAll(in)
		io.WriteString(c, "last")
		heard <- string(text)
	})
	at := freeport.At(t, freeport.Loopback("127.0.0.171"))
	g := start(t, httpProxyAt("proxy", "http://"+at+"/", back, ""))
	for side, want := range map[string]string{"server": "first ", "client": "first last"} {
		conn, in := dialRaw(t, at)
		fmt.Fprintf(conn, "GET /%s HTTP/1.1\r\nHost: %s\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n", side, at)
		if r, err := http.ReadResponse(in, nil); err != nil || r.StatusCode != 101 {
			t.Fatalf("got %+v, %v", r, err)
		}
		send := func() { io.WriteString(conn, "input"); conn.CloseWrite() }
		if side == "client" {
			send()
		}
		got, err := io.ReadAll(in)
		if side == "server" {
			send()
		}
		if input := <-heard; string(got) != want || err != nil || input != "input" {
			t.Errorf("the %s half-closes: the client got %q, %v, the back end %q", side, got, err, input)
		}
	}
	eventually(t, "the sessions to end", func() bool { return g.Sessions() == 0 })
}

// The client's bytes make the closed socket of the backend respond with a reset, while the gateway has yet to read from it.
func TestLastBytesBehindAnUpgradeReachAClientThatKeepsSending(t *testing.T) {
	t.Parallel()
	const size = 400_000 // more than the gateway queues, and less than its kernel takes
	closed := make(chan struct{})
	back := rawBackEnd(t, func(c *net.TCPConn, _ *bufio.Reader, _ *http.Request) {
		io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n")
		c.Write(make([]byte, size))
		c.SetLinger(int(patience / time.Second)) // Close returns when all is acknowledged
		c.Close()
		close(closed)
	})
	at := freeport.At(t, freeport.Loopback("127.0.0.171"))
	g := start(t, httpProxyAt("proxy", "http://"+at+"/", back, ""))
	conn, in := dialRaw(t, at)
	conn.SetReadBuffer(16 << 10)
	fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: %s\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n", at)
	if r, err := http.ReadResponse(in, nil); err != nil || r.StatusCode != 101 {
		t.Fatalf("got %+v, %v", r, err)
	}
	select {
	case <-closed:
	case <-time.After(patience / 2):
		t.Skip("the socket buffers of this system do not hold the stream: raise net.core.rmem_max to 1 MiB")
	}
	got, piece := 0, make([]byte, 8<<10)
	var end error
	for ; end == nil; time.Sleep(time.Millisecond) {
		var n int
		io.WriteString(conn, "a")
		n, end = in.Read(piece)
		got += n
	}
	if got != size {
		t.Errorf("%sthe client got %d of %d bytes: %v", integrity.MarkRead(end), got, size, end)
	}
	eventually(t, "the session to end", func() bool {
		io.WriteString(conn, "a") // only a failed write tells a closed backend from a half-closed one
		return g.Sessions() == 0
	})
}

// A backend that refuses an upload and closes without reading it resets its connection. The client still gets its status.
func TestEarlyResponseOfAClosingBackEnd(t *testing.T) {
	t.Parallel()
	back := rawBackEnd(t, func(c *net.TCPConn, in *bufio.Reader, _ *http.Request) {
		in.Peek(1)
		io.WriteString(c, "HTTP/1.1 413 Content Too Large\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
	})
	at := freeport.At(t, freeport.Loopback("127.0.0.171"))
	start(t, httpProxyAt("proxy", "http://"+at+"/", back, ""))
	for i := range 20 {
		conn, in := dialRaw(t, at)
		fmt.Fprintf(conn, "POST / HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n", at, 2<<20)
		conn.Write(make([]byte, 2<<20))
		if r, err := http.ReadResponse(in, nil); err != nil || r.StatusCode != 413 {
			t.Fatalf("upload %d: %+v, %v", i, r, err)
		}
	}
}

func TestLastBytesBehindAnUpgradeReachABackendThatKeepsSending(t *testing.T) {
	t.Parallel()
	closed, received := make(chan struct{}), make(chan int, 1)
	back := rawBackEnd(t, func(c *net.TCPConn, in *bufio.Reader, _ *http.Request) {
		io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n")
		c.SetReadBuffer(16 << 10)
		select {
		case <-closed:
		case <-t.Context().Done():
		}
		got, piece := 0, make([]byte, 8<<10)
		for err := error(nil); err == nil; time.Sleep(time.Millisecond) {
			var n int
			if got < 80_000 { // the gateway's writes fail while it still has bytes to read
				io.WriteString(c, "a")
			}
			n, err = in.Read(piece)
			got += n
		}
		received <- got
	})
	at := freeport.At(t, freeport.Loopback("127.0.0.171"))
	start(t, httpProxyAt("proxy", "http://"+at+"/", back, ""))
	conn, in := dialRaw(t, at)
	fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: %s\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n", at)
	if r, err := http.ReadResponse(in, nil); err != nil || r.StatusCode != 101 {
		t.Fatalf("got %+v, %v", r, err)
	}
	const size = 400_000 // more than the gateway queues, and less than its kernel takes
	go func() {
		conn.Write(make([]byte, size))
		conn.SetLinger(int(patience / time.Second)) // Close returns when all is acknowledged
		conn.Close()
		close(closed)
	}()
	select {
	case <-closed:
	case <-time.After(patience / 2):
		t.Skip("the socket buffers of this system do not hold the stream: raise net.core.rmem_max to 1 MiB")
	}
	if got := <-received; got != size {
		t.Errorf(integrity.Marker+"the backend got %d of %d bytes", got, size)
	}
}

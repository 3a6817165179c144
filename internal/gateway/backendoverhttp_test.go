package gateway

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// TestProxyOverHTTP: the body of a request goes to the back end, and what that says comes back while
// it says it. The bytes are those of KAAZING Gateway, whose connections stay open as well.
func TestProxyOverHTTP(t *testing.T) {
	ip := freeport.Loopback("127.0.0.65")
	public, stream := freeport.At(t, ip), freeport.At(t, ip)
	l, err := net.Listen("tcp", stream)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() { // answers each line, and ends with the word bye
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				for lines := bufio.NewScanner(c); lines.Scan() && lines.Text() != "bye"; {
					fmt.Fprintf(c, "<%s>", lines.Text())
				}
			}()
		}
	}()
	asked := make(chan string, 10)
	web := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		asked <- fmt.Sprintf("%s %s %s%s by %s", r.Method, r.URL, b, r.Header.Get("X-Mine"), r.UserAgent())
		w.Header().Set("Content-Type", "text/x")
		w.WriteHeader(http.StatusTeapot)
		fmt.Fprint(w, "short and stout")
	}))
	defer web.Close()
	door := freeport.NewServer(t, http.RedirectHandler(web.URL+"/back", http.StatusFound))
	defer door.Close()
	const once = `<type>proxy</type><connect-options><http.maximum.redirects>1</http.maximum.redirects></connect-options></service>`
	start(t, `<service><name>stream</name><accept>http://`+public+`/stream</accept><accept>ws://`+public+`/ws</accept><connect>tcp://`+stream+`</connect><type>proxy</type></service>
		<service><name>web</name><accept>http://`+public+`/web</accept><connect>`+web.URL+`/back?a=b</connect><type>proxy</type></service>
		<service><name>sent</name><accept>http://`+public+`/sent</accept><connect>`+door.URL+`/</connect>`+once+`
		<service><name>lost</name><accept>http://`+public+`/lost</accept><connect>`+door.URL+`/</connect><type>proxy</type></service>
		<service><name>gone</name><accept>http://`+public+`/gone</accept><connect>tcp://`+freeport.At(t, ip)+`</connect><type>proxy</type></service>`)

	c, err := net.Dial("tcp", public)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(patience))
	answers := bufio.NewReader(c)
	for range 2 { // over one connection
		fmt.Fprintf(c, "POST /stream HTTP/1.1\r\nHost: %s\r\nTransfer-Encoding: chunked\r\n\r\n6\r\nhello\n\r\n", public)
		r, err := http.ReadResponse(answers, nil)
		if err != nil {
			t.Fatal(err)
		}
		got := make([]byte, 7)
		if _, err := io.ReadFull(r.Body, got); err != nil || r.StatusCode != 200 || string(got) != "<hello>" || r.Header["Content-Type"] != nil {
			t.Errorf("while the request goes on: %q, %v, %v", got, r, err)
		}
		fmt.Fprint(c, "6\r\nthere\n\r\n4\r\nbye\n\r\n0\r\n\r\n")
		if rest, err := io.ReadAll(r.Body); string(rest) != "<there>" || err != nil {
			t.Errorf("the rest: %q, %v", rest, err)
		}
	}

	ws, err := dialAs(t, ip, "ws://"+public+"/ws")
	if err != nil {
		t.Fatal(err)
	}
	write(t, ws, "hi\n")
	if got := read(t, ws); got != "<hi>" {
		t.Errorf("the same over a WebSocket: %q", got)
	}

	r := get(t, public, "/web/below?c=d", public, "X-Mine: mine")
	if got := body(t, r); r.StatusCode != http.StatusTeapot || got != "short and stout" || r.Header.Get("Content-Type") != "text/x" {
		t.Errorf("answer of a web server: %v %q", r, got)
	}
	if got := <-asked; got != "GET /back?a=b  by kzfast" {
		t.Errorf("it was asked %q", got)
	}
	p, err := http.Post("http://"+public+"/web", "text/plain", strings.NewReader("body"))
	if err != nil {
		t.Fatal(err)
	}
	p.Body.Close()
	if got := <-asked; got != "POST /back?a=b body by kzfast" {
		t.Errorf("it was asked %q", got)
	}
	if r := get(t, public, "/sent", public); r.StatusCode != http.StatusTeapot || <-asked != "GET /back  by kzfast" {
		t.Errorf("redirected: %v", r)
	}
	if r := get(t, public, "/lost", public); r.StatusCode != http.StatusFound {
		t.Errorf("redirected too often: %v", r)
	}
	if r := get(t, public, "/gone", public); r.StatusCode != http.StatusBadGateway {
		t.Errorf("without a back end: %v", r)
	}
}

// TestProxyToHTTPAnswers: a back end may answer before it has heard the whole request, and nobody is
// told that a connection has changed its protocol who has not asked for it.
func TestProxyToHTTPAnswers(t *testing.T) {
	ip := freeport.Loopback("127.0.0.69")
	public := freeport.At(t, ip)
	web := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			_ = http.NewResponseController(w).EnableFullDuplex()
			w.WriteHeader(http.StatusRequestEntityTooLarge)
			return
		}
		c, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer c.Close()
		fmt.Fprint(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n")
	}))
	defer web.Close()
	start(t, `<service><name>web</name><accept>http://`+public+`/</accept><connect>`+web.URL+`/</connect><type>proxy</type></service>`)
	for request, want := range map[string]string{
		"POST / HTTP/1.1\r\nHost: " + public + "\r\nContent-Length: 100000\r\n\r\nhello": "HTTP/1.1 413 ",
		"GET / HTTP/1.1\r\nHost: " + public + "\r\n\r\n":                                 "HTTP/1.1 502 ",
	} {
		if got := headOf(t, public, request); !strings.HasPrefix(got, want) {
			t.Errorf("%q was answered %q, want %q", request, got, want)
		}
	}
}

// TestClientOfRequest: a back end is told by the PROXY protocol whose request it gets.
func TestClientOfRequest(t *testing.T) {
	ip := freeport.Loopback("127.0.0.68")
	public := freeport.At(t, ip)
	port, heads := toldServer(t, ip, nil)
	start(t, `<service><name>told</name><accept>http://`+public+`/</accept><connect>tcp://`+hostPort(ip, port)+`</connect><type>proxy</type>
		<connect-options><kz:proxy.protocol>enabled</kz:proxy.protocol></connect-options></service>`)
	c, err := net.Dial("tcp", public)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	fmt.Fprintf(c, "GET / HTTP/1.1\r\nHost: %s\r\n\r\n", public)
	select {
	case head := <-heads:
		if head.SourceAddr.String() != c.LocalAddr().String() || head.DestinationAddr.String() != public {
			t.Errorf("the head says %v to %v, want %v to %s", head.SourceAddr, head.DestinationAddr, c.LocalAddr(), public)
		}
	case <-time.After(patience):
		t.Error("no head")
	}
}

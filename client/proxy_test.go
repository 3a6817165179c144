package client

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// A tunneller is a proxy on this machine for HTTP's CONNECT and for SOCKS5. All names lead to
// one server.
type tunneller struct {
	*httptest.Server
	target string // the server's address

	mu    sync.Mutex
	asked []string // hosts, with what the client shows for itself
}

func newTunneller(t *testing.T, target *httptest.Server, secure bool) *tunneller {
	p := &tunneller{target: target.Listener.Addr().String()}
	p.Server = freeport.NewUnstartedServer(t, p)
	if secure {
		p.StartTLS()
	} else {
		p.Start()
	}
	t.Cleanup(p.Close)
	return p
}

func (p *tunneller) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.note(r.Host + " " + r.Header.Get("Proxy-Authorization"))
	switch {
	case r.Method != http.MethodConnect:
		http.Error(w, "want CONNECT", http.StatusMethodNotAllowed)
	case strings.HasPrefix(r.Host, "closed."):
		http.Error(w, "log in", http.StatusProxyAuthRequired)
	case strings.HasPrefix(r.Host, "dead."):
		http.Error(w, "no route", http.StatusBadGateway)
	default:
		c, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		io.WriteString(c, "HTTP/1.0 200 Connection established\r\n\r\n")
		p.join(c)
	}
}

func (p *tunneller) note(s string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.asked = append(p.asked, strings.TrimSpace(s))
}

func (p *tunneller) log() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return strings.Join(p.asked, ", ")
}

// join passes bytes between c and the server until one of them ends.
func (p *tunneller) join(c net.Conn) {
	defer c.Close()
	s, err := net.Dial("tcp", p.target)
	if err != nil {
		return
	}
	defer s.Close()
	ended := make(chan struct{}, 2)
	for _, pair := range [][2]net.Conn{{s, c}, {c, s}} {
		go func() {
			io.Copy(pair[0], pair[1])
			ended <- struct{}{}
		}()
	}
	<-ended
	c.Close()
	s.Close()
	<-ended
}

// socksServer speaks RFC 1928 and RFC 1929 on a listener of its own.
func (p *tunneller) socksServer(t *testing.T) string {
	l, err := net.Listen("tcp", freeport.At(t, "127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			running.Go(func() { p.socks(c) })
		}
	})
	t.Cleanup(running.Wait)
	t.Cleanup(func() { l.Close() })
	return l.Addr().String()
}

func (p *tunneller) socks(c net.Conn) {
	defer c.Close()
	in := bufio.NewReader(c)
	text := func() string { // one byte with the length, and so many more
		n, _ := in.ReadByte()
		b := make([]byte, n)
		io.ReadFull(in, b)
		return string(b)
	}
	in.ReadByte() // version
	text()        // methods
	c.Write([]byte{5, 2})
	in.ReadByte()
	login := text() + ":" + text()
	c.Write([]byte{1, 0})
	in.Discard(4) // version, connect, reserved, "a name follows"
	p.note(text() + " " + login)
	in.Discard(2) // port
	c.Write([]byte{5, 0, 0, 1, 0, 0, 0, 0, 0, 0})
	p.join(c)
}

// echoes is a WebSocket server that echoes texts.
func echoes(w http.ResponseWriter, r *http.Request) {
	c, _, _, err := ws.UpgradeHTTP(r, w)
	if err != nil {
		return
	}
	defer c.Close()
	for {
		text, err := wsutil.ReadClientText(c)
		if err != nil || wsutil.WriteServerText(c, text) != nil {
			return
		}
	}
}

func TestProxies(t *testing.T) {
	plain, secure := freeport.NewServer(t, http.HandlerFunc(echoes)), httptest.NewTLSServer(http.HandlerFunc(echoes))
	defer plain.Close()
	defer secure.Close()
	roots := x509.NewCertPool()
	roots.AddCert(secure.Certificate()) // httptest has one for all servers, example.com among its names
	for _, c := range []struct {
		name   string
		uri    string
		proxy  string
		target *httptest.Server
		want   string // what the proxy hears
	}{
		{"ws", "ws://example.com/echo", "http://", plain, "example.com:80"},
		{"wss", "wss://example.com/echo", "http://", secure, "example.com:443"},
		{"a port", "ws://example.com:8001/echo", "http://", plain, "example.com:8001"},
		{"an address", "ws://[2001:db8::1]/echo", "http://", plain, "[2001:db8::1]:80"},
		{"a login", "wss://joe:secret@example.com", "http://us%40er:p%3Aw@", secure, "example.com:443 " + basic(url.UserPassword("us@er", "p:w"))},
		{"TLS to the proxy", "ws://example.com/echo", "https://", plain, "example.com:80"},
		{"TLS in TLS", "wss://example.com/echo", "https://", secure, "example.com:443"},
		{"SOCKS", "wss://example.com/echo", "socks5://joe:secret@", secure, "example.com joe:secret"},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := newTunneller(t, c.target, strings.HasPrefix(c.proxy, "https"))
			at := p.Listener.Addr().String()
			if strings.HasPrefix(c.proxy, "socks") {
				at = p.socksServer(t)
			}
			via, err := url.Parse(c.proxy + at)
			if err != nil {
				t.Fatal(err)
			}
			conn := mustDial(t, c.uri, Options{TLS: &tls.Config{RootCAs: roots}, Proxy: http.ProxyURL(via)})
			say(t, conn, "hello")
			mustClose(t, conn)
			if got := p.log(); got != c.want {
				t.Errorf("the proxy was asked for %q, want %q", got, c.want)
			}
		})
	}
}

// What a proxy refuses is told as such, without the passwords.
func TestProxyRefusals(t *testing.T) {
	s := freeport.NewServer(t, http.HandlerFunc(echoes))
	defer s.Close()
	p := newTunneller(t, s, false)
	gone := freeport.NewServer(t, nil)
	gone.Close()
	for _, c := range []struct {
		uri, proxy string
		status     int
		final      bool
	}{
		{"ws://closed.example/", p.URL, 407, true},
		{"ws://dead.example/", p.URL, 502, false},
		{"ws://example.com/", gone.URL, 0, false},
		{"ws://example.com/", strings.Replace(p.URL, "http", "gopher", 1), 0, false},
	} {
		via, err := url.Parse(strings.Replace(c.proxy, "//", "//joe:secret@", 1))
		if err != nil {
			t.Fatal(err)
		}
		_, err = Dial(t.Context(), c.uri, Options{Proxy: http.ProxyURL(via)})
		if !errors.Is(err, ErrProxy) || retryable(err) == c.final || strings.Contains(err.Error(), "secret") || !strings.Contains(err.Error(), "proxy "+via.Host) {
			t.Errorf("%s: %v", c.uri, err)
		}
		if refused := new(StatusError); errors.As(err, &refused) != (c.status > 0) || refused.Code != c.status {
			t.Errorf("%s: status %d, want %d", c.uri, refused.Code, c.status)
		}
	}
}

// Programs that connect by a function of their own do so without a proxy, unless they name one.
func TestProxyByDefault(t *testing.T) {
	for name, c := range map[string]struct {
		o    Options
		want bool
	}{
		"nothing set":       {Options{}, true},
		"DialContext":       {Options{DialContext: new(net.Dialer).DialContext}, false},
		"LookupNetIP":       {Options{LookupNetIP: newWorld(t).lookup}, false},
		"DialContext, both": {Options{DialContext: new(net.Dialer).DialContext, Proxy: http.ProxyFromEnvironment}, true},
	} {
		o, err := c.o.withDefaults()
		if err != nil || (o.Proxy != nil) != c.want {
			t.Errorf("%s: a proxy may be used: %v, want %v; %v", name, o.Proxy != nil, c.want, err)
		}
	}
}

// The proxy is asked for each host, so that members may be reached directly.
func TestProxyForEachHost(t *testing.T) {
	w := newWorld(t)
	w.host("b", found(302, "ws://m/echo"))
	w.host("m", echoServer)
	o := w.options()
	var asked []string
	o.Proxy = func(r *http.Request) (*url.URL, error) {
		asked = append(asked, r.URL.String())
		return nil, context.Cause(r.Context())
	}
	conn := mustDial(t, "ws://b/echo", o)
	say(t, conn, "hello")
	mustClose(t, conn)
	if got := strings.Join(asked, " "); got != "http://b/echo http://m/echo" {
		t.Errorf("asked for %s", got)
	}
}

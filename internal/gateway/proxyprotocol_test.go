package gateway

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/pires/go-proxyproto"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// headOfBalancer is a head of version 2 for the connection of a client; for none it is that of the load balancer itself.
func headOfBalancer(client, local string) string {
	if client == "" {
		return string(testkit.Must(proxyproto.HeaderProxyFromAddrs(2, nil, nil).Format()))
	}
	at := func(text string) net.Addr { return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(text)) }
	return string(testkit.Must(proxyproto.HeaderProxyFromAddrs(2, at(client), at(local)).Format()))
}

// dialFrom connects from a local address, so that a test plays several peers.
func dialFrom(t *testing.T, from, to string) net.Conn {
	t.Helper()
	freeport.NeedLoopback(t, from)
	d := net.Dialer{Timeout: patience, LocalAddr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(from), 0))}
	c, err := d.Dial("tcp", to)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(patience))
	return c
}

const (
	balancerIP = "127.0.1.1" // in the trusted network
	strangerIP = "127.0.2.1"

	trustingBalancer = "<kz:trusted.proxies>127.0.1.0/24</kz:trusted.proxies>"
	behindBalancer   = trustingBalancer + "<kz:proxy.protocol>enabled</kz:proxy.protocol>"
)

// A hall is a gateway behind a load balancer, with a WebSocket service and an HTTP
// service, whose back end answers with the client that it is told of.
type hall struct {
	plain, sealed string
	id            *testkit.Identity
	book          testkit.Log
}

func newHall(t *testing.T) *hall {
	ip := freeport.Loopback("127.0.0.91")
	back := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, r.Header.Get("X-Forwarded-For"))
	}))
	t.Cleanup(back.Close)
	h := &hall{plain: freeport.At(t, ip), sealed: freeport.At(t, ip), id: testkit.NewIdentity(ip)}
	startWith(t, &h.book, "<security>"+store(t, "keystore", h.id)+"</security>"+
		"<service-defaults><accept-options>"+behindBalancer+"</accept-options></service-defaults>"+
		"<service><name>pages</name><accept>http://"+h.plain+"/</accept><accept>https://"+h.sealed+"/</accept><connect>"+back.URL+"/</connect>"+
		"<type>http.proxy</type><properties><use-forwarded>inject</use-forwarded></properties></service>"+
		"<service><name>echo</name><accept>ws://"+h.plain+"/echo</accept><accept>wss://"+h.sealed+"/echo</accept><type>echo</type></service>")
	return h
}

// refused waits for the log line of the client that has been turned away.
func (h *hall) refused(t *testing.T, client string) {
	t.Helper()
	eventually(t, "a refusal of "+client+" in the log", func() bool {
		return strings.Contains(strings.ReplaceAll(h.book.String(), `"`, ""), "client="+client)
	})
}

// The address of the PROXY protocol is the client's for WebSockets and for requests, in
// plain text and over TLS, on every request of a connection.
func TestClientsOfLoadBalancers(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, from, head, want string }{
		{"version 1", balancerIP, "PROXY TCP4 198.51.100.7 10.0.0.1 4444 80\r\n", "198.51.100.7:4444"},
		{"version 2", balancerIP, headOfBalancer("[2001:db8::7]:4444", "[2001:db8::1]:80"), "[2001:db8::7]:4444"},
		{"for itself", balancerIP, headOfBalancer("", ""), balancerIP},
		{"without head", balancerIP, "", balancerIP},
		{"stranger", strangerIP, "", strangerIP},
	} {
		for _, secure := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, TLS %v", c.name, secure), func(t *testing.T) {
				h := newHall(t)
				at := h.plain
				if secure {
					at = h.sealed
				}
				conn := dialFrom(t, c.from, at)
				for i := range c.head {
					io.WriteString(conn, c.head[i:i+1])
				}
				if secure {
					config := trusting(h.id)
					config.ServerName = "127.0.0.91"
					conn = tls.Client(conn, config)
				}
				r := bufio.NewReader(conn)
				for range 2 {
					fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: %s\r\n\r\n", at)
					a, err := http.ReadResponse(r, nil)
					if err != nil {
						t.Fatal(err)
					}
					want := c.want
					if client, err := netip.ParseAddrPort(want); err == nil {
						want = client.Addr().String()
					}
					if got := body(t, a); got != want {
						t.Errorf("the back end is told of %s, want %s", got, want)
					}
					fmt.Fprintf(conn, "GET /echo HTTP/1.1\r\nHost: %s\r\nOrigin: http://evil.example.com\r\n%s\r\n\r\n", at, strings.Join(upgradeHeaders, "\r\n"))
					if a, err = http.ReadResponse(r, nil); err != nil || a.StatusCode != 403 {
						t.Fatalf("upgrade: %v, %v", a, err)
					}
					body(t, a)
				}
				h.refused(t, c.want)
			})
		}
	}
}

// HTTP/2 behind a load balancer: pages and emulated WebSockets have the same client.
func TestHTTP2BehindLoadBalancer(t *testing.T) {
	freeport.NeedLoopback(t, balancerIP) // dialFrom cannot skip the test from the transport's goroutine
	h := newHall(t)
	b := &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: trusting(h.id), DialContext: func(context.Context, string, string) (net.Conn, error) {
		c := dialFrom(t, balancerIP, h.sealed)
		_, err := io.WriteString(c, headOfBalancer("198.51.100.7:4444", "10.0.0.1:80"))
		return c, err
	}}
	defer b.CloseIdleConnections()
	ask := func(path string) *http.Response {
		r := testkit.Must(http.NewRequest("GET", "https://"+h.sealed+path, nil))
		r.Header.Set("Origin", "https://evil.example.com")
		a, err := b.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	a := ask("/")
	if got := body(t, a); a.ProtoMajor != 2 || got != "198.51.100.7" {
		t.Errorf("page: %s %s for %q", a.Proto, a.Status, got)
	}
	before := len(h.book.String())
	if a := ask("/echo/;e/cb"); a.ProtoMajor != 2 || a.StatusCode != 403 {
		t.Errorf("emulated WebSocket for a foreign origin: %s %s", a.Proto, a.Status)
	}
	eventually(t, "its refusal in the log", func() bool { return strings.Contains(h.book.String()[before:], "client=198.51.100.7:4444") })
}

// A head from elsewhere is no head, and a broken one ends the connection.
func TestProxyHeadFromStranger(t *testing.T) {
	ip := freeport.Loopback("127.0.0.92")
	at := freeport.At(t, ip)
	var book testkit.Log
	startWith(t, &book, echoAt("echo", "ws://"+at+"/echo", behindBalancer))
	c := dialFrom(t, balancerIP, at)
	io.WriteString(c, "PROXY TCP4 nonsense\r\nGET /echo HTTP/1.1\r\n\r\n")
	if b, _ := io.ReadAll(c); len(b) > 0 {
		t.Errorf("a broken head is answered %q", b)
	}
	eventually(t, "the broken head in the log", func() bool { return strings.Contains(book.String(), "client="+balancerIP) })
	c = dialFrom(t, strangerIP, at)
	io.WriteString(c, "PROXY TCP4 198.51.100.7 10.0.0.1 4444 80\r\nGET /echo HTTP/1.1\r\n\r\n")
	if a, err := http.ReadResponse(bufio.NewReader(c), nil); err != nil || a.StatusCode < 400 {
		t.Errorf("a stranger's head: %v, %v", a, err)
	}
}

// A raw accept behind a load balancer gets the bytes behind the head.
func TestRawBehindLoadBalancer(t *testing.T) {
	ip := freeport.Loopback("127.0.0.93")
	at := freeport.At(t, ip)
	start(t, echoAt("raw", "tcp://"+at, behindBalancer))
	for _, head := range []string{"PROXY TCP4 198.51.100.7 10.0.0.1 4444 80\r\n", headOfBalancer("198.51.100.7:4444", "10.0.0.1:80"), headOfBalancer("", "")} {
		c := dialFrom(t, balancerIP, at)
		io.WriteString(c, head+"hello")
		got := make([]byte, 5)
		if _, err := io.ReadFull(c, got); err != nil || string(got) != "hello" {
			t.Errorf("%.60q: echo %q, %v", head, got, err)
		}
	}
}

// A bufferedConn reads what a reader has, then the connection.
type bufferedConn struct {
	net.Conn
	r *bufio.Reader
}

func (c *bufferedConn) Read(p []byte) (int, error) { return c.r.Read(p) }

// toldServer listens on a free port of ip, and reads a head of the PROXY protocol before TLS, if
// there is a config, and an echo. It tells what the heads say.
func toldServer(t *testing.T, ip string, config *tls.Config) (port int, heads <-chan *proxyproto.Header) {
	t.Helper()
	l := testkit.Must(net.Listen("tcp", hostPort(ip, 0)))
	told := make(chan *proxyproto.Header, 16)
	handle(t, l, func(c net.Conn) {
		r := bufio.NewReader(c)
		head, err := proxyproto.Read(r)
		if err != nil {
			return
		}
		var rest net.Conn = &bufferedConn{c, r}
		if config != nil {
			rest = tls.Server(rest, config)
		}
		told <- head
		io.Copy(rest, rest)
	})
	return l.Addr().(*net.TCPAddr).Port, told
}

// A back end learns who connects, before TLS, from a proxy that is told to say so.
func TestProxyNamesClient(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.124")
	own, friend := testkit.NewIdentity(ip, "localhost"), testkit.NewIdentity("friend")
	for scheme, config := range map[string]*tls.Config{"tcp": nil, "ssl": {Certificates: []tls.Certificate{own.Cert}}} {
		port, heads := toldServer(t, "127.0.0.1", config)
		at := freeport.At(t, ip)
		start(t, "<security>"+store(t, "keystore", own)+store(t, "truststore", friend, own)+machines+"</security><service><name>proxy</name><accept>wss://"+at+"/p</accept>"+
			fmt.Sprintf("<connect>%s://localhost:%d</connect>", scheme, port)+"<type>proxy</type><accept-options><ssl.verify-client>required</ssl.verify-client></accept-options>"+
			"<connect-options><kz:proxy.protocol>enabled</kz:proxy.protocol></connect-options>"+ofThem+"</service>")
		var from string
		mustEcho(t, ip, "wss://"+at+"/p", overTLS(showing(own, friend)), func(o *client.Options) {
			next := o.DialContext
			o.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
				c, err := next(ctx, network, address)
				if err == nil {
					from = c.LocalAddr().String()
				}
				return c, err
			}
		})
		head := <-heads
		tlvs := testkit.Must(head.TLVs())
		if got := head.SourceAddr.String() + " " + head.DestinationAddr.String(); head.Command.IsLocal() || got != from+" "+at || len(tlvs) != 1 || tlvs[0].Type != proxyproto.PP2Type(0xE1) || string(tlvs[0].Value) != "friend" {
			t.Errorf("%s back end was told %s, %v, want %s, %s and friend", scheme, got, tlvs, from, at)
		}
	}
}

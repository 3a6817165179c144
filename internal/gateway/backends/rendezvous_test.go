package backends

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/gateway/trust"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

// meetingAt is the way to a place, through the proxy at an address unless that is empty.
func meetingAt(t *testing.T, place, proxy string) (*Dialer, *Rendezvous) {
	t.Helper()
	d := &Dialer{Names: new(resolver.Resolver), Stores: trust.New(new(conf.Config), nil)}
	d.Names.System = func(context.Context, string, string) ([]netip.Addr, error) {
		return []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")}, nil
	}
	m := &conf.Meeting{Place: testkit.Must(conf.ParseURI(place)), Direct: true, Names: []*conf.Reversed{{Services: []*conf.Service{{}}}}}
	if proxy != "" {
		m.Proxy = &url.URL{Scheme: "http", Host: proxy}
	}
	return d, testkit.Must(d.Rendezvous(m))
}

func TestDoors(t *testing.T) {
	for _, tt := range []struct{ address, proxy, want string }{
		{"outer.test:80", "", "[192.0.2.1:80 192.0.2.2:80]"},
		{"[2001:db8::1]:81", "", "[[2001:db8::1]:81]"},
		{"outer.test:80", "192.0.2.9:3128", "[192.0.2.9:3128]"},
		{"outer.test", "", "[]"},
		{"outer.test:65536", "", "[]"},
	} {
		_, m := meetingAt(t, "ws://outer.test/tunnel", tt.proxy)
		var at []netip.AddrPort
		testkit.Eventually(t, "the name is looked up", func() (settled bool) {
			found, pending := m.Addrs(tt.address)
			at = found
			return !pending
		})
		if got := fmt.Sprint(at); got != tt.want {
			t.Errorf("%s by %q: %s, want %s", tt.address, tt.proxy, got, tt.want)
		}
	}
}

// WebSockets to the host and port of a meeting place take its proxy, and nothing else does.
func TestWhoTakesTheProxy(t *testing.T) {
	d, _ := meetingAt(t, "wss://outer.test/tunnel", "proxy.test:3128")
	for uri, want := range map[string]string{"wss://outer.test/orders": "proxy.test:3128", "wss://outer.test:8443/": "outer.test:8443", "ssl://outer.test:443": "outer.test:443"} {
		if got := d.At(new(conf.Service), testkit.Must(conf.ParseURI(uri))).Authority(); got != want {
			t.Errorf("%s is dialled at %s, want %s", uri, got, want)
		}
	}
}

// A greeter says hello at once, and tells what happens to its connection.
type greeter struct {
	session.Ignore
	events chan string
}

func (g greeter) Connected()       { g.events <- "connected" }
func (g greeter) Data(p []byte)    { g.events <- string(p) }
func (g greeter) Closed(err error) { g.events <- fmt.Sprint("closed: ", err) }

// What is written to a meeting place waits until the proxy has agreed, and TLS is for the place's host.
func TestDialThroughAProxy(t *testing.T) {
	const agreed = "HTTP/1.1 200 OK\r\n\r\n"
	for name, tt := range map[string]struct {
		scheme, answer string
		want           []string
	}{
		"agreed":    {"ws", agreed, []string{"connected", "hello"}},
		"refused":   {"ws", "HTTP/1.1 403 Forbidden\r\n\r\n", []string{"403 Forbidden"}},
		"hung up":   {"ws", "HTTP/1.1 200", []string{"unexpected EOF"}},
		"over TLS":  {"wss", agreed, []string{"closed: "}},
		"TLS later": {"wss", "HTTP/1.1 407 Who?\r\n\r\n", []string{"407"}},
	} {
		t.Run(name, func(t *testing.T) {
			l := testkit.Must(net.Listen("tcp", freeport.At(t, "127.0.0.1")))
			defer l.Close()
			e := testkit.Must(engine.New(engine.Options{Loops: 1}))
			defer func() { _ = e.Stop(context.Background()) }()
			_, m := meetingAt(t, tt.scheme+"://outer.test:8000/tunnel", l.Addr().String())
			g := greeter{events: make(chan string, 8)}
			e.Loop(0).Post(func() {
				m.Dial(e.Loop(0), "outer.test:8000", "member.test:8000", l.Addr().(*net.TCPAddr).AddrPort(), func(c session.Transport) session.Handler {
					c.Write([]byte("hello"))
					return g
				})
			})

			c := testkit.Must(l.Accept())
			defer c.Close()
			_ = c.SetDeadline(time.Now().Add(testkit.Patience))
			in := bufio.NewReader(c)
			if r := testkit.Must(http.ReadRequest(in)); r.RequestURI != "member.test:8000" || in.Buffered() > 0 {
				t.Fatalf("asked for %s, with %d bytes behind that", r.RequestURI, in.Buffered())
			}
			_, _ = io.WriteString(c, tt.answer)
			switch {
			case tt.answer != agreed:
				c.Close()
			case tt.scheme == "ws":
				said := make([]byte, len("hello"))
				testkit.Must(io.ReadFull(c, said))
				testkit.Must(c.Write(said))
			default:
				host := ""
				_ = tls.Server(c, &tls.Config{GetCertificate: func(h *tls.ClientHelloInfo) (*tls.Certificate, error) {
					host = h.ServerName
					return nil, io.EOF
				}}).Handshake()
				if c.Close(); host != "outer.test" {
					t.Errorf("TLS is for %q", host)
				}
			}
			for _, want := range tt.want {
				select {
				case got := <-g.events:
					if !strings.Contains(got, want) {
						t.Fatalf("%q, want %q", got, want)
					}
				case <-time.After(testkit.Patience):
					t.Fatalf("no %q", want)
				}
			}
		})
	}
}

//go:build linux

package scenario

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
)

// A tlsGatehouse is a gatehouse whose outer gateway offers each service in plain text and over TLS.
type tlsGatehouse struct {
	*perimeter.Gatehouse
	secureAddr   string // of https and wss; the others are at the outer gateway's address
	TLS          *tls.Config
	OuterXML     string
	innerXML     string
	socksCrosses perimeter.Crossing // by tunnels that carry one client each
}

func NewTLSGatehouse(t *testing.T) *tlsGatehouse {
	t.Helper()
	g := &tlsGatehouse{Gatehouse: perimeter.NewGatehouse(t)}
	store, authority := harness.MakeCertificate(t, g.Outer.IP)
	g.secureAddr, g.OuterXML = g.NewAddr(), g.PemStores(store, authority)
	g.TLS = &tls.Config{ServerName: g.Outer.IP, RootCAs: x509.NewCertPool()}
	g.TLS.RootCAs.AppendCertsFromPEM(harness.ReadFile(t, authority))
	g.socksCrosses = perimeter.BySocks("socks://"+g.NewAddr(), "")
	return g
}

// An Entrance is where a client reaches a service.
type Entrance struct {
	Name, Addr, Path string
	tls              *tls.Config // nil for plain text
}

// Offer adds a service to the outer gateway. more are its children but for name and accepts.
func (g *tlsGatehouse) Offer(name, scheme, more string) []Entrance {
	plain := Entrance{name, g.Outer.Addr(), "/" + strings.ReplaceAll(name, " ", "-") + "/", nil}
	secure := Entrance{name + " over TLS", g.secureAddr, plain.Path, g.TLS}
	if scheme == "tcp" {
		plain.Addr, secure.Addr, plain.Path, secure.Path = g.NewAddr(), g.NewAddr(), "", ""
	}
	secureScheme := map[string]string{"tcp": "ssl", "ws": "wss", "http": "https", "sse": "sse+ssl"}[scheme]
	g.OuterXML += harness.Elements("service", harness.Elements("name", name, "accept", scheme+"://"+plain.Addr+plain.Path, "accept", secureScheme+"://"+secure.Addr+secure.Path)+more) + "\n"
	return []Entrance{plain, secure}
}

// Connecting are the children of a service that connects to uri.
func Connecting(kind, uri string) string { return harness.Elements("connect", uri, "type", kind) }

// ByPipe are those of a proxy that reaches back by a pipe of that name.
func (g *tlsGatehouse) ByPipe(name, back string) string {
	g.OuterXML += harness.Elements("service", harness.Elements("name", "pipe "+name, "accept", "pipe://"+name)+Connecting("proxy", back))
	return Connecting("proxy", "pipe://"+name)
}

// ByTunnel are those of a service that reaches back by the inner gateway, which accepts name.
func (g *tlsGatehouse) ByTunnel(kind, name, back string) string {
	g.innerXML += g.Inside(kind, name, back)
	return Connecting(kind, name) + perimeter.ConnectOptions("kz:reverse", g.Place)
}

// BySocksTunnel is byTunnel with the options of KAAZING Gateway.
func (g *tlsGatehouse) BySocksTunnel(name, back string) string {
	g.innerXML += g.socksCrosses.Inward(name, back)
	return Connecting("proxy", name) + harness.Elements("connect-options", g.socksCrosses(perimeter.LayerOf(name)))
}

// Start runs both gateways with these children of kz:gateway.
func (g *tlsGatehouse) Start(settings ...string) {
	g.T.Helper()
	block := harness.Elements("kz:gateway", harness.Elements("kz:loops", "2")+harness.Elements(settings...))
	g.Up(g.Outer, block+g.OuterXML)
	g.Up(g.Inner, block+g.innerXML)
	names := strings.Count(g.innerXML, "<kz:reverse>")
	harness.Eventually(g.T, harness.Patience, func() bool { return strings.Count(g.Outer.Text(0), "name bound") >= names }, "not all names are bound")
}

// Dial connects a client that reads at a pace, and also returns its socket.
func (e Entrance) Dial(t *testing.T, pace ReadPace) (c net.Conn, socket *net.TCPConn) {
	t.Helper()
	raw, err := (&net.Dialer{Timeout: harness.Patience, Control: pace.setBuffer}).Dial("tcp4", e.Addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = raw.Close() })
	c = &pacedSocket{Conn: raw, ReadPace: pace}
	if e.tls != nil {
		secure := tls.Client(c, e.tls)
		if err := secure.Handshake(); err != nil {
			t.Fatal(err)
		}
		c = secure
	}
	return c, raw.(*net.TCPConn)
}

// upgrade opens a WebSocket on c.
func (e Entrance) upgrade(t *testing.T, c net.Conn) *harness.WSConn {
	t.Helper()
	w, err := harness.Open(func(string) (net.Conn, error) { return c, nil }, e.Addr, "ws://"+e.Addr+e.Path)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

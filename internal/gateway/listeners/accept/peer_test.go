package accept

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/login"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/transport"
)

// withMutualTLS calls fn, on a loop, with a connection from 127.0.0.1 whose peer has a certificate for "peer".
func withMutualTLS(t *testing.T, fn func(*engine.TLS)) {
	id, pool := testkit.NewIdentity("peer"), x509.NewCertPool()
	pool.AppendCertsFromPEM(id.PEM)
	config := &tls.Config{
		Certificates: []tls.Certificate{id.Cert}, ServerName: "peer", RootCAs: pool, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert,
	}
	e, done := testkit.Must(engine.New(engine.Options{Loops: 1, Logger: slog.New(slog.DiscardHandler)})), make(chan struct{})
	defer e.Stop(context.Background())
	open := engine.NewHandshaker(config.Clone(), engine.HandshakeOptions{Timeout: time.Hour}).Open(func(c *engine.TLS) engine.Handler {
		defer close(done)
		defer func() {
			if err := recover(); err != nil { // the loop would swallow it
				t.Error(err)
			}
		}()
		fn(c)
		return session.Ignore{}
	})
	l := testkit.Must(e.Listen(netip.MustParseAddrPort("127.0.0.1:0"), engine.ListenOptions{Open: open}))
	defer testkit.Must(tls.Dial("tcp", l.Addr().String(), config)).Close()
	<-done
}

func viaPair(t session.Transport) session.Transport {
	s, _ := streamOf(t)
	far := testkit.Must(s.pair())
	far.SetHandler(session.Ignore{})
	return far
}

// An identity is what the gateway believes about the client of a connection.
type identity struct {
	addr, certificate string
	trusted, byHeader bool
	http2             bool
	proxy             string // the address that counts once a reload trusts no proxy; "" if addr stays
}

func identityOf(t session.Transport, reloaded *Listeners) identity {
	id := identity{addr: t.RemoteAddr().Addr().String(), http2: SocketOf(t) == nil}
	if chain := CertificateOn(t); chain != nil {
		id.certificate = chain[0].Subject.CommonName
	}
	id.trusted, id.byHeader = t.Peer().Trusted, t.Peer().Source == transport.Header
	if proxy, ok := (Reassessment{reloaded}).untrustedProxy(t); ok {
		id.proxy = proxy.Addr().String()
	}
	return id
}

// withoutProxies returns listeners at addr without trusted proxies.
func withoutProxies(addr netip.AddrPort, authorities *certs.Store) *Listeners {
	ls := &Listeners{clientCAs: map[string]*certs.Store{"": authorities}}
	ls.socketAt = map[socketKey]*socket{{addr, false}: {addr: addr, owner: new(conf.Service), ports: map[netip.Addr]*port{{}: {}}}}
	return ls
}

func TestClientsOfWrapperStacks(t *testing.T) {
	const local, inner, named, relayed = "127.0.0.1", "10.0.0.2", "192.0.2.1", "192.0.2.2"
	file := filepath.Join(t.TempDir(), "truststore.pem")
	if err := os.WriteFile(file, testkit.NewIdentity("another authority").PEM, 0o600); err != nil {
		t.Fatal(err)
	}
	authorities := testkit.Must(certs.Open(certs.Options{File: file}))
	defer authorities.Close()
	members := &port{vouchers: login.NewVouchers([][]byte{[]byte("key")})}
	user := login.RelayedClient{
		Addr:  netip.MustParseAddrPort(relayed + ":1"),
		Chain: testkit.Must(x509.ParseCertificates(testkit.NewIdentity("user").Cert.Certificate[0])),
	}
	voucher := members.vouchers.Voucher(user, login.RequestTo([]byte("h"), []byte("/"), nil), time.Now())
	viaMember := requestAt(members, front.RelayedClient+": "+voucher)
	badVoucher := requestAt(members, front.RelayedClient+": none\r\nX-Forwarded-For: "+named)
	stranger := requestAt(members, "X-Forwarded-For: "+named)
	rows := map[string]struct {
		layers []layer
		want   identity
	}{
		"direct":                      {nil, identity{addr: local, certificate: "peer"}},
		"untrusted header":            {[]layer{stranger}, identity{addr: local, certificate: "peer"}},
		"PROXY":                       {[]layer{viaPROXY}, identity{addr: inner, certificate: "peer", proxy: local}},
		"header":                      {[]layer{viaHeader}, identity{addr: named, trusted: true, byHeader: true, proxy: local}},
		"PROXY, header":               {[]layer{viaPROXY, viaHeader}, identity{addr: named, trusted: true, byHeader: true, proxy: local}},
		"header, throttle":            {[]layer{viaHeader, viaThrottle}, identity{addr: named, trusted: true, byHeader: true, proxy: local}},
		"member":                      {[]layer{viaMember}, identity{addr: relayed, certificate: "user", trusted: true}},
		"bad voucher":                 {[]layer{badVoucher}, identity{addr: local, byHeader: true, proxy: local}},
		"member, next request":        {[]layer{viaMember, stranger}, identity{addr: local, certificate: "peer"}},
		"PROXY, header, next request": {[]layer{viaPROXY, viaHeader, stranger}, identity{addr: inner, certificate: "peer", proxy: local}},
		"HTTP2":                       {[]layer{viaHTTP2}, identity{addr: local, certificate: "peer", http2: true}},
		"PROXY, HTTP2":                {[]layer{viaPROXY, viaHTTP2}, identity{addr: inner, certificate: "peer", http2: true, proxy: local}},
		"HTTP2, header":               {[]layer{viaHTTP2, viaHeader}, identity{addr: named, trusted: true, byHeader: true, http2: true, proxy: local}},
		"header, HTTP2, next request": {[]layer{viaHeader, viaHTTP2, stranger}, identity{addr: named, http2: true, proxy: local}},
		"HTTP2, header, pair":         {[]layer{viaHTTP2, viaHeader, viaPair}, identity{addr: local, certificate: "peer", http2: true}},
		"HTTP2, pair, member":         {[]layer{viaHTTP2, viaPair, viaMember}, identity{addr: relayed, certificate: "user", trusted: true, http2: true}},
	}
	for name, tt := range rows {
		withMutualTLS(t, func(c *engine.TLS) {
			top, reloaded := stackOn(c, tt.layers), withoutProxies(c.LocalAddr(), authorities)
			if got := identityOf(top, reloaded); got != tt.want {
				t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
			}
			if reloaded.Trusts(nil, top) {
				t.Errorf("%s: the stack hides the connection's certificate from the truststore", name)
			}
		})
	}
}

package backends

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
)

// checkedAt returns a service with the backend connect, and the given properties and connect options.
func checkedAt(t *testing.T, connect, properties, options string) *conf.Service {
	accept, kind := "http", "http.proxy"
	if !strings.HasPrefix(connect, "http") && !strings.HasPrefix(connect, "grpc") {
		accept, kind = "ws", "proxy"
	}
	cfg, found := conf.Parse("a.xml", fmt.Appendf(nil, `<gateway-config xmlns:kz="urn:kzfast:config:1"><service><name>app</name><accept>%s://0.0.0.0:8000/</accept>
		<connect>%s</connect><type>%s</type><properties>%s</properties><connect-options>%s</connect-options></service></gateway-config>`,
		accept, connect, kind, properties, options), conf.Options{})
	if found.Failed() {
		t.Fatal(found)
	}
	return cfg.Services[0]
}

func addrOf(s *httptest.Server) netip.AddrPort {
	return netip.MustParseAddrPort(s.Listener.Addr().String())
}

func portOption(addr netip.AddrPort) string {
	return fmt.Sprintf("<kz:connect.probe.port>%d</kz:connect.probe.port>", addr.Port())
}

func TestProbeHasItsOwnPortAndHeaders(t *testing.T) {
	t.Parallel()
	const (
		page    = "<kz:connect.probe>/health</kz:connect.probe>"
		grpc    = "<kz:connect.probe>grpc.health.v1</kz:connect.probe>"
		plain   = "<kz:connect.probe.tls>off</kz:connect.probe.tls>"
		headers = "<kz:connect.probe.header>host: checks.test</kz:connect.probe.header><kz:connect.probe.header>User-Agent: checker</kz:connect.probe.header>" +
			"<kz:connect.probe.header>X-Key: 1</kz:connect.probe.header><kz:connect.probe.header>X-Key: 2</kz:connect.probe.header>"
		seen = "checks.test [checker] [1 2]"
	)
	id, roots := testkit.NewIdentity("app.test"), x509.NewCertPool()
	roots.AddCert(testkit.Must(x509.ParseCertificate(id.Cert.Certificate[0])))
	for _, c := range []struct {
		name, scheme, properties, options string
		backendTLS, checkTLS              bool
		want                              string
	}{
		{name: "http", scheme: "http", properties: page, want: "/health " + seen},
		{name: "ws", scheme: "ws", properties: page, want: "/health " + seen},
		{name: "tcp", scheme: "tcp", properties: page, want: "/health " + seen},
		{name: "no PROXY header", scheme: "tcp", properties: page, options: "<kz:proxy.protocol>enabled</kz:proxy.protocol>", want: "/health " + seen},
		{name: "grpc", scheme: "grpc", properties: grpc, want: grpcCheckPath + " " + seen},
		{name: "https", scheme: "https", properties: page, backendTLS: true, checkTLS: true, want: "/health " + seen + " for app.test"},
		{name: "https with a plain check", scheme: "https", properties: page + plain, backendTLS: true, want: "/health " + seen},
		{name: "grpcs with a plain check", scheme: "grpcs", properties: grpc + plain, backendTLS: true, want: grpcCheckPath + " " + seen},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			serve := func(usesTLS bool, h http.HandlerFunc) netip.AddrPort {
				s := freeport.NewUnstartedServer(t, h)
				t.Cleanup(s.Close)
				if usesTLS {
					s.TLS = &tls.Config{Certificates: []tls.Certificate{id.Cert}}
					s.StartTLS()
					return addrOf(s)
				}
				s.Config.Protocols = new(http.Protocols)
				s.Config.Protocols.SetHTTP1(true)
				s.Config.Protocols.SetUnencryptedHTTP2(true)
				s.Start()
				return addrOf(s)
			}
			requests := make(chan string, 1)
			checks := serve(c.checkTLS, func(w http.ResponseWriter, r *http.Request) {
				request := fmt.Sprint(r.URL.Path, " ", r.Host, " ", r.Header["User-Agent"], r.Header["X-Key"])
				if r.TLS != nil {
					request += " for " + r.TLS.ServerName
				}
				requests <- request
				w.Header().Set("Grpc-Status", "0")
				_, _ = w.Write(framed("\x08\x01"))
			})
			backend := serve(c.backendTLS, func(_ http.ResponseWriter, r *http.Request) { t.Errorf("the backend's port gets %s", r.URL) })
			if c.options != "" { // an HTTP server would reject the PROXY header
				backend = silentPort(t)
			}
			s := checkedAt(t, fmt.Sprintf("%s://app.test:%d", c.scheme, backend.Port()), c.properties+portOption(checks)+headers, c.options)
			path := new(dialer.Path)
			if c.backendTLS {
				path.UseTLS(&tls.Config{ServerName: "app.test"}, func() *x509.CertPool { return roots }, s.BackendTLSTimeout())
			}
			if err := newDialer(t).Probe(s, s.Connects[0], path)(t.Context(), backend); err != nil {
				t.Fatal(err)
			}
			if got := <-requests; got != c.want {
				t.Errorf("the check's port gets %q, want %q", got, c.want)
			}
		})
	}
}

// silentPort returns a port at which the kernel accepts connections, and nobody reads them.
func silentPort(t *testing.T) netip.AddrPort {
	s := freeport.NewUnstartedServer(t, http.NotFoundHandler())
	t.Cleanup(s.Close)
	return addrOf(s)
}

// Only a backend that clients cannot reach fails with a connect error, which holds clients and engages relays.
func TestProbeTellsItsOwnPortFromTheBackends(t *testing.T) {
	t.Parallel()
	open, closed := silentPort(t), netip.MustParseAddrPort(freeport.At(t, "127.0.0.1"))
	alsoClosed := netip.MustParseAddrPort(freeport.At(t, "127.0.0.1"))
	probe := func(backend, checks netip.AddrPort) error {
		s := checkedAt(t, "tcp://"+backend.String(), "<kz:connect.probe.interval>1</kz:connect.probe.interval>"+portOption(checks), "")
		return newDialer(t).Probe(s, s.Connects[0], new(dialer.Path))(t.Context(), backend)
	}
	want := upstream.BadResponse(fmt.Sprintf("its health check at port %d fails: nothing listens there: connection refused", closed.Port()))
	if err := probe(open, closed); !errors.Is(err, want) {
		t.Errorf("with the check's port closed: %v, want %v", err, want)
	}
	for name, checks := range map[string]netip.AddrPort{"the backend's port": open, "both ports": alsoClosed} {
		if err := probe(closed, checks); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("with %s closed: %v, want a refusal", name, err)
		}
	}
}

func TestFailedCheckNamesItsPortAndHost(t *testing.T) {
	t.Parallel()
	checks := freeport.NewUnstartedServer(t, http.NotFoundHandler())
	checks.Start()
	t.Cleanup(checks.Close)
	backend, at := silentPort(t), addrOf(checks)
	for header, host := range map[string]string{
		"": " for host " + at.String(),
		"<kz:connect.probe.header>Host: hidden.test</kz:connect.probe.header>": "",
	} {
		s := checkedAt(t, "http://"+backend.String(), "<kz:connect.probe>/health</kz:connect.probe>"+portOption(at)+header, "")
		want := upstream.BadResponse(fmt.Sprintf("its health check at port %d fails: it responded to /health%s with 404 Not Found", at.Port(), host))
		if err := newDialer(t).Probe(s, s.Connects[0], new(dialer.Path))(t.Context(), backend); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}

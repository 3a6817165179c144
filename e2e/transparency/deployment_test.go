//go:build linux

package transparency

import (
	"bytes"
	"crypto/tls"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// Both names lead to the same port of 127.0.0.1, by a hook in each client. A page that calls apiHost makes cross-origin requests.
const (
	appHost = "app.example.test"
	apiHost = "api.example.test"
)

// A route is how clients reach the gateway or, in a direct run, the backend. Both routes with TLS offer HTTP/2.
const (
	plain    = "plain"
	ownTLS   = "tls"
	tlsProxy = "tls-proxy"
)

var routes = []string{plain, ownTLS, tlsProxy}

func schemeOf(route string) string {
	if route == plain {
		return "http"
	}
	return "https"
}

// An option is a set of features of the gateway.
type option uint8

const (
	grace option = 1 << iota
	compression
	sticky
	pages

	none option = 0
)

var setups = []struct {
	name    string
	options option
}{
	{"none", none}, {"grace", grace}, {"compression", compression}, {"sticky", sticky}, {"pages", pages},
	{"all", grace | compression | sticky | pages},
}

// A gateway is a kzfast binary and the options to run it with.
type gateway struct {
	program string
	options option
}

// A deployment is the server side of one run.
type deployment struct {
	scheme, port string // as clients see them
	seen         transcript
	received     chan struct{} // the client has a piece of a live stream
	left         chan struct{} // the backend has noticed that a client left
}

func (d *deployment) origin(host string) string { return d.scheme + "://" + host + ":" + d.port }

// deploy starts fresh backends, the gateway unless it is nil, and the route's proxy.
func deploy(t *testing.T, app application, route string, g *gateway) *deployment {
	d := &deployment{scheme: schemeOf(route), port: freePort(), received: make(chan struct{}, livePieces), left: make(chan struct{}, 1)}
	d.seen.values = make(map[string]string)
	port := d.port
	if route == tlsProxy {
		port = freePort()
		serve(t, d.port, true, proxyTo("127.0.0.1:"+port))
	}
	if g == nil {
		serve(t, port, route == ownTLS, d.backend(app, 0))
		return d
	}

	flags := []string{"--front", ":" + port}
	switch route {
	case ownTLS:
		store, _ := certificate(t)
		flags = []string{"--front", d.origin(appHost) + "/", "--front", d.origin(apiHost) + "/", "--certificate", store}
	case tlsProxy:
		flags = append(flags, "--trusted-proxies", "127.0.0.1")
	}
	replicas := 1
	if g.options&sticky != 0 {
		replicas, flags = 2, append(flags, "--sticky")
	}
	for replica := range replicas {
		backend := freePort()
		serve(t, backend, false, d.backend(app, replica))
		flags = append(flags, "--behind", "/api=http://127.0.0.1:"+backend)
	}
	if g.options&grace != 0 {
		flags = append(flags, "--grace", "5m") // longer than any test waits
	}
	if g.options&pages != 0 {
		flags = append(flags, "--pages", d.origin(appHost))
	}
	g.start(t, port, append(flags, "--files", app.dist))
	return d
}

// start runs the configuration that the program's own 'kzfast new' writes, on loopback.
func (g *gateway) start(t *testing.T, port string, flags []string) {
	config := harness.Output(t, exec.Command(g.program, append([]string{"new", "-"}, flags...)...))
	edit := func(before, after string) {
		if !strings.Contains(config, before) {
			t.Fatalf("no %q in the configuration:\n%s", before, config)
		}
		config = strings.ReplaceAll(config, before, after)
	}
	edit(".bind>"+port+"<", ".bind>127.0.0.1:"+port+"<")
	if g.options&compression != 0 { // 1.3.0 has no flag for it
		const properties = "<type>http.proxy</type>\n    <properties>"
		edit(properties, properties+"<kz:compression>on</kz:compression>")
	}
	dir := folderWith(t, map[string]string{"gateway.xml": config})
	process := harness.Start(t, dir, "gateway", nil, g.program, "-config", "gateway.xml")
	process.WaitFor(harness.Started, 0, harness.Patience)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(process.Tail(10))
		}
	})
}

func freePort() string { return harness.Itoa(harness.FreePort()) }

func folderWith(t *testing.T, files map[string]string) string {
	dir := harness.TestFolder(t)
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

var sharedCertificate struct {
	sync.Once
	store, authority string
}

// certificate returns the PEM files of the certificate for both hosts, and of its CA.
func certificate(t *testing.T) (store, authority string) {
	c := &sharedCertificate
	c.Do(func() { c.store, c.authority = harness.MakeCertificate(t, appHost, apiHost) })
	return c.store, c.authority
}

// quiet discards the complaints of net/http about streams that the tests abort.
var quiet = log.New(io.Discard, "", 0)

func serve(t *testing.T, port string, secure bool, handler http.Handler) {
	l, err := net.Listen("tcp4", "127.0.0.1:"+port)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: handler, ErrorLog: quiet}
	t.Cleanup(func() { server.Close() })
	if !secure {
		go server.Serve(l)
		return
	}
	store, _ := certificate(t)
	pair, err := tls.LoadX509KeyPair(store, store)
	if err != nil {
		t.Fatal(err)
	}
	server.TLSConfig = &tls.Config{Certificates: []tls.Certificate{pair}}
	go server.ServeTLS(l, "", "")
}

// proxyTo acts like a load balancer: it keeps Host, sets X-Forwarded-*, buffers requests and streams responses.
func proxyTo(addr string) http.Handler {
	proxy := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: addr})
			r.SetXForwarded()
			r.Out.Host = r.In.Host
		},
		Transport: &http.Transport{DisableCompression: true},
		ErrorLog:  quiet,
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		bufferBody(r)
		proxy.ServeHTTP(w, r)
	})
}

// bufferBody returns the body of a request, and leaves it readable.
func bufferBody(r *http.Request) string {
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	return string(body)
}

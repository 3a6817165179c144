//go:build linux

package reverse

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

// A reader asks for pages over connections of its own, and follows no redirect.
type reader struct {
	t    *testing.T
	base string
	*http.Transport
}

func newReader(t *testing.T, base string) *reader {
	r := &reader{t, base, &http.Transport{ResponseHeaderTimeout: harness.Patience}}
	t.Cleanup(r.CloseIdleConnections)
	return r
}

// begin sends a request with pairs of header names and values.
func (r *reader) begin(method, path string, body io.Reader, header ...string) *http.Response {
	r.t.Helper()
	q, err := http.NewRequestWithContext(r.t.Context(), method, r.base+path, body)
	if err != nil {
		r.t.Fatal(err)
	}
	for i := 0; i < len(header); i += 2 {
		q.Header.Set(header[i], header[i+1])
	}
	a, err := r.RoundTrip(q)
	if err != nil {
		r.t.Fatalf("%s %s: %v", method, q.URL, err)
	}
	return a
}

// wants reads an answer, whose body is compared unless want is nil.
func (r *reader) wants(a *http.Response, status int, want []byte) {
	r.t.Helper()
	defer a.Body.Close()
	defer time.AfterFunc(harness.Patience, func() { a.Body.Close() }).Stop()
	got, err := io.ReadAll(a.Body)
	if err != nil || a.StatusCode != status || want != nil && !bytes.Equal(got, want) {
		r.t.Fatalf("%s%s %s: status %d, %d bytes %.30q, %v; want %d, %d bytes %.30q", integrity.MarkIf(err == nil && a.StatusCode == status), a.Request.Method, a.Request.URL, a.StatusCode, len(got), got, err, status, len(want), want)
	}
}

// readsSite asks for the files of [gatehouse.site] in several ways.
func (r *reader) readsSite(large []byte) {
	r.t.Helper()
	for range 20 {
		r.wants(r.begin("GET", "/files/small.txt", nil), 200, []byte("small"))
	}
	r.wants(r.begin("GET", "/files/large.bin", nil), 200, large)
	r.wants(r.begin("GET", "/files/large.bin", nil, "Range", "bytes=1000-2999999"), 206, large[1000:3000000])
	r.wants(r.begin("HEAD", "/files/large.bin", nil), 200, []byte{})
	r.wants(r.begin("GET", "/files/missing", nil), 404, nil)
	r.wants(r.begin("POST", "/files/small.txt", strings.NewReader("form")), 405, nil)
	r.wants(r.begin("GET", "/files/small.txt", nil), 200, []byte("small"))
}

// mirror answers a request with its body, when it has all of it.
func mirror(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	_, _ = w.Write(body)
}

// Pages come through tunnels from every service that has some, by the name above their paths. Reloads keep the
// connections.
func TestReversePages(t *testing.T) {
	t.Parallel()
	g := perimeter.NewGatehouse(t)
	g.WriteUsers()
	files, large := g.Site()
	events := make(chan string, 1)
	app := http.NewServeMux()
	app.HandleFunc("/", mirror)
	app.HandleFunc("/events", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		for e := "first"; e != ""; e = <-events {
			fmt.Fprintf(w, "data: %s\n\n", e)
			w.(http.Flusher).Flush()
		}
	})
	outer := g.Outside("proxy", "http://{ip}:{port}/said", "http://office/app/") + g.Outside("http.proxy", "http://{ip}:{port}/", "http://office/")
	g.Open(outer, g.Inside("directory", "http://office/files/", "", files)+
		g.Inside("http.proxy", "http://office/app/", g.WebServer(app))+
		g.Inside("http.redirect", "http://office/", "", harness.Props("location", "http://elsewhere.invalid/", "status-code", "301"))+
		g.Inside("directory", "http://office/private/", "", files, harness.Protected)+harness.Realm("Basic"))
	r := newReader(t, "http://"+g.Outer.Addr())
	for _, m := range []*harness.Member{g.Inner, g.Outer, nil} {
		r.readsSite(large)
		r.wants(r.begin("POST", "/app/upload", bytes.NewReader(large)), 200, large)
		r.wants(r.begin("PUT", "/app/chunked", io.MultiReader(bytes.NewReader(large))), 200, large)
		r.wants(r.begin("POST", "/said", bytes.NewReader(large)), 200, large)
		r.wants(r.begin("GET", "/", nil), 301, nil)
		r.wants(r.begin("GET", "/private/small.txt", nil), 401, nil)
		r.wants(r.begin("GET", "/private/small.txt", nil, "Authorization", "Basic "+harness.Base64Of([]byte("joe:welcome"))), 200, []byte("small"))

		stream := r.begin("GET", "/app/events", nil)
		if _, err := io.ReadFull(stream.Body, make([]byte, len("data: first\n\n"))); err != nil {
			t.Fatal(err)
		}
		events <- "second"
		events <- ""
		r.wants(stream, 200, []byte("data: second\n\n"))
		if m != nil {
			g.ReloadUnnoticed(m)
		}
	}
}

// The outer gateway passes bytes, and TLS ends inside: with HTTP/2, certificates of clients, and emulated WebSockets, whose
// connections arrive on different loops.
func TestReversePassThrough(t *testing.T) { harness.BothWays(t, testReversePassThrough) }

func testReversePassThrough(t *testing.T) {
	g := perimeter.NewGatehouse(t)
	at := g.RawAddr(g.Outer)
	store, authority := harness.MakeCertificate(t, g.Outer.IP)
	badge, issuer := harness.MakeCertificate(t, "visitor.invalid")
	certificate, err := tls.LoadX509KeyPair(badge, badge)
	if err != nil {
		t.Fatal(err)
	}
	files, large := g.Site()
	by := perimeter.BySocks("socks://"+g.Outer.IP, g.Place)
	inside := func(kind, accept, more string) string {
		return harness.Elements("service", harness.Elements("name", accept, "accept", accept)+more+harness.Elements("type", kind, "accept-options", by("tcp")+harness.Elements("ssl.verify-client", "optional")))
	}
	known, realm := harness.GuardedBy("known", "Basic", "kz:certificate", "")
	_, known, _ = strings.Cut(strings.TrimSuffix(known, "</service>\n"), "</type>")
	g.Open(by.Outward("tcp://"+at, "tcp://"+at, ""),
		inside("directory", "https://"+at+"/files/", files)+inside("echo", "wss://"+at+"/echo", "")+inside("echo", "wss://"+at+"/known", known)+
			inside("http.proxy", "https://"+at+"/app/", harness.Elements("connect", g.WebServer(http.HandlerFunc(mirror))))+
			strings.Replace(g.PemStores(store, issuer), "</security>", realm+"</security>", 1))
	config := func(version uint16, certificates ...tls.Certificate) *tls.Config {
		c := &tls.Config{RootCAs: x509.NewCertPool(), MaxVersion: version, Certificates: certificates}
		c.RootCAs.AppendCertsFromPEM(harness.ReadFile(t, authority))
		return c
	}
	over := func(c *tls.Config) harness.Dialer {
		return func(addr string) (net.Conn, error) { return tls.Dial("tcp4", addr, c) }
	}

	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		for _, major := range []int{1, 2} {
			r := newReader(t, "https://"+at)
			r.TLSClientConfig, r.ForceAttemptHTTP2 = config(version), major == 2
			r.readsSite(large)
			a := r.begin("POST", "/app/", bytes.NewReader(large))
			if r.wants(a, 200, large); a.ProtoMajor != major {
				t.Errorf("%s, want HTTP/%d", a.Proto, major)
			}
			r.CloseIdleConnections()
		}
	}
	if _, err := harness.Open(over(config(0)), at, "wss://"+at+"/known"); err == nil {
		t.Error("a client without a certificate is let in")
	}
	u := perimeter.NewRegulars(t)
	c, err := harness.Open(over(config(0, certificate)), at, "wss://"+at+"/known")
	if err != nil {
		t.Fatal(err)
	}
	u.Add(backend.OverWebSocket("a client with a certificate", c), c)
	for i := range 6 {
		o := vendorclient.Options{Kind: harness.VendorKinds[i%2], NoNative: true, NoKeepAlive: i%3 == 0, TLS: config(0)}
		u.AddSparing(backend.OverVendor(fmt.Sprint("emulated client ", i), g.Vendor(t, "wss://"+at+"/echo", o)))
	}
	u.GoOn("at first")
	for _, m := range []*harness.Member{g.Inner, g.Outer, g.Inner} {
		g.ReloadUnnoticed(m)
		u.GoOn("after a reload of " + m.Name)
	}
	u.End()

	old, err := harness.Open(over(config(tls.VersionTLS12)), at, "wss://"+at+"/echo")
	if err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	g.ReloadUnnoticed(g.Outer)
	g.ReloadUnnoticed(g.Inner)
	if err := old.Echo("still here"); err != nil {
		t.Errorf("a client with TLS 1.2: %v", err)
	}
}

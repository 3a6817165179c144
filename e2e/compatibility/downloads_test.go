//go:build linux

package compatibility

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/scenario"
)

const (
	// downloadBytes is far more than the buffers between a file and its reader hold, so the gateway is still sending.
	downloadBytes = 3 << 20
	// readPerStep is more than those buffers too, so each process has to send a part.
	readPerStep = 700 << 10
)

// Downloads in flight go through an upgrade from the latest release and the rollback to it, whichever release began them.
func TestReleasesUpgradeKeepsDownloads(t *testing.T) {
	t.Parallel()
	old, now := harness.Latest.Program(t), harness.Kzfast(t)
	s := newDownloadSite(t, old)
	var all []*download
	for _, way := range []struct{ from, to string }{{old, now}, {now, old}, {old, now}} {
		all = append(all, s.beginEveryKind(t)...)
		s.Upgrade(way.from, way.to)
		for _, d := range all {
			d.read(t, readPerStep)
		}
	}
	for _, d := range all {
		d.finish(t)
	}
	if got := s.requests.Load(); got != s.proxied {
		t.Errorf("the backend got %d requests for %d downloads", got, s.proxied)
	}
}

// So do transfers that use sendfile and splice.
func TestReleasesUpgradeKeepsBulkTransfers(t *testing.T) {
	t.Parallel()
	old, now := harness.Latest.Program(t), harness.Kzfast(t)
	r := harness.NewRig(t, 1)
	m := r.Members[0]
	m.Install(now)
	b := scenario.NewBulk(t, r)
	b.Through(func() { m.Upgrade(now, old) })
	b.Through(func() { m.Upgrade(old, now) })
	b.End()
}

// A downloadSite serves the same content from a directory, a paced directory and an http.proxy, with and without TLS.
type downloadSite struct {
	*harness.Member
	secure   string // address
	content  []byte
	proxied  int64        // downloads that were begun through the proxy
	requests atomic.Int64 // that the backend got
}

func newDownloadSite(t *testing.T, program string) *downloadSite {
	t.Helper()
	r, root := harness.NewRig(t, 1), t.TempDir()
	m := r.Members[0]
	s := &downloadSite{Member: m, secure: m.IP + ":" + harness.Itoa(harness.FreePort()), content: make([]byte, downloadBytes)}
	_, _ = rand.Read(s.content)
	if err := os.WriteFile(filepath.Join(root, "file"), s.content, 0o600); err != nil {
		t.Fatal(err)
	}
	backend := newWebServer(t, r, func(w http.ResponseWriter, q *http.Request) {
		s.requests.Add(1)
		if q.URL.Path != "/chunked" {
			w.Header().Set("Content-Length", harness.Itoa(len(s.content)))
		}
		_, _ = w.Write(s.content)
	})
	store, _ := harness.MakeCertificate(t, m.IP)
	overTLS := func(path string) string { return harness.Elements("accept", "https://"+s.secure+path) }
	files := harness.Props("directory", "file://"+root, "kz:range", "on")
	m.Install(program)
	r.Run(0, harness.Elements("kz:gateway", harness.Elements("kz:kernel.buffer", "64k"),
		"security", harness.Elements("keystore", harness.Elements("type", "PEM", "file", store)))+
		harness.Svc("files", "directory", "http", "/files/", overTLS("/files/"), files)+
		harness.Svc("paced", "directory", "http", "/paced/", overTLS("/paced/"), files+harness.Options("tcp.maximum.outbound.rate", "50MB/s"))+
		harness.Svc("app", "http.proxy", "http", "/app/", overTLS("/app/")+harness.Elements("connect", backend+"/"), ""))
	return s
}

// newWebServer starts an HTTP backend in the network of r, and returns its URL without a path.
func newWebServer(t *testing.T, r *harness.Rig, handler http.HandlerFunc) string {
	t.Helper()
	l, err := net.Listen("tcp4", r.Network+".240:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: handler, ReadHeaderTimeout: harness.Patience}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { server.Close() })
	return "http://" + l.Addr().String()
}

func (s *downloadSite) beginEveryKind(t *testing.T) (all []*download) {
	t.Helper()
	for _, version := range []uint16{0, tls.VersionTLS12, tls.VersionTLS13} {
		for request, want := range map[string][]byte{
			"GET /files/file HTTP/1.1":                       s.content,
			"GET /files/file HTTP/1.0":                       s.content,
			"GET /files/file HTTP/1.1\r\nRange: bytes=1000-": s.content[1000:],
			"GET /paced/file HTTP/1.1":                       s.content,
			"GET /app/file HTTP/1.1":                         s.content,
			"GET /app/chunked HTTP/1.1":                      s.content,
			"GET /app/chunked HTTP/1.0":                      s.content,
		} {
			if strings.Contains(request, "/app/") {
				s.proxied++
			}
			all = append(all, s.begin(t, version, request, want))
		}
	}
	return all
}

// A download is a response that its client reads in parts.
type download struct {
	name     string
	host     string
	conn     net.Conn
	in       *bufio.Reader
	response *http.Response
	rest     []byte // of the expected body
}

// begin sends a request over that version of TLS, or in plain text for 0, and reads the head of the response.
func (s *downloadSite) begin(t *testing.T, version uint16, request string, want []byte) *download {
	t.Helper()
	d := &download{name: request, host: s.Addr(), rest: want}
	if version != 0 {
		d.name, d.host = request+" over "+tls.VersionName(version), s.secure
	}
	c, err := net.DialTimeout("tcp4", d.host, harness.DialTime)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	if err := c.(*net.TCPConn).SetReadBuffer(64 << 10); err != nil {
		t.Fatal(err)
	}
	if d.conn = c; version != 0 {
		d.conn = tls.Client(c, &tls.Config{InsecureSkipVerify: true, MaxVersion: version})
	}
	d.in = bufio.NewReader(d.conn)
	d.send(t, request)
	return d
}

func (d *download) send(t *testing.T, request string) {
	t.Helper()
	_ = d.conn.SetDeadline(harness.Deadline())
	_, err := fmt.Fprintf(d.conn, "%s\r\nHost: %s\r\n\r\n", request, d.host)
	if err == nil {
		d.response, err = http.ReadResponse(d.in, nil) //nolint:bodyclose // the connection is closed
	}
	if err != nil || d.response.StatusCode/100 != 2 {
		t.Fatalf("%q on the connection of %q: %v, %v", request, d.name, d.response, err)
	}
}

func (d *download) read(t *testing.T, n int) {
	t.Helper()
	_ = d.conn.SetDeadline(harness.Deadline())
	got := make([]byte, n)
	if _, err := io.ReadFull(d.response.Body, got); err != nil || !bytes.Equal(got, d.rest[:n]) {
		t.Fatalf("%q: wrong bytes with %d left: %v", d.name, len(d.rest), err)
	}
	d.rest = d.rest[n:]
}

// finish reads the rest, and checks that a persistent connection carries another request.
func (d *download) finish(t *testing.T) {
	t.Helper()
	d.read(t, len(d.rest))
	d.wantEnd(t)
	if !strings.Contains(d.name, "HTTP/1.0") {
		d.send(t, "HEAD /files/file HTTP/1.1")
	}
}

func (d *download) wantEnd(t *testing.T) {
	t.Helper()
	if n, err := d.response.Body.Read(make([]byte, 1)); n > 0 || !errors.Is(err, io.EOF) {
		t.Errorf("%q: %d bytes and %v after the body", d.name, n, err)
	}
}

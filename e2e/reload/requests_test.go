//go:build linux

package reload

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// A slowApp is a web application whose responses wait until it is released.
type slowApp struct {
	release func()
	done    chan struct{}

	mu       sync.Mutex
	requests map[string]int // by path
}

const (
	firstRow, lastRow = "first row\n", "last row\n"
	queuedBytes       = 60_000 // more than the kernel takes for a client with a small window, and below the high-water mark
)

func newSlowApp(t *testing.T) *slowApp {
	a := &slowApp{done: make(chan struct{}), requests: make(map[string]int)}
	a.release = sync.OnceFunc(func() { close(a.done) })
	t.Cleanup(a.release)
	return a
}

func (a *slowApp) ServeHTTP(rw http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	a.requests[r.URL.Path]++
	a.mu.Unlock()
	switch r.URL.Path {
	case "/ws":
		echoWebSocket(rw, r)
		return
	case "/mirror":
		body, _ := io.ReadAll(r.Body)
		_, _ = rw.Write(body)
		return
	case "/queued":
		rw.Header().Set("Content-Length", harness.Itoa(queuedBytes))
		_, _ = rw.Write(make([]byte, queuedBytes))
		return
	case "/rows":
		rw.Header().Set("Cache-Control", "max-age=600")
		_, _ = io.WriteString(rw, firstRow)
		_ = http.NewResponseController(rw).Flush()
	}
	<-a.done
	_, _ = io.WriteString(rw, lastRow)
}

func echoWebSocket(rw http.ResponseWriter, r *http.Request) {
	c, _, _, err := ws.UpgradeHTTP(r, rw)
	if err != nil {
		return
	}
	defer c.Close()
	for {
		p, op, err := wsutil.ReadClientData(c)
		if err != nil || wsutil.WriteServerMessage(c, op, p) != nil {
			return
		}
	}
}

func (a *slowApp) count(path string) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.requests[path]
}

// A slowSite is a member with a slowApp at /app/, a huge file at /files/huge and an echo at /echo, in plain text and over
// TLS.
type slowSite struct {
	*harness.Member
	rig     *harness.Rig
	app     *slowApp
	backEnd string // URI
	secure  string // address
	raw     string // address of an echo at ssl://
	root    string // of the files, which /paced/ serves too, at a limited rate
}

func newSlowSite(t *testing.T) *slowSite {
	t.Helper()
	return newSlowSiteWaiting(t, "1 second")
}

// newSlowSiteWaiting starts one with that kz:drain.timeout.
func newSlowSiteWaiting(t *testing.T, timeout string) *slowSite {
	t.Helper()
	r := harness.NewRig(t, 1)
	ip, root := r.Members[0].IP, t.TempDir()
	s := &slowSite{rig: r, app: newSlowApp(t), root: root, secure: ip + ":" + harness.Itoa(harness.FreePort()), raw: ip + ":" + harness.Itoa(harness.FreePort())}
	huge := filepath.Join(root, "huge")
	if err := errors.Join(os.WriteFile(huge, nil, 0o600), os.Truncate(huge, 1<<28)); err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp4", r.Network+".240:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: s.app, ReadHeaderTimeout: harness.Patience}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { server.Close() })
	s.backEnd = "http://" + l.Addr().String() + "/"
	store, _ := harness.MakeCertificate(t, ip)
	overTLS := func(scheme, path string) string { return harness.Elements("accept", scheme+"://"+s.secure+path) }
	const ciphers = "<ssl.ciphers>ECDHE-ECDSA-AES128-GCM-SHA256,ECDHE-ECDSA-AES128-SHA</ssl.ciphers>"
	files := harness.Props("directory", "file://"+root, "kz:range", "on")
	s.Member = r.Run(0, harness.Elements("kz:gateway", harness.Elements("kz:kernel.buffer", "64k", "kz:drain.timeout", timeout)+accessLog,
		"security", harness.Elements("keystore", harness.Elements("type", "PEM", "file", store)), "service-defaults", harness.Elements("accept-options", ciphers))+
		harness.Svc("app", "http.proxy", "http", "/app/", overTLS("https", "/app/")+harness.Elements("connect", s.backEnd), "")+
		harness.Svc("files", "directory", "http", "/files/", overTLS("https", "/files/"), files)+
		harness.Svc("paced", "directory", "http", "/paced/", overTLS("https", "/paced/"), files+harness.Options("tcp.maximum.outbound.rate", "20MB/s"))+
		harness.Svc("echo", "echo", "ws", "/echo", overTLS("wss", "/echo"), "")+
		harness.Elements("service", harness.Elements("name", "raw", "accept", "ssl://"+s.raw, "type", "echo")))
	return s
}

// upgrade replaces the process of m, as for a new program.
func upgrade(m *harness.Member) {
	m.F.T.Helper()
	at := m.Mark()
	beginUpgrade(m)
	m.WaitFor("reloaded", at, harness.Patience)
}

func beginUpgrade(m *harness.Member) {
	m.ReplaceProgram()
	m.Signal(syscall.SIGHUP)
}

// tooLong is the reason for requests that an upgrade ends.
const tooLong = "requests that took too long"

// An outcome counts the clients that go on, and the others by reason.
type outcome struct {
	kept   int
	closed map[string]int
}

// foreseeUpgrade returns what the dry run of an upgrade says.
func foreseeUpgrade(m *harness.Member) outcome {
	m.F.T.Helper()
	m.ReplaceProgram()
	o := outcome{closed: make(map[string]int)}
	for _, service := range m.ReloadReport("--dry-run").Forecast.Services {
		o.kept += service.Kept
		for _, f := range service.Closed {
			o.closed[f.Reason] += f.Count
		}
	}
	return o
}

// withCBC stands for TLS 1.2 with a cipher suite whose connections no upgrade can carry.
const withCBC = 1

// tlsDialer speaks TLS up to version, with a small receive window; version 0 is plain text.
func tlsDialer(version uint16) harness.Dialer {
	return func(addr string) (net.Conn, error) {
		d := net.Dialer{Timeout: harness.DialTime, Control: func(_, _ string, raw syscall.RawConn) (err error) {
			failed := raw.Control(func(fd uintptr) { err = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 4096) })
			return errors.Join(failed, err)
		}}
		c, err := d.Dial("tcp4", addr)
		if err != nil || version == 0 {
			return c, err
		}
		config := &tls.Config{InsecureSkipVerify: true, MaxVersion: version}
		if version == withCBC {
			config.MaxVersion, config.CipherSuites = tls.VersionTLS12, []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA}
		}
		return tls.Client(c, config), nil
	}
}

// sendRequest sends a request line with a Host header, and returns the connection.
func sendRequest(t *testing.T, dial harness.Dialer, addr, line string) *bufio.Reader {
	t.Helper()
	c, err := dial(addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(harness.Deadline().Add(2 * harness.Patience))
	if _, err := fmt.Fprintf(c, "%s\r\nHost: %s\r\n\r\n", line, addr); err != nil {
		t.Fatal(err)
	}
	return bufio.NewReader(c)
}

// beginResponse is sendRequest that waits for the first byte of the response.
func beginResponse(t *testing.T, dial harness.Dialer, addr, line string) *bufio.Reader {
	t.Helper()
	in := sendRequest(t, dial, addr, line)
	if status, err := in.Peek(len("HTTP/1.1 200")); err != nil || !strings.HasSuffix(string(status), "200") {
		t.Fatalf("%s: %q, %v", line, status, err)
	}
	return in
}

// beginHTTP2 returns the body of a response whose head has arrived.
func (s *slowSite) beginHTTP2(path string) io.Reader {
	t := s.F.T
	t.Helper()
	transport := &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	ctx, cancel := context.WithTimeout(t.Context(), 3*harness.Patience)
	t.Cleanup(cancel)
	q, _ := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+s.secure+path, nil)
	r, err := transport.RoundTrip(q)
	if err != nil || r.ProtoMajor != 2 || r.StatusCode != http.StatusOK {
		t.Fatalf("%s: %v, %v", path, r, err)
	}
	t.Cleanup(func() { r.Body.Close() })
	return r.Body
}

// unfinished begins responses of every kind that an upgrade cuts, and returns what is left of them by name.
func (s *slowSite) unfinished() map[string]io.Reader {
	all := make(map[string]io.Reader)
	for _, path := range []string{"/app/rows", "/files/huge"} {
		for _, protocol := range []string{"HTTP/1.0", "HTTP/1.1"} {
			line := "GET " + path + " " + protocol
			all[line] = beginResponse(s.F.T, tlsDialer(withCBC), s.secure, line)
		}
		all["GET "+path+" HTTP/2"] = s.beginHTTP2(path)
	}
	return all
}

func (s *slowSite) webSocket(dial harness.Dialer, addr, path string) *harness.WSConn {
	s.F.T.Helper()
	c, err := harness.Open(dial, addr, "ws://"+addr+path)
	if err == nil {
		s.F.T.Cleanup(func() { c.Close() })
		_ = c.SetDeadline(harness.Deadline().Add(2 * harness.Patience))
		err = c.Echo("hello")
	}
	if err != nil {
		s.F.T.Fatal(path, err)
	}
	return c
}

func TestResponseCutByUpgradeEndsInReset(t *testing.T) {
	t.Parallel()
	s := newSlowSite(t)
	all := s.unfinished()
	raw, err := tlsDialer(withCBC)(s.raw)
	if err != nil {
		t.Fatal(err)
	}
	defer raw.Close()
	_ = raw.SetDeadline(harness.Deadline().Add(harness.Patience))
	_, _ = raw.Write([]byte("x"))
	if _, err := raw.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	all["ssl:// TLS 1.2"] = raw

	upgrade(s.Member)
	for name, rest := range all {
		_, err := io.Copy(io.Discard, rest)
		if strings.HasSuffix(name, "HTTP/2") {
			if err == nil || !strings.Contains(err.Error(), "INTERNAL_ERROR; received from peer") {
				t.Errorf("%s ends with %v, want RST_STREAM", name, err)
			}
		} else if !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("%s ends with %v, want a reset", name, err)
		}
	}
}

func TestResponseInTunnelSurvivesUpgrades(t *testing.T) {
	t.Parallel()
	g, app := perimeter.NewGatehouse(t), newSlowApp(t)
	g.Open(g.Outside("http.proxy", "http://{ip}:{port}/", "http://office/"), g.Inside("http.proxy", "http://office/", g.WebServer(app)))
	rest := beginResponse(t, harness.Plain, g.Outer.Addr(), "GET /rows HTTP/1.0")
	upgrade(g.Inner)
	upgrade(g.Outer)
	app.release()
	if got, err := io.ReadAll(rest); err != nil || !strings.HasSuffix(string(got), "\r\n\r\n"+firstRow+lastRow) || app.count("/rows") != 1 {
		t.Errorf("%sthe response is %q, %v, to %d requests", integrity.MarkRead(err), got, err, app.count("/rows"))
	}
}

func TestCompleteResponseIsDeliveredAfterReload(t *testing.T) {
	t.Parallel()
	s := newSlowSite(t)
	all := make(map[string]*bufio.Reader)
	for _, line := range []string{"GET /app/queued HTTP/1.0", "GET /app/queued HTTP/1.1"} {
		all[line] = beginResponse(t, tlsDialer(0), s.Addr(), line)
		for _, version := range []uint16{withCBC, tls.VersionTLS12, tls.VersionTLS13} {
			all[line+" "+tls.VersionName(version)] = beginResponse(t, tlsDialer(version), s.secure, line)
		}
	}
	s.AwaitGauges("gateway_http_requests_in_flight")
	upgrade(s.Member)
	upgrade(s.Member)
	for name, in := range all {
		r, err := http.ReadResponse(in, nil)
		if err != nil {
			t.Fatal(name, err)
		}
		n, err := io.Copy(io.Discard, r.Body)
		if r.Body.Close(); err != nil || n != queuedBytes {
			t.Errorf("%s%s: %d of %d bytes, %v", integrity.MarkRead(err), name, n, queuedBytes, err)
		}
	}
}

func TestNginxCachesWholeResponseAcrossUpgrade(t *testing.T) {
	t.Parallel()
	nginx := harness.Installed(t, "nginx", "nginx")
	s, dir := newSlowSite(t), t.TempDir()
	addr := s.IP + ":" + harness.Itoa(harness.FreePort())
	text := "daemon off; master_process off; pid nginx.pid; error_log stderr; events {} http { access_log off; proxy_temp_path temp; " +
		"proxy_cache_path cache keys_zone=pages:1m; server { listen " + addr + "; location / { proxy_pass http://" + s.Addr() +
		"; proxy_http_version 1.0; proxy_cache pages; add_header X-Cache $upstream_cache_status; } } }"
	if err := os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	harness.Start(t, dir, "nginx", nil, nginx, "-p", dir, "-c", "nginx.conf")
	harness.Eventually(t, harness.Patience, func() bool { c, err := harness.Plain(addr); return err == nil && c.Close() == nil }, "nginx does not listen")
	read := func(in *bufio.Reader) (cache, body string, err error) {
		r, err := http.ReadResponse(in, nil)
		if err != nil {
			return "", "", err
		}
		defer r.Body.Close()
		b, err := io.ReadAll(r.Body)
		return r.Header.Get("X-Cache"), string(b), err
	}

	const request = "GET /app/rows HTTP/1.1"
	first := sendRequest(t, harness.Plain, addr, request)
	harness.Eventually(t, harness.Patience, func() bool {
		for series, n := range s.Samples() {
			if strings.HasPrefix(series, "gateway_http_requests_total") && n > 0 {
				return true
			}
		}
		return false
	}, "the response does not begin")
	upgrade(s.Member)
	s.app.release()
	if _, body, err := read(first); err != nil || body != firstRow+lastRow {
		t.Errorf("%sthe response in flight is %q, %v", integrity.MarkRead(err), body, err)
	}
	if cache, body, err := read(sendRequest(t, harness.Plain, addr, request)); err != nil || cache != "HIT" || body != firstRow+lastRow {
		t.Errorf("%s %q, %v; want a HIT with both rows", cache, body, err)
	}
}

func TestDryRunForetellsWhatTheUpgradeCloses(t *testing.T) {
	t.Parallel()
	s := newSlowSite(t)
	cut := len(s.unfinished()) + 1
	sendRequest(t, harness.Plain, s.Addr(), "POST /app/post HTTP/1.1")
	sendRequest(t, tlsDialer(withCBC), s.secure, "GET /app/poll HTTP/1.1")
	sendRequest(t, harness.Plain, s.Addr(), "GET /app/poll HTTP/1.1")
	harness.Eventually(t, harness.Patience, func() bool { return s.app.count("/post")+s.app.count("/poll") == 3 }, "the requests do not arrive")
	var stay, leave []*harness.WSConn
	for _, path := range []string{"/echo", "/app/ws"} {
		stay = append(stay, s.webSocket(harness.Plain, s.Addr(), path), s.webSocket(tlsDialer(tls.VersionTLS13), s.secure, path))
		leave = append(leave, s.webSocket(tlsDialer(withCBC), s.secure, path))
	}

	want := map[string]int{tooLong: cut, "TLS 1.2": len(leave)}
	if f := foreseeUpgrade(s.Member); !maps.Equal(f.closed, want) || f.kept != len(stay)+2 {
		t.Errorf("the dry run says %+v, want %d kept and %v", f, len(stay)+2, want)
	}
	if got := s.ReloadReport().Closed; !maps.Equal(got, want) {
		t.Errorf("the reload closes %v, want %v", got, want)
	}
	for _, c := range stay {
		if err := c.Echo("still here"); err != nil {
			t.Error(err)
		}
	}
	for i, c := range leave {
		var end *harness.Closed
		if _, err := c.Next(); !errors.As(err, &end) || end.Code != 1012 {
			t.Errorf("WebSocket %d over TLS 1.2: %v, want 1012", i, err)
		}
	}
}

func TestGaugesReturnToZeroAfterReloads(t *testing.T) {
	t.Parallel()
	s := newSlowSite(t)
	t.Run("clients", func(t *testing.T) { // which leave at its end
		outer := s.F.T
		s.F.T = t
		defer func() { s.F.T = outer }()
		for range 2 {
			s.unfinished()
			sendRequest(t, harness.Plain, s.Addr(), "GET /app/poll HTTP/1.1")
			for _, path := range []string{"/echo", "/app/ws"} {
				s.webSocket(harness.Plain, s.Addr(), path)
				s.webSocket(tlsDialer(withCBC), s.secure, path)
			}
			upgrade(s.Member)
		}
	})
	s.app.release()
	upgrade(s.Member) // closes the idle connections to the back end
	s.AwaitGauges("gateway_sessions", "gateway_http_requests_in_flight", "gateway_listener_connections", "gateway_upstream_connections",
		"gateway_upstream_waiting", "gateway_session_write_queue_bytes")
}

func TestTakenPortIsFoundBeforeAnythingIsCut(t *testing.T) {
	t.Parallel()
	s := newSlowSite(t)
	file := filepath.Join(s.F.Dir, s.Name+".xml")
	good := string(harness.ReadFile(t, file))
	tcp, err := net.Listen("tcp4", s.IP+":0")
	if err != nil {
		t.Fatal(err)
	}
	defer tcp.Close()
	udp, err := net.ListenPacket("udp4", s.IP+":0")
	if err != nil {
		t.Fatal(err)
	}
	defer udp.Close()
	rows, old := beginResponse(t, harness.Plain, s.Addr(), "GET /app/rows HTTP/1.0"), s.webSocket(tlsDialer(withCBC), s.secure, "/echo")

	withEcho := func(accept string) string {
		return strings.Replace(good, "</gateway-config>", harness.Elements("service", harness.Elements("name", "more", "accept", accept, "type", "echo"))+"</gateway-config>", 1)
	}
	for name, config := range map[string]string{
		"tcp":    withEcho("ws://" + tcp.Addr().String() + "/"),
		"udp":    withEcho("udp://" + udp.LocalAddr().String()),
		"probes": strings.Replace(good, "<kz:gateway>", "<kz:gateway>"+harness.Elements("kz:probe.listen", tcp.Addr().String()), 1),
	} {
		if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, args := range [][]string{{"--dry-run"}, nil} {
			if r := s.ReloadReport(args...); r.State != api.Refused || !strings.Contains(r.Text, "already in use") {
				t.Errorf("%s %v: %+v", name, args, r)
			}
		}
	}
	s.app.release()
	if got, err := io.ReadAll(rows); err != nil || !strings.HasSuffix(string(got), firstRow+lastRow) {
		t.Errorf("%sthe response in flight is %q, %v", integrity.MarkRead(err), got, err)
	}
	if err := old.Echo("still here"); err != nil {
		t.Errorf("WebSocket over TLS 1.2: %v", err)
	}
}

func TestProxiedWebSocketBelongsToItsBackEndAfterReloads(t *testing.T) {
	t.Parallel()
	s := newSlowSite(t)
	c := s.webSocket(harness.Plain, s.Addr(), "/app/ws")
	upgrade(s.Member)
	upgrade(s.Member)
	if out, err := s.Try("drain", "--backend", s.backEnd, "--force", "--deadline", "1s"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	var end *harness.Closed
	if _, err := c.Next(); !errors.As(err, &end) || end.Code != 1012 {
		t.Errorf("%v, want 1012", err)
	}
	c.Close()
	s.AwaitGauges("gateway_upstream_connections", "gateway_sessions")
}

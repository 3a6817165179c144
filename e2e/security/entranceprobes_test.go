//go:build linux

package security

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// forgedAddress is what a client claims as its own.
const forgedAddress = "203.0.113.9"

// A defaultsProbe observes one behavior of a gateway that sets no option.
type defaultsProbe struct {
	name      string
	observe   func(s *probedSite) any
	want      any
	needsFile bool // No flag describes its service.
}

var defaultsProbes = []defaultsProbe{
	{name: ".env", observe: statusAt("/.env"), want: http.StatusNotFound},
	{name: ".git", observe: statusAt("/.git/config"), want: http.StatusNotFound},
	{name: "X-Real-IP", observe: forge("X-Real-IP", forgedAddress), want: "127.0.0.1"},
	{name: "X-Forwarded-For", observe: forge("X-Forwarded-For", forgedAddress), want: "127.0.0.1"},
	{name: "Forwarded", observe: forge("Forwarded", "for="+forgedAddress), want: ""},
	{name: "WebSocket query", observe: greetingAt("?room=7"), want: "query room=7, cookie "},
	{name: "WebSocket cookie", observe: greetingAt("", "Cookie: sid=1"), want: "query , cookie sid=1"},
	{name: "WebSocket refusal", observe: (*probedSite).refusal, want: http.StatusForbidden},
	{name: "DELETE", observe: (*probedSite).deletions, want: "sent again once at most"},
	{name: "file after a rollback", observe: (*probedSite).revalidation, want: http.StatusOK},
	{name: "ping", observe: (*probedSite).answerToPing, want: "the backend withholds its pong"},
	{name: "catch-all backend", observe: (*probedSite).strayCookie, want: http.StatusNotFound, needsFile: true},
	{name: "redirect", observe: statusAt("/old"), want: http.StatusFound, needsFile: true},
}

// A probedSite has the files and the two backends of the probes, and the address of their services.
type probedSite struct {
	t                             *testing.T
	front, backend, replica, dist string
	deleted                       atomic.Int64
	gathered                      atomic.Int64 // the requests that wait for one another at the backend
}

func newProbedSite(t *testing.T) *probedSite {
	s := &probedSite{t: t, front: "127.0.0.1:" + harness.Itoa(harness.FreePort()), dist: t.TempDir()}
	os.Mkdir(filepath.Join(s.dist, ".git"), 0o700)
	for _, name := range []string{"index.html", "app.js", ".env", ".git/config"} {
		writeText(t, filepath.Join(s.dist, name), name)
	}
	s.backend = freeport.NewServer(t, s).Listener.Addr().String()
	s.replica = freeport.NewServer(t, s).Listener.Addr().String()
	return s
}

func writeText(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// flags describes the services to 'kzfast run' and 'kzfast new'.
func (s *probedSite) flags() []string {
	return []string{"--front", "http://" + s.front + "/", "--files", s.dist, "--behind", "/api=http://" + s.backend + ",/api=http://" + s.replica, "--behind", "/ws=ws://" + s.backend}
}

// services returns what [probedSite.flags] describes, and [probedSite.fileServices].
func (s *probedSite) services() string {
	return s.service("directory", "http://127.0.0.1/", "", harness.Props("directory", "file://"+s.dist)) +
		s.service("http.proxy", "http://127.0.0.1/api/", "/api/", "") +
		s.service("proxy", "ws://127.0.0.1/ws", "/ws", "") + s.fileServices()
}

// fileServices returns the services that only a file can have.
func (s *probedSite) fileServices() string {
	return s.service("http.redirect", "http://127.0.0.1/old", "", harness.Props("location", "/")) +
		s.service("http.proxy", "http://shop.test/api/", "/api/", "") +
		s.service("http.proxy", "http://0.0.0.0/", "/", "")
}

// service returns a service at the port of the site. Its bind overrides that of the file's service-defaults.
func (s *probedSite) service(kind, accept, backendPath, properties string) string {
	scheme, rest, _ := strings.Cut(accept, "://")
	_, port, _ := strings.Cut(s.front, ":")
	text := harness.Elements("name", "probe "+rest, "accept", scheme+"://"+strings.Replace(rest, "/", ":"+port+"/", 1))
	if backendPath != "" {
		text += harness.Elements("connect", scheme+"://"+s.backend+backendPath, "connect", scheme+"://"+s.replica+backendPath)
	}
	return harness.Elements("service", text+harness.Elements("type", kind)+properties+harness.Options(scheme+".bind", s.front))
}

// ServeHTTP is the backend. It responds with the request header that the query names.
func (s *probedSite) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Method == http.MethodDelete: // It crashes after the deletion.
		s.deleted.Add(1)
		panic(http.ErrAbortHandler)
	case r.URL.Path == "/api/gather":
		s.gathered.Add(1)
		harness.Holds(harness.Patience, func() bool { return s.gathered.Load() >= idleConnections })
	case r.Header.Get("Cookie") == "sid=expired":
		w.WriteHeader(http.StatusForbidden)
	case r.Header.Get("Upgrade") != "":
		serveWithoutPongs(w, r)
	default:
		io.WriteString(w, strings.Join(r.Header.Values(r.URL.RawQuery), ", "))
	}
}

// serveWithoutPongs accepts a WebSocket, and describes its handshake. It responds to a ping with a message.
func serveWithoutPongs(w http.ResponseWriter, r *http.Request) {
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer conn.Close()
	fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n\r\n",
		harness.AcceptOf(r.Header.Get("Sec-WebSocket-Key")))
	c := harness.WSConn{Conn: conn, In: buffered.Reader}
	c.Reply(0x80|harness.OpText, fmt.Appendf(nil, "query %s, cookie %s", r.URL.RawQuery, r.Header.Get("Cookie")))
	if first, _, _ := c.RawFrame(); first&0x0f == harness.OpPing {
		c.Reply(0x80|harness.OpText, []byte("the backend withholds its pong"))
		c.RawFrame()
	}
}

// request sends a request to the site. headers are pairs of name and value.
func (s *probedSite) request(method, target string, headers ...string) (status int, body string) {
	r, _ := http.NewRequestWithContext(s.t.Context(), method, "http://"+s.front+target, nil)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	r.Host = r.Header.Get("Host")
	transport := &http.Transport{ResponseHeaderTimeout: harness.Patience}
	defer transport.CloseIdleConnections()
	response, err := transport.RoundTrip(r)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return response.StatusCode, response.Status
	}
	return response.StatusCode, string(text)
}

func (s *probedSite) status(target string, headers ...string) int {
	status, _ := s.request(http.MethodGet, target, headers...)
	return status
}

func statusAt(path string) func(*probedSite) any {
	return func(s *probedSite) any { return s.status(path) }
}

// forge observes what the backend gets in place of a header that the client has sent.
func forge(name, value string) func(*probedSite) any {
	return func(s *probedSite) any {
		_, seen := s.request(http.MethodGet, "/api/header?"+name, name, value)
		return seen
	}
}

// idleConnections is how many a gateway has to the backend when the DELETE arrives. Each is a chance to send it again.
const idleConnections = 3

func (s *probedSite) deletions() any {
	var requests sync.WaitGroup
	for range idleConnections {
		requests.Go(func() { s.status("/api/gather") })
	}
	requests.Wait()
	s.request(http.MethodDelete, "/api/item")
	if n := s.deleted.Load(); n == 0 || n > 2 {
		return fmt.Sprintf("sent %d times", n)
	}
	return "sent again once at most"
}

// revalidation is the request of a browser that has a newer version of a file than the gateway.
func (s *probedSite) revalidation() any {
	older := time.Now().Add(-2 * time.Hour)
	os.Chtimes(filepath.Join(s.dist, "app.js"), older, older)
	return s.status("/app.js", "If-Modified-Since", older.Add(time.Hour).UTC().Format(http.TimeFormat))
}

// strayCookie requests a path that the services of a host lack.
func (s *probedSite) strayCookie() any {
	_, port, _ := strings.Cut(s.front, ":")
	return s.status("/typo?Cookie", "Host", "shop.test:"+port, "Cookie", "sid=1")
}

func (s *probedSite) handshake(query string, lines ...string) (*harness.WSConn, int) {
	c, r, err := harness.Knock(harness.Plain, s.front, "ws://"+s.front+"/ws"+query, lines...)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { c.Close() })
	return c, r.Status
}

func (s *probedSite) refusal() any {
	_, status := s.handshake("", "Cookie: sid=expired")
	return status
}

// greetingAt observes what the backend says of a handshake.
func greetingAt(query string, lines ...string) func(*probedSite) any {
	return func(s *probedSite) any {
		c, _ := s.handshake(query, lines...)
		return nextFrame(c)
	}
}

func (s *probedSite) answerToPing() any {
	c, _ := s.handshake("")
	nextFrame(c)
	c.Send(harness.OpPing, []byte("the gateway's pong"))
	return nextFrame(c)
}

// nextFrame returns the payload of the next frame of any type, or an error's text.
func nextFrame(c *harness.WSConn) string {
	_, payload, err := c.ReadFrame()
	if err != nil {
		return err.Error()
	}
	return string(payload)
}

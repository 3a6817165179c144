//go:build linux

package reload

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// A wire is one end of a connection on which a test speaks HTTP by hand.
type wire struct {
	net.Conn
	in *bufio.Reader
	t  *testing.T
}

func newWire(t *testing.T, c net.Conn) *wire {
	t.Cleanup(func() { c.Close() })
	return &wire{c, bufio.NewReader(c), t}
}

func (w *wire) send(text string) {
	w.t.Helper()
	_ = w.SetDeadline(harness.Deadline())
	if _, err := io.WriteString(w, text); err != nil {
		w.t.Fatalf("sending %.40q: %v", text, err)
	}
}

func (w *wire) expect(text string) {
	w.t.Helper()
	_ = w.SetDeadline(harness.Deadline())
	got := make([]byte, len(text))
	if n, err := io.ReadFull(w.in, got); err != nil || string(got) != text {
		w.t.Fatalf("%sgot %.200q, %v; want %.200q", integrity.MarkRead(err), got[:n], err, text)
	}
}

// expectHead reads a head that begins with text.
func (w *wire) expectHead(text string) {
	w.t.Helper()
	w.expect(text)
	for line := ""; line != "\r\n"; {
		var err error
		if line, err = w.in.ReadString('\n'); err != nil {
			w.t.Fatalf("the head of %q: %v", text, err)
		}
	}
}

// expectEnd reads the end of the connection, which is io.EOF if it is orderly.
func (w *wire) expectEnd(want ...error) {
	w.t.Helper()
	_ = w.SetDeadline(harness.Deadline())
	b, err := w.in.ReadByte()
	if !slices.ContainsFunc(want, func(end error) bool { return errors.Is(err, end) }) {
		w.t.Fatalf("got %q, %v; want %v", b, err, want)
	}
}

// A scriptedSite is a member with an http.proxy at /app/, whose backend the test plays by hand.
type scriptedSite struct {
	*harness.Member
	t       *testing.T
	backEnd *net.TCPListener
	secure  string // address
}

// newScriptedSite starts one. more is the end of its service, and authentication that of its realm, if it is to have one.
func newScriptedSite(t *testing.T, more, authentication string) *scriptedSite {
	t.Helper()
	r := harness.NewRig(t, 1)
	r.WriteUsers()
	ip := r.Members[0].IP
	s := &scriptedSite{t: t, backEnd: listenTCP(t, r.Network+".240"), secure: ip + ":" + harness.Itoa(harness.FreePort())}
	store, _ := harness.MakeCertificate(t, ip)
	security := strings.NewReplacer("<security>", "<security>"+harness.Elements("keystore", harness.Elements("type", "PEM", "file", store)),
		"<login-modules>", authentication+"<login-modules>").Replace(harness.Realm("Basic"))
	ends := harness.Elements("accept", "https://"+s.secure+"/app/", "connect", "http://"+s.backEnd.Addr().String()+"/")
	s.Member = r.Run(0, harness.Elements("kz:gateway", accessLog)+security+harness.Svc("app", "http.proxy", "http", "/app/", ends, more)+
		harness.Svc("echo", "echo", "ws", "/echo", "", ""))
	return s
}

var accessLog = harness.Elements("kz:access.log", "stdout", "kz:access.log.format", "json")

func listenTCP(t *testing.T, ip string) *net.TCPListener {
	t.Helper()
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.ParseIP(ip)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// dial connects with that version of TLS, or 0 for none.
func (s *scriptedSite) dial(version uint16) *wire {
	s.t.Helper()
	addr := s.secure
	if version == 0 {
		addr = s.Addr()
	}
	c, err := tlsDialer(version)(addr)
	if err != nil {
		s.t.Fatal(err)
	}
	return newWire(s.t, c)
}

// ask sends a request such as "GET path HTTP/1.1" with more header lines, each of which ends in CRLF.
func (w *wire) ask(line, more string) {
	w.t.Helper()
	w.send(strings.Replace(line, " ", " /app/", 1) + "\r\nHost: " + w.RemoteAddr().String() + "\r\n" + more + "\r\n")
}

// accept returns the backend's next connection, which must bring that request.
func (s *scriptedSite) accept(line string) *wire {
	s.t.Helper()
	_ = s.backEnd.SetDeadline(harness.Deadline())
	c, err := s.backEnd.Accept()
	if err != nil {
		s.t.Fatalf("%s does not arrive: %v", line, err)
	}
	w := newWire(s.t, c)
	const probe = "GET / " // late responses have the gateway measure the backend's latency
	_ = w.SetDeadline(harness.Deadline())
	if start, _ := w.in.Peek(len(probe)); string(start) == probe {
		_, _ = io.WriteString(w, "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
		return s.accept(line)
	}
	w.expectHead(strings.Replace(line[:len(line)-1], " ", " /", 1))
	return w
}

// begin has a new client send a request, and returns both ends.
func (s *scriptedSite) begin(version uint16, line, more string) (client, server *wire) {
	s.t.Helper()
	client = s.dial(version)
	client.ask(line, more)
	return client, s.accept(line)
}

const (
	chunkedHead = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
	shortAnswer = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"
	joe         = "Authorization: Basic am9lOndlbGNvbWU=\r\n"
)

// pass sends text from one end to the other.
func pass(from, to *wire, text string) {
	from.t.Helper()
	from.send(text)
	to.expect(text)
}

// editFile replaces a text in a file of the member's folder.
func editFile(m *harness.Member, name, before, after string) {
	m.F.T.Helper()
	file := filepath.Join(m.F.Dir, name)
	text := string(harness.ReadFile(m.F.T, file))
	if err := os.WriteFile(file, []byte(strings.Replace(text, before, after, 1)), 0o600); err != nil || !strings.Contains(text, before) {
		m.F.T.Fatalf("replacing %q in %s: %v", before, name, err)
	}
}

// A loggedRequest is a line of the access log.
type loggedRequest struct {
	Path, User    string
	Status, Bytes int
}

// awaitLogged waits until the access log has exactly these requests, so many times each.
func awaitLogged(m *harness.Member, want map[loggedRequest]int) {
	m.F.T.Helper()
	got := make(map[loggedRequest]int)
	if !harness.Holds(harness.Patience, func() bool {
		clear(got)
		for line := range strings.Lines(m.Text(0)) {
			var r loggedRequest
			if json.Unmarshal([]byte(line), &r) == nil && r.Status != 0 {
				got[r]++
			}
		}
		return maps.Equal(got, want)
	}) {
		m.F.T.Errorf("the access log has\n%v, want\n%v", got, want)
	}
}

// A step of a script is what happens between two upgrades: the client sends up, then the backend sends down. The client
// reads that, or else seen if that is not nil. Likewise, the backend reads forwarded in place of up.
type step struct {
	up, down        string
	forwarded, seen *string
}

func seen(text string) *string { return &text }

var scripts = []struct {
	line, headers string
	steps         [3]step
	bytes         int  // of the response, in the access log
	closes        bool // the backend, and then the gateway
}{
	{line: "GET poll HTTP/1.1", bytes: 2, steps: [3]step{{}, {}, {down: shortAnswer}}},
	{line: "DELETE split-head HTTP/1.1", bytes: 2, steps: [3]step{
		{down: shortAnswer[:12], seen: seen("")}, {down: shortAnswer[12:36], seen: seen("")}, {down: shortAnswer[36:], seen: seen(shortAnswer)},
	}},
	{line: "HEAD head HTTP/1.1", steps: [3]step{{}, {}, {down: strings.TrimSuffix(shortAnswer, "ok")}}},
	{line: "PUT sized-upload HTTP/1.1", headers: "Content-Length: 9\r\n", bytes: 2, steps: [3]step{{up: "abc"}, {up: "def"}, {up: "ghi", down: shortAnswer}}},
	{line: "POST chunked-upload HTTP/1.1", headers: "Transfer-Encoding: chunked\r\n", bytes: 2, steps: [3]step{
		{up: "1"},
		{up: "0\r\n0123456789abcdef\r\n0\r\nSum:", forwarded: seen("0\r\n0123456789abcdef\r\n0\r\n")}, // a trailer is filtered whole
		{up: " 1\r\n\r\n", forwarded: seen("Sum: 1\r\n\r\n"), down: shortAnswer},
	}},
	{line: "POST continue HTTP/1.1", headers: "Content-Length: 3\r\nExpect: 100-continue\r\n", bytes: 2, steps: [3]step{
		{down: "HTTP/1.1 100 Continue\r\n\r\n"}, {up: "abc"}, {down: shortAnswer},
	}},
	{line: "GET sized HTTP/1.1", bytes: 9, steps: [3]step{{down: "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nabc"}, {down: "def"}, {down: "ghi"}}},
	{line: "GET events HTTP/1.1", bytes: 19, steps: [3]step{{down: chunkedHead + "9\r\ndata"}, {down: ": 1\n\n\r"}, {down: "\n0\r\n\r\n"}}},
	{line: "POST duplex HTTP/1.1", headers: "Content-Length: 9\r\n", bytes: 11, steps: [3]step{
		{up: "abc", down: chunkedHead + "1\r\n"}, {up: "def", down: "x\r\n0\r\n\r\n"}, {up: "ghi"},
	}},
	{line: "GET until-close HTTP/1.1", bytes: 9, closes: true, steps: [3]step{
		{down: "HTTP/1.1 200 OK\r\n\r\nabc", seen: seen("HTTP/1.1 200 OK\r\nConnection: close\r\n\r\nabc")}, {down: "def"}, {down: "ghi"},
	}},
	{line: "GET dechunked HTTP/1.0", bytes: 6, closes: true, steps: [3]step{
		{down: chunkedHead + "6\r\nabc", seen: seen("HTTP/1.1 200 OK\r\nConnection: close\r\n\r\nabc")}, {down: "def\r\n0", seen: seen("def")}, {down: "\r\n\r\n", seen: seen("")},
	}},
}

func (s *step) run(client, server *wire) {
	client.t.Helper()
	client.send(s.up)
	server.expect(*cmp.Or(s.forwarded, &s.up))
	server.send(s.down)
	client.expect(*cmp.Or(s.seen, &s.down))
}

func TestProxiedRequestsSurviveUpgradesInEveryPhase(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t, harness.Protected, "")
	var clients, servers []*wire
	logged := make(map[loggedRequest]int)
	for _, version := range []uint16{0, tls.VersionTLS12, tls.VersionTLS13} {
		for _, script := range scripts {
			client, server := s.begin(version, script.line, joe+script.headers)
			clients, servers = append(clients, client), append(servers, server)
			logged[loggedRequest{"/app/" + strings.Fields(script.line)[1], "joe", http.StatusOK, script.bytes}]++
		}
	}
	for n := range 3 {
		if n == 1 {
			s.Reload() // in place: the requests belong to an old generation
		}
		if n > 0 {
			if f := foreseeUpgrade(s.Member); f.kept != len(clients) || len(f.closed) > 0 {
				t.Errorf("the dry run says %+v, want %d kept", f, len(clients))
			}
			upgrade(s.Member)
			s.WantSum(float64(len(clients)), float64(len(clients)), "gateway_upstream_connections")
		}
		for i, client := range clients {
			scripts[i%len(scripts)].steps[n].run(client, servers[i])
		}
	}
	for i, client := range clients {
		if scripts[i%len(scripts)].closes {
			servers[i].Close()
			client.expectEnd(io.EOF)
			continue
		}
		servers[i].expectEnd(io.EOF)
		client.ask("GET next HTTP/1.1", joe)
		next := s.accept("GET next HTTP/1.1") // a request that was sent twice would come first
		next.send(strings.Replace(shortAnswer, "\r\n", "\r\nConnection: close\r\n", 1))
		client.expect(shortAnswer)
		logged[loggedRequest{"/app/next", "joe", http.StatusOK, 2}]++
	}
	awaitLogged(s.Member, logged)
	s.AwaitGauges("gateway_http_requests_in_flight", "gateway_upstream_connections")
}

func TestQueuedRequestsKeepTheirOrderInAnUpgrade(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t, harness.Props("kz:connect.maximum", "1", "kz:response.timeout", "0"), "")
	first, server := s.begin(0, "GET first HTTP/1.1", "")
	var queued []*wire
	for i := range 3 {
		c := s.dial(0)
		c.ask(fmt.Sprintf("POST %d HTTP/1.1", i), "Content-Length: 6\r\n")
		c.send("abc")
		queued = append(queued, c)
		s.WantSum(float64(i+2), float64(i+2), "gateway_http_requests_in_flight")
	}
	upgrade(s.Member)
	s.WantSum(4, 4, "gateway_http_requests_in_flight")
	s.WantSum(1, 1, "gateway_upstream_connections")
	pass(server, first, shortAnswer)
	for i, c := range queued {
		server := s.accept(fmt.Sprintf("POST %d HTTP/1.1", i))
		server.expect("abc")
		pass(c, server, "def")
		server.send(strings.Replace(shortAnswer, "\r\n", "\r\nConnection: close\r\n", 1))
		c.expect(shortAnswer)
	}
}

//ci:slow // in the gate, the simulation covers this
func TestDialStartsAgainAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t, "", "")
	raw, err := s.backEnd.SyscallConn()
	if err != nil || raw.Control(func(fd uintptr) { err = syscall.Listen(int(fd), 0) }) != nil || err != nil {
		t.Fatal(err)
	}
	filler, err := harness.Plain(s.backEnd.Addr().String()) // takes the one place in the backlog
	if err != nil {
		t.Fatal(err)
	}
	newWire(t, filler).send("GET /filler HTTP/1.1\r\n\r\n")
	client := s.dial(0)
	client.ask("POST dialing HTTP/1.1", "Content-Length: 6\r\n")
	client.send("abc")
	s.WantSum(1, 1, "gateway_http_requests_in_flight")
	upgrade(s.Member)

	s.accept("GET filler HTTP/1.1")
	server := s.accept("POST dialing HTTP/1.1")
	server.expect("abc")
	pass(client, server, "def")
	pass(server, client, shortAnswer)
}

func TestRequestsOutliveTheirBackEndInAnUpgrade(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t, harness.Props("kz:connect.maximum", "1"), "")
	sent, server := s.begin(0, "GET sent HTTP/1.1", "")
	unsent := s.dial(0)
	unsent.ask("GET unsent HTTP/1.1", "")
	s.WantSum(2, 2, "gateway_http_requests_in_flight")

	before := s.backEnd.Addr().String()
	s.backEnd = listenTCP(t, s.F.Network+".241")
	editFile(s.Member, s.Name+".xml", before+"/", s.backEnd.Addr().String()+"/v2/")
	upgrade(s.Member)
	pass(s.accept("GET v2/unsent HTTP/1.1"), unsent, shortAnswer)
	upgrade(s.Member)
	pass(server, sent, shortAnswer)
	server.expectEnd(io.EOF)
}

func TestRedirectIsFollowedAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t, harness.Elements("connect-options", harness.Elements("http.maximum.redirects", "2")), "")
	redirect := func(to string) string {
		return "HTTP/1.1 302 Found\r\nLocation: /" + to + "\r\nContent-Length: 0\r\n\r\n"
	}
	client, server := s.begin(0, "GET 0 HTTP/1.1", "")
	for _, to := range []string{"1", "2"} {
		upgrade(s.Member)
		server.send(redirect(to))
		server = s.accept("GET " + to + " HTTP/1.1")
	}
	upgrade(s.Member)
	server.send(redirect("3"))
	client.expect(redirect("app/3"))
}

func TestHandshakeThroughProxyCompletesAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t, "", "")
	const headers = "Upgrade: websocket\r\nConnection: Upgrade\r\n"
	client, server := s.begin(0, "GET ws HTTP/1.1", headers+"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n")
	upgrade(s.Member)
	server.send("HTTP/1.1 101 Switching Protocols\r\n" + headers + "Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n")
	client.expectHead("HTTP/1.1 101")
	upgrade(s.Member)
	pass(server, client, "\x81\x02hi")
	pass(client, server, "\x81\x82\x00\x00\x00\x00hi")
}

// A timer that began anew with each upgrade would never fire here.
func TestTimeoutsRunOnThroughUpgrades(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t, harness.Props("kz:response.timeout", "4 s")+harness.Protected, harness.Elements("session-timeout", "4 seconds"))
	began := time.Now()
	poll, _ := s.begin(0, "GET poll HTTP/1.1", joe)
	stream, server := s.begin(0, "GET stream HTTP/1.1", joe)
	pass(server, stream, chunkedHead)
	for s.isServingRequests() {
		if time.Since(began) > 4*time.Second+harness.Patience {
			t.Fatal("the requests do not end")
		}
		upgrade(s.Member)
		time.Sleep(500 * time.Millisecond)
	}
	if took := time.Since(began); took < 4*time.Second {
		t.Errorf("the requests have ended after %v", took)
	}
	poll.expectHead("HTTP/1.1 504")
	stream.expectEnd(syscall.ECONNRESET)
}

func (s *scriptedSite) isServingRequests() bool {
	for series, n := range s.Samples() {
		if strings.HasPrefix(series, "gateway_http_requests_in_flight") && n > 0 {
			return true
		}
	}
	return false
}

func TestEitherSideMayLeaveAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t, "", "")
	leaver, left := s.begin(0, "GET client-leaves HTTP/1.1", "")
	pass(left, leaver, chunkedHead)
	unanswered, silent := s.begin(0, "POST no-response HTTP/1.1", "")
	old, chunks := s.begin(0, "GET truncated HTTP/1.0", "")
	chunks.send(chunkedHead)
	old.expectHead("HTTP/1.1 200")
	upgrade(s.Member)

	if err := errors.Join(leaver.Conn.(*net.TCPConn).SetLinger(0), leaver.Close(), silent.Close(), chunks.Close()); err != nil {
		t.Fatal(err)
	}
	left.expectEnd(syscall.ECONNRESET)
	unanswered.expectHead("HTTP/1.1 502")
	old.expectEnd(syscall.ECONNRESET)
	s.AwaitGauges("gateway_http_requests_in_flight", "gateway_upstream_connections")
}

// A reload gives the request of a removed user a second to finish. An upgrade within that second must not spare it.
func TestRevokedRequestEndsDespiteAnUpgrade(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t, harness.Protected, "")
	stream, streamServer := s.begin(0, "GET stream HTTP/1.1", joe)
	pass(streamServer, stream, chunkedHead)
	poll, pollServer := s.begin(0, "GET poll HTTP/1.1", joe)

	editFile(s.Member, "jaas-config.xml", "<name>joe<", "<name>bob<")
	s.Reload()
	upgrade(s.Member)
	stream.expectEnd(syscall.ECONNRESET)
	streamServer.expectEnd(syscall.ECONNRESET)
	poll.expectEnd(syscall.ECONNRESET)
	pollServer.expectEnd(syscall.ECONNRESET)
}

func TestUpgradeEndsOnlyTheRequestsThatTheNewFilesWithdraw(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t, harness.Protected, "")
	editFile(s.Member, "jaas-config.xml", "secret</password>", "secret</password><role-name>AUTHORIZED</role-name>")
	upgrade(s.Member)
	stays, staysServer := s.begin(0, "GET joe HTTP/1.1", joe)
	goes, goesServer := s.begin(0, "GET ann HTTP/1.1", "Authorization: Basic YW5uOnNlY3JldA==\r\n")
	pass(goesServer, goes, chunkedHead)

	editFile(s.Member, "jaas-config.xml", "<name>ann<", "<name>bob<")
	upgrade(s.Member)
	goes.expectEnd(syscall.ECONNRESET)
	goesServer.expectEnd(io.EOF, syscall.ECONNRESET) // a reset if the file watcher was ahead of the upgrade
	pass(staysServer, stays, chunkedHead)

	for range 2 { // both accepts
		editFile(s.Member, s.Name+".xml", "/app/", "/other/")
	}
	upgrade(s.Member)
	stays.expectEnd(syscall.ECONNRESET)
	staysServer.expectEnd(syscall.ECONNRESET)
	s.AwaitGauges("gateway_http_requests_in_flight", "gateway_sessions")
}

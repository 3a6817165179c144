//go:build linux

package resume

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

const (
	acceptEvents = "Accept: text/event-stream"
	acceptMCP    = "Accept: application/json, text/event-stream"
)

// A scriptedSite is one member before a backend whose responses the test writes.
type scriptedSite struct {
	*harness.Member
	t        *testing.T
	requests chan *backendRequest
}

// A backendRequest is an open request at the backend. Its response begins with the first text, and ends when send is closed.
type backendRequest struct {
	header http.Header
	send   chan string
	ended  <-chan struct{}
}

func newScriptedSite(t *testing.T, properties ...string) *scriptedSite {
	r := harness.NewRig(t, 1)
	s := &scriptedSite{Member: r.Members[0], t: t, requests: make(chan *backendRequest, 8)}
	backend := httptest.NewServer(s)
	t.Cleanup(func() {
		backend.CloseClientConnections()
		backend.Close()
	})
	r.Run(0, harness.Svc("app", "http.proxy", "http", "/", harness.Elements("connect", backend.URL+"/"),
		harness.Props(append(properties, "kz:client.grace", "10 minutes")...)))
	return s
}

func (s *scriptedSite) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	b := &backendRequest{req.Header, make(chan string, 8), req.Context().Done()}
	s.requests <- b
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header()["Set-Cookie"] = req.Header["X-Set-Cookie"]
	for {
		select {
		case <-b.ended:
			return
		case text, ok := <-b.send:
			if !ok {
				return
			}
			_, _ = io.WriteString(w, text)
			_ = http.NewResponseController(w).Flush()
		}
	}
}

func receive[T any](t *testing.T, from <-chan T, what string) (v T) {
	t.Helper()
	select {
	case v = <-from:
	case <-time.After(harness.Patience):
		t.Fatalf("timed out waiting for %s", what)
	}
	return v
}

// A reader is the client of one request.
type reader struct {
	t        *testing.T
	response chan *http.Response
	status   int
	body     *bufio.Reader
	conn     *net.TCPConn
}

// request does not wait for the response.
func (s *scriptedSite) request(method string, lines ...string) *reader {
	req, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+s.Addr()+"/", nil)
	if err != nil {
		s.t.Fatal(err)
	}
	for _, line := range lines {
		name, value, _ := strings.Cut(line, ": ")
		req.Header.Add(name, value)
	}
	r := &reader{t: s.t, response: make(chan *http.Response, 1)}
	req = req.WithContext(httptrace.WithClientTrace(req.Context(), &httptrace.ClientTrace{
		GotConn: func(c httptrace.GotConnInfo) { r.conn = c.Conn.(*net.TCPConn) },
	}))
	go func() {
		via := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 3 * harness.Patience}
		if res, err := via.Do(req); err == nil { //nolint:bodyclose // by leave, or with the context
			r.response <- res
		}
	}()
	return r
}

// open makes a request that must reach the backend.
func (s *scriptedSite) open(method string, lines ...string) (*reader, *backendRequest) {
	s.t.Helper()
	r := s.request(method, lines...)
	return r, receive(s.t, s.requests, fmt.Sprintf("a request at the backend with %q", lines))
}

func (r *reader) awaitHead() *reader {
	r.t.Helper()
	if r.body == nil {
		res := receive(r.t, r.response, "a response") //nolint:bodyclose // by leave, or with the context
		r.status, r.body = res.StatusCode, bufio.NewReader(res.Body)
	}
	return r
}

// leave resets the connection, because a FIN so soon after the request would count as a half-close.
func (r *reader) leave() {
	_ = r.conn.SetLinger(0)
	_ = r.conn.Close()
}

// want reads a block that must be text, in which "ID" stands for an ID of the gateway. It returns the header that resumes behind it.
func (r *reader) want(text string) (lastEventID string) {
	r.t.Helper()
	var got string
	for !strings.HasSuffix(got, "\n\n") {
		line, err := r.awaitHead().body.ReadString('\n')
		if err != nil {
			r.t.Fatalf("status %d, %q and then %v; want %q", r.status, got+line, err, text)
		}
		if id, ok := strings.CutPrefix(strings.TrimSpace(line), "id: kz."); ok {
			line, lastEventID = "id: ID\n", "Last-Event-ID: kz."+id
		}
		got += line
	}
	if got != text {
		r.t.Fatalf("got %q, want %q", got, text)
	}
	return lastEventID
}

func (s *scriptedSite) gauge(name string) (sum float64) {
	for series, value := range s.Samples() {
		if strings.HasPrefix(series, name+"{") {
			sum += value
		}
	}
	return sum
}

func (s *scriptedSite) awaitAbsence(r *reader) {
	s.t.Helper()
	r.leave()
	harness.Eventually(s.t, harness.Patience, func() bool { return s.gauge("gateway_resumable_absent") == 1 }, "the client is not absent")
}

// wantUntouched checks that a client gets the backend's bytes, costs no history, and is not waited for.
func (s *scriptedSite) wantUntouched(method string, lines ...string) {
	s.t.Helper()
	s.t.Log(method, lines)
	r, b := s.open(method, lines...)
	for _, block := range []string{"data: a\n\n", ": ping\n\n", "data: b\r\n\r\ndata: c\n\n"} {
		b.send <- block
		r.want(block)
	}
	if kept := s.gauge("gateway_resumable_kept_bytes"); kept > 0 {
		s.t.Errorf("%v bytes are kept", kept)
	}
	r.leave()
	receive(s.t, b.ended, "the cancellation at the backend")
}

func TestOnlyReadersThatMayReturnGetIDs(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t)
	s.wantUntouched("GET")
	s.wantUntouched("POST", "Accept: */*")
	s.wantUntouched("POST", "Accept: application/json")
	s.wantUntouched("GET", acceptEvents, "Mcp-Session-Id: s", "Mcp-Protocol-Version: 2025-11-25")
	s.wantUntouched("GET", acceptEvents, "Mcp-Session-Id: s", "Mcp-Protocol-Version: 2025-06-18")
	lost := "Last-Event-ID: kz." + strings.Repeat(strings.Repeat("A", 22)+".", 2) + "1"
	for _, sign := range []string{acceptEvents, "Accept: text/plain, Text/Event-Stream;q=0.9", lost} {
		r, b := s.open("POST", sign)
		b.send <- "data: a\n\ndata: b\n\n"
		s.request("GET", r.want("data: a\nid: ID\n\n")).want("data: b\nid: ID\n\n")
	}
	newScriptedSite(t, "kz:client.event.ids", "none").wantUntouched("GET", acceptEvents)
}

func TestMCPClientsThatDoNotReturnAreLeftAlone(t *testing.T) {
	t.Parallel()
	for _, ids := range []string{"accept", "all"} {
		s := newScriptedSite(t, "kz:client.event.ids", ids)
		s.wantUntouched("POST", acceptMCP, "Mcp-Protocol-Version: 2026-07-28")
		s.wantUntouched("POST", acceptMCP, "Mcp-Protocol-Version: 2027-01-01")
		s.wantUntouched("GET", acceptEvents, "Mcp-Session-Id: s", "Mcp-Protocol-Version: 2026-07-28")
	}
}

func TestGreetingWithoutAnIDKeepsTheBackendsCursor(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t)
	r, b := s.open("GET", acceptEvents)
	b.send <- "data: hello\n\nid: 0\ndata: 0\n\n"
	behindGreeting := r.want("data: hello\nid: ID\n\n")
	r.want("id: 0\ndata: 0\n\n")
	r.leave()
	receive(t, b.ended, "the end of a stream whose client returns to the backend")
	s.request("GET", acceptEvents, behindGreeting).want("id: 0\ndata: 0\n\n") // if that event was lost in transit

	r, b = s.open("GET", acceptEvents, "Last-Event-ID: 0")
	b.send <- "data: hello\n\n"
	if r.want("data: hello\n\n"); b.header.Get("Last-Event-ID") != "0" {
		t.Errorf("the backend got %v", b.header)
	}
}

func TestReturnThatIsTooOldFreesTheBackend(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t, "kz:client.window", "4k")
	r, b := s.open("GET", acceptEvents)
	var ids []string
	for range 8 {
		data := "data: " + strings.Repeat("x", 2000) + "\n"
		b.send <- data + "\n"
		ids = append(ids, r.want(data+"id: ID\n\n"))
	}
	s.awaitAbsence(r)
	s.open("GET", acceptEvents, ids[0])
	receive(t, b.ended, "the end of the first request")
}

func TestMCPListenerWithANewTokenFreesTheBackend(t *testing.T) {
	t.Parallel()
	const session, revision = "Mcp-Session-Id: s", "Mcp-Protocol-Version: 2025-11-25"
	s := newScriptedSite(t, idsForListeners...)
	r, b := s.open("GET", session, revision, "Authorization: Bearer old")
	b.send <- "data: a\n\n"
	id := r.want("data: a\nid: ID\n\n")
	s.awaitAbsence(r)
	s.open("GET", session, revision, "Authorization: Bearer new", id)
	receive(t, b.ended, "the end of the first request")
}

func TestReturnToAFinishedMCPCallReachesNoBackend(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t)
	for revision, isPrimed := range map[string]bool{"2025-06-18": false, "2025-11-25": true} {
		r, b := s.open("POST", acceptMCP, "Mcp-Protocol-Version: "+revision)
		if isPrimed {
			b.send <- "\ufeff" // which must not follow the priming event
			r.want("id: ID\ndata: \n\n")
		}
		b.send <- "data: error\n\n"
		close(b.send)
		id := r.want("data: error\nid: ID\n\n")
		_, _ = io.Copy(io.Discard, r.body)
		if status := s.request("GET", acceptEvents, id).awaitHead().status; status != http.StatusMethodNotAllowed {
			t.Errorf("%s: status %d, want 405", revision, status)
		}
	}
}

// One request is upgraded before its response begins, and one afterwards.
func TestReadersAndCredentialsOutlastAnUpgrade(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t)
	passive, toPassive := s.open("GET")
	begun, toBegun := s.open("GET", acceptEvents, "Cookie: sid=ann")
	waiting, toWaiting := s.open("GET", acceptEvents, "Cookie: sid=old", "X-Set-Cookie: sid=ann; Path=/")
	toBegun.send <- "data: a\n\ndata: b\n\n"
	begun.awaitHead()
	s.ReplaceProgram()
	s.Reload()
	toWaiting.send <- "data: a\n\ndata: b\n\n"
	toPassive.send <- "data: a\n\n"
	passive.want("data: a\n\n")
	for _, r := range []*reader{begun, waiting} {
		id := r.want("data: a\nid: ID\n\n")
		s.open("GET", id, "Cookie: sid=bob")
		s.request("GET", id, "Cookie: sid=ann").want("data: b\nid: ID\n\n")
	}
}

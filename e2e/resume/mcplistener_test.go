//go:build linux

package resume

import (
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

const mcpSession = "Mcp-Session-Id: s"

// idsForListeners is the property without which the GET stream of an MCP session gets no event IDs.
var idsForListeners = []string{"kz:client.event.ids", "all"}

func TestMCPListenerOfAnEarlyRevisionResumes(t *testing.T) {
	t.Parallel()
	for _, revision := range []string{"Mcp-Protocol-Version: 2025-06-18", "X-No-Revision: as in 2025-03-26"} {
		s := newScriptedSite(t, idsForListeners...)
		r, b := s.open("GET", acceptEvents, mcpSession, revision)
		b.send <- "data: a\n\n"
		id := r.want("data: a\nid: ID\n\n")
		s.awaitAbsence(r)
		b.send <- "data: b\n\n"
		s.request("GET", acceptEvents, mcpSession, revision, id).want("data: b\nid: ID\n\n") // and no priming event
	}
}

// openAndLeave leaves the GET stream of an MCP session waiting for its client.
func (s *scriptedSite) openAndLeave(lines ...string) *backendRequest {
	s.t.Helper()
	r, b := s.open("GET", lines...)
	b.send <- "data: a\n\n"
	if _, err := r.awaitHead().body.ReadString('\n'); err != nil || r.status != http.StatusOK {
		s.t.Fatalf("status %d, %v", r.status, err)
	}
	s.awaitAbsence(r)
	return b
}

// wantDisplacement checks that a new GET at s ends the absent stream of its own session, and of no other.
func (s *scriptedSite) wantDisplacement(owner *scriptedSite, absent *backendRequest, lines ...string) {
	s.t.Helper()
	s.open("GET", acceptEvents, "Mcp-Session-Id: other")
	s.open("POST", acceptMCP, mcpSession)
	s.open("GET", acceptEvents, mcpSession, "Last-Event-ID: of the backend")
	if owner.gauge("gateway_resumable_absent") != 1 {
		s.t.Fatal("another request has ended the stream")
	}
	_, b := s.open("GET", lines...)
	if owner.gauge("gateway_resumable_absent") != 0 {
		s.t.Error("the backend has got the new stream while the old one is held")
	}
	receive(s.t, absent.ended, "the end of the absent stream")
	s.open("GET", lines...)
	select {
	case <-b.ended:
		s.t.Error("a stream with a connected client has ended")
	default:
	}
}

var mcpListeners = map[string][]string{
	"2025-06-18": {acceptEvents, mcpSession, "Mcp-Protocol-Version: 2025-06-18"},
	"2025-11-25": {acceptEvents, mcpSession, "Mcp-Protocol-Version: 2025-11-25"},
	"by offset":  {acceptEvents, mcpSession, "Kz-Session: stream"},
}

func TestNewMCPListenerDisplacesTheAbsentOne(t *testing.T) {
	t.Parallel()
	for name, lines := range mcpListeners {
		t.Run(name, func(t *testing.T) {
			s := newScriptedSite(t, idsForListeners...)
			s.wantDisplacement(s, s.openAndLeave(lines...), lines...)
		})
	}
}

func TestNewMCPListenerDisplacesOneFromBeforeAnUpgrade(t *testing.T) {
	t.Parallel()
	s, lines := newScriptedSite(t, idsForListeners...), mcpListeners["2025-06-18"]
	absent := s.openAndLeave(lines...)
	s.ReplaceProgram()
	s.Reload()
	s.wantDisplacement(s, absent, lines...)
}

func TestNewMCPListenerDisplacesOneAtAnotherMember(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"", base64.StdEncoding.EncodeToString([]byte(strings.Repeat("k", 32)))} {
		owner, other := newScriptedCluster(t, key)
		lines := mcpListeners["2025-06-18"]
		other.wantDisplacement(owner, owner.openAndLeave(lines...), lines...)
	}
}

func TestMCPListenerWithANewTokenFreesAnotherMember(t *testing.T) {
	t.Parallel()
	owner, other := newScriptedCluster(t, "")
	r, absent := owner.open("GET", mcpSession, "Authorization: Bearer old")
	absent.send <- "data: a\n\n"
	id := r.want("data: a\nid: ID\n\n")
	owner.awaitAbsence(r)
	r, b := other.open("GET", mcpSession, "Authorization: Bearer new", id)
	receive(t, absent.ended, "the end of the first request")
	b.send <- "data: b\n\n"
	r.want("data: b\nid: ID\n\n")
}

// newScriptedCluster returns two members before one backend. Their cluster key may be empty.
func newScriptedCluster(t *testing.T, key string) (first, second *scriptedSite) {
	r, requests := harness.NewRig(t, 2), make(chan *backendRequest, 8)
	first, second = &scriptedSite{r.Members[0], t, requests}, &scriptedSite{r.Members[1], t, requests}
	backend := httptest.NewServer(first)
	t.Cleanup(func() {
		backend.CloseClientConnections()
		backend.Close()
	})
	for _, m := range r.Members {
		m.Env = append(m.Env, "KZFAST_CLUSTER_KEY="+key)
	}
	r.RunCluster(harness.Svc("app", "http.proxy", "http", "/", harness.Elements("connect", backend.URL+"/"),
		harness.Props(append([]string{"kz:client.grace", "10 minutes"}, idsForListeners...)...)))
	harness.Eventually(t, harness.Patience, func() bool { return second.gauge("gateway_cluster_members") == 2 }, "the members have not met")
	return first, second
}

package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
)

var update = flag.Bool("update", false, "write the answers into docs/reference/api.md and testdata/responses.txt")

var noon = time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC)

const reference = "../../docs/reference/api.md"

// An example in the reference is a block of http: a request, an empty line, the answer.
var example = regexp.MustCompile("(?s)```http\n([^\n]+)\n\n(.*?)```")

// The examples in docs/reference/api.md are what two members answer, and each endpoint has one.
func TestReference(t *testing.T) {
	text, err := os.ReadFile(reference)
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(noon))
		g := newRig(t, 2, furnish)
		time.Sleep(2500 * time.Millisecond)
		mux := g.members[0].server.handler().(*http.ServeMux)
		shown := make(map[string]bool)
		got := example.ReplaceAllFunc(text, func(block []byte) []byte {
			request := string(example.FindSubmatch(block)[1])
			method, path, _ := strings.Cut(request, " ")
			path, _, _ = strings.Cut(path, " ")
			_, pattern := mux.Handler(httptest.NewRequest(method, "/api/v1/"+path, nil))
			shown[pattern] = true
			return []byte("```http\n" + request + "\n\n" + g.show(request) + "```")
		})
		for _, e := range g.members[0].server.endpoints() {
			if !strings.Contains(e.pattern, "/api/v1/") || strings.Contains(e.pattern, previewPath) {
				continue
			}
			named := "`" + strings.Replace(e.pattern, "/api/v1/", "", 1) // in the text, as those whose answer is never the same
			if !shown[e.pattern] && !bytes.Contains(text, []byte(named)) {
				t.Errorf("%s has no example, and the text does not name it", e.pattern)
			}
		}
		switch {
		case bytes.Equal(got, text):
		case *update:
			if err := os.WriteFile(reference, got, 0o644); err != nil {
				t.Fatal(err)
			}
		default:
			t.Errorf("the examples are not what members answer; see what has changed with: go test ./internal/admin -run Reference -update; git diff docs/reference/api.md")
		}
	})
}

// The reference describes many responses in words. This test holds their exact form, on which scripts depend.
func TestReferenceResponses(t *testing.T) {
	const file = "testdata/responses.txt"
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(noon))
		g := newRig(t, 2, furnish)
		time.Sleep(2500 * time.Millisecond)
		got := example.ReplaceAllFunc(want, func(block []byte) []byte {
			request := string(example.FindSubmatch(block)[1])
			return []byte("```http\n" + request + "\n\n" + g.show(request) + "```")
		})
		if *update {
			if err := os.WriteFile(file, got, 0o644); err != nil {
				t.Fatal(err)
			}
		} else if !bytes.Equal(got, want) {
			t.Error("the responses have changed; see how with: go test ./internal/admin -run Reference -update; git diff")
		}
	})
}

// furnish gives a cluster a little of everything.
func furnish(g *rig) {
	balancers := []api.BalancerURI{{URI: "ws://example.com:8000/echo", Policy: "random", Affinity: "cookie", Targets: []api.Target{
		{URI: "ws://10.0.0.1:8001/echo", Member: "tcp://10.0.0.1:5942", State: "active", Sessions: 2, Sent: 40},
		{URI: "ws://10.0.0.2:8001/echo", Member: "tcp://10.0.0.2:5942", State: "disabled", Reason: "disabled by an operator", Sent: 2},
	}}}
	for i, f := range g.members {
		b := &book{lines: "INFO  Started server successfully\n", level: "info"}
		f.server.o.Log, f.server.o.Levels = b, b
		f.set(func() {
			f.hash, f.balancers = "5d41402a", balancers
			f.figures = api.Figures{OpenedTotal: 20, RequestsTotal: 44, RedirectsTotal: 42, BytesInTotal: 2048, BytesOutTotal: 2048, CPU: .02, Memory: 31 << 20, Files: 40, FilesLimit: 1024, Goroutines: 50}
			f.services = []api.Service{{
				Member: f.self.ID, Name: "echo", Type: "echo", Accepts: []string{balancers[0].Targets[i].URI}, Balances: []string{balancers[0].URI},
				State: "up", Sessions: api.Kinds{WebSocket: 3}, Opened: api.Kinds{WebSocket: 19, Emulated: 1}, BytesIn: 2048, BytesOut: 2048,
			}, {
				Member: f.self.ID, Name: "chat", Type: "proxy", Accepts: []string{"ws://example.com:8000/chat"}, Connects: []string{"ws://10.0.1.1:9000/", "ws://10.0.1.2:9000/"}, State: "up",
				BackEnds: []api.Target{{URI: "ws://10.0.1.1:9000/", State: "active"}, {URI: "ws://10.0.1.2:9000/", State: "active"}},
			}}
			f.tunnels = []api.Tunnel{{
				Member: f.self.ID, End: api.Outer, Place: "wss://example.com:443/tunnels", Name: "ws://office:80/", Services: []string{"office"}, Config: "member.xml:31",
				State: api.TunnelUp, Clients: 3, Served: 20, Peers: []api.TunnelPeer{{
					Member: "office-1", Address: "198.51.100.4", Certificate: "office.example.com", Release: "1.0", Kind: "shared", State: api.TunnelUp, Tunnels: 2, Clients: 3, Since: noon.Add(-time.Hour),
				}},
			}}
			f.settings = []api.Setting{
				{Path: "service echo/accept", Value: balancers[0].Targets[i].URI, Line: 12, PerHost: true},
				{Path: "service echo/accept-options/ws.inactivity.timeout", Value: []string{"60s", "30s"}[i], Line: 17},
			}
			if i == 0 { // whose alarm it knows at once
				f.certificates = []api.Certificate{{
					Member: f.self.ID, Store: "keystore.p12", Alias: "example", Names: []string{"example.com"}, Subject: "CN=example.com", Issuer: "CN=Example CA",
					From: noon.AddDate(0, -11, 0), Until: noon.AddDate(0, 0, 20),
					Severity: api.Warning, Fault: "the certificate for example expires on 2027-01-07",
				}}
			}
			for id, user := range []string{"joe", "ann", "eve"} {
				f.sessions = append(f.sessions, api.Session{
					Member: f.self.ID, ID: uint32(id + 1), Service: "echo", Type: "echo", Transport: "ws", Client: netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, 0, 2, byte(7 + id)}), 40000),
					User: user, Opened: noon.Add(-time.Hour), Active: noon, BytesIn: 100, BytesOut: 100, MessagesIn: 10, MessagesOut: 10, Balanced: i == 0,
				})
			}
		})
	}
	g.members[1].journal.Refused(api.Refusal{
		Member: "tcp://10.0.0.2:5942", Reason: "the page's origin may not use the service", Status: 403, Service: "echo", Client: "192.0.2.8:40001",
		URI: "ws://example.com:8000/echo", Origin: "http://other.example", Config: "member.xml:14", Remedy: "add the origin to <allow-origin>", Count: 3,
	})
}

// show is an answer as people read it.
func (g *rig) show(request string) string {
	if request == "GET stream" {
		return g.showStream()
	}
	text, header := request, http.Header{}
	if rest, ok := strings.CutSuffix(request, " Accept: text/csv"); ok {
		text, header = rest, http.Header{"Accept": {"text/csv"}}
	}
	rec := g.request(text, header)
	if strings.HasPrefix(rec.Header().Get("Content-Type"), "text/") {
		return rec.Body.String()
	}
	var b bytes.Buffer
	if err := json.Indent(&b, bytes.TrimSpace(rec.Body.Bytes()), "", "  "); err != nil {
		g.t.Fatalf("%s: %v", request, err)
	}
	return fold(b.String()) + "\n"
}

// showStream has the first message, and of long lines the beginning.
func (g *rig) showStream() string {
	ctx, cancel := context.WithTimeout(access.As(context.Background(), api.Operator{Role: api.Viewer}), gatherTime/2)
	defer cancel()
	rec := httptest.NewRecorder()
	g.members[0].server.handler().ServeHTTP(rec, httptest.NewRequestWithContext(ctx, "GET", "/api/v1/stream", nil))
	lines := strings.Split(strings.TrimSpace(rec.Body.String()), "\n")
	for i, line := range lines {
		if len(line) > 100 {
			lines[i] = line[:100] + "..."
		}
	}
	return strings.Join(lines, "\n") + "\n"
}

var innermost = regexp.MustCompile(`(?m)^( *)(.*[\[{])\n([^\[\]{}]+)\n *([\]}],?)$`)

// fold puts objects and arrays that have no others inside on as few lines as they need.
func fold(text string) string {
	const width = 120
	return innermost.ReplaceAllStringFunc(text, func(block string) string {
		m := innermost.FindStringSubmatch(block)
		indent, head, tail := m[1], m[2], m[4]
		all := strings.Split(m[3], "\n")
		var words []string
		for i, w := range all {
			switch {
			case i < 2 || i+1 == len(all) || w != all[i-1] || w != all[i-2] || w != all[i+1]:
				words = append(words, strings.TrimSpace(w))
			case words[len(words)-1] != "...":
				words = append(words, "...")
			}
		}
		inside := strings.Join(words, " ")
		if len(indent+head+inside+tail) <= width {
			return indent + head + inside + tail
		}
		out, line := indent+head, indent+" "
		for _, w := range words {
			if len(line)+1+len(w) > width {
				out, line = out+"\n"+line, indent+" "
			}
			line += " " + w
		}
		return out + "\n" + line + "\n" + indent + tail
	})
}

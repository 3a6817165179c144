package gateway

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const withRequestIDs = "<kz:gateway><kz:request.id.header>X-Request-ID</kz:request.id.header></kz:gateway>"

var generatedID = regexp.MustCompile(`^[0-9a-f]{32}$`)

// requestIDsOf joins all values that an application might take for the ID of r.
func requestIDsOf(r *http.Request) string {
	var ids []string
	for name, values := range r.Header {
		if headers.Alike(name, "X-Request-ID") {
			ids = append(ids, values...)
		}
	}
	return strings.Join(ids, "|")
}

func echoRequestID(w http.ResponseWriter, r *http.Request) { io.WriteString(w, requestIDsOf(r)) }

func TestRequestIDReachesTheBackendAndTheAccessLog(t *testing.T) {
	overBothVersions(t, func(t *testing.T, s *tlsSite) {
		wantLine := startLogged(t, s.security+withRequestIDs+httpProxyAt("site", s.url+"/site/", backendURL(t, echoRequestID), ""))
		seen := make(map[string]bool)
		for _, sent := range [][]string{nil, nil, {"X-Request-ID", "mine"}, {"x_request_id", "mine"}, {"X-Request-ID", "a", "X-Request-ID", "b"}} {
			_, id := s.get("/site/", sent...)
			if !generatedID.MatchString(id) || seen[id] {
				t.Fatalf("sent %q: the backend got %q, want one new ID", sent, id)
			}
			seen[id] = true
			wantLine("status=200 .* requestId=" + id + "$")
		}
		s.get("/nothing")
		wantLine("status=404 .* requestId=[0-9a-f]{32}$")
	})
}

func TestRequestIDIsOffByDefault(t *testing.T) {
	overBothVersions(t, func(t *testing.T, s *tlsSite) {
		wantLine := startLogged(t, s.security+httpProxyAt("site", s.url+"/", backendURL(t, echoRequestID), ""))
		for _, sent := range [][]string{{"X-Request-ID", "mine"}, {"X-Other", ""}} {
			if _, got := s.get("/", sent...); got != sent[1] {
				t.Errorf("sent %q: the backend got %q", sent, got)
			}
		}
		wantLine(`status=200 .* backendSeconds=\S+$`)
	})
}

func TestRequestIDIsKeptOnlyFromATrustedProxy(t *testing.T) {
	t.Parallel()
	trusted, other, backend := localAddr(t), localAddr(t), backendURL(t, echoRequestID)
	trusting := func(network string) string {
		return "<accept-options><kz:trusted.proxies>" + network + "</kz:trusted.proxies></accept-options>"
	}
	wantLine := startLogged(t, withRequestIDs+httpProxyAt("trusted", "http://"+trusted+"/", backend, trusting("127.0.0.0/8"))+
		httpProxyAt("other", "http://"+other+"/", backend, trusting("192.0.2.1")))
	const header = "X-Request-ID: "
	longest := strings.Repeat("a", 128)
	for _, c := range []struct {
		at    string
		lines []string
		want  string // "" for a new ID
	}{
		{trusted, []string{header + "Root=1-67891233"}, "Root=1-67891233"},
		{trusted, []string{header + longest, "X_Request_ID: b"}, longest},
		{trusted, []string{header + `a"status=500\`}, `a"status=500\`},
		{trusted, []string{header + longest + "a"}, ""},
		{trusted, []string{header + "a b"}, ""},
		{trusted, []string{header + "a\xff"}, ""},
		{trusted, []string{header + "a", header + "b"}, ""},
		{trusted, []string{header}, ""},
		{trusted, nil, ""},
		{other, []string{header + "a"}, ""},
		{other, []string{header + "a", headers.RelayedClient + ": a"}, ""},
		{other, []string{"Connection: x-request-id"}, ""},
	} {
		if got := body(t, get(t, c.at, "/", c.at, c.lines...)); c.want == "" && !generatedID.MatchString(got) || c.want != "" && got != c.want {
			t.Errorf("%q, trusted %v: the backend got %q, want %q", c.lines, c.at == trusted, got, c.want)
		}
	}
	wantLine(regexp.QuoteMeta(`requestId="a\"status=500\\"`) + "$")
}

func TestRequestIDCannotBeSentAsATrailer(t *testing.T) {
	overBothVersions(t, func(t *testing.T, s *tlsSite) {
		start(t, s.security+withRequestIDs+httpProxyAt("site", s.url+"/", backendURL(t, func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			_, _ = io.WriteString(w, r.Trailer.Get("X-Request-ID")+r.Trailer.Get("Sum"))
		}), ""))
		r := testkit.Must(http.NewRequest("PUT", s.url+"/", io.MultiReader(strings.NewReader("hello"))))
		r.Trailer = http.Header{"X-Request-Id": {"forged"}, "Sum": {"kept"}}
		if _, got := s.do(r); got != "kept" {
			t.Errorf("the backend got the trailers %q", got)
		}
	})
}

func TestRequestIDIsTheSameInARetry(t *testing.T) {
	overBothVersions(t, func(t *testing.T, s *tlsSite) {
		var first atomic.Pointer[string]
		dropFirst := func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/page" && first.CompareAndSwap(nil, new(requestIDsOf(r))) {
				panic(http.ErrAbortHandler)
			}
			echoRequestID(w, r)
		}
		start(t, s.security+withRequestIDs+serviceXML("site", "http.proxy", s.url+"/",
			"<connect>"+backendURL(t, dropFirst)+"</connect><connect>"+backendURL(t, dropFirst)+"</connect>"))
		if _, second := s.get("/page"); !generatedID.MatchString(second) || second != *first.Load() {
			t.Errorf("the first backend got %q, and the second %q", *first.Load(), second)
		}
	})
}

func TestRequestIDInWebSocketHandshakes(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ kind, scheme, options, line string }{
		"passed through": {"http.proxy", "http", "", "status=101"},
		"with handover":  {"http.proxy", "http", "<properties><kz:handover>any-end</kz:handover></properties>", "msg=session"},
		"own handshake":  {"proxy", "ws", "", "msg=session"},
		"forwarded":      {"proxy", "ws", "<connect-options><kz:connect.request>client</kz:connect.request></connect-options>", "msg=session"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			at, ids := localAddr(t), make(chan string, 1)
			echo := localAddr(t)
			start(t, echoAt("echo", "ws://"+echo+"/", ""))
			backend := backendURL(t, forwardTo(echo, func(r *http.Request) {
				select {
				case ids <- requestIDsOf(r):
				default:
				}
			}))
			wantLine := startLogged(t, withRequestIDs+serviceXML("ws", c.kind, c.scheme+"://"+at+"/", "<connect>"+c.scheme+strings.TrimPrefix(backend, "http")+"</connect>"+c.options))
			conn, in := dialRaw(t, at)
			fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: %s\r\nX-Request-ID: mine\r\n%s\r\n\r\n", at, strings.Join(upgradeHeaders, "\r\n"))
			if r, err := http.ReadResponse(in, nil); err != nil || r.StatusCode != 101 {
				t.Fatalf("got %+v, %v", r, err)
			}
			eventually(t, "the backend's handshake", func() bool { return len(ids) > 0 })
			id := <-ids
			if conn.Close(); !generatedID.MatchString(id) {
				t.Fatalf("the backend got %q, want one new ID", id)
			}
			wantLine(c.line + " .* requestId=" + id + "$")
		})
	}
}

// forwardTo returns a reverse proxy to addr, which shows each request to observe.
func forwardTo(addr string, observe func(*http.Request)) http.HandlerFunc {
	proxy := &httputil.ReverseProxy{Transport: &http.Transport{DisableKeepAlives: true}, Rewrite: func(r *httputil.ProxyRequest) {
		observe(r.In)
		r.SetURL(&url.URL{Scheme: "http", Host: addr})
	}}
	proxy.ErrorHandler = func(http.ResponseWriter, *http.Request, error) {} // the client leaves during the handshake
	return proxy.ServeHTTP
}

func TestRequestIDHeaderIsChecked(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"on": "takes a header name", "X_ID": "takes a header name", "$request_id": "takes a header name", "Host": "another meaning", "Kz-ID": "another meaning"} {
		wantRefused(t, strings.Replace(withRequestIDs, "X-Request-ID", name, 1)+echoAt("echo", "ws://127.0.0.1:1/", ""), want)
	}
}

// Only the first member trusts the client as a proxy. The second keeps the ID because the cluster's key vouches for the first.
func TestRequestIDPassesARelay(t *testing.T) {
	t.Parallel()
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte("MDEyMzQ1Njc4OWFiY2RlZg==\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	echo, gossip := localAddr(t), freeport.New(t)
	start(t, echoAt("echo", "ws://"+echo+"/", ""))
	p := &pair{t: t, ips: [2]string{"127.0.72.1", "127.0.72.2"}, port: freeport.New(t)}
	freeport.NeedLoopback(t, p.ips[:]...)
	var ids [2]atomic.Pointer[string]
	for i, ip := range p.ips {
		backend := backendURL(t, forwardTo(echo, func(r *http.Request) { ids[i].Store(new(requestIDsOf(r))) }))
		services := strings.Replace(spread(balanced(ip, p.port, "echo")), "<type>echo</type>", "<connect>ws://"+hostOfURL(backend)+"/</connect><type>proxy</type>", 1)
		if i == 0 {
			services += "<service-defaults><accept-options><kz:trusted.proxies>127.0.0.0/8</kz:trusted.proxies></accept-options></service-defaults>"
		}
		p.gs[i] = start(t, withRequestIDs+clusterOf(ip, gossip, "<kz:key-file>"+key+"</kz:key-file>", hostPort(p.ips[0], gossip))+services)
	}
	p.eventuallyOffers(0, 0, 1)
	for range 64 { // the balancer chooses at random
		if ids[1].Load() == nil {
			get(t, hostPort(p.ips[0], p.port), "/echo", hostPort("balancer.example.com", p.port), with(upgradeHeaders, "X-Request-ID: front")...)
		}
	}
	eventually(t, "a handshake at the second member's backend", func() bool { return ids[1].Load() != nil })
	if got := *ids[1].Load(); got != "front" {
		t.Errorf("the backend got %q", got)
	}
}

package httpproxy

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/session"
)

func TestRedirectsFollowed(t *testing.T) {
	other := startBackend(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%s %s %q %q", r.Method, r.URL, r.Header.Get("Authorization"), r.Header.Get("Referer"))
	})
	back := startBackend(t, func(w http.ResponseWriter, r *http.Request) {
		left := strings.TrimPrefix(r.URL.Path, "/b/")
		switch {
		case left == "":
			fmt.Fprintf(w, "%s %s %q", r.Method, r.URL, r.Header.Get("Authorization"))
		case left == "other":
			http.Redirect(w, r, other+"x?y=1", http.StatusFound)
		case left == "balanced":
			w.Header().Set("Location", strings.Replace(other, "http:", "ws:", 1))
			w.WriteHeader(http.StatusFound)
		case left == "login":
			w.Header().Set("Set-Cookie", "session=1")
			http.Redirect(w, r, "/b/", http.StatusFound)
		case left == "result":
			http.Redirect(w, r, "/b/", http.StatusSeeOther)
		case left == "again":
			w.Header().Set("Location", "/b/")
			w.WriteHeader(http.StatusTemporaryRedirect)
		default:
			w.Header().Set("Location", "/b/"+left[1:])
			w.WriteHeader(http.StatusFound)
		}
	})
	for _, tt := range []struct {
		name, method, path string
		limit, status      int
		want               string // the body, or Location
	}{
		{"off", "GET", "1", 0, 302, "/a/"},
		{"one", "GET", "1", 1, 200, `GET /b/ "Basic am9l"`},
		{"one too many", "GET", "21", 1, 302, "/a/"},
		{"as many as allowed", "GET", "21", 2, 200, `GET /b/ "Basic am9l"`},
		{"to another host", "GET", "other", 5, 200, `GET /x?y=1 "Basic am9l" ""`}, // the same name: another port only
		{"by a balancer", "GET", "balanced", 5, 200, `GET / "Basic am9l" ""`},
		{"with a cookie for the client", "GET", "login", 5, 302, "/a/"},
		{"HEAD", "HEAD", "1", 1, 200, ""},
		{"method kept", "DELETE", "again", 1, 200, `DELETE /b/ "Basic am9l"`},
		{"to a result", "POST", "result", 1, 303, "/a/"}, // which the client gets with GET
		{"body not repeated", "PUT", "again", 1, 307, "/a/"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, addr := serve(t, back+"b/", Options{Redirects: tt.limit})
			lines := []string{"Authorization: Basic am9l", "Connection: close"}
			if tt.method == "PUT" {
				lines = append(lines, "Content-Length: 1\r\n\r\nx")
			}
			resp := send(t, addr, tt.method, "/a/"+tt.path, lines...)
			got := bodyOf(t, resp)
			if tt.status > 300 {
				got = resp.Header.Get("Location")
			}
			if resp.StatusCode != tt.status || got != tt.want {
				t.Errorf("got %d %q, want %d %q", resp.StatusCode, got, tt.status, tt.want)
			}
		})
	}
}

// Another host is not told who the client is, and a redirect to an application is the client's.
func TestRedirectsElsewhere(t *testing.T) {
	other := startBackend(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%q %q %q %q", r.Header.Get("Authorization"), r.Header.Get("Cookie"), r.Header.Get("X-User"), r.Header.Get("X-Jwt"))
	})
	for _, tt := range []struct {
		name, location string
		status         int
		want           string
	}{
		{"same host", other, 200, `"Basic am9l" "a=b" "joe" "token"`},
		{"other host", strings.Replace(other, "127.0.0.1", "localhost", 1), 200, `"" "" "" ""`},
		{"application", "app://done?code=1", 302, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			back := startBackend(t, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Location", tt.location)
				w.WriteHeader(http.StatusFound)
			})
			_, addr := serveAs(t, back, Options{Redirects: 1, Identity: []string{"x-jwt"}, Request: &headers.Edit{User: "X-User"}}, &user{name: "joe"})
			resp := send(t, addr, "GET", "/a/", "Authorization: Basic am9l", "Cookie: a=b", "X-Jwt: token", "Connection: close")
			if got := bodyOf(t, resp); resp.StatusCode != tt.status || got != tt.want {
				t.Errorf("got %d %s, want %d %s", resp.StatusCode, got, tt.status, tt.want)
			}
			if got := resp.Header.Get("Location"); tt.status == 302 && got != tt.location {
				t.Errorf("sent on to %q, want %q", got, tt.location)
			}
		})
	}
}

func TestLeaves(t *testing.T) {
	for _, tt := range []struct {
		from, to string
		want     bool
	}{
		{"https://a:1/", "https://A:2/", false},
		{"http://a/", "https://a/", false},
		{"https://a/", "http://a/", true},
		{"http://a/", "http://b.a/", true},
	} {
		from, _ := url.Parse(tt.from)
		to, _ := url.Parse(tt.to)
		if leavesOrigin(from, to) != tt.want {
			t.Errorf("from %s to %s: %v", from, to, !tt.want)
		}
	}
}

// A redirected upgrade ends in a tunnel to where it leads.
func TestUpgradeRedirected(t *testing.T) {
	target := echoing(t)
	back := startBackend(t, func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, target, http.StatusFound) })
	_, addr := serve(t, back, Options{Redirects: 1})
	c, r := dial(t, addr)
	io.WriteString(c, upgrade+"x")
	if got := readHead(r); !strings.HasPrefix(got, "HTTP/1.1 101 ") {
		t.Fatalf("got %q", got)
	}
	if got, err := r.ReadByte(); got != 'x' || err != nil {
		t.Errorf("got %q, %v through the tunnel", got, err)
	}
}

// A redirect that answers content is the client's, also over a connection that has carried a request
// without: what that asked for is somebody else's.
func TestRedirectBehindAnotherRequest(t *testing.T) {
	back := startBackend(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == "POST" {
			http.Redirect(w, r, "/b/done", http.StatusFound)
			return
		}
		fmt.Fprintf(w, "for %s", r.Header.Get("Cookie"))
	})
	_, addr := serve(t, back+"b/", Options{Redirects: 1})
	bodyOf(t, get(t, addr, "/a/", "Cookie: ann"))
	resp := send(t, addr, "POST", "/a/", "Cookie: joe", "Content-Length: 1\r\n\r\nx")
	if got := bodyOf(t, resp); resp.StatusCode != http.StatusFound {
		t.Errorf("got %d %q", resp.StatusCode, got)
	}
}

// A client who reads slowly may take the last of an interim answer while it is found out where a redirect leads.
func TestClientReadsWhileRedirected(t *testing.T) {
	back := rawBackend(t, func(c net.Conn, r *bufio.Reader) {
		if !strings.HasPrefix(readHead(r), "GET /1 ") {
			io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
			return
		}
		for range 100 {
			io.WriteString(c, "HTTP/1.1 103 Early Hints\r\nLink: "+strings.Repeat("x", 100_000)+"\r\n\r\n")
		}
		io.WriteString(c, "HTTP/1.1 302 Found\r\nLocation: /2\r\n\r\n")
	})
	h, addr := serve(t, back, Options{Redirects: 1})
	found, redirected := h.o.ResolveRedirect, make(chan func(), 1)
	h.on(func() {
		h.o.ResolveRedirect = func(w *session.Worker, from netip.AddrPort, to *url.URL, then func([]netip.AddrPort, session.Path, error)) {
			redirected <- func() { found(w, from, to, then) }
		}
	})
	c, r := dial(t, addr)
	io.WriteString(c, "GET /a/1 HTTP/1.1\r\nHost: g\r\nConnection: close\r\n\r\n")
	pending := func() bool { return h.engine().Stats().Pending > 0 }
	wait(t, pending)
	answer := make(chan string)
	go func() {
		got, _ := io.ReadAll(r)
		answer <- string(got)
	}()
	goOn := next(t, redirected)
	wait(t, func() bool { return !pending() })
	h.on(goOn)
	if got := next(t, answer); !strings.HasSuffix(got, "\r\n\r\nok") {
		t.Errorf("%d bytes, which end with %q", len(got), got[max(0, len(got)-20):])
	}
}

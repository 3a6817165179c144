package httpproxy

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/upstream"
)

var ownCookie = upstream.Options{
	Policy: upstream.RoundRobin, Cookie: upstream.NewCookie(upstream.CookieOptions{Name: "route"}),
}

func TestResponseWithOwnCookieIsPrivate(t *testing.T) {
	back := startBackend(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header()["Cache-Control"] = r.Header["Want"]
		w.Header().Set("CDN-Cache-Control", "max-age=600")
	})
	_, addr := serve(t, back, Options{Upstream: ownCookie})
	for want, lines := range map[string][]string{
		"private":                        nil,
		"private, max-age=60, immutable": {"Want: Public,max-age=60, s-maxage=600", "Want: immutable"},
		"private, no-store":              {"Want: private, no-store"},
		`private, no-cache="A, public"`:  {`Want: private="B, C", no-cache="A, public"`},
	} {
		first := get(t, addr, "/a/", lines...)
		if got := first.Header["Cache-Control"]; !slices.Equal(got, []string{want}) {
			t.Errorf("Cache-Control %q, want %q", got, want)
		}
		if first.Header.Get("CDN-Cache-Control") != "" {
			t.Error("a CDN may store the cookie")
		}
		cookie, _, _ := strings.Cut(first.Header.Get("Set-Cookie"), ";")
		later := get(t, addr, "/a/", append(lines, "Cookie: "+cookie)...).Header
		if len(later["Cache-Control"]) != len(lines) || later.Get("CDN-Cache-Control") == "" || later["Set-Cookie"] != nil {
			t.Errorf("the response to a pinned client was changed: %v", later)
		}
	}
}

func TestOwnCookieIsInTheFinalResponseOnly(t *testing.T) {
	back := startBackend(t, func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusEarlyHints)
		io.WriteString(w, "done")
	})
	_, addr := serve(t, back, Options{Upstream: ownCookie})
	interim, final, _ := strings.Cut(raw(t, addr, "GET /a/ HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"), "\r\n\r\n")
	if !strings.Contains(interim, " 103 ") || strings.Contains(interim, "route=") || !strings.Contains(final, "route=") {
		t.Errorf("interim response %q, final response %q", interim, final)
	}
}

func TestOwnCookieDoesNotWeakenAStoredResponse(t *testing.T) {
	back := startBackend(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header()["Cache-Control"] = r.Header["Want"]
		w.WriteHeader(http.StatusNotModified)
	})
	_, addr := serve(t, back, Options{Upstream: ownCookie})
	for want, lines := range map[string][]string{"private, no-cache": nil, "private, max-age=60": {"Want: max-age=60"}} {
		if h := get(t, addr, "/a/", lines...).Header; h.Get("Cache-Control") != want || h.Get("Set-Cookie") == "" {
			t.Errorf("the 304 has %v, want a cookie and the Cache-Control %q", h, want)
		}
	}
}

package httpproxy

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/session/mode"
)

func TestMapLocation(t *testing.T) {
	tests := []struct{ connect, accept, location, want string }{
		{"http://back:8080/b/", "http://gw:8110/a/", "http://back:8080/b/x?y=1#z", "http://gw:8110/a/x?y=1#z"},
		{"http://back:8080/b/", "http://gw:8110/a/", "http://back:8080/b/", "http://gw:8110/a/"},
		{"http://back:8080/b/", "http://gw:8110/a/", "HTTP://BACK:8080/b/X%20Y", "http://gw:8110/a/X%20Y"},
		{"http://back:8080/b/", "http://gw:8110/a/", "http://back:8080/c/x", "http://back:8080/c/x"},
		{"http://back:8080/b/", "http://gw:8110/a/", "http://back:8081/b/x", "http://back:8081/b/x"},
		{"http://back:8080/b/", "http://gw:8110/a/", "https://back:8080/b/x", "https://back:8080/b/x"},
		{"http://back:8080/b/", "http://gw:8110/a/", "http://back:8080.evil.test/b/x", "http://back:8080.evil.test/b/x"},
		{"http://back:8080/b/", "http://gw:8110/a/", "http://back:8080@evil.test/b/x", "http://back:8080@evil.test/b/x"},
		{"http://back:8080/b/", "http://gw:8110/a/", "/b/x", "/a/x"},
		{"http://back:8080/b/", "http://gw:8110/a/", "/c/x", "/c/x"},
		{"http://back:8080/b/", "http://gw:8110/a/", "//back:8080/b/x", "//gw:8110/a/x"},
		{"http://back:8080/b/", "http://gw:8110/a/", "//other:8080/b/x", "//other:8080/b/x"},
		{"http://back:8080/b/", "http://gw:8110/a/", "///b/x", "///b/x"},
		{"http://back:8080/b/", "http://gw:8110/a/", "x/y", "x/y"},
		{"http://back:8080/b/", "http://gw:8110/a/", "", ""},
		{"http://back:8080/b/", "http://gw:8110/a/", "http://%zz/", "http://%zz/"},
		{"http://back/", "https://gw/", "http://back:80/x", "https://gw/x"},
		{"http://back:80/", "https://gw/", "http://back/x", "https://gw/x"},
		{"http://back/", "https://gw/", "http://back", "https://gw/"},
		{"http://back/", "https://gw/", "http://back?q", "https://gw/?q"},
		{"http://back/", "https://gw/a/", "/x", "/a/x"},
		{"http://back/", "http://gw/app/", "/app/done", "/app/done"}, // it knows where it is
		{"http://back/", "http://gw/app/", "http://back/app/x", "http://gw/app/x"},
		{"http://back/", "http://gw/app/", "http://back/app", "http://gw/app"},
		{"http://back/", "http://gw/app/", "/app?next=1", "/app?next=1"},
		{"http://back/", "http://gw/app/", "/apple", "/app/apple"},
		{"http://back/b/", "http://gw/app/", "http://back/app/x", "http://gw/app/x"},
		{"http://back/app/sub/", "http://gw/app/", "/app/sub/x", "/app/x"},
		{"http://back/gql", "http://gw/graphql", "/gql?x", "/graphql?x"},
		{"http://back/gql", "http://gw/graphql", "/gql/", "/graphql/"},
		{"http://back/gql", "http://gw/graphql", "/gqlx", "/gqlx"},
		{"http://back/gql", "http://gw/graphql", "http://back/gql", "http://gw/graphql"},
		{"http://back/gql", "http://gw/api/", "http://back/gql/x", "http://gw/api/x"},
		{"http://back/", "http://gw/app", "/login", "/app/login"},
		{"http://back/", "http://gw/app", "/app/login", "/app/login"},
		{"http://[::1]:80/", "http://gw/", "http://[::1]/x", "http://gw/x"},
	}
	for _, tt := range tests {
		rw := newRewriter(new(Options), parse(t, tt.connect))
		a := newAccept(parse(t, tt.accept))
		if got := rw.mapLocation(tt.location, &a, LocationHints{}); got != tt.want {
			t.Errorf("%s behind %s: %q becomes %q, want %q", tt.connect, tt.accept, tt.location, got, tt.want)
		}
	}
}

// A cookie with the path /app/ would not be sent to /app.
func TestCookiePathCoversAnAcceptWithoutTrailingSlash(t *testing.T) {
	a := newAccept(parse(t, "http://gw/app"))
	for _, tt := range []struct{ connect, path, want string }{
		{"/", "/", "/app"}, {"/", "/x", "/app/x"}, {"/v1", "/v1", "/app"}, {"/v1", "/v1/x", "/app/x"}, {"/v1", "/v1x", "/v1x"},
	} {
		rw := newRewriter(new(Options), parse(t, "http://back"+tt.connect))
		if got := rw.mapPath(tt.path, &a); got != tt.want {
			t.Errorf("%s behind %s becomes %s, want %s", tt.path, tt.connect, got, tt.want)
		}
	}
}

func TestLocationMappings(t *testing.T) {
	a := newAccept(parse(t, "http://gw/a/"))
	o := &Options{LocationMappings: []Mapping{
		{"", "never"}, {"http://other/", "http://gw/other/"}, {"http://back/b/special/", "/s/"},
	}}
	rw := newRewriter(o, parse(t, "http://back/b/"))
	for in, want := range map[string]string{
		"http://other/x": "http://gw/other/x", "http://back/b/special/y": "/s/y", "http://back/b/z": "http://gw/a/z",
	} {
		if got := rw.mapLocation(in, &a, LocationHints{}); got != want {
			t.Errorf("%q becomes %q, want %q", in, got, want)
		}
	}
	o.KeepLocation = true
	rw = newRewriter(o, parse(t, "http://back/b/"))
	if rw.location {
		t.Error("disabled: it is rewritten")
	}
}

func TestMapCookie(t *testing.T) {
	a := newAccept(parse(t, "http://gw.test:8110/a/"))
	both := Options{RewriteCookieDomain: true, RewriteCookiePath: true,
		CookieDomainMappings: []Mapping{{"one.test", "gw.one"}, {".two.test", ""}},
		CookiePathMappings:   []Mapping{{"/p/", "/q/"}, {"/r", "/s"}, {"/gone", ""}},
	}
	tests := []struct {
		o        Options
		in, want string
	}{
		{Options{}, "n=v; Domain=back.test; Path=/b/", "n=v; Domain=back.test; Path=/b/"},
		{both, "n=v", "n=v"},
		{both, "n=v; Domain=one.test; HttpOnly; Path=/p/x; Secure", "n=v; Domain=gw.one; HttpOnly; Path=/q/x; Secure"},
		{both, "n=v; domain=.ONE.test", "n=v; domain=gw.one"},
		{both, "n=v; Domain=two.test; Secure", "n=v; Secure"},
		{both, "n=v; Domain=three.test", "n=v; Domain=three.test"},
		{both, "n=v; Domain=back.test", "n=v; Domain=gw.test"},
		{both, "n=v; Domain=sub.back.test", "n=v; Domain=sub.back.test"},
		{both, "n=v; Path=/p", "n=v; Path=/q/"},
		{both, "n=v; Path=/pp", "n=v; Path=/pp"},
		{both, "n=v; Path=/r", "n=v; Path=/s"},
		{both, "n=v; Path=/r/x", "n=v; Path=/s/x"},
		{both, "n=v; Path=/rx", "n=v; Path=/rx"},
		{both, "n=v; Path=/gone", "n=v"},
		{both, "n=v; Path=/b/x", "n=v; Path=/a/x"},
		{both, "n=v; Path=/b", "n=v; Path=/a/"},
		{both, "n=v; Path=/", "n=v; Path=/"},
		{both, `n="a=b"; Max-Age=5; Path=/b/;`, `n="a=b"; Max-Age=5; Path=/a/;`},
		{both, "Path=/b/; Path=/b/", "Path=/b/; Path=/a/"},
		{Options{RewriteCookiePath: true}, "n=v; Domain=back.test; Path=/b/", "n=v; Domain=back.test; Path=/a/"},
		{Options{RewriteCookieDomain: true}, "n=v; Domain=back.test; Path=/b/", "n=v; Domain=gw.test; Path=/b/"},
	}
	for _, tt := range tests {
		rw := newRewriter(&tt.o, parse(t, "http://back.test:8080/b/"))
		if got := rw.mapCookie(tt.in, &a); rw.rewritesCookies() && got != tt.want {
			t.Errorf("%q becomes %q, want %q", tt.in, got, tt.want)
		}
	}
}

func TestForwarded(t *testing.T) {
	const old = "203.0.113.9"
	seen := make(chan http.Header, 1)
	back := startBackend(t, func(w http.ResponseWriter, r *http.Request) { seen <- r.Header })
	names := []string{"X-Forwarded-For", "X-Forwarded-Server", "X-Forwarded-Proto", "X-Forwarded-Host", "Forwarded", "X-Forwarded-Port"}
	lines := []string{"X-Forwarded-For: " + old, "X-Forwarded-Server: s", "X-Forwarded-Proto: https", "X-Forwarded-Host: h:1", "Forwarded: for=" + old, "X-Forwarded-Port: 9"}
	sent := []string{old, "s", "https", "h:1", "for=" + old, "9"}
	strip := "Connection: X-Forwarded-For, X-Forwarded-Server, X-Forwarded-Proto, X-Forwarded-Host, Forwarded, Via, X-Forwarded-Port"
	tests := []struct {
		name  string
		mode  mode.Forwarded
		lines []string
		want  []string // "*" stands for the client's address
	}{
		{"ignore", mode.Ignore, lines, sent},
		{"ignore, none sent", mode.Ignore, nil, []string{"", "", "", "", "", ""}},
		{"ignore, named in Connection", mode.Ignore, append([]string{strip}, lines...), sent},
		{"exclude", mode.Exclude, append([]string{"X_Forwarded_For: 6.6.6.6", "x_forwarded_Host: evil"}, lines...), []string{"", "", "", "", "", ""}},
		{"inject", mode.Inject, nil, []string{"*", "127.0.0.1", "http", "gateway.test:8110", `for=*;by=127.0.0.1;proto=http;host="gateway.test:8110"`, ""}},
		{"inject, appended", mode.Inject, lines, []string{old + ", *", "s, 127.0.0.1", "http", "gateway.test:8110",
			"for=" + old + `, for=*;by=127.0.0.1;proto=http;host="gateway.test:8110"`, "9"}},
		{"inject, named in Connection", mode.Inject, []string{strip}, []string{"*", "127.0.0.1", "http", "gateway.test:8110", `for=*;by=127.0.0.1;proto=http;host="gateway.test:8110"`, ""}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, addr := serve(t, back, Options{Forwarded: tt.mode})
			c, r := dial(t, addr)
			_, err := c.Write([]byte("GET /a/ HTTP/1.1\r\nHost: gateway.test:8110\r\n" + strings.Join(append(tt.lines, ""), "\r\n") + "\r\n"))
			check(t, err)
			_, err = http.ReadResponse(r, nil)
			check(t, err)
			head := next(t, seen)
			for name := range head {
				if tt.mode == mode.Exclude && headers.Alike(name, "X-Forwarded-For") {
					t.Errorf("%s: %q is left", name, head[name])
				}
			}
			for i, name := range names {
				want := strings.ReplaceAll(tt.want[i], "*", "127.0.0.1")
				if got := strings.Join(head[name], "|"); got != want {
					t.Errorf("%s: got %q, want %q", name, got, want)
				}
			}
			if via := head["Via"]; len(via) != 1 || !strings.HasPrefix(via[0], "1.1 kzfast-") {
				t.Errorf("Via: got %q, want ours", via)
			}
		})
	}
}

func TestLooped(t *testing.T) {
	h := &Handler{via: "kaazing-me"}
	for via, want := range map[string]bool{
		"1.1 kaazing-me": true, "1.0 other, 1.1 kaazing-me (c)": true, "HTTP/1.1 KAAZING-ME": true,
		"1.1 kaazing-me2": false, "kaazing-me": false, "": false, "1.1 x, 1.1 y": false,
	} {
		if got := h.isInVia([]byte("1.1 a, " + via)); got != want {
			t.Errorf("named(%q) = %v, want %v", via, got, want)
		}
	}
}

func TestForwardedHostInATrailerIsRemovedBehindProxies(t *testing.T) {
	seen := make(chan http.Header, 1)
	_, addr := serve(t, startBackend(t, func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		seen <- r.Trailer
	}), Options{BehindProxies: true})
	raw(t, addr, "POST /a/ HTTP/1.1\r\nHost: g\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n0\r\nX-Forwarded-Host: other.test\r\nSum: 1\r\n\r\n")
	if got := next(t, seen); len(got) != 1 || got.Get("Sum") != "1" {
		t.Errorf("the backend got the trailers %v", got)
	}
}

func TestHostAndLengthInATrailerAreRemoved(t *testing.T) {
	seen := make(chan http.Header, 1)
	_, addr := serve(t, startBackend(t, func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		seen <- r.Trailer
	}), Options{})
	raw(t, addr, "POST /a/ HTTP/1.1\r\nHost: g\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n3\r\na\nb\r\n0\r\nhost: other.test\r\nContent-Length: 1\r\nSum: 1\r\n\r\n")
	if got := next(t, seen); len(got) != 1 || got.Get("Sum") != "1" {
		t.Errorf("the backend got the trailers %v", got)
	}
}

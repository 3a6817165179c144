package gateway

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// recorder is a back end that answers 200 and tells which requests have come: method, target and Origin.
func recorder(t *testing.T, answer func(h http.Header, r *http.Request)) (url string, seen chan string) {
	t.Helper()
	seen = make(chan string, 10)
	back := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		seen <- strings.TrimSpace(r.Method + " " + r.RequestURI + " " + r.Header.Get("Origin"))
		if answer != nil {
			answer(w.Header(), r)
		}
	}))
	t.Cleanup(back.Close)
	return back.URL, seen
}

func httpProxy(name, accept, connect, rest string) string {
	return "<service><name>" + name + "</name><accept>" + accept + "</accept><connect>" + connect + "</connect><type>http.proxy</type>" + rest + "</service>"
}

// TestLoginHoldsHoweverThePathIsWritten: the back end may read all of these as a path below /admin/.
func TestLoginHoldsHoweverThePathIsWritten(t *testing.T) {
	ip := freeport.Loopback("127.0.0.80")
	s := newStage(t)
	url, seen := recorder(t, nil)
	at := freeport.At(t, ip)
	start(t, s.realm("Basic", "")+httpProxy("open", "http://"+at+"/", url+"/", "")+httpProxy("closed", "http://"+at+"/admin/", url+"/admin/", protected)+
		"<service><name>chat</name><accept>ws://"+at+"/chat</accept><type>echo</type>"+protected+"</service>")
	for _, target := range []string{
		"/admin/", "/admin", "/admin?x=1", "/ADMIN/", "/Admin/users", "/admin;a=1/x", "//admin/x", "/%61dmin/x", "/%2561dmin/x",
		"/admin%2Fx", "/admin%252Fx", "/admin\\x", "/admin%5Cx", "/admin./x", "/admin%20/x", "/admin%00",
	} {
		request := "GET " + target + " HTTP/1.1\r\nHost: " + at + "\r\n"
		if got := headOf(t, at, request+"\r\n"); !strings.HasPrefix(got, "HTTP/1.1 401 ") {
			t.Errorf("%s without a login: %.40q", target, got)
		}
		if got := headOf(t, at, request+"Authorization: Basic "+token("joe")+"\r\n\r\n"); !strings.HasPrefix(got, "HTTP/1.1 200 ") {
			t.Errorf("%s with a login: %.40q", target, got)
			continue
		}
		want := target
		if target == "//admin/x" || target == "/%61dmin/x" { // which are below the accept as written, and it has a back end path of its own
			want = "/admin/x"
		}
		if got := <-seen; got != "GET "+want {
			t.Errorf("%s reaches the back end as %s", target, got)
		}
	}
	for _, target := range []string{"/./admin/", "/x/..//admin/", "/x/%2e%2e/admin/", "/x/%252e%252e/admin/", "/x/..;/admin/", "/x%2f..%2fadmin/"} {
		if got := headOf(t, at, "GET "+target+" HTTP/1.1\r\nHost: "+at+"\r\n\r\n"); !strings.HasPrefix(got, "HTTP/1.1 400 ") {
			t.Errorf("%s: %.40q", target, got)
		}
	}
	for _, target := range []string{"/", "/administration/", "/a..b/.../.well-known"} {
		if got := headOf(t, at, "GET "+target+" HTTP/1.1\r\nHost: "+at+"\r\n\r\n"); !strings.HasPrefix(got, "HTTP/1.1 200 ") || <-seen != "GET "+target {
			t.Errorf("%s: %.40q", target, got)
		}
	}
	for _, target := range []string{"/ADMIN/live", "/Chat", "/chat."} { // http.proxy tunnels WebSockets
		if got := headOf(t, at, "GET "+target+" HTTP/1.1\r\nHost: "+at+"\r\n"+strings.Join(upgradeHeaders, "\r\n")+"\r\n\r\n"); !strings.HasPrefix(got, "HTTP/1.1 401 ") {
			t.Errorf("WebSocket at %s without a login: %.40q", target, got)
		}
	}
	if len(seen) > 0 {
		t.Errorf("the back end has seen %s", <-seen)
	}
}

// TestBackEndDecidesAboutPages where http.proxy has no constraint, as behind other proxies.
func TestBackEndDecidesAboutPages(t *testing.T) {
	ip := freeport.Loopback("127.0.0.81")
	url, seen := recorder(t, func(h http.Header, r *http.Request) {
		if r.Method == "OPTIONS" {
			h.Set("Access-Control-Allow-Origin", r.Header.Get("Origin"))
			h.Set("Access-Control-Allow-Methods", "DELETE")
		}
	})
	at := freeport.At(t, ip)
	start(t, httpProxy("site", "http://"+at+"/", url+"/", ""))
	for _, c := range []struct{ method, origin, want string }{
		{"POST", "null", ""}, // a site's own form, from a page without a referrer
		{"POST", "https://pay.example", ""},
		{"GET", "http://" + at, ""},
		{"OPTIONS", "https://app.example", "https://app.example DELETE"},
	} {
		r := ask(t, at, c.method, "/login", at, "Origin: "+c.origin, "Access-Control-Request-Method: DELETE")
		got := strings.TrimSpace(r.Header.Get("Access-Control-Allow-Origin") + " " + r.Header.Get("Access-Control-Allow-Methods"))
		if r.StatusCode != 200 || got != c.want || r.Header.Get("Vary") != "" {
			t.Errorf("%s from %s: %s %v", c.method, c.origin, r.Status, r.Header)
		}
		if got, want := <-seen, c.method+" /login "+c.origin; got != want {
			t.Errorf("the back end has seen %s, want %s", got, want)
		}
	}
}

// TestMethodOfForeignPage: the back end has been asked about GET, and must not get a DELETE for it.
func TestMethodOfForeignPage(t *testing.T) {
	ip := freeport.Loopback("127.0.0.84")
	url, seen := recorder(t, nil)
	at := freeport.At(t, ip)
	start(t, httpProxy("site", "http://"+at+"/", url+"/", ""))
	for page, want := range map[string]string{"https://app.example": "GET", "null": "GET", "http://" + at: "DELETE"} {
		ask(t, at, "GET", "/x?.km=D", at, "Origin: "+page, "X-Origin: "+page)
		if got, want := <-seen, want+" /x?.km=D "+page; got != want {
			t.Errorf("the back end has seen %s, want %s", got, want)
		}
	}
}

// TestConstraintAndBackEnd: with a constraint a page may do what both allow.
func TestConstraintAndBackEnd(t *testing.T) {
	ip := freeport.Loopback("127.0.0.82")
	url, _ := recorder(t, func(h http.Header, r *http.Request) {
		h.Set("Vary", "Accept-Encoding")
		if strings.HasPrefix(r.URL.Path, "/strict") {
			h.Set("Access-Control-Allow-Origin", "https://a.example")
			h.Set("Access-Control-Allow-Methods", "GET, PUT")
		}
	})
	at := freeport.At(t, ip)
	start(t, httpProxy("site", "http://"+at+"/", url+"/", `<cross-site-constraint><allow-origin>*</allow-origin><allow-methods>GET,DELETE</allow-methods></cross-site-constraint>`))
	for _, c := range []struct {
		method, target, origin string
		status                 int
		allowed, methods       string
	}{
		{"GET", "/plain", "", 200, "", ""},
		{"GET", "/plain", "https://b.example", 200, "https://b.example", ""},
		{"PUT", "/plain", "https://b.example", 403, "https://b.example", ""},
		{"GET", "/strict", "https://b.example", 200, "https://a.example", "GET, PUT"}, // a browser does not show it to the page
		{"OPTIONS", "/plain", "https://b.example", 200, "https://b.example", "GET,DELETE"},
		{"OPTIONS", "/strict", "https://a.example", 200, "https://a.example", "GET"},
		{"OPTIONS", "/strict", "https://b.example", 200, "https://a.example", "GET, PUT"},
	} {
		var lines []string
		if c.origin != "" {
			lines = append(lines, "Origin: "+c.origin)
		}
		if c.method == "OPTIONS" {
			lines = append(lines, "Access-Control-Request-Method: GET")
		}
		r := ask(t, at, c.method, c.target, at, lines...)
		h := r.Header
		if r.StatusCode != c.status || h.Get("Access-Control-Allow-Origin") != c.allowed || h.Get("Access-Control-Allow-Methods") != c.methods {
			t.Errorf("%s %s from %q: %s %v", c.method, c.target, c.origin, r.Status, h)
		}
		if vary := strings.Join(h["Vary"], ", "); !strings.Contains(vary, "Origin") || c.status == 200 && !strings.Contains(vary, "Accept-Encoding") {
			t.Errorf("%s %s from %q: Vary %q", c.method, c.target, c.origin, vary)
		}
	}
}

// TestWhatOnlyPassesThrough reaches the back end as it came, and no service that would have to understand it.
func TestWhatOnlyPassesThrough(t *testing.T) {
	ip := freeport.Loopback("127.0.0.83")
	s := newStage(t)
	url, seen := recorder(t, nil)
	at := freeport.At(t, ip)
	start(t, httpProxy("site", "http://"+at+"/", url+"/", "")+s.directory("http://"+at+"/files/", "", ""))
	for _, line := range []string{
		"PROPFIND /dav/", "QUERY /search", "GET /api/queues/%2F/orders", "GET /@scope%2fpackage", "GET /iiif/https://example.com/a.jpg",
		`GET /a%3Bb|c{}^?q={"a":1}`, "GET /a%5Cb", "GET /\xc3\xa4",
	} {
		if got := headOf(t, at, line+" HTTP/1.1\r\nHost: "+at+"\r\n\r\n"); !strings.HasPrefix(got, "HTTP/1.1 200 ") {
			t.Errorf("%s: %.40q", line, got)
		} else if got := <-seen; got != line {
			t.Errorf("%s reaches the back end as %s", line, got)
		}
	}
	for line, status := range map[string]int{"PROPFIND /files/": 501, "GET /files/a%2Fb": 400, "GET /files/page.html": 200} {
		if got := headOf(t, at, line+" HTTP/1.1\r\nHost: "+at+"\r\n\r\n"); !strings.HasPrefix(got, fmt.Sprintf("HTTP/1.1 %d ", status)) {
			t.Errorf("%s: %.40q, want %d", line, got, status)
		}
	}
}

// TestVaryByOrigin: a cache must not give one page the answer to another, nor that to nobody's page.
func TestVaryByOrigin(t *testing.T) {
	ip := freeport.Loopback("127.0.0.85")
	s := newStage(t)
	at := freeport.At(t, ip)
	start(t, s.directory("http://"+at+"/", "", `<cross-site-constraint><allow-origin>https://app.example</allow-origin></cross-site-constraint>`))
	for origin, status := range map[string]int{"": 200, "https://app.example": 200, "https://other.example": 403} {
		var lines []string
		if origin != "" {
			lines = append(lines, "Origin: "+origin)
		}
		if r := get(t, at, "/page.html", at, lines...); r.StatusCode != status || r.Header.Get("Vary") != "Origin" {
			t.Errorf("page of %q: %s, Vary %q", origin, r.Status, r.Header["Vary"])
		}
	}
}

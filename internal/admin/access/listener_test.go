package access

import (
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// What pages of other sites can have a browser send, with the cookie of an administrator.
func TestForgedRequests(t *testing.T) {
	d := newOffice(t)
	b := newBrowser(d)
	b.login(t, "ann")
	for name, lines := range map[string][]string{
		"a form":                    {"X-Requested-With: ", "Content-Type: text/plain"},
		"another origin":            {"Origin: http://evil.example"},
		"another port":              {"Origin: http://127.0.0.1:8000"},
		"no origin at all":          {"Origin: null"},
		"a sibling site":            {"Sec-Fetch-Site: same-site"},
		"another site":              {"Sec-Fetch-Site: cross-site"},
		"the vendor's bridge":       {"X-Origin: http://evil.example:80"},
		"a name that leads here":    {"Host: evil.example:9000", "Origin: http://evil.example:9000"},
		"one that looks like ours":  {"Host: gw.example.com.evil.example"},
		"one that begins like ours": {"Host: 127.0.0.1.evil.example"},
	} {
		wants(t, name, b.do("POST /drain", lines...), http.StatusForbidden)
		if name != "a form" {
			wants(t, name+" reads", b.do("GET /commandcenter/api/v1/sessions", lines...), http.StatusForbidden)
		}
	}
	if len(d.done) > 0 {
		t.Errorf("forged requests did %v", d.done)
	}
	for _, host := range []string{"localhost:9000", "[::1]:9000", "GW.example.com.", "10.1.2.3"} {
		wants(t, host, b.do("GET /commandcenter/", "Host: "+host), http.StatusOK)
	}
	login := `POST /commandcenter/api/v1/login {"user":"ann","password":"ann-secret"}`
	wants(t, "a login by another site", newBrowser(d).do(login, "Sec-Fetch-Site: cross-site"), http.StatusForbidden)
	rec := b.do("OPTIONS /commandcenter/api/v1/cluster", "Origin: http://evil.example", "Access-Control-Request-Method: POST")
	if rec.Code < 400 || rec.Header().Get("Access-Control-Allow-Origin") != "" {
		t.Errorf("a preflight is answered %d %v", rec.Code, rec.Header())
	}
}

func TestHeaders(t *testing.T) {
	d := newOffice(t)
	b := newBrowser(d)
	for _, path := range []string{"/commandcenter/", "/api/v1/me", "/nowhere"} {
		h := b.do("GET " + path).Header()
		if csp := h.Get("Content-Security-Policy"); !strings.Contains(csp, "default-src 'self'") || !strings.Contains(csp, "frame-ancestors 'none'") ||
			h.Get("X-Content-Type-Options") != "nosniff" || h.Get("Referrer-Policy") != "no-referrer" {
			t.Errorf("%s: %v", path, h)
		}
	}
	rec := b.do("GET /commandcenter/")
	if !strings.Contains(rec.Body.String(), "<html") {
		t.Errorf("the page is %s", rec.Body)
	}
	wants(t, "the same page again", b.do("GET /commandcenter/", "If-None-Match: "+rec.Header().Get("ETag")), http.StatusNotModified)
	if to := b.do("GET /").Header().Get("Location"); to != "commandcenter/" {
		t.Errorf("the root leads to %q", to)
	}
	wants(t, "an old bookmark", b.do("GET /commandcenter/html/commandcenter.html"), http.StatusSeeOther)
	wants(t, "a long request", b.do("POST /api/v1/login "+strings.Repeat(" ", api.MaxBodyBytes+1)), http.StatusRequestEntityTooLarge)
}

// A folder of a service has the page and the API, and nothing of what concerns the process.
func TestServiceFolder(t *testing.T) {
	d := newOffice(t)
	b := newBrowser(d.Folder("/commandcenter", true))
	if rec := b.do("GET /commandcenter", "Host: gw.example.com"); rec.Header().Get("Location") != "commandcenter/" {
		t.Errorf("without a slash: %d %v", rec.Code, rec.Header())
	}
	wants(t, "the page", b.do("GET /commandcenter/"), http.StatusOK)
	wants(t, "the API", b.do("GET /commandcenter/api/v1/cluster"), http.StatusUnauthorized)
	if c := b.login(t, "ann").Result().Cookies()[0]; !c.Secure || c.Path != "" {
		t.Errorf("cookie %v", c)
	}
	wants(t, "the API", b.do("GET /commandcenter/api/v1/cluster"), http.StatusOK)
	for _, path := range []string{"quit", "drain", "api/../quit", "api/v1/../../quit", "debug/pprof/", "metrics"} {
		if rec := b.do("GET /commandcenter/" + path); rec.Code == http.StatusOK {
			t.Errorf("%s is there", path)
		}
	}
	wants(t, "an invitation", b.do("POST /commandcenter/api/v1/token"), http.StatusForbidden)
}

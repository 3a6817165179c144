package gateway

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSlashIsAddedOnlyWhereTheTargetServesTheRequest(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "index.html"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	service := func(name, kind, properties string) string {
		return "<service><name>" + name + "</name><accept>PUBLIC/" + name + "/</accept><type>" + kind + "</type><properties>" + properties + "</properties></service>"
	}
	files := func(name, properties string) string {
		return service(name, "directory", "<directory>file:"+dir+"</directory>"+properties)
	}
	const welcome = "<welcome-file>index.html</welcome-file>"
	services := redirectingProxy("/", "/root/", "") + redirectingProxy("/api/", "/", "") +
		files("uploads", "") + files("empty", "<welcome-file>none.html</welcome-file>") + files("docs", welcome) +
		files("listed", "<options>indexes</options>") + files("spa", "<kz:fallback>index.html</kz:fallback>") +
		service("old", "http.redirect", "<location>PUBLIC/new</location>") + service("about", "http.redirect", "<location>PUBLIC/about</location>") +
		service("balanced", "balancer", "") + strings.Replace(files("member", welcome), "<type>", "<balance>PUBLIC/balanced/</balance><type>", 1)
	onEachProtocol(t, services, func(r *redirectRig) {
		for _, request := range []string{"GET /uploads", "POST /uploads", "GET /empty", "POST /docs", "DELETE /spa", "GET /about", "POST /balanced"} {
			r.expect(request, "200 OK")
		}
		for _, request := range []string{"GET /docs", "HEAD /docs", "GET /listed", "GET /spa", "GET /old", "POST /api", "OPTIONS /api", "GET /balanced"} {
			r.expect(request, "."+strings.Fields(request)[1]+"/")
		}
		r.expect("OPTIONS /api", "200 OK", "Access-Control-Request-Method: PUT")
		if !r.transport.ForceAttemptHTTP2 {
			r.expect("GET /api", "200 OK", upgradeHeaders...)
			r.expect("GET /api", "./api/", "Connection: Upgrade", "Upgrade: h2c")
		}
	})
}

func TestSlashIsNotAddedWhileTheBackendRemovesIt(t *testing.T) {
	t.Parallel()
	onEachProtocol(t, redirectingProxy("/", "/root/", "")+redirectingProxy("/blog/", "/blog/", ""), func(r *redirectRig) {
		for _, to := range []string{"/blog", "PUBLIC/blog", "../blog"} {
			r.expect("POST /blog/", to, "Redirect-To: "+to)
			r.expect("GET /blog/?token=1", to, "Redirect-To: "+to)
			r.expect("GET /blog/", "//other.test/blog", "Redirect-To: //other.test/blog")
			r.expect("GET /blog", "./blog/") // none of those is a loop

			r.expect("GET /blog/", to, "Redirect-To: "+to)
			r.expect("GET /blog", "200 OK")
			r.expect("GET /blog/", "200 OK")
		}
	})
}

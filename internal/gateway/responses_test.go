package gateway

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const forwardHandshake = "<connect-options><kz:connect.request>client</kz:connect.request></connect-options>"

func tagged(tag, content string) string { return "<" + tag + ">" + content + "</" + tag + ">" }

func setHeader(line string) string { return tagged("kz:response.header.set", line) }

// pageFile writes a file, and returns its path.
func pageFile(t *testing.T, name, text string) string {
	file := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// siteDefaults gives all services the certificate of id, the address at, and properties.
func siteDefaults(t *testing.T, id *testkit.Identity, at, properties string) string {
	return tagged("security", store(t, "keystore", id)) +
		tagged("service-defaults", tagged("properties", properties)+tagged("accept-options", tagged("tcp.bind", at)))
}

// handshakeOverTLS returns the response to a WebSocket handshake at site.test. It reads the body unless that is a 101.
func handshakeOverTLS(t *testing.T, at string, id *testkit.Identity, path string) (*http.Response, string) {
	t.Helper()
	config := trusting(id)
	config.ServerName = "site.test"
	c := dialTLS(t, at, config)
	fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: site.test\r\n%s\r\n\r\n", path, strings.Join(upgradeHeaders, "\r\n"))
	r := testkit.Must(http.ReadResponse(bufio.NewReader(c), nil))
	defer c.Close()
	return r, body(t, r)
}

func TestFixedResponsesAndMaintenanceByReload(t *testing.T) {
	t.Parallel()
	at, id, page := localAddr(t), testkit.NewIdentity("site.test"), strings.Repeat("<p>back soon", 80_000)
	common := siteDefaults(t, id, at, tagged("kz:error.page", pageFile(t, "other.html", "not this"))) +
		serviceXML("robots", "http.response", "https://site.test/robots.txt", tagged("properties", tagged("kz:body", "Disallow: /")))
	working := common + serviceXML("app", "http.proxy", "https://site.test/", hostEcho(t, "app")+publicHostOption)
	maintenance := common + serviceXML("app", "http.response", "https://site.test/", tagged("properties",
		tagged("status-code", "503")+tagged("kz:body.file", pageFile(t, "maintenance.html", page))+setHeader("Retry-After: 600")))
	g := startReloading(t, working)
	inBothVersions(t, at, id, func(t *testing.T, c *versionedClient) {
		for method, want := range map[string]string{"GET": "Disallow: /", "HEAD": ""} {
			r, got := c.do(method, "https://site.test/robots.txt", "", "Origin: https://other.test")
			wantHeaders(t, method, r.Header, map[string]string{"Content-Type": "text/plain; charset=utf-8", "Content-Length": "11"})
			if r.StatusCode != http.StatusOK || got != want {
				t.Errorf("%s: got %s, %q", method, r.Status, got)
			}
		}
		g.reload(maintenance)
		r, got := c.do("PURGE", "https://site.test/any%5Cpath", "")
		wantHeaders(t, "maintenance", r.Header, map[string]string{"Content-Type": "text/html; charset=utf-8", "Retry-After": "600"})
		if r.StatusCode != http.StatusServiceUnavailable || got != page || c.dials.Load() != 1 {
			t.Errorf("got %s with %d bytes on connection %d", r.Status, len(got), c.dials.Load())
		}
		if r, _ := c.do("POST", "https://site.test/robots.txt", "unread"); r.StatusCode != http.StatusOK {
			t.Errorf("POST: got %s", r.Status)
		}
		if r, _ := handshakeOverTLS(t, at, id, "/"); r.StatusCode != http.StatusServiceUnavailable {
			t.Errorf("handshake: got %s", r.Status)
		}
		g.reload(working)
		if _, got := c.do("GET", "https://site.test/", ""); got != "app site.test" {
			t.Errorf("after the maintenance: got %.40q", got)
		}
	})
}

func TestErrorPagesReplaceOnlyTheGatewaysOwn(t *testing.T) {
	t.Parallel()
	at, id, down := localAddr(t), testkit.NewIdentity("site.test"), localAddr(t)
	backend := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			<-r.Context().Done()
			return
		}
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = io.WriteString(w, "the backend's")
	}))
	t.Cleanup(backend.Close)
	up, shared := strings.TrimPrefix(backend.URL, "http://"), pageFile(t, "all.html", "for all")
	proxy := func(name, kind, scheme, to, more string) string {
		return serviceXML(name, kind, scheme+"s://site.test/"+name+"/", tagged("connect", scheme+"://"+to+"/")+more)
	}
	config := siteDefaults(t, id, at, tagged("kz:error.page", shared)) +
		proxy("down", "http.proxy", "http", down, "") + proxy("up", "http.proxy", "http", up, "") +
		proxy("late", "http.proxy", "http", up, tagged("properties", tagged("kz:response.timeout", "50 ms")+tagged("kz:error.page", "504 "+pageFile(t, "late.json", "{}")))) +
		proxy("builtin", "http.proxy", "http", down, tagged("properties", tagged("kz:error.page", "none"))) +
		proxy("plain", "proxy", "http", down, "") + proxy("plain-up", "proxy", "http", up, "") +
		proxy("socket", "proxy", "ws", down, forwardHandshake) + proxy("socket-up", "proxy", "ws", up, forwardHandshake) +
		serviceXML("balancer", "balancer", "https://site.test/nobody/", "") + serviceXML("sockets", "balancer", "wss://site.test/no-sockets", "")
	g := startReloading(t, config)
	const html = "text/html; charset=utf-8"
	inBothVersions(t, at, id, func(t *testing.T, c *versionedClient) {
		for _, tt := range []struct {
			path                          string
			status                        int
			body, contentType, retryAfter string
		}{
			{"/down/", 502, "for all", html, ""},
			{"/plain/", 502, "for all", html, ""},
			{"/nobody/", 503, "for all", html, "1"},
			{"/late/slow", 504, "{}", "application/json", ""},
			{"/up/", 503, "the backend's", "text/plain; charset=utf-8", ""},
			{"/plain-up/", 503, "the backend's", "text/plain; charset=utf-8", ""},
			{"/builtin/", 502, "<html><head></head><body><h1>502 Bad Gateway</h1></body></html>", "text/html", ""},
		} {
			for method, want := range map[string]string{"GET": tt.body, "HEAD": ""} {
				r, got := c.do(method, "https://site.test"+tt.path, "")
				if r.StatusCode != tt.status || got != want {
					t.Errorf("%s %s: got %s, %q", method, tt.path, r.Status, got)
				}
				wantHeaders(t, tt.path, r.Header, map[string]string{"Content-Type": tt.contentType, "Retry-After": tt.retryAfter})
				if r.ContentLength >= 0 && r.ContentLength != int64(len(tt.body)) {
					t.Errorf("%s %s: Content-Length %d", method, tt.path, r.ContentLength)
				}
			}
		}
	})
	for path, want := range map[string]string{"/down/": "for all", "/socket/": "for all", "/no-sockets": "for all", "/socket-up/": "the backend's"} {
		if r, got := handshakeOverTLS(t, at, id, path); got != want {
			t.Errorf("handshake at %s: got %s, %q", path, r.Status, got)
		}
	}
	if err := os.WriteFile(shared, []byte("edited"), 0o600); err != nil {
		t.Fatal(err)
	}
	g.reload(config)
	if _, got := handshakeOverTLS(t, at, id, "/socket/"); got != "edited" {
		t.Errorf("after a reload: got %q", got)
	}
}

func TestDefaultHeadersAreOnEveryResponse(t *testing.T) {
	t.Parallel()
	at, id, down, sockets := localAddr(t), testkit.NewIdentity("site.test"), localAddr(t), localAddr(t)
	serve(t, sockets, new(judge))
	backend := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Strict-Transport-Security", "the backend's")
		w.Header().Set("X-Powered-By", "it")
	}))
	t.Cleanup(backend.Close)
	site := func(name, kind, more string) string {
		return serviceXML(name, kind, "https://site.test/"+name+"/", more)
	}
	overrides := tagged("properties", setHeader("x-frame-options: SAMEORIGIN")+setHeader("X-Own: 1")+tagged("kz:response.header.remove", "Strict-Transport-Security"))
	services := site("app", "http.proxy", tagged("connect", backend.URL+"/")) + site("down", "http.proxy", tagged("connect", "http://"+down+"/")) +
		site("plain", "proxy", tagged("connect", backend.URL+"/")) + site("echo", "echo", "") + site("fixed", "http.response", "") +
		site("moved", "http.redirect", tagged("properties", tagged("location", "/app/"))) + site("nobody", "balancer", "") +
		site("files", "directory", tagged("properties", tagged("directory", "file://"+filepath.Dir(pageFile(t, "a.txt", strings.Repeat("a", 200_000)))))) +
		site("denied", "echo", tagged("accept-options", tagged("kz:client.deny", "127.0.0.0/8"))) +
		site("tunnel", "http.proxy", tagged("connect", "http://"+sockets+"/")) + serviceXML("live", "echo", "wss://site.test/live", "") +
		serviceXML("socket", "proxy", "wss://site.test/socket", tagged("connect", "ws://"+sockets+"/")+forwardHandshake) +
		site("own", "http.proxy", tagged("connect", backend.URL+"/")+overrides) + site("own-fixed", "http.response", overrides) +
		site("own-down", "http.proxy", tagged("connect", "http://"+down+"/")+overrides)
	config := func(hsts string) string {
		return services + siteDefaults(t, id, at, setHeader("Strict-Transport-Security: "+hsts)+setHeader("X-Frame-Options: DENY")+tagged("kz:response.header.remove", "X-Powered-By, Server"))
	}
	g := startReloading(t, services+siteDefaults(t, id, at, ""))
	inBothVersions(t, at, id, func(t *testing.T, c *versionedClient) {
		c.do("GET", "https://site.test/app/", "") // the connection is older than the headers
		hsts := fmt.Sprint("max-age=", c.major)
		g.reload(config(hsts))
		defaults := map[string]string{"Strict-Transport-Security": hsts, "X-Frame-Options": "DENY", "X-Powered-By": "", "Server": ""}
		for path, status := range map[string]int{
			"/app/": 200, "/app": 301, "/down/": 502, "/plain/": 200, "/echo/": 200, "/fixed/": 200, "/moved/": 302, "/nobody/": 503,
			"/files/a.txt": 200, "/files/b.txt": 404, "/denied/": 403, "/live": 426, "/unrouted": 404, "/a/../b": 400,
		} {
			r, _ := c.do("GET", "https://site.test"+path, "")
			if wantHeaders(t, path, r.Header, defaults); r.StatusCode != status {
				t.Errorf("%s: got %s", path, r.Status)
			}
		}
		for _, path := range []string{"/live", "/socket", "/tunnel/"} {
			r, _ := handshakeOverTLS(t, at, id, path)
			if wantHeaders(t, path, r.Header, defaults); r.StatusCode != http.StatusSwitchingProtocols {
				t.Errorf("%s: got %s", path, r.Status)
			}
		}
		for path, own := range map[string]string{"/own/": "1", "/own-fixed/": "1", "/own-down/": ""} {
			r, _ := c.do("GET", "https://site.test"+path, "")
			wantHeaders(t, path, r.Header, map[string]string{"Strict-Transport-Security": "", "X-Frame-Options": "SAMEORIGIN", "X-Own": own, "X-Powered-By": ""})
		}
	})
}

//go:build linux

package compatibility

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

const methods = "GET,HEAD,POST,PUT,DELETE"

// corsPolicies are what the services of a gateway say about origins.
var corsPolicies = map[string]string{
	"no constraint": "",
	"one origin":    harness.Elements("cross-site-constraint", harness.Elements("allow-origin", "http://www.example.com", "allow-methods", methods)),
	"every origin":  harness.Elements("cross-site-constraint", harness.Elements("allow-origin", "*", "allow-methods", methods)),
}

// modified is the time of all files that the services have.
var modified = time.Date(2020, time.March, 4, 5, 6, 7, 0, time.UTC)

// largeText is too large for the memory of a directory service, and for one piece of a body.
var largeText = strings.Repeat("0123456789abcdef\n", 70_000)

// mediumText fits into that memory, but not into one piece.
var mediumText = largeText[:100_000]

// startHTTPServices runs the latest release and this tree with the same files, backends and services.
func startHTTPServices(t *testing.T, constraint string) (old, now *harness.Member) {
	t.Helper()
	r := harness.NewRig(t, 2)
	root := r.Dir
	writeFiles(t, root, map[string]string{
		"files/index.html": "<p>welcome", "files/small.txt": "0123456789", "files/large.txt": largeText, "files/empty.txt": "",
		"files/medium.txt":     mediumText,
		"files/list/a <b>.txt": "a", "files/list/folder/b.txt": "b", "errors/404.html": "<p>not here", "errors/405.html": "<p>not so",
		"bridge/xs.html": "<p>bridge", "bridge/xsc.html": "<p>cached bridge",
		"staff.xml": `<jaas-config xmlns="http://xmlns.kaazing.com/jaas-config/centurion"><role><name>ADMINISTRATOR</name></role>
			<user><name>operator</name><password>secret</password><role-name>ADMINISTRATOR</role-name></user></jaas-config>`,
	})
	greeter := harness.NewServer(t, r.Network+".241", func(c net.Conn) {
		defer c.Close()
		_, _ = io.WriteString(c, "<html>hello")
	})
	lineEcho := harness.NewServer(t, r.Network+".241", func(c net.Conn) {
		defer c.Close()
		line, _ := bufio.NewReader(c).ReadString('\n')
		_, _ = io.WriteString(c, line)
	})
	web, down := newWebServer(t, r, respondByPath), fmt.Sprintf("%s.241:%d", r.Network, harness.FreePort())

	var services string
	add := func(name, kind, connect, more string) {
		if connect != "" {
			connect = harness.Elements("connect", connect)
		}
		services += harness.Svc(name, kind, "http", "/"+name, connect, more+constraint)
	}
	files := func(more ...string) string {
		return harness.Props(append([]string{"directory", "file://" + root + "/files", "welcome-file", "index.html"}, more...)...)
	}
	full := files("options", "indexes", "kz:range", "on", "location", harness.Elements("patterns", "**/*.txt", "cache-control", "max-age=1 minute"))
	errorPages := files("error-pages-directory", "errors", "kz:range", "off")
	paced, conventions := []string{"tcp.maximum.outbound.rate", "500MB/s"}, []string{"kz:kaazing.conventions", "on"}
	add("files", "directory", "", full+harness.Options(conventions...))
	add("paced", "directory", "", full+harness.Options(append(conventions, paced...)...))
	add("plain", "directory", "", errorPages)
	add("plain-paced", "directory", "", errorPages+harness.Options(paced...))
	add("commandcenter", "directory", "", harness.Props("directory", "/commandcenter"))
	add("away", "http.redirect", "", harness.Props("location", "http://www.example.com/?a=b", "status-code", "302", "cache-control", "max-age=60"))
	add("choices", "http.redirect", "", harness.Props("location", "https://www.example.com/", "status-code", "300")+harness.Options("http.server.header", "disabled"))
	add("unchanged", "http.redirect", "", harness.Props("location", "https://www.example.com/", "status-code", "304"))
	add("echo", "echo", "", "")
	add("greeter", "proxy", "tcp://"+greeter.Addr, "")
	add("line", "proxy", "tcp://"+lineEcho.Addr, "")
	add("tcp-down", "proxy", "tcp://"+down, "")
	add("http-down", "proxy", "http://"+down+"/", "")
	for _, path := range []string{"mirror", "large", "empty", "no-content", "untyped", "unusual", "moved", "cut"} {
		add(path, "proxy", web+"/"+path, "")
	}
	login := harness.Elements("type", "file", "success", "required", "options", harness.Elements("file", root+"/staff.xml"))
	realm := harness.Elements("name", "staff", "authentication", harness.Elements("http-challenge-scheme", "Basic", "login-modules", harness.Elements("login-module", login)))
	config := services + harness.Elements("security", harness.Elements("realm", realm),
		"kz:gateway", harness.Elements("kz:bridge.directory", root+"/bridge", "kz:admin.realm", "staff"))
	r.Members[0].Program = harness.Latest.Program(t)
	for _, m := range r.Members {
		m.Env = append(m.Env, "KZFAST_DEFAULTS=1.5")
	}
	return r.Run(0, config), r.Run(1, config)
}

func writeFiles(t *testing.T, root string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		file := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600), os.Chtimes(file, modified, modified)); err != nil {
			t.Fatal(err)
		}
	}
}

// respondByPath is the HTTP backend of the proxies.
func respondByPath(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("X-Backend", "1")
	switch r.URL.Path {
	case "/mirror": // shows what the backend gets
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("Content-Type", "text/x-request")
		_, _ = fmt.Fprintln(w, r.Method, r.URL, r.Proto, r.TransferEncoding, r.Header, string(body))
	case "/large":
		_, _ = io.WriteString(w, largeText)
	case "/no-content":
		w.WriteHeader(http.StatusNoContent)
	case "/untyped":
		w.Header()["Content-Type"] = nil
		_, _ = io.WriteString(w, "<html>")
	case "/unusual":
		http.Error(w, "unusual", 599)
	case "/moved":
		http.Redirect(w, r, "/mirror", http.StatusFound)
	case "/cut":
		w.Header().Set("Content-Length", "100")
		_, _ = io.WriteString(w, "part")
	}
}

// An httpRequest is sent to both gateways.
type httpRequest struct {
	status       int    // of the first response over HTTP/1.1, which shows that the request reaches what it is meant to
	line         string // method and target
	header, body string
	mayChange    bool // the body is a page or a text that a release may rewrite
}

func request(status int, line string, header ...string) httpRequest {
	return httpRequest{status: status, line: line, header: strings.Join(append(header, ""), "\r\n")}
}

func (q httpRequest) with(body string) httpRequest {
	q.header, q.body = q.header+fmt.Sprintf("Content-Length: %d\r\n", len(body)), body
	return q
}

func (q httpRequest) chunked(body string) httpRequest {
	q.header, q.body = q.header+"Transfer-Encoding: chunked\r\n", fmt.Sprintf("%x\r\n%s\r\n0\r\n\r\n", len(body), body)
	return q
}

// gatewayAddr stands for the address of the gateway, in requests and in transcripts.
const gatewayAddr = "GATEWAY"

const (
	expectContinue = "Expect: 100-continue"
	eventSource    = "Accept: text/event-stream"
	preflight      = "Access-Control-Request-Method: PUT"
)

func httpRequests() []httpRequest {
	list := []httpRequest{
		request(302, "GET /away"), request(302, "HEAD /away"), request(302, "GET /away/below?x=1"), request(302, "DELETE /away"),
		request(302, "POST /away").with("body"), request(302, "POST /away").chunked("body"), request(302, "POST /away").with(largeText),
		request(302, "POST /away").with(mediumText),
		request(302, "PUT /away", expectContinue).with("body"), request(302, "OPTIONS /away", preflight),
		request(300, "GET /choices"), request(300, "HEAD /choices"), request(304, "GET /unchanged"), request(304, "HEAD /unchanged"),

		request(200, "GET /echo"), request(200, "HEAD /echo"), request(200, "POST /echo").with(""), request(200, "POST /echo").with("<html>"),
		request(200, "PUT /echo").chunked("body"), request(200, "DELETE /echo").with("body"), request(200, "POST /echo").with(largeText),
		request(100, "POST /echo", expectContinue).with("body"), request(200, "OPTIONS /echo", preflight),

		request(200, "GET /?.kr=xs"), request(200, "HEAD /?.kr=xs"), request(200, "GET /?.kr=xsc"), request(404, "GET /?.kr=missing"),
		request(404, "GET /?.kr=X"), request(404, "HEAD /?.kr=X"), request(405, "POST /?.kr=xs").with("body"),
		request(304, "GET /?.kr=xs", "If-Modified-Since: "+modified.Format(http.TimeFormat)),

		request(200, "GET /greeter"), request(200, "HEAD /greeter"), request(200, "POST /line").with("line\n"), request(200, "PUT /line").chunked("line\n"),
		request(100, "POST /line", expectContinue).with("line\n"),
		request(200, "GET /mirror?x=1", "X-Client: 1"), request(200, "HEAD /mirror"), request(200, "POST /mirror").with("body"),
		request(200, "PUT /mirror").chunked("body"), request(200, "DELETE /mirror"), request(200, "POST /mirror").with(largeText),
		request(200, "GET /large"), request(200, "GET /empty"), request(200, "HEAD /empty"), request(204, "GET /no-content"), request(200, "GET /untyped"),
		request(599, "GET /unusual"), request(302, "GET /moved"), request(200, "GET /cut"),
	}
	for _, down := range []string{"/tcp-down", "/http-down"} {
		list = append(list, request(502, "GET "+down), request(502, "HEAD "+down), request(502, "POST "+down).with("body"), request(200, "GET "+down, eventSource))
	}
	for _, dir := range []string{"/files", "/paced"} {
		list = append(list, directoryRequests(dir)...)
	}
	for _, dir := range []string{"/plain", "/plain-paced"} { // without ranges and listings, and with error pages
		list = append(list, request(200, "GET "+dir+"/large.txt", "Range: bytes=2-5"), request(404, "GET "+dir+"/list/"),
			request(404, "GET "+dir+"/missing"), request(404, "HEAD "+dir+"/missing"), request(405, "POST "+dir+"/").with("body"))
	}
	const script, login = "X-Requested-With: kzfast", "POST /commandcenter/api/v1/login"
	for _, q := range []httpRequest{
		request(303, "GET /commandcenter"), request(200, "GET /commandcenter/"), request(200, "HEAD /commandcenter/"),
		request(200, "GET /commandcenter/app.js"), request(200, "GET /commandcenter/app.js", "Accept-Encoding: gzip"),
		request(304, "GET /commandcenter/app.js", "If-None-Match: *"), request(404, "GET /commandcenter/missing"),
		request(401, "GET /commandcenter/api/v1/cluster", script), request(401, "GET /commandcenter/api/v1/stream", eventSource),
		request(200, login, script).with(`{"user":"operator","password":"secret"}`), request(400, login, script).with("{"),
	} {
		q.mayChange = true
		list = append(list, q)
	}
	return list
}

func directoryRequests(dir string) []httpRequest {
	list := []httpRequest{
		request(302, "GET "+dir), request(302, "HEAD "+dir), request(302, "GET "+dir+"/list?x=1"), request(200, "GET "+dir+"/"),
		request(200, "GET "+dir+"/list/"), request(200, "HEAD "+dir+"/list/"), request(200, "GET "+dir+"/empty.txt"),
		request(200, "GET "+dir+"/medium.txt"), request(405, "POST "+dir+"/").with(mediumText),
		request(404, "GET "+dir+"/missing"), request(404, "HEAD "+dir+"/missing"), request(400, "GET "+dir+"/a%00b"),
		request(405, "DELETE "+dir+"/"), request(405, "POST "+dir+"/").with("body"), request(405, "PUT "+dir+"/").chunked("body"),
		request(405, "PUT "+dir+"/", expectContinue).with("body"), request(405, "OPTIONS "+dir+"/", preflight),
		request(200, "POST "+dir+"/small.txt?.km=G", "X-Origin: http://"+gatewayAddr), // a GET of KAAZING's clients
	}
	same, before := modified.Format(http.TimeFormat), modified.Add(-time.Hour).Format(http.TimeFormat)
	for _, file := range []string{dir + "/small.txt", dir + "/large.txt"} {
		get := "GET " + file
		list = append(list, request(200, get), request(200, "HEAD "+file), request(200, get).with("body"),
			request(206, get, "Range: bytes=2-5"), request(206, get, "Range: bytes=2-"), request(206, get, "Range: bytes=-3"),
			request(200, get, "Range: bytes=0-1,4-5"), request(416, get, "Range: bytes=9999999-"), request(200, "HEAD "+file, "Range: bytes=2-5"),
			request(206, get, "Range: bytes=2-", "If-Range: "+same), request(200, get, "Range: bytes=2-", "If-Range: "+before),
			request(304, get, "If-Modified-Since: "+same), request(200, get, "If-Modified-Since: "+before), request(304, get, "If-None-Match: *"),
			request(304, "HEAD "+file, "If-None-Match: *"), request(412, get, `If-Match: "other"`), request(412, get, "If-Unmodified-Since: "+before))
	}
	return list
}

package gateway

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/gateway/backends/backenddrain"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// serveSocket has h answer HTTP on a new Unix socket until the test ends, and returns the socket's path.
func serveSocket(t *testing.T, h http.Handler) string {
	path, server := testkit.SocketPath(t), &http.Server{Handler: h}
	go server.Serve(testkit.Must(net.Listen("unix", path)))
	t.Cleanup(func() { server.Close() })
	return path
}

// namedSocket responds with its name.
func namedSocket(t *testing.T, name string) string {
	return serveSocket(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, name) }))
}

func TestRequestToAUnixSocket(t *testing.T) {
	t.Parallel()
	at := localAddr(t)
	path := serveSocket(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/inner/old" {
			http.Redirect(w, r, "http://"+r.Host+"/inner/new", http.StatusFound)
			return
		}
		io.WriteString(w, r.Host+r.RequestURI)
	}))
	service := func(name, options string) string {
		return fmt.Sprintf("<service><name>%s</name><accept>http://%s/%[1]s/</accept><connect>http://unix:%[3]s:/inner/</connect><type>http.proxy</type>"+
			"<connect-options>%s</connect-options></service>", name, at, path, options)
	}
	wantLine := startLogged(t, service("own", "")+service("public", "<kz:connect.host>public</kz:connect.host>")+
		service("following", "<http.maximum.redirects>1</http.maximum.redirects>"))
	for target, want := range map[string]string{"/own/a?b": "localhost:80/inner/a?b", "/public/a": at + "/inner/a", "/following/old": "localhost:80/inner/new"} {
		if got := body(t, get(t, at, target, at)); got != want {
			t.Errorf("%s reached the backend as %q, want %q", target, got, want)
		}
	}
	if got, want := get(t, at, "/own/old", at).Header.Get("Location"), "http://"+at+"/own/new"; got != want {
		t.Errorf("Location %q, want %q", got, want)
	}
	wantLine(regexp.QuoteMeta("unix:" + path))
}

// A backend may redirect to its own socket, but cannot lead the gateway to another one.
func TestRedirectsStayOnTheirUnixSocket(t *testing.T) {
	t.Parallel()
	other := serveSocket(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a redirect has led to another socket") }))
	path, at := serveSocket(t, &judge{answer: func(r *http.Request, h http.Header) (int, string) {
		if location := map[string]string{"/own": "/echo", "/other": "http://unix:" + other + ":/"}[r.URL.Path]; location != "" {
			h.Set("Location", location)
			return http.StatusFound, ""
		}
		return http.StatusSwitchingProtocols, ""
	}}), localAddr(t)
	connect := func(scheme, target string) string {
		return "<connect>" + scheme + "://unix:" + path + ":" + target + "</connect>"
	}
	start(t, "<service-defaults><connect-options><http.maximum.redirects>1</http.maximum.redirects></connect-options></service-defaults>"+
		serviceXML("own", "proxy", "ws://"+at+"/own", connect("ws", "/own"))+serviceXML("other", "proxy", "ws://"+at+"/other", connect("ws", "/other"))+
		serviceXML("site", "http.proxy", "http://"+at+"/site/", connect("http", "/")))
	mustEcho(t, "127.0.0.1", "ws://"+at+"/own")
	if c, err := dialAs(t, "127.0.0.1", "ws://"+at+"/other"); err == nil {
		closed(t, c)
	}
	if r := get(t, at, "/site/other", at); r.StatusCode < 300 {
		t.Errorf("got %s", r.Status)
	}
}

func TestStickySessionsOnUnixSocketsSurviveAReloadAndFollowADrain(t *testing.T) {
	t.Parallel()
	at, paths := localAddr(t), map[string]string{"one": namedSocket(t, "one"), "two": namedSocket(t, "two")}
	config := func(first, second string) string {
		return fmt.Sprintf("<service><name>app</name><accept>http://%s/</accept><connect>unix:%s</connect><connect>unix:%s</connect><type>http.proxy</type><properties>"+
			"<kz:connect.policy>hash</kz:connect.policy><kz:connect.hash>header:User</kz:connect.hash></properties></service>", at, paths[first], paths[second])
	}
	visit := func() (backends string) {
		for user := range 32 { // all on one backend once in two billion runs
			backends += body(t, get(t, at, "/", at, fmt.Sprint("User: ", user))) + " "
		}
		return backends
	}
	r := startReloading(t, config("one", "two"))
	before := visit()
	r.reload(config("two", "one"))
	if after := visit(); after != before || !strings.Contains(before, "one") || !strings.Contains(before, "two") {
		t.Errorf("the users were served by %s, and then by %s", before, after)
	}
	for typed, left := range map[string]string{"unix://" + paths["one"]: "two ", "http://unix:" + paths["two"]: "one "} {
		uri := backenddrain.Normalize(typed)
		if err := r.steering().DrainBackEnd(uri, "", 0, false); err != nil {
			t.Fatal(err)
		}
		if got := visit(); got != strings.Repeat(left, 32) {
			t.Errorf("with %s drained, the users were served by %s", typed, got)
		}
		testkit.Must(r.steering().UndrainBackEnd(uri, ""))
	}
	r.wants(t, scraped{"upstream_address_up app http://unix:" + paths["one"] + ":/ unix:" + paths["one"]: 1})
}

func TestReloadMovesAServiceToAnotherUnixSocket(t *testing.T) {
	t.Parallel()
	at := localAddr(t)
	config := func(name string) string {
		return "<service><name>app</name><accept>http://" + at + "/</accept><connect>http://app.test/</connect><type>http.proxy</type>" +
			"<connect-options><http.transport>unix:" + namedSocket(t, name) + "</http.transport></connect-options></service>"
	}
	r, fetch := startReloading(t, config("blue")), fetcher(t, at)
	before, _ := fetch("/")
	r.reload(config("green"))
	if after, err := fetch("/"); before != "blue" || after != "green" {
		t.Errorf("served by %q, and then by %q, %v", before, after, err)
	}
}

func TestBackendCreatesItsUnixSocketLate(t *testing.T) {
	t.Parallel()
	path, at, log := testkit.SocketPath(t), localAddr(t), new(testkit.Log)
	startWith(t, log, serviceXML("app", "http.proxy", "http://"+at+"/", "<connect>unix:"+path+"</connect>"))
	if r := get(t, at, "/", at); r.StatusCode < 400 {
		t.Errorf("without a socket: %s", r.Status)
	}
	eventually(t, "the reason in the log", func() bool { return strings.Contains(log.String(), `reason="its socket file does not exist"`) })
	backend := &observer{}
	handle(t, testkit.Must(net.Listen("unix", path)), backend.serve)
	eventually(t, "the backend serves", func() bool { return get(t, at, "/", at).StatusCode == http.StatusOK })
}

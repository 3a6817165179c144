package gateway

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// startJudge returns a backend that accepts WebSockets, responds to other requests with 200, and names the target in X-Target.
func startJudge(t *testing.T) (addr string, j *judge) {
	addr = freeport.At(t, "127.0.0.1")
	j = &judge{answer: func(r *http.Request, h http.Header) (int, string) {
		h.Set("X-Target", r.RequestURI)
		if r.Header.Get("Upgrade") != "" {
			return http.StatusSwitchingProtocols, ""
		}
		return http.StatusOK, ""
	}}
	serve(t, addr, j)
	return addr, j
}

func TestHTTPProxyRouteWithoutTrailingSlash(t *testing.T) {
	t.Parallel()
	at := freeport.At(t, "127.0.0.1")
	back, _ := startJudge(t)
	var services string
	for i, route := range [][2]string{{"/", "/rest/"}, {"/graphql", "/gql"}, {"/bare", ""}, {"/dir", "/v1/"}, {"/api/", "/v2"}} {
		services += httpProxy(fmt.Sprint("s", i), "http://"+at+route[0], "http://"+back+route[1], "")
	}
	start(t, services)
	for target, want := range map[string]string{
		"/graphql": "/gql", "/graphql?q=1": "/gql?q=1", "/graphql/": "/gql/", "/graphql/a%2Fb?q": "/gql/a%2Fb?q", "/%67raphql//x": "/gql//x",
		"/graphqlx": "/rest/graphqlx", "/graphql;x": "/rest/graphql;x", "/graphql&x": "/rest/graphql&x", "/graphql%3Fx": "/rest/graphql%3Fx",
		"/bare": "/", "/bare?q": "/?q", "/bare/x": "/x", "/dir": "/v1/", "/dir/x": "/v1/x", "/api/": "/v2/", "/api/x": "/v2/x",
	} {
		for _, r := range []*http.Response{ask(t, at, "POST", target, at, "Content-Length: 0"), get(t, at, target, at, upgradeHeaders...)} {
			if got := r.Header.Get("X-Target"); got != want {
				t.Errorf("%s: %s, the backend got %q, want %q", target, r.Status, got, want)
			}
		}
	}
}

func TestMissingSlashIsRedirectedBesideAServiceAtTheRoot(t *testing.T) {
	t.Parallel()
	at := freeport.At(t, "127.0.0.1")
	back, _ := startJudge(t)
	start(t, httpProxy("root", "http://"+at+"/", "http://"+back+"/", "")+httpProxy("api", "http://"+at+"/api/", "http://"+back+"/", "")+
		httpProxy("same", "http://"+at+"/same/", "http://"+back+"/same/", "")+
		"<service><name>files</name><accept>http://"+at+"/chat/</accept><type>directory</type><properties><directory>file:"+t.TempDir()+"</directory></properties></service>")
	for _, tt := range []struct {
		method, target string
		lines          []string
		status         int
		location       string
	}{
		{"GET", "/api?q=1", nil, 301, "./api/?q=1"},
		{"POST", "/api", []string{"Content-Length: 0"}, 308, "./api/"},
		{"GET", "/api", upgradeHeaders, 101, ""},
		{"GET", "/same", nil, 200, ""}, // both services lead to the same URL
		{"GET", "/apix", nil, 200, ""},
		{"GET", "/chat", nil, 200, ""},            // the directory has no page there
		{"GET", "/chat", upgradeHeaders, 101, ""}, // which a directory cannot have been meant for
	} {
		if r := ask(t, at, tt.method, tt.target, at, tt.lines...); r.StatusCode != tt.status || r.Header.Get("Location") != tt.location {
			t.Errorf("%s %s %v: %s to %q, want %d to %q", tt.method, tt.target, tt.lines, r.Status, r.Header.Get("Location"), tt.status, tt.location)
		}
	}
}

func TestBalancerPassesSubpathsOn(t *testing.T) {
	t.Parallel()
	ips := [2]string{"127.0.63.70", "127.0.63.71"}
	freeport.NeedLoopback(t, ips[0])
	p := &pair{t: t, ips: ips, port: freeport.New(t)}
	p.front = fmt.Sprintf("balancer.example.com:%d", p.port)
	back, _ := startJudge(t)
	gossip := freeport.New(t)
	for i, ip := range ips {
		at := hostPort(ip, p.port)
		p.gs[i] = startWith(t, new(testkit.Log), clusterOf(ip, gossip, "", hostPort(ips[0], gossip))+
			"<service><name>balancer</name><accept>ws://"+p.front+"/ws</accept><type>balancer</type>"+
			"<properties><kz:balancer.policy>round-robin</kz:balancer.policy><kz:balancer.affinity>none</kz:balancer.affinity></properties>"+
			"<accept-options><tcp.bind>"+at+"</tcp.bind></accept-options></service>"+
			"<service><name>app</name><accept>ws://"+at+"/ws</accept><connect>ws://"+back+"/chat</connect><balance>ws://"+p.front+"/ws</balance>"+
			hostForwarders["proxy"].elements+"</service>"+
			"<service><name>private</name><accept>ws://"+at+"/ws/private</accept><type>echo</type></service>")
	}
	p.eventuallyOffers(0, 0, 1)
	at := hostPort(ips[0], p.port)
	for range ips { // one is served here, and one relayed
		if r := get(t, at, "/ws/room%201?v=2", p.front, upgradeHeaders...); r.StatusCode != 101 || r.Header.Get("X-Target") != "/chat/room%201?v=2" {
			t.Errorf("%s, the backend got %q", r.Status, r.Header.Get("X-Target"))
		}
	}
	if r := get(t, at, "/ws/room1", p.front, with(upgradeHeaders, "Kz-Redirect: follow")...); r.StatusCode != 302 || !strings.HasSuffix(r.Header.Get("Location"), "/ws/room1") {
		t.Errorf("a client that follows: %s to %q", r.Status, r.Header.Get("Location"))
	}
	if r := get(t, at, "/ws/room1/;e/cb", p.front); r.StatusCode != 302 || !strings.HasSuffix(r.Header.Get("Location"), "/ws/room1/;e/cb") {
		t.Errorf("an emulated client: %s to %q", r.Status, r.Header.Get("Location"))
	}
	for _, target := range []string{"/wsx", "/ws/private", "/ws/PRIVATE/x", "/ws//%70rivate"} {
		if r := get(t, at, target, p.front, upgradeHeaders...); r.StatusCode != 404 {
			t.Errorf("%s: %s, want 404", target, r.Status)
		}
	}
}

func TestBalancerKeepsPathAndMethodForAnHTTPProxy(t *testing.T) {
	t.Parallel()
	at := freeport.At(t, "127.0.0.1")
	public := strings.Replace(at, "127.0.0.1", "balancer.example.com", 1)
	back, _ := startJudge(t)
	start(t, "<service><name>balancer</name><accept>http://"+public+"/graphql</accept><type>balancer</type><accept-options><tcp.bind>"+at+"</tcp.bind></accept-options></service>"+
		strings.Replace(httpProxy("api", "http://"+at+"/graphql", "http://"+back+"/", ""), "<type>", "<balance>http://"+public+"/graphql</balance><type>", 1))
	for method, status := range map[string]int{"GET": 302, "POST": 307} {
		for _, target := range []string{"/graphql", "/graphql?q=1", "/graphql/x?q=1"} {
			if r := ask(t, at, method, target, public, "Content-Length: 0"); r.StatusCode != status || r.Header.Get("Location") != "http://"+at+target {
				t.Errorf("%s %s: %s to %q", method, target, r.Status, r.Header.Get("Location"))
			}
		}
	}
	if r := get(t, at, "/graphqlx", public); r.StatusCode != 404 {
		t.Errorf("/graphqlx: %s", r.Status)
	}
}

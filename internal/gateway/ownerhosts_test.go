package gateway

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

func TestForwardedHostNeedsItsLoginWithAnyPort(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, b.realm("Basic", "")+b.virtual("www.test", "/", "", "")+b.virtual("admin.test", "/", "", protected)+b.virtual("shop.test", "/admin/", "", protected))
	www := b.named("www.test")
	b.reaches(true, www, "/x")
	b.reaches(false, www, "/x", "X-Forwarded-Host: "+b.named("admin.test"))
	b.reaches(false, www, "/x", "X-Forwarded-Host: admin.test")
	b.reaches(false, www, "/x", "X-Forwarded-Host: admin.test:1:2")
	b.reaches(false, www, "/x", "X-Forwarded-Host: admin.test:"+strings.Repeat("0", 1000))
	b.reaches(false, www, "/x", "Forwarded: host=admin.test")
	b.reaches(true, www, "/x", "X-Forwarded-Host: www.test")
	b.reaches(true, www, "/x", "X-Forwarded-Host: "+strings.Repeat("a.", 3000))
	b.reaches(false, www, "/admin/x", "X-Forwarded-Host: "+b.named("shop.test"))
	b.reaches(false, www, "/ADMIN/x", "X-Forwarded-Host: "+b.named("shop.test"))
}

func TestWebSocketAcceptHidesNoSiteAtAnotherPort(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, b.realm("Basic", "")+b.virtual("0.0.0.0", "/", "", "")+b.virtual("admin.test", "/", "", protected)+
		serviceXML("echo", "echo", "ws://"+b.named("admin.test")+"/", acceptOptions("<ws.bind>"+b.at+"</ws.bind>")))
	const key = "Sec-WebSocket-Key: x"
	b.reaches(false, "admin.test:1", "/secret")
	b.reaches(false, b.named("admin.test"), "/secret", key)
	b.reaches(false, "admin.test:1", "/secret", key)
	b.reaches(false, "other.test", "/secret", key, "X-Forwarded-Host: admin.test")
}

func TestLoginServerJudgesAForwardedHost(t *testing.T) {
	t.Parallel()
	b, login := newSharedBackend(t), localAddr(t)
	serve(t, login, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.Header.Get("X-Forwarded-Host"), "www.test") { // which the server's rules leave public
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	auth := "<kz:forward.auth>http://" + login + "/</kz:forward.auth>"
	start(t, b.virtual("www.test", "/", auth, "")+b.virtual("admin.test", "/", auth, ""))
	b.reaches(true, b.named("www.test"), "/x")
	b.reaches(false, b.named("admin.test"), "/x")
	b.reaches(false, b.named("www.test"), "/x", "X-Forwarded-Host: "+b.named("admin.test"))
}

func TestForwardedHostOfTheSameServiceHasOwners(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ options, properties, line string }{
		"trusted proxies elsewhere": {options: "<kz:trusted.proxies>192.0.2.1</kz:trusted.proxies>", line: "X-Forwarded-Host: "},
		"inject":                    {properties: properties("<use-forwarded>inject</use-forwarded>"), line: "Forwarded: host="},
	} {
		t.Run(name, func(t *testing.T) {
			b := newSharedBackend(t)
			both := strings.Replace(b.virtual("a.test", "/", c.options, c.properties), "<connect>", "<accept>http://"+b.named("b.test")+"/</accept><connect>", 1)
			start(t, b.realm("Basic", "")+both+b.virtual("b.test", "/admin/", c.options, protected))
			b.reaches(false, b.named("b.test"), "/admin/x")
			if _, r := b.try("GET", "/admin/x", b.named("a.test"), c.line+b.named("b.test")); r != nil && strings.Contains(fmt.Sprint(r.Header), "b.test") {
				t.Errorf("the backend has received %v", r.Header)
			}
		})
	}
}

func TestDotSegmentsAreConfinedAtEveryHost(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, b.realm("Basic", "")+b.virtual("0.0.0.0", "/", "", properties("<kz:request.dot.segments>forward</kz:request.dot.segments>"))+
		b.virtual("admin.test", "/admin/", "", protected))
	b.reaches(true, "other.test", "/x/../admin/y")
	b.reaches(false, b.named("admin.test"), "/x/../admin/y")
	b.reaches(false, "admin.test:1", "/admin/y")
	b.reaches(false, "admin.test:1", "/x/../admin/y")
	b.reaches(false, "other.test", "/x/../admin/y", "X-Forwarded-Host: admin.test")
}

// The member sees the balancer's host with its own path, which the client has not asked for.
func TestRelayedHandshakeNeedsNoLoginOfTheBalancersSite(t *testing.T) {
	t.Parallel()
	b, key := newSharedBackend(t), filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte("MDEyMzQ1Njc4OWFiY2RlZg==\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	port, gossip := freeport.New(t), freeport.New(t)
	ips := []string{"127.0.0.61", "127.0.0.62"}
	freeport.NeedLoopback(t, ips...)
	public := hostPort("www.test", port)
	var g *Gateway
	for i, ip := range ips {
		b.at = hostPort(ip, port)
		g = start(t, clusterOf(ip, gossip, "<kz:key-file>"+key+"</kz:key-file>", hostPort(ips[1-i], gossip))+b.realm("Basic", "")+
			"<kz:gateway><kz:balance.port-mapping>allowed</kz:balance.port-mapping></kz:gateway>"+b.virtual("www.test", "/", "", protected)+
			spread(serviceXML("balancer", "balancer", "ws://"+public+"/socket", acceptOptions("<ws.bind>"+b.at+"</ws.bind>")))+
			b.service("ws://"+b.at+"/live", "<balance>ws://"+public+"/socket</balance>"))
	}
	eventually(t, "the members know each other", func() bool { return len(g.members.Joined.Members()) == len(ips) })
	for range 30 { // each member gets some
		if r := get(t, b.at, "/socket", public, upgradeHeaders...); r.StatusCode != http.StatusSwitchingProtocols {
			t.Fatal(r.Status)
		}
	}
}

// A Node.js server that uses new URL(target, base) takes the first segment of such a path for a host.
func TestHostInThePathNeedsItsLogin(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, b.realm("Basic", "")+b.virtual("www.test", "/", "", "")+b.virtual("www.test", "/admin/", "", protected)+b.virtual("admin.test", "/", "", protected))
	www := b.named("www.test")
	b.reaches(true, www, "//static/app.js")
	for _, path := range []string{"//x/admin/x", `/\x/admin/x`, "///x/ADMIN/x", "//admin.test/x"} {
		b.reaches(false, www, path)
		b.reaches(true, www, path, asJoe)
	}
}

func TestBalancerForAnyHostHidesNoForwardedHost(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	public, bind := "http://"+b.named("0.0.0.0")+"/", acceptOptions("<http.bind>"+b.at+"</http.bind>")
	start(t, b.realm("Basic", "")+serviceXML("balancer", "balancer", public, bind)+
		b.virtual("member.test", "/", "", "<balance>"+public+"</balance>")+b.virtual("admin.app.test", "/", "", protected))
	b.reaches(true, b.named("member.test"), "/x", "X-Forwarded-Host: www.app.test")
	b.reaches(false, b.named("member.test"), "/x", "X-Forwarded-Host: admin.app.test")
}

func TestOwnBalancerHidesNoProtectedPathOfItsHost(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		scheme, defaults string
		carrier          []string
	}{
		"a client's header": {"http", "", nil}, "a proxy's header": {"http", trustedProxies, nil}, "a WebSocket": {"ws", trustedProxies, upgradeHeaders},
	} {
		t.Run(name, func(t *testing.T) {
			b, scheme := newSharedBackend(t), c.scheme
			public, bind := scheme+"://"+b.named("www.test")+"/app/", acceptOptions("<"+scheme+".bind>"+b.at+"</"+scheme+".bind>")
			member := b.named("member.test")
			start(t, c.defaults+b.realm("Basic", "")+serviceXML("balancer", "balancer", public, bind)+
				b.service(scheme+"://"+member+"/app/", bind+"<balance>"+public+"</balance>")+
				b.virtual("www.test", "/", "", protected)+b.virtual("www.test", "/app/admin/", "", protected))
			for _, host := range []string{"www.test", "www.test:80", b.named("www.test")} {
				lines := with(c.carrier, "X-Forwarded-Host: "+host)
				b.reaches(true, member, "/app/", lines...)
				b.reaches(true, member, "/app/x", lines...)
				for _, path := range []string{"/app/admin/x", "/app/ADMIN/x"} {
					b.reaches(false, member, path, lines...)
					b.reaches(true, member, path, with(lines, asJoe)...)
				}
			}
		})
	}
}

func TestBalancerAtAnotherAddressNeedsNoLoginOfItsHost(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	elsewhere := localAddr(t)
	_, port, _ := net.SplitHostPort(elsewhere)
	public := "http://www.test:" + port + "/app/"
	start(t, "<kz:gateway><kz:balance.port-mapping>allowed</kz:balance.port-mapping></kz:gateway>"+b.realm("Basic", "")+
		serviceXML("balancer", "balancer", public, acceptOptions("<http.bind>"+elsewhere+"</http.bind>"))+
		b.virtual("member.test", "/app/", "", "<balance>"+public+"</balance>")+b.virtual("www.test", "/", "", protected))
	b.reaches(true, b.named("member.test"), "/app/x", "X-Forwarded-Host: www.test:"+port)
}

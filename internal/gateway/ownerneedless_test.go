package gateway

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/login"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

// Each test here has requests that no backend can take for another accept's, and beside them those that one can.

// elsewhere gives services another backend, which does not run.
func (b *sharedBackend) elsewhere(services string) string {
	return strings.ReplaceAll(services, b.back, localAddr(b.t))
}

// socket is a proxy for a virtual host.
func (b *sharedBackend) socket(host, path, more string) string {
	return b.service("ws://"+b.named(host)+path, acceptOptions("<ws.bind>"+b.at+"</ws.bind>")+more)
}

// fixed is an http.response for a virtual host.
func (b *sharedBackend) fixed(host, path string, status int) string {
	uri := "http://" + b.named(host) + path
	return serviceXML(uri, "http.response", uri, properties(fmt.Sprintf("<status-code>%d</status-code>", status))+acceptOptions("<http.bind>"+b.at+"</http.bind>"))
}

func TestPathParameterHasTheSiteAboveOnlyAtItsBackend(t *testing.T) {
	t.Parallel()
	type build = func(b *sharedBackend) string
	loginAt := func(host, path string) build {
		return func(b *sharedBackend) string { return b.virtual(host, path, "", protected) }
	}
	elsewhere := func(site build) build { return func(b *sharedBackend) string { return b.elsewhere(site(b)) } }
	notFoundAt := func(host, path string) build {
		return func(b *sharedBackend) string { return b.fixed(host, path, http.StatusNotFound) }
	}
	publicAt := func(host string) build { return func(b *sharedBackend) string { return b.virtual(host, "/", "", "") } }
	for name, c := range map[string]struct {
		sites    []build
		isPublic bool
	}{
		"a login at another backend":              {[]build{elsewhere(loginAt("www.test", "/"))}, true},
		"a login for any host at another backend": {[]build{elsewhere(loginAt("0.0.0.0", "/"))}, true},
		"a catch-all":                         {[]build{notFoundAt("www.test", "/")}, true},
		"a catch-all for any host":            {[]build{notFoundAt("0.0.0.0", "/")}, true},
		"a login at the backend":              {[]build{loginAt("www.test", "/")}, false},
		"a login for any host at the backend": {[]build{loginAt("0.0.0.0", "/")}, false},
		"a hidden part of the backend":        {[]build{notFoundAt("www.test", "/app/"), publicAt("www.test")}, false},
		"a hidden host of the backend":        {[]build{notFoundAt("www.test", "/"), publicAt("0.0.0.0")}, false},
		"a login within the backend's site":   {[]build{elsewhere(loginAt("www.test", "/app/")), publicAt("www.test")}, false},
	} {
		t.Run(name, func(t *testing.T) {
			b := newSharedBackend(t)
			config := trustedProxies + b.realm("Basic", "") +
				strings.Replace(b.socket("www.test", "/app/chat", ""), "<connect>", "<accept>ws://"+b.named("inner.test")+"/app/chat</accept><connect>", 1)
			for _, site := range c.sites {
				config += site(b)
			}
			start(t, config)
			for _, path := range []string{"/app/chat;jsessionid=AB", "/app/chat;v=1/room", "/app/chat&x", "/app/chat;jsessionid=A%2B"} {
				b.reaches(c.isPublic, b.named("www.test"), path, upgradeHeaders...)
				b.reaches(c.isPublic, b.named("inner.test"), path, with(upgradeHeaders, "X-Forwarded-Host: www.test")...)
			}
			b.reaches(true, b.named("www.test"), "/app/chat/room;jsessionid=AB", upgradeHeaders...)
		})
	}
}

func TestPathParameterKeepsTheLoginBelow(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, b.realm("Basic", "")+b.service("ws://"+b.at+"/chat", "")+b.elsewhere(b.service("/", protected)+b.service("/chat/admin/", protected)))
	b.reaches(true, b.at, "/chat;jsessionid=AB/room", upgradeHeaders...)
	b.refuses(401, "/chat;jsessionid=AB/admin/x", upgradeHeaders...)
}

func TestPathParameterKeepsTheRefusalBelow(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, b.socket("www.test", "/chat", "")+b.fixed("www.test", "/chat/", http.StatusForbidden))
	b.reaches(true, b.named("www.test"), "/chat", upgradeHeaders...)
	b.reaches(true, b.named("www.test"), "/chat;jsessionid=AB", upgradeHeaders...)
	for _, path := range []string{"/chat/room", "/chat;jsessionid=AB/room", "/chat;v%2Froom", "/chat//"} {
		b.reaches(false, b.named("www.test"), path, upgradeHeaders...)
	}
}

func TestPathParameterOfAnAcceptWithoutABackend(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, b.realm("Basic", "")+b.virtual("www.test", "/", "", protected)+b.fixed("www.test", "/ping", http.StatusOK))
	if status, _ := b.try("GET", "/ping;jsessionid=AB", b.named("www.test")); status != http.StatusOK {
		t.Errorf("status %d", status)
	}
}

// Whatever a service does with forwarding headers, a host in them needs its login exactly if the backend gets it.
func TestForwardedHostHasOwnersIfItIsForwarded(t *testing.T) {
	t.Parallel()
	const inject, omit = "<use-forwarded>inject</use-forwarded>", "<kz:forwarded.header>remove</kz:forwarded.header>"
	remove := func(name string) string { return "<kz:request.header.remove>" + name + "</kz:request.header.remove>" }
	for name, c := range map[string]struct{ options, properties string }{
		"ignore":                {},
		"ignore behind proxies": {options: "<kz:trusted.proxies>192.0.2.1</kz:trusted.proxies>"},
		"exclude":               {properties: "<use-forwarded>exclude</use-forwarded>"},
		"inject":                {properties: inject},
		"inject, no Forwarded":  {properties: inject + omit},
		"inject, remove":        {properties: inject + remove("Forwarded")},
		"remove":                {properties: remove("X-Forwarded-Host")},
		"set":                   {properties: "<kz:request.header.set>X-Forwarded-Host: www.test</kz:request.header.set>"},
		"grace, inject":         {properties: grace + inject},
		"grace, remove":         {properties: grace + remove("X-Forwarded-Host")},
		"handover":              {properties: "<kz:handover>any-end</kz:handover>"},
		"trusted proxy, inject": {options: "<kz:trusted.proxies>127.0.0.1</kz:trusted.proxies>", properties: inject + omit},
	} {
		for _, host := range []string{"0.0.0.0", "*.test"} {
			t.Run(name+" at "+host, func(t *testing.T) {
				b := newSharedBackend(t)
				start(t, b.realm("Basic", "")+b.virtual(host, "/", c.options, properties(c.properties))+b.virtual("admin.test", "/", c.options, protected))
				for _, line := range []string{"X-Forwarded-Host: admin.test", "X_Forwarded_Host: admin.test", "X-Forwarded-Host: www.test, admin.test", "Forwarded: host=admin.test;proto=https"} {
					for _, carrier := range [][]string{nil, upgradeHeaders, with(upgradeHeaders, "Kz-Session: word")} {
						status, r := b.try("GET", "/x", b.named("www.test"), with(carrier, line, asJoe)...)
						if r == nil {
							t.Fatalf("%s %q: status %d with a login", line, carrier, status)
						}
						b.reaches(!strings.Contains(fmt.Sprint(r.Host, r.Header), "admin.test"), b.named("www.test"), "/x", with(carrier, line)...)
					}
				}
			})
		}
	}
}

func TestOnlyTheHostParameterOfForwardedNamesAHost(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, b.realm("Basic", "")+b.virtual("app.localhost", "/", "", "")+b.virtual("admin.test", "/", "", protected)+b.virtual("0.0.0.0", "/private/", "", protected))
	app := b.named("app.localhost")
	b.reaches(true, app, "/private/x", "Forwarded: host=app.localhost;proto=https")
	b.reaches(true, app, "/private/x", `Forwarded: for=_myhost;host="app.localhost", for=192.0.2.1;by=localhost;proto=http`)
	b.reaches(false, app, "/private/x", "Forwarded: host=app.localhost;proto=https, host=other.test")
	b.reaches(false, app, "/x", `Forwarded: host="admin\.test"`)
}

// The manual has this setup for a load balancer that rewrites Host, if the gateway has no certificate for the public one.
func TestForwardedHostOfAnAcceptAtAnotherAddress(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	public := "<accept>http://" + hostPort("localhost", freeport.New(t)) + "/</accept><connect>"
	start(t, trustedProxies+b.realm("Basic", "")+strings.Replace(b.service("/", ""), "<connect>", public, 1)+
		b.fixed("0.0.0.0", "/", http.StatusNotFound)+b.virtual("localhost", "/admin/", "", protected))
	b.reaches(true, b.at, "/x", "X-Forwarded-Host: localhost")
	b.reaches(false, b.at, "/admin/x", "X-Forwarded-Host: localhost")
	b.reaches(false, b.at, "/ADMIN/x", "X-Forwarded-Host: localhost")
}

func TestClientCannotNameAnAcceptAtAnotherAddress(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	internal := "<accept>http://" + hostPort("localhost", freeport.New(t)) + "/</accept><connect>"
	start(t, b.realm("Basic", "")+strings.Replace(b.service("/", ""), "<connect>", internal, 1)+b.virtual("0.0.0.0", "/", "", protected))
	b.reaches(true, b.at, "/x")
	b.reaches(false, b.at, "/x", "X-Forwarded-Host: localhost")
	b.reaches(false, b.at, "/x", "Forwarded: host=localhost")
}

// signed returns the lines with which another member relays a handshake to path, for a client that has asked for host.
func (b *sharedBackend) signed(g *Gateway, path, host string) []string {
	i := slices.IndexFunc(upgradeHeaders, func(line string) bool { return strings.HasPrefix(line, "Sec-WebSocket-Key: ") })
	request := login.RequestTo([]byte(b.at), []byte(path), []byte(strings.TrimPrefix(upgradeHeaders[i], "Sec-WebSocket-Key: ")))
	voucher := g.listeners.Vouchers.Voucher(login.RelayedClient{Addr: netip.MustParseAddrPort("192.0.2.1:1")}, request, time.Now())
	return with(upgradeHeaders, front.RelayedClient+": "+voucher, "X-Forwarded-Host: "+host)
}

// member returns the configuration of a member with a key, whose service at /inner has a balancer at host/chat.
func (b *sharedBackend) member(host string, hasBalancer bool) string {
	key := filepath.Join(b.t.TempDir(), "key")
	if err := os.WriteFile(key, []byte("MDEyMzQ1Njc4OWFiY2RlZg==\n"), 0o600); err != nil {
		b.t.Fatal(err)
	}
	public := "ws://" + b.named(host) + "/chat"
	config := clusterOf("127.0.0.1", freeport.New(b.t), "<kz:key-file>"+key+"</kz:key-file>") + trustedProxies + b.realm("Basic", "") +
		"<kz:gateway><kz:balance.port-mapping>allowed</kz:balance.port-mapping></kz:gateway>" + b.service("ws://"+b.at+"/inner", "<balance>"+public+"</balance>")
	if hasBalancer {
		config += serviceXML("balancer", "balancer", public, properties("<kz:balancer.mode>relay</kz:balancer.mode>")+acceptOptions("<ws.bind>"+b.at+"</ws.bind>"))
	}
	return config
}

func TestRelayedClientHasTheOwnersOfTheBalancersURL(t *testing.T) {
	t.Parallel()
	for _, host := range []string{"www.gw.test", "*.gw.test", "0.0.0.0"} {
		for _, hasBalancer := range []bool{true, false} {
			t.Run(fmt.Sprint(host, "/balancer=", hasBalancer), func(t *testing.T) {
				b := newSharedBackend(t)
				g := start(t, b.member(host, hasBalancer)+b.virtual(host, "/", "", protected)+b.virtual(host, "/chat/admin/", "", protected+properties(remoteUser))+
					b.virtual("admin.gw.test", "/", "", protected)+b.virtual("staff.gw.test", "/inner/", "", protected))
				www := b.named("www.gw.test")
				for _, path := range []string{"/inner", "/inner/room", "/inner/a%2Fb"} {
					b.reaches(true, b.at, path, b.signed(g, path, www)...)
					b.reaches(true, b.at, path, b.signed(g, path, "www.gw.test")...)
					b.reaches(false, b.at, path, b.signed(g, path, "admin.gw.test")...)
					b.reaches(false, b.at, path, b.signed(g, path, "staff.gw.test")...)
				}
				b.reaches(false, b.at, "/inner/ADMIN", b.signed(g, "/inner/ADMIN", www)...)
				if h := b.forwards("GET /inner/ADMIN", "/inner/ADMIN", with(b.signed(g, "/inner/ADMIN", www), asJoe, "Remote-User: root")...); h.Get("Remote-User") != "joe" {
					t.Errorf("the backend has received %v", h)
				}
			})
		}
	}
}

// Anybody can claim to be relayed, also through a trusted proxy, and with the voucher of another request.
func TestUnsignedHostOfABalancerWithAPattern(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		hasBalancer, isPublic bool
		hasOwnPort            bool // which lets it have a login that its service lacks
		replace               []string
	}{
		"the balancer serves anybody":    {hasBalancer: true, isPublic: true},
		"the balancer is on other hosts": {},
		"the balancer has a login":       {hasBalancer: true, hasOwnPort: true, replace: []string{"<type>balancer</type>", "<type>balancer</type>" + protected}},
		"the balancer only redirects":    {hasBalancer: true, replace: []string{">relay<", ">redirect<"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := newSharedBackend(t)
			if c.hasOwnPort {
				c.replace = append(c.replace, "<ws.bind>"+b.at, "<ws.bind>"+localAddr(t))
			}
			g := start(t, strings.NewReplacer(c.replace...).Replace(b.member("0.0.0.0", c.hasBalancer))+b.virtual("0.0.0.0", "/", "", protected)+
				b.virtual("0.0.0.0", "/chat/admin/", "", protected)+b.virtual("admin.test", "/", "", protected))
			claim := func(host string) []string {
				return with(upgradeHeaders, front.RelayedClient+": none", "X-Forwarded-Host: "+b.named(host))
			}
			b.reaches(c.isPublic, b.at, "/inner", claim("www.test")...)
			b.reaches(c.isPublic, b.at, "/inner/room", claim("www.test")...)
			b.reaches(c.isPublic, b.at, "/inner", b.signed(g, "/other", "www.test")...)
			b.reaches(false, b.at, "/inner", claim("admin.test")...)
			b.reaches(false, b.at, "/inner/admin/x", claim("www.test")...)
			b.reaches(false, b.at, "/inner/ADMIN/x", claim("www.test")...)
		})
	}
}

func TestReloadKeepsTheOwnersOfARelayedClient(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	config := b.member("*.gw.test", true) + b.virtual("*.gw.test", "/", "", protected)
	g := startReloading(t, config+b.virtual("*.gw.test", "/chat/admin/", "", ""))
	c := testkit.Must(net.Dial("tcp", b.at))
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(patience))
	fmt.Fprintf(c, "GET /inner/ADMIN HTTP/1.1\r\nHost: %s\r\n%s\r\n\r\n", b.at, strings.Join(b.signed(g.Gateway, "/inner/ADMIN", "www.gw.test"), "\r\n"))
	if head, ok := awaitText(c, "\r\n\r\n"); !ok || !strings.HasPrefix(head, "HTTP/1.1 101") {
		t.Fatal(head)
	}
	g.reload(config + b.virtual("*.gw.test", "/chat/admin/", "", "") + b.service("/new/", ""))
	_, _ = c.Write(append(wsproto.AppendMaskedHeader(nil, wsproto.OpText, true, false, 5, [4]byte{}), "hello"...))
	if all, ok := awaitText(c, "hello"); !ok {
		t.Fatalf("the login at / has closed the client: %q", all)
	}
	g.reload(config + b.virtual("*.gw.test", "/chat/admin/", "", protected))
	if all, ok := awaitText(c, "\x03\xf4"); !ok { // 1012
		t.Errorf("the client has outlived a new login: %q", all)
	}
}

package gateway

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// These tests show what a backend learns of its client from a kzfast file that sets nothing.

func tempFileWith(t *testing.T, name string, content []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// startWithoutNamespace starts a gateway from a kzfast file.
func startWithoutNamespace(t *testing.T, services string) *Gateway {
	t.Helper()
	path := tempFileWith(t, "gateway.xml", []byte(`<gateway-config xmlns:kz="urn:kzfast:config:1">`+services+`</gateway-config>`))
	cfg, faults := check.Load(path, conf.Options{})
	if cfg == nil {
		t.Fatalf("configuration refused:\n%v", faults)
	}
	return run(t, cfg, testLogger(t))
}

func webSocketProxy(name, accept, connect, rest string) string {
	return "<service><name>" + name + "</name><accept>" + accept + "</accept><connect>" + connect + "</connect><type>proxy</type>" + rest + "</service>"
}

func connectingBy(options string) string { return "<connect-options>" + options + "</connect-options>" }

func admitting(origin string) string {
	return "<cross-site-constraint><allow-origin>" + origin + "</allow-origin></cross-site-constraint>"
}

// keyedTunnel returns the options of a new tunnel endpoint, for either side.
func keyedTunnel(t *testing.T) string {
	return "<kz:reverse>ws://" + localAddr(t) + "/tunnel</kz:reverse><kz:reverse.key>" + tempFileWith(t, "tunnel.key", conf.NewKeyFile()) + "</kz:reverse.key>"
}

var forgedDescription = []string{
	"X-Forwarded-For: 192.0.2.1", "X-Real-IP: 192.0.2.1", "Forwarded: for=192.0.2.1", "X_Forwarded_For: 192.0.2.1", "X_Real_IP: 192.0.2.1",
	"X-Forwarded-Server: 192.0.2.1", "X-Forwarded-Port: 192.0.2.1", "X-Forwarded-User: 192.0.2.1", "X-Forwarded-Prefix: /192.0.2.1",
}

// describedIn returns the sorted header lines that describe the client of r.
func describedIn(r *http.Request) string {
	var lines []string
	for name, values := range r.Header {
		if headers.DescribesClient([]byte(name)) {
			lines = append(lines, name+": "+strings.Join(values, ", "))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n") + "\n"
}

// reach sends a request that must arrive at the backend j, and returns it as it has arrived.
func (j *judge) reach(t *testing.T, at, target string, lines ...string) *http.Request {
	t.Helper()
	before := j.count()
	if r := get(t, at, target, at, lines...); r.StatusCode >= http.StatusMultipleChoices || j.count() == before {
		t.Fatalf("%s with %q: %s, and the backend has got %d requests", target, lines, r.Status, j.count()-before)
	}
	return j.last()
}

func TestOnlyTrustedProxiesDescribeTheClient(t *testing.T) {
	t.Parallel()
	back, j := startJudge(t)
	for name, service := range map[string]func(at, rest string) string{
		"http.proxy": func(at, rest string) string { return httpProxy("app", "http://"+at+"/", "http://"+back+"/", rest) },
		"proxy":      func(at, rest string) string { return webSocketProxy("app", "ws://"+at+"/", "ws://"+back+"/", rest) },
		"handover": func(at, rest string) string {
			return httpProxy("app", "http://"+at+"/", "http://"+back+"/", properties("<kz:handover>any-end</kz:handover>")+rest)
		},
		"other options": func(at, rest string) string {
			return httpProxy("app", "http://"+at+"/", "http://"+back+"/", properties("<kz:forwarded.header>send</kz:forwarded.header>"+
				"<kz:client.ip.header>X-Client</kz:client.ip.header><kz:prefix.header>none</kz:prefix.header>")+rest)
		},
	} {
		direct, balanced := localAddr(t), localAddr(t)
		startWithoutNamespace(t, service(direct, ""))
		startWithoutNamespace(t, service(balanced, acceptOptions("<kz:trusted.proxies>127.0.0.1</kz:trusted.proxies>")))
		for _, carrier := range [][]string{upgradeHeaders, nil} {
			if carrier == nil && name == "proxy" {
				continue
			}
			got := describedIn(j.reach(t, direct, "/", with(carrier, forgedDescription...)...))
			if strings.Contains(got, "192.0.2.1") || !strings.Contains(got, "X-Forwarded-For: 127.0.0.1\n") {
				t.Errorf("%s: an untrusted client is described by\n%s", name, got)
			}
			got = describedIn(j.reach(t, balanced, "/", with(carrier, "X-Forwarded-For: 198.51.100.7, 192.0.2.1", "X-Forwarded-Port: 443")...))
			if !strings.Contains(got, "X-Forwarded-For: 198.51.100.7, 192.0.2.1") || !strings.Contains(got, "X-Forwarded-Port: 443\n") {
				t.Errorf("%s: a trusted proxy's client is described by\n%s", name, got)
			}
		}
	}
}

func TestHTTP2ClientCannotDescribeItself(t *testing.T) {
	t.Parallel()
	back, j := startJudge(t)
	at := localAddr(t)
	startWithoutNamespace(t, httpProxy("app", "http://"+at+"/", "http://"+back+"/", acceptOptions("<kz:http2.cleartext>enabled</kz:http2.cleartext>")))
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	request := testkit.Must(http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+at+"/", nil))
	for _, line := range forgedDescription {
		name, value, _ := strings.Cut(line, ": ")
		request.Header.Set(name, value)
	}
	if err := testkit.Must(transport.RoundTrip(request)).Body.Close(); err != nil {
		t.Fatal(err)
	}
	if got := describedIn(j.last()); strings.Contains(got, "192.0.2.1") || !strings.Contains(got, "X-Forwarded-For: 127.0.0.1\n") {
		t.Errorf("the client is described by\n%s", got)
	}
}

func TestAuthenticationServerMayNameTheUserInAForwardingHeader(t *testing.T) {
	t.Parallel()
	back, j := startJudge(t)
	at, login := localAddr(t), localAddr(t)
	serve(t, login, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("X-Forwarded-User", "joe") }))
	auth := acceptOptions("<kz:forward.auth>http://" + login + "/</kz:forward.auth><kz:forward.auth.headers>X-Forwarded-User</kz:forward.auth.headers>")
	startWithoutNamespace(t, httpProxy("app", "http://"+at+"/app/", "http://"+back+"/app/", auth)+webSocketProxy("live", "ws://"+at+"/live", "ws://"+back+"/live", auth))
	for target, carrier := range map[string][]string{"/app/": nil, "/live": upgradeHeaders} {
		if got := describedIn(j.reach(t, at, target, with(carrier, forgedDescription...)...)); strings.Contains(got, "192.0.2.1") || !strings.Contains(got, "X-Forwarded-User: joe\n") {
			t.Errorf("%s: the client is described by\n%s", target, got)
		}
	}
}

func TestOuterGatewayThatPassesBytesIsNotBelieved(t *testing.T) {
	t.Parallel()
	back, j := startJudge(t)
	for name, start := range map[string]func(at string){
		"pipe": func(at string) {
			startWithoutNamespace(t, httpProxy("inner", "http://"+at+"/", "http://"+back+"/", acceptOptions("<tcp.transport>pipe://site</tcp.transport>"))+
				webSocketProxy("outer", "tcp://"+at, "pipe://site", ""))
		},
		"tunnel": func(at string) {
			tunnel := "<tcp.transport>socks://" + localAddr(t) + "</tcp.transport><socks.mode>reverse</socks.mode>"
			startWithoutNamespace(t, webSocketProxy("outer", "tcp://"+at, "tcp://"+at, connectingBy(tunnel)))
			startWithoutNamespace(t, httpProxy("inner", "http://"+at+"/", "http://"+back+"/", acceptOptions(tunnel)))
		},
	} {
		at := localAddr(t)
		start(at)
		r := j.reach(t, at, "/", forgedDescription...)
		if got := describedIn(r); strings.Contains(got, "192.0.2.1") || name == "tunnel" && !strings.Contains(got, "X-Real-Ip: 127.0.0.1\n") || r.Host != at {
			t.Errorf("%s: the client of %s is described by\n%s", name, r.Host, got)
		}
	}
}

// startTwoHops starts the services of an outer and an inner gateway. Each function gets its side's transport options.
func startTwoHops(t *testing.T, by string, outer, inner func(options string) string) {
	t.Helper()
	if by == "pipe" {
		const pipe = "<http.transport>pipe://office</http.transport>"
		startWithoutNamespace(t, inner(acceptOptions(pipe))+outer(connectingBy(pipe)))
		return
	}
	tunnel := keyedTunnel(t)
	startWithoutNamespace(t, outer(connectingBy(tunnel)))
	startWithoutNamespace(t, inner(acceptOptions(tunnel)))
}

func TestOuterGatewayThatHasReadTheRequestIsBelieved(t *testing.T) {
	t.Parallel()
	back, j := startJudge(t)
	const balancer = "<accept-options><kz:trusted.proxies>127.0.0.1</kz:trusted.proxies></accept-options>"
	for _, by := range []string{"pipe", "tunnel"} {
		for scheme, service := range map[string]func(name, accept, connect, rest string) string{"http": httpProxy, "ws": webSocketProxy} {
			at, name := localAddr(t), scheme+"://office/app"
			startTwoHops(t, by,
				func(options string) string { return service("outer", scheme+"://"+at+"/app", name, balancer+options) },
				func(options string) string { return service("inner", name, scheme+"://"+back+"/", options) })
			got := describedIn(j.reach(t, at, "/app", with(upgradeHeaders, "X-Forwarded-For: 192.0.2.1", "X-Forwarded-Proto: https")...))
			for _, want := range []string{"X-Forwarded-For: 192.0.2.1", "X-Forwarded-Host: " + at + "\n", "X-Forwarded-Proto: https\n", "X-Real-Ip: 192.0.2.1\n"} {
				if !strings.Contains(got, want) || strings.Contains(got, "::") {
					t.Errorf("%s by a %s: want %q in\n%s", scheme, by, want, got)
				}
			}
		}
	}
}

func TestRelayKeepsTheHeadersOfTheServiceInFront(t *testing.T) {
	t.Parallel()
	back, j := startJudge(t)
	p, at := &pair{t: t, ips: [2]string{"127.0.67.21", "127.0.67.22"}, port: freeport.New(t)}, localAddr(t)
	freeport.NeedLoopback(t, p.ips[:]...)
	gossip, key := freeport.New(t), "<kz:key-file>"+tempFileWith(t, "cluster.key", conf.NewKeyFile())+"</kz:key-file>"
	public := fmt.Sprintf("ws://balancer.example.com:%d/chat", p.port)
	member := func(i int, balancerOptions, rest string) *Gateway {
		return startWithoutNamespace(t, clusterOf(p.ips[i], gossip, key, hostPort(p.ips[0], gossip))+rest+
			"<service><name>balancer</name><accept>"+public+"</accept><type>balancer</type>"+
			properties("<kz:balancer.mode>relay</kz:balancer.mode>")+acceptOptions(balancerOptions)+"</service>")
	}
	const pipe = "<http.transport>pipe://balancer</http.transport>"
	p.gs[0] = member(0, pipe, webSocketProxy("front", "ws://"+at+"/chat", public, acceptOptions("<kz:trusted.proxies>127.0.0.1</kz:trusted.proxies>")+connectingBy(pipe)))
	inner := hostPort(p.ips[1], p.port)
	p.gs[1] = member(1, "<ws.bind>"+inner+"</ws.bind>", webSocketProxy("chat", "ws://"+inner+"/inner", "ws://"+back+"/", "<balance>"+public+"</balance>"))
	p.eventuallyOffers(0, 1)
	if got := describedIn(j.reach(t, at, "/chat", with(upgradeHeaders, "X-Forwarded-User: joe")...)); !strings.Contains(got, "X-Forwarded-User: joe\n") {
		t.Errorf("the client is described by\n%s", got)
	}
}

func TestClientGetsItsFirstSubprotocolThroughTunnelsAndPipes(t *testing.T) {
	t.Parallel()
	back, _ := startJudge(t) // It selects no subprotocol.
	for _, by := range []string{"pipe", "tunnel"} {
		at := localAddr(t)
		startTwoHops(t, by,
			func(options string) string {
				return webSocketProxy("outer", "ws://"+at+"/chat", "ws://office/chat", options)
			},
			func(options string) string {
				return webSocketProxy("inner", "ws://office/chat", "ws://"+back+"/", options)
			})
		r := get(t, at, "/chat", at, with(upgradeHeaders, "Sec-WebSocket-Protocol: chat, other")...)
		if got := r.Header.Get("Sec-WebSocket-Protocol"); got != "chat" {
			t.Errorf("by a %s, the client gets %s with the subprotocol %q", by, r.Status, got)
		}
	}
}

func TestQueryAndCookiesPassTunnelsAndPipes(t *testing.T) {
	t.Parallel()
	back, j := startJudge(t)
	const friend = "https://friend.example"
	for _, by := range []string{"pipe", "tunnel"} {
		for _, admitted := range []string{friend, "*"} {
			at := localAddr(t)
			startTwoHops(t, by,
				func(options string) string {
					return webSocketProxy("outer", "ws://"+at+"/chat", "ws://office/chat", options+admitting(admitted))
				},
				func(options string) string {
					return webSocketProxy("inner", "ws://office/chat", "ws://"+back+"/", options)
				})
			for _, page := range []string{"Accept: */*", "Origin: http://" + at, "Origin: " + friend} {
				want := `/?room=7 "session=1" "Bearer t" ""`
				if admitted == "*" && strings.HasSuffix(page, friend) { // Nobody has checked this page.
					want = `/?room=7 "" "" ""`
				}
				r := j.reach(t, at, "/chat?room=7", with(upgradeHeaders, page, "Cookie: session=1", "Authorization: Bearer t")...)
				if got := fmt.Sprintf("%s %q %q %q", r.RequestURI, r.Header.Get("Cookie"), r.Header.Get("Authorization"), r.Header.Get("Origin")); got != want {
					t.Errorf("by a %s that admits %s, %s arrives as %s, want %s", by, admitted, page, got, want)
				}
			}
			if r := get(t, at, "/chat", at, with(upgradeHeaders, "Origin: https://other.example")...); admitted == friend && r.StatusCode != http.StatusForbidden {
				t.Errorf("by a %s, a foreign page gets %s", by, r.Status)
			}
		}
	}
}

func TestCredentialsFollowRedirectsOnlyOnTheSameHost(t *testing.T) {
	t.Parallel()
	back, j := startJudge(t)
	_, port, _ := net.SplitHostPort(back)
	for target, want := range map[string]string{back: "session=1 key secret 127.0.0.1", "localhost:" + port: "   127.0.0.1"} {
		at, first := localAddr(t), localAddr(t)
		serve(t, first, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, "ws://"+target+r.RequestURI, http.StatusFound)
		}))
		startWithoutNamespace(t, webSocketProxy("app", "ws://"+at+"/chat", "ws://"+first+"/",
			properties("<kz:request.header.set>X-Token: secret</kz:request.header.set>")+connectingBy("<http.maximum.redirects>1</http.maximum.redirects>")))
		r := j.reach(t, at, "/chat?room=7", with(upgradeHeaders, "Origin: http://"+at, "Cookie: session=1", "X-Api-Key: key")...)
		got := strings.Join([]string{r.Header.Get("Cookie"), r.Header.Get("X-Api-Key"), r.Header.Get("X-Token"), r.Header.Get("X-Real-IP")}, " ")
		if got != want || r.RequestURI != "/?room=7" || r.Host != target {
			t.Errorf("%s%s has got %q, want %q", r.Host, r.RequestURI, got, want)
		}
	}
}

func TestAnotherAcceptLeavesHandshakesForwarded(t *testing.T) {
	t.Parallel()
	back, j := startJudge(t)
	at := localAddr(t)
	startWithoutNamespace(t, webSocketProxy("app", "ws://"+at+"/chat</accept><accept>tcp://"+localAddr(t), "ws://"+back+"/", ""))
	if r := j.reach(t, at, "/chat?room=7", upgradeHeaders...); r.RequestURI != "/?room=7" || r.Host != at {
		t.Errorf("the backend was asked for %s%s", r.Host, r.RequestURI)
	}
}

func TestEachBackendGetsTheHostThatSuitsIt(t *testing.T) {
	t.Parallel()
	plain, j := startJudge(t)
	secure := httptest.NewTLSServer(j)
	t.Cleanup(secure.Close)
	own, dead := secure.Listener.Addr().String(), localAddr(t)
	pin := connectingBy(fmt.Sprintf("<kz:connect.fingerprint>%x</kz:connect.fingerprint>", sha256.Sum256(secure.Certificate().Raw)))
	for scheme, service := range map[string]func(name, accept, connect, rest string) string{"http": httpProxy, "ws": webSocketProxy} {
		for _, tt := range []struct{ first, second, want string }{
			{"://" + plain, "s://" + own, ""},
			{"s://" + own, "://" + plain, own},
			{"s://" + dead, "://" + plain, ""},
			{"://" + dead, "s://" + own, own},
		} {
			at := localAddr(t)
			startWithoutNamespace(t, service("app", scheme+"://"+at+"/", scheme+tt.first+"/</connect><connect>"+scheme+tt.second+"/", pin))
			if got, want := j.reach(t, at, "/", upgradeHeaders...).Host, cmp.Or(tt.want, at); got != want {
				t.Errorf("%s%s, then %[1]s%[3]s: Host is %s, want %s", scheme, tt.first, tt.second, got, want)
			}
		}
	}
}

// A proxy in front may allow only GET, or deny /admin/.
func TestHTTPProxyHasConventionsOnlyInKaazingFiles(t *testing.T) {
	t.Parallel()
	back, j := startJudge(t)
	kzfast, kaazing := localAddr(t), localAddr(t)
	startWithoutNamespace(t, httpProxy("site", "http://"+kzfast+"/", "http://"+back+"/", ""))
	start(t, httpProxy("site", "http://"+kaazing+"/", "http://"+back+"/", ""))
	for target, decoded := range map[string]string{"/item/7?.km=D": "DELETE /item/7?.km=D", "/;get/admin/x": "GET /admin/x"} {
		for at, want := range map[string]string{kzfast: "GET " + target, kaazing: decoded} {
			if r := j.reach(t, at, target, pathProof...); r.Method+" "+r.RequestURI != want {
				t.Errorf("GET %s arrives as %s %s, want %s", target, r.Method, r.RequestURI, want)
			}
		}
	}
}

func TestEmulatedClientsWorkBesideASiteWithoutConventions(t *testing.T) {
	t.Parallel()
	back, j := startJudge(t)
	at, bridge := localAddr(t), filepath.Dir(tempFileWith(t, "xs.html", []byte("bridge")))
	startWithoutNamespace(t, "<kz:gateway><kz:bridge.directory>"+bridge+"</kz:bridge.directory></kz:gateway>"+
		httpProxy("site", "http://"+at+"/", "http://"+back+"/", "")+webSocketProxy("chat", "ws://"+at+"/chat", "ws://"+back+"/chat", admitting("*")))
	for target, want := range map[string]string{"/?.kr=xs": "bridge", "/clientaccesspolicy.xml": "/;get/chat"} {
		if got := body(t, get(t, at, target, at)); !strings.Contains(got, want) {
			t.Errorf("%s is %q", target, got)
		}
	}
	r := ask(t, at, http.MethodPost, "/chat/;e/cbm", at, "X-WebSocket-Version: wseb-1.0", "X-Sequence-No: 1", "Content-Length: 0")
	if r.StatusCode != http.StatusCreated || j.last().Header.Get("Upgrade") == "" {
		t.Errorf("an emulated WebSocket gets %s", r.Status)
	}
}

func TestHandoverDescribesTheClientInAKaazingFile(t *testing.T) {
	t.Parallel()
	back, j := startJudge(t)
	for option, isDescribed := range map[string]bool{"": true, "<use-forwarded>ignore</use-forwarded>": false} {
		at := localAddr(t)
		start(t, httpProxy("app", "http://"+at+"/", "http://"+back+"/", properties("<kz:handover>any-end</kz:handover>"+option)))
		got := describedIn(j.reach(t, at, "/", with(upgradeHeaders, forgedDescription...)...))
		if strings.Contains(got, "192.0.2.1") == isDescribed || strings.Contains(got, "X-Forwarded-For: 127.0.0.1\n") != isDescribed {
			t.Errorf("with %q, a WebSocket's client is described by\n%s", option, got)
		}
		if got := describedIn(j.reach(t, at, "/", "X-Forwarded-For: 192.0.2.1")); got != "X-Forwarded-For: 192.0.2.1\n" {
			t.Errorf("with %q, a request's client is described by\n%s", option, got)
		}
	}
}

package gateway

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A method in the path is removed before the request is routed, whatever other headers it has.
func TestMethodPrefixDoesNotAvoidARule(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	login := localAddr(t)
	serve(t, login, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Cookie") == "" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	start(t, b.realm("Basic", "")+b.service("/", "")+b.service("/admin/", protected)+b.service("/internal/", acceptOptions(otherSubnet))+
		b.service("/sso/", acceptOptions("<kz:forward.auth>http://"+login+"/</kz:forward.auth>")))
	for _, carrier := range [][]string{nil, {"Sec-WebSocket-Key: x"}, upgradeHeaders} {
		lines := with(carrier, "X-Origin: http://"+b.at, "X-Origin-http%3A%2F%2F"+strings.Replace(b.at, ":", "%3A", 1)+": http://"+b.at)
		b.refuses(401, "/;get/admin/x", lines...)
		b.refuses(401, "/;get/sso/x", lines...)
		b.refuses(403, "/;get/internal/x", lines...)
		b.refuses(401, "/;get/admin/x", with(carrier, pathProof...)...)
		b.refuses(403, "/;get/x", carrier...)
		b.forwards("GET /x", "/;get/x", lines...)
		b.forwards("GET /admin/x", "/;get/admin/x", with(lines, asJoe)...)
		b.forwards("GET /sso/x", "/;get/sso/x", with(lines, "Cookie: a=b")...)
	}
}

// pipelined sends a request with another behind it, and returns the bodies of both responses.
func (b *sharedBackend) pipelined(method, target string, lines ...string) (first, second string) {
	b.t.Helper()
	c := testkit.Must(net.Dial("tcp", b.at))
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(patience))
	fmt.Fprintf(c, "%s %s HTTP/1.1\r\nHost: %s\r\n%s\r\n\r\nGET /next HTTP/1.1\r\nHost: %[3]s\r\n\r\n", method, target, b.at, strings.Join(lines, "\r\n"))
	in := bufio.NewReader(c)
	read := func(method string) string {
		r, err := http.ReadResponse(in, &http.Request{Method: method})
		if err != nil {
			b.t.Fatalf("%s %s: %v", method, target, err)
		}
		return body(b.t, r)
	}
	return read(method), read("GET")
}

func TestEmulatedMethodKeepsTheConnectionInStep(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, b.service("/", "")+b.directory("http://"+b.at+"/files/", "", ""))
	own := "X-Origin: http://" + b.at
	for path, content := range map[string]string{"/x": "content", "/files/page.html": "page"} {
		for _, c := range []struct{ method, query, want string }{
			{"GET", "", content}, {"HEAD", "", ""}, {"HEAD", "?.km=G", ""}, {"GET", "?.km=H", content}, {"POST", "?.km=H", content}, {"POST", "?.km=G", content},
		} {
			if first, second := b.pipelined(c.method, path+c.query, own); first != c.want || second != "content" {
				t.Errorf("%s %s%s: bodies %q and %q, want %q and that of the next request", c.method, path, c.query, first, second, c.want)
			}
		}
	}
	if first, second := b.pipelined("HEAD", "/;get/x", pathProof...); first != "" || second != "content" {
		t.Errorf("HEAD with a method in its path: bodies %q and %q", first, second)
	}
}

func TestEmulatedMethodDoesNotAvoidTheOriginRules(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	_, port, _ := net.SplitHostPort(b.at)
	anyHost, bind := "http://0.0.0.0:"+port, acceptOptions("<http.bind>"+b.at+"</http.bind>")
	reads := "<cross-site-constraint><allow-origin>*</allow-origin><allow-methods>GET</allow-methods><allow-headers>*</allow-headers></cross-site-constraint>"
	start(t, b.service(anyHost+"/", bind+reads)+b.service(anyHost+"/open/", bind))
	rebound := "evil.example:" + port
	for _, c := range []struct {
		method, target, host string
		lines                []string
		want                 string // the method at the backend
	}{
		{"GET", "/x?.km=D", b.at, []string{"X-Origin: http://" + b.at}, "DELETE"},
		{"POST", "/x?.km=D", b.at, []string{"X-Origin: http://" + b.at, "Origin: http://" + b.at}, "DELETE"},
		{"GET", "/x", b.at, []string{"X-Origin: privileged://a:1"}, "GET"},
		{"GET", "/x?.km=D", b.at, []string{"X-Origin: privileged://a:1"}, ""},
		{"GET", "/x?.km=D", rebound, []string{"X-Origin: privileged://a:1"}, ""},
		{"GET", "/x?.km=D", rebound, []string{"X-Origin: " + anyHost}, ""},
		{"GET", "/;delete/x", rebound, pathProof, ""},
		{"DELETE", "/x", b.at, []string{"Origin: null", "X-Origin: http://" + b.at}, ""},
		{"GET", "/open/x?.km=D", b.at, []string{"X-Origin: a"}, "DELETE"},
		{"GET", "/open/x?.km=D", rebound, []string{"X-Origin: a"}, "GET"},
	} {
		got := ""
		if _, r := b.try(c.method, c.target, c.host, c.lines...); r != nil {
			got = r.Method
		}
		if got != c.want {
			t.Errorf("%s %s at %s %q: the backend has received %q, want %q", c.method, c.target, c.host, c.lines, got, c.want)
		}
	}
}

func TestImageCannotOpenAWebSocketInAnotherPagesName(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	const page = "https://app.example"
	start(t, b.service("ws://"+b.at+"/live", "<cross-site-constraint><allow-origin>"+page+"</allow-origin></cross-site-constraint>")+
		b.service("ws://"+b.at+"/any", anyPage))
	create := "/;e/cbm?.ko=" + url.QueryEscape(page)
	for _, lines := range [][]string{{"Origin: http://" + b.at}, {"X-WebSocket-Version: wseb-1.0"}} { // which no image sends
		b.forwards("GET /live", "/live"+create, lines...)
	}
	if got := b.last().Header.Get("Origin"); got != page {
		t.Errorf("the backend has heard of the origin %q, want %s", got, page)
	}
	if got := b.forwards("GET /live", "/live"+create, "Cookie: user=joe")["Origin"]; got != nil {
		t.Errorf("the backend has heard of the origin %q, want none", got)
	}
	for _, mode := range []string{"Sec-Fetch-Mode: no-cors", "Sec-Fetch-Mode: navigate"} {
		b.refuses(200, "/live"+create, "Cookie: user=joe", mode) // with a 403 inside
		b.refuses(403, "/live/;e/cbm", "Cookie: user=joe", mode)
		if got := b.forwards("GET /any", "/any"+create, "Cookie: user=joe", mode).Get("Origin"); got != "null" {
			t.Errorf("the backend has heard of the origin %q, want null", got)
		}
	}
}

func TestLoginServerJudgesThePathThatTheBackendGets(t *testing.T) {
	t.Parallel()
	b, login, server := newSharedBackend(t), localAddr(t), new(judge)
	server.answer = func(*http.Request, http.Header) (int, string) { return http.StatusOK, "" }
	serve(t, login, server)
	options := acceptOptions("<kz:forward.auth>http://" + login + "/</kz:forward.auth>")
	start(t, b.service("ws://"+b.at+"/live", options)+strings.Replace(b.service("ws://"+b.at+"/feed", options), "<accept>ws:", "<accept>sse:", 1))
	for target, want := range map[string]string{
		"/live/;e/cbm": "/live", "/live/;e/cbm&a.css": "/live", "/live/;e/cbm%3Fa.css": "/live", "/live/%3Be/cbm": "/live",
		"/live/a.css/;e/cbm": "/live/a.css", "/live/a;e/b/;e/cbm": "/live/a;e/b", "/feed": "/feed", "/feed&a.css": "/feed",
	} {
		b.forwards("GET "+want, target)
		if got := server.last().Header.Get("X-Forwarded-Uri"); got != want {
			t.Errorf("%s: the login server has judged %s, want %s", target, got, want)
		}
	}
}

func TestEscapedMethodPrefixIsPartOfThePath(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, b.service("/", "")+b.service("/public/", "")+b.service("ws://"+b.at+"/live", anyPage))
	b.forwards("GET /public/x", "/;get/public/x", pathProof...)
	for _, target := range []string{"/%3Bget/public/x", "//;get/public/x"} {
		b.forwards("GET "+target, target)
		b.forwards("GET "+target, target, pathProof...)
	}
	const page = "X-Origin: null"
	b.forwards("GET /live/room", "/%3Bpost/live/room/;e/cbm", page, "X-Origin-null: null")
	b.forwards("GET /;post/public/x", "/;post/public/x", with(pathProof, "Origin: https://other.example")...)
}

func TestBalancerGivesTheServiceItsOwnPath(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	public := "ws://" + b.at + "/a/longer/path"
	start(t, "<kz:gateway><kz:balance.port-mapping>allowed</kz:balance.port-mapping></kz:gateway>"+
		serviceXML("balancer", "balancer", public, "")+b.service("ws://"+b.at+"/live", "<balance>"+public+"</balance>"))
	b.forwards("GET /live", "/a/longer/path", upgradeHeaders...)
	b.forwards("GET /live/room", "/a/longer/path/room", upgradeHeaders...)
}

const noConventions = "<kz:kaazing.conventions>off</kz:kaazing.conventions>"

func TestConventionsOffForwardsUntouched(t *testing.T) {
	t.Parallel()
	for name, config := range map[string]func(b *sharedBackend) string{
		"a service": func(b *sharedBackend) string { return b.service("/", acceptOptions(noConventions)+anyPage) },
		"with grace": func(b *sharedBackend) string {
			return b.service("/", acceptOptions(noConventions)+properties("<kz:client.grace>1 min</kz:client.grace><kz:handover>any-end</kz:handover>"))
		},
		"all services": func(b *sharedBackend) string {
			return "<service-defaults>" + acceptOptions(noConventions) + "</service-defaults>" + b.service("/", "")
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newSharedBackend(t)
			start(t, b.realm("Basic", "")+config(b)+b.service("/admin/", protected+acceptOptions(noConventions)))
			for _, carrier := range [][]string{nil, upgradeHeaders} {
				for _, target := range []string{
					"/;get/x", "/;delete/x", "/x/;a/", "/x/;e/cbm", "/;api/get-cookies", "/x?.km=D", "/?.kr=xs", "/x?.ko=null&.ksn=x", "/clientaccesspolicy.xml",
				} {
					if h := b.forwards("GET "+target, target, with(carrier, pathProof...)...); h.Get("X-Origin") != "a" || h.Get("X-Origin-a") != "a" {
						t.Errorf("%s: the backend has received %v", target, h)
					}
				}
				b.refuses(401, "/;get/admin/x", with(carrier, pathProof...)...) // which is /admin/x to Tomcat
			}
		})
	}
}

func TestConventionsOffLeavesOtherServicesAndOurClientsAlone(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, b.service("/", acceptOptions(noConventions))+b.service("ws://"+b.at+"/old", anyPage)+b.service("ws://"+b.at+"/new", acceptOptions(noConventions)))
	b.forwards("GET /old", "/;post/old/;e/cbm", "X-Origin: null", "X-Origin-null: null")
	b.forwards("GET /new/;e/cbm", "/new/;e/cbm") // by the http.proxy
	b.forwards("GET /new?.km=D", "/new?.km=D&.kl=Y&.kh=word", upgradeHeaders...)
	mustEcho(t, "127.0.0.1", "ws://"+b.at+"/new")
	mustEcho(t, "127.0.0.1", "ws://"+b.at+"/new", func(o *client.Options) { o.InBand = true })
}

// A bridge page makes requests for any site, so its X-Origin counts even where the conventions are off.
func TestBridgePageCannotHideAForeignSite(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, "<kz:gateway><kz:bridge.directory>"+b.web+"</kz:bridge.directory></kz:gateway>"+b.service("/app/", acceptOptions(noConventions)))
	bridge := "Origin: http://" + b.at
	b.refuses(403, "/app/x/;e/", bridge, "X-Origin: https://other.example")
	b.forwards("GET /app/x/;e/", "/app/x/;e/", bridge, "X-Origin: http://"+b.at)
}

func TestAccessPolicyListsOnlyWhatTheNetworkMayUse(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	const file = "/clientaccesspolicy.xml"
	internal := b.service("/internal/", anyPage+acceptOptions(otherSubnet))
	g := startReloading(t, internal)
	b.refuses(403, file)
	g.reload(internal + b.service("/public/", anyPage))
	if text := body(t, get(t, b.at, file, b.at)); !strings.Contains(text, "/public/") || strings.Contains(text, "/internal/") {
		t.Errorf("a denied network has got %s", text)
	}
	g.reload(strings.Replace(internal, "192.0.2.0/24", "127.0.0.0/8", 1))
	if text := body(t, get(t, b.at, file, b.at)); !strings.Contains(text, "/internal/") {
		t.Errorf("an allowed network has got %s", text)
	}
}

func TestEnvelopeWithTwoCredentialsHasNone(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, b.realm("Basic", "")+b.service("ws://"+b.at+"/live", protected))
	for lines, isAdmitted := range map[string]bool{asJoe: true, asJoe + "\r\nAuthorization: Basic " + token("root"): false} {
		inner := "POST /live/;e/cbm HTTP/1.1\r\n" + lines + "\r\n"
		_, r := b.try("POST", "/live/;e/cbm", b.at, "Content-Type: application/x-message-http", fmt.Sprint("Content-Length: ", len(inner)+2), "", strings.TrimSuffix(inner, "\r\n"))
		if (r != nil) != isAdmitted {
			t.Errorf("%q: backend reached: %v", lines, r != nil)
		}
	}
}

func TestLoginRedirectOfAHandshakeIsMarked(t *testing.T) {
	t.Parallel()
	b, login := newSharedBackend(t), localAddr(t)
	serve(t, login, http.RedirectHandler("https://id.example/live", http.StatusMovedPermanently))
	start(t, b.service("/", acceptOptions("<kz:forward.auth>http://"+login+"/</kz:forward.auth>")))
	if handshake, page := get(t, b.at, "/live", b.at, upgradeHeaders...), get(t, b.at, "/live", b.at); handshake.Header.Get("Kz-Redirect") != "login" || page.Header["Kz-Redirect"] != nil {
		t.Errorf("a handshake has got %v, and a page %v", handshake.Header, page.Header)
	}
}

func TestBridgePageCannotReadWithoutAnOrigin(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, "<kz:gateway><kz:bridge.directory>"+b.web+"</kz:bridge.directory></kz:gateway>"+b.service("/on/", "")+
		b.service("/off/", acceptOptions("<kz:kaazing.conventions>off</kz:kaazing.conventions>")))
	for _, path := range []string{"/on/x", "/off/x"} { // a browser sends no Origin with a GET of the page's own host
		b.refuses(403, path, "X-Origin: https://other.example", "Sec-Fetch-Site: same-origin", "Cookie: user=joe")
	}
}

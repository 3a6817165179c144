package gateway

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lestrrat-go/jwx/v3/jwa"
	"github.com/lestrrat-go/jwx/v3/jwk"
	"github.com/lestrrat-go/jwx/v3/jwt"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

// spellingsOfAdmin are paths that the accept / serves, and that some backend reads as /admin/ or as a path below it.
var spellingsOfAdmin = []string{"/admin", "/ADMIN/x", "/admin;a=1/x", "/admin%2Fx", "/;%3F/admin/x", "/;a%2Fb/admin/x"}

const remoteUser = "<kz:user.header>Remote-User</kz:user.header><kz:roles.header>Remote-Roles</kz:roles.header>"

func TestUserCannotPassForAnotherByASpelling(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, b.realm("Basic", "")+b.service("/", "")+b.service("/admin/", protected+properties(remoteUser)))
	forged := []string{asJoe, "Remote-User: root", "Remote_User: root", "Remote-Roles: ROOT", "Connection: Remote-User"}
	for _, carrier := range [][]string{nil, upgradeHeaders} {
		for _, path := range append(spellingsOfAdmin, "/admin/x") {
			h := b.forwards("GET "+path, path, with(carrier, forged...)...)
			if !slices.Equal(h["Remote-User"], []string{"joe"}) || h["Remote_user"] != nil || !slices.Equal(h["Remote-Roles"], []string{"AUTHORIZED"}) {
				t.Errorf("%s: the backend has received %v", path, h)
			}
		}
	}
}

func TestEverySpellingNeedsTheLogin(t *testing.T) {
	t.Parallel()
	for name, other := range map[string]func(b *sharedBackend) string{
		"alone":                 func(*sharedBackend) string { return "" },
		"an origin rule below":  func(b *sharedBackend) string { return b.service("/admin/x", anyPage) },
		"grace below":           func(b *sharedBackend) string { return b.service("/admin/x", properties(grace)) },
		"an origin rule beside": func(b *sharedBackend) string { return b.service("ws://"+b.at+"/Admin/", anyPage) },
	} {
		t.Run(name, func(t *testing.T) {
			b := newSharedBackend(t)
			start(t, b.realm("Basic", "")+b.service("/", "")+other(b)+b.service("/admin/", protected))
			for _, carrier := range [][]string{nil, upgradeHeaders} {
				for _, path := range append(spellingsOfAdmin, "/admin;a=1/X") {
					b.refuses(401, path, carrier...)
					b.refuses(401, path, with(carrier, asAnn)...)
					b.forwards("GET "+path, path, with(carrier, asJoe)...)
				}
				b.forwards("GET /administration", "/administration", carrier...)
			}
		})
	}
}

const (
	grace   = "<kz:client.grace>1 min</kz:client.grace>"
	anyUser = "<realm-name>demo</realm-name><authorization-constraint><require-valid-user/></authorization-constraint>"
)

// Whoever may use an accept below a protected one may do so in the spellings that lead nowhere else.
func TestNestedLoginsKeepTheirOwnUsers(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, b.realm("Basic", "")+b.service("/", "")+b.service("/admin/", protected)+b.service("/admin/own/", anyUser))
	for _, path := range []string{"/admin/own/x", "/ADMIN/own/x", "/ADMIN/OWN/x", "/admin;v=1/own/x", "/admin%2Fown/x"} {
		b.refuses(401, path)
		b.forwards("GET "+path, path, asAnn)
	}
	for _, path := range []string{"/admin/OWN/x", "/admin;v=1/OWN/x", "/admin;%3F/own/x", "/admin;%2Fown/x", "/ADMIN/own;v=1/x"} {
		b.refuses(401, path, asAnn)
		b.forwards("GET "+path, path, asJoe)
	}
}

func TestSpellingKeepsTheLimitOnBodies(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, b.service("/", "")+b.service("/admin/", acceptOptions("<kz:request.body.max>1k</kz:request.body.max>")))
	post := func(path string, size int, isChunked bool) int {
		r := testkit.Must(http.NewRequestWithContext(t.Context(), "POST", "http://"+b.at, strings.NewReader(strings.Repeat("a", size))))
		if r.URL.Opaque, r.Close = path, true; isChunked {
			r.ContentLength = -1
		}
		res := testkit.Must(http.DefaultClient.Do(r))
		defer res.Body.Close()
		return res.StatusCode
	}
	for _, isChunked := range []bool{false, true} {
		for _, path := range spellingsOfAdmin {
			if small, large := post(path, 1024, isChunked), post(path, 1025, isChunked); small != 200 || large != 413 {
				t.Errorf("%s, chunked %v: statuses %d at the limit and %d beyond", path, isChunked, small, large)
			}
		}
		if status := post("/x", 1025, isChunked); status != 200 {
			t.Errorf("a public path, chunked %v: status %d", isChunked, status)
		}
	}
}

func TestSpellingCannotForgeATrailerOrAnAddress(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	trailers := make(chan http.Header, 1)
	b.answer = func(r *http.Request, _ http.Header) (int, string) {
		_, _ = io.Copy(io.Discard, r.Body)
		trailers <- r.Trailer
		return http.StatusOK, ""
	}
	start(t, b.realm("Basic", "")+b.service("/", "")+
		b.service("/admin/", protected+properties(remoteUser, "<use-forwarded>inject</use-forwarded><kz:request.header.set>X-Area: admin</kz:request.header.set>")))
	_, r := b.try("POST", "/ADMIN/x", b.at, asJoe, "X-Forwarded-For: 192.0.2.1", "X-Area: public",
		"Transfer-Encoding: chunked", "", "0", "Remote-User: root", "Checksum: 1")
	if r == nil {
		t.Fatal("the backend has received nothing")
	}
	if got := <-trailers; got.Get("Remote-User") != "" || got.Get("Checksum") != "1" {
		t.Errorf("the backend has received the trailers %v", got)
	}
	if h := r.Header; h.Get("X-Forwarded-For") != "127.0.0.1" || !slices.Equal(h["X-Area"], []string{"admin"}) {
		t.Errorf("the backend has received %v", h)
	}
}

func TestFixedHeadersStayWithTheirBackend(t *testing.T) {
	t.Parallel()
	b, other := newSharedBackend(t), newSharedBackend(t)
	other.at = b.at
	start(t, b.realm("Basic", "")+b.service("/", "")+other.service("/admin/", protected+properties("<kz:request.header.set>X-Key: secret</kz:request.header.set>")))
	if h := b.forwards("GET /ADMIN/x", "/ADMIN/x", asJoe, "X-Key: guess"); h["X-Key"] != nil {
		t.Errorf("the backend has received %v", h)
	}
}

func TestTwoUsersForOneHeaderAreRefused(t *testing.T) {
	t.Parallel()
	b, login := newSharedBackend(t), localAddr(t)
	serve(t, login, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { w.Header().Set("Remote-User", r.Header.Get("Cookie")) }))
	start(t, b.realm("Basic", "")+b.service("/admin/", protected+properties(remoteUser))+
		b.service("/", acceptOptions("<kz:forward.auth>http://"+login+"/</kz:forward.auth>")+properties("<kz:user.header>Remote-User</kz:user.header>")))
	b.refuses(400, "/ADMIN/x", asJoe, "Cookie: ann")
	if h := b.forwards("GET /ADMIN/x", "/ADMIN/x", asJoe, "Cookie: joe"); !slices.Equal(h["Remote-User"], []string{"joe"}) {
		t.Errorf("the backend has received %v", h)
	}
}

func TestFixedRefusalCoversEverySpelling(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	fixed := func(path, status string) string {
		return serviceXML(path, "http.response", "http://"+b.at+path, properties("<status-code>"+status+"</status-code>"))
	}
	start(t, b.service("/", "")+fixed("/admin/", "403")+fixed("/ping/", "200")+b.service("/app/", "")+fixed("/APP/", "403")+fixed("/;get/", "403"))
	for _, carrier := range [][]string{nil, upgradeHeaders} {
		for _, path := range append(spellingsOfAdmin[1:], "/admin/x") {
			b.refuses(403, path, carrier...)
		}
		for _, path := range []string{"/x", "/PING/x", "/app/x"} {
			b.forwards("GET "+path, path, carrier...)
		}
	}
}

func TestEveryReadingOfAHostNeedsItsLogin(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	_, port, _ := net.SplitHostPort(b.at)
	at := func(host, path, more string) string {
		return b.service("http://"+host+":"+port+path, acceptOptions("<http.bind>"+b.at+"</http.bind>")+more)
	}
	start(t, b.realm("Basic", "")+at("0.0.0.0", "/", "")+at("admin.test", "/", protected)+at("admin.test", "/help/", "")+
		at("*.staff.test", "/", protected)+at("www.staff.test", "/", ""))
	for _, c := range []struct {
		host, path, line string
		isPublic         bool
	}{
		{host: "admin.test:" + port}, {host: "admin.test:1"}, {host: "ADMIN.test."}, {host: "admin.test:01"}, {host: "a.staff.test:1"},
		{host: "admin.test:1", path: "HELP/"}, {host: "other.test", line: "X-Forwarded-Host: admin.test"},
		{host: "other.test", line: "X_Forwarded_Host: other.test, Admin.test:1"}, {host: "other.test", line: `Forwarded: for=x;host="a.staff.test"`},
		{host: "other.test:1", isPublic: true}, {host: "www.staff.test:1", isPublic: true}, {host: "admin.test:1", path: "help/", isPublic: true},
		{host: "other.test", line: "X-Forwarded-Host: www.staff.test", isPublic: true}, {host: "other.test", line: "Forwarded: for=admin.test", isPublic: true},
	} {
		line := cmp.Or(c.line, "Accept: */*")
		if status, r := b.try("GET", "/"+c.path, c.host, line); (r != nil) != c.isPublic {
			t.Errorf("%+v: status %d without a login", c, status)
		}
		if status, r := b.try("GET", "/"+c.path, c.host, line, asJoe); r == nil {
			t.Errorf("%+v: status %d with a login", c, status)
		}
	}
}

// socketsBelow are the ways in which a public accept at / gives clients a WebSocket with a backend.
var socketsBelow = map[string]func(b *sharedBackend) string{
	"http.proxy": func(b *sharedBackend) string { return b.service("/", "") },
	"grace":      func(b *sharedBackend) string { return b.service("/", properties(grace)) },
	"proxy":      func(b *sharedBackend) string { return b.service("ws://"+b.at+"/", "") },
}

func (b *sharedBackend) dial(path, authorization string) (*client.Conn, error) {
	return dialAs(b.t, "127.0.0.1", "ws://"+b.at+path, func(o *client.Options) {
		o.Header = http.Header{"Authorization": {strings.TrimPrefix(authorization, "Authorization: ")}}
	})
}

// jwtRealm returns a realm called demo, and the Authorization of a user whose token expires in an hour.
func jwtRealm(t *testing.T) (realm, authorization string) {
	key := testkit.Must(jwk.Import(testkit.Must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))))
	_ = key.Set(jwk.KeyIDKey, "one")
	keys := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(map[string]any{"keys": []any{testkit.Must(key.PublicKey())}})
	}))
	t.Cleanup(keys.Close)
	claims := testkit.Must(jwt.NewBuilder().Issuer("id").Audience([]string{"gw"}).Subject("joe").Expiration(time.Now().Add(time.Hour)).Build())
	return "<security>" + realmOfServer("demo", "Bearer", "jwt", "<keys>"+keys.URL+"</keys><issuer>id</issuer><audience>gw</audience>") + "</security>",
		"Bearer " + string(testkit.Must(jwt.Sign(claims, jwt.WithKey(jwa.ES256(), key))))
}

func TestSpellingEndsWithItsLogin(t *testing.T) {
	t.Parallel()
	realm, authorization := jwtRealm(t)
	for name, public := range socketsBelow {
		for _, reloads := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/reload=", reloads), func(t *testing.T) {
				b := newSharedBackend(t)
				config := realm + public(b) + b.service("/admin/", anyUser)
				g := startReloading(t, config)
				admin, other := testkit.Must(b.dial("/ADMIN", authorization)), testkit.Must(b.dial("/other", authorization))
				if reloads {
					g.reload(config + b.service("/new/", ""))
				}
				echoes(t, admin, "hello")
				g.listeners.Engine.Advance(time.Hour + time.Minute)
				if code := closed(t, admin); code != wsproto.CodePolicyViolation {
					t.Errorf("close code %d, want 1008", code)
				}
				echoes(t, other, "hello")
			})
		}
	}
}

func TestSpellingCountsTowardTheOwnersLimits(t *testing.T) {
	t.Parallel()
	for name, public := range socketsBelow {
		t.Run(name, func(t *testing.T) {
			b := newSharedBackend(t)
			config := public(b) + b.service("/admin/", acceptOptions("<kz:client.connections>1</kz:client.connections><kz:client.message.rate>1/min</kz:client.message.rate>"))
			g := startReloading(t, config)
			first := testkit.Must(b.dial("/ADMIN/x", "none"))
			for range 2 {
				b.refuses(429, "/ADMIN/x", upgradeHeaders...)
				b.refuses(429, "/admin/x", upgradeHeaders...)
				b.forwards("GET /x", "/x", upgradeHeaders...)
				g.reload(config + b.service("/new/", ""))
			}
			for range 3 {
				write(t, first, "hello")
			}
			eventually(t, "the client is throttled", g.isThrottling)
			g.reload(public(b))
			echoes(t, first, "hello")
		})
	}
}

// isThrottling reports whether a limit on traffic has paused a connection.
func (g *Gateway) isThrottling() (found bool) {
	for _, w := range g.traffic.Sessions {
		_ = session.On(context.Background(), w, func() {
			g.listeners.Engine.Loop(w.Index).Conns(func(_ int, _ *engine.Conn, h engine.Handler) { found = found || session.IsThrottling(h) })
		})
	}
	return found
}

func TestReloadAppliesNewOwnersToOpenSessions(t *testing.T) {
	t.Parallel()
	for name, public := range socketsBelow {
		t.Run(name, func(t *testing.T) {
			b := newSharedBackend(t)
			config := b.realm("Basic", "") + public(b) + b.service("/admin/x", anyPage)
			g := startReloading(t, config)
			admin, other := testkit.Must(b.dial("/;%3F/ADMIN/x", "none")), testkit.Must(b.dial("/other", "none"))
			g.reload(config + b.service("/admin/", protected))
			if code := closed(t, admin); code != wsproto.CodeServiceRestart {
				t.Errorf("close code %d, want 1012", code)
			}
			echoes(t, other, "hello")
		})
	}
}

// createEmulated opens an emulated WebSocket, and returns the path of its upstream.
func (b *sharedBackend) createEmulated(path string, lines ...string) string {
	b.t.Helper()
	r := ask(b.t, b.at, "POST", path+"/;e/cbm", b.at, lines...)
	if r.StatusCode != http.StatusCreated {
		b.t.Fatalf("%s: %s", path, r.Status)
	}
	upstream, _, _ := strings.Cut(body(b.t, r), "\n")
	return strings.TrimPrefix(upstream, "http://"+b.at)
}

func TestEmulatedAndExtendedWebSocketsHaveOwners(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	realm, authorization := jwtRealm(t)
	proxied := acceptOptions("<kz:trusted.proxies>127.0.0.1</kz:trusted.proxies>")
	g := start(t, realm+"<service-defaults>"+proxied+"</service-defaults>"+b.service("ws://"+b.at+"/live", "")+
		b.service("/live/admin/", anyUser+properties(remoteUser)+acceptOptions("<kz:client.deny>192.0.2.1</kz:client.deny>")))
	lines := []string{"Authorization: " + authorization, "Remote-User: root"}
	wantJoe := func(requests int) {
		t.Helper()
		eventually(t, "the backend has a handshake", func() bool { return b.count() == requests })
		if r := b.last(); r.RequestURI != "/live/ADMIN" || !slices.Equal(r.Header["Remote-User"], []string{"joe"}) {
			t.Errorf("the backend has received %s with %v", r.RequestURI, r.Header)
		}
	}

	b.refuses(401, "/live/ADMIN/;e/cbm")
	upstream := b.createEmulated("/live/ADMIN", lines...)
	wantJoe(1)
	if r := ask(t, b.at, "POST", upstream, b.at, "X-Forwarded-For: 192.0.2.1"); r.StatusCode != http.StatusForbidden {
		t.Errorf("an upstream from a network that the owner denies: %s", r.Status)
	}

	b.refuses(401, "/live/ADMIN", with(upgradeHeaders, "Sec-WebSocket-Protocol: x-kaazing-handshake")...)
	c := testkit.Must(net.Dial("tcp", b.at))
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(patience))
	head := "GET /live/ADMIN HTTP/1.1\r\n"
	fmt.Fprintf(c, "%sHost: %s\r\nSec-WebSocket-Protocol: x-kaazing-handshake\r\n%s\r\n\r\n", head, b.at, strings.Join(with(upgradeHeaders, lines...), "\r\n"))
	_, _ = c.Write(append(wsproto.AppendMaskedHeader(nil, wsproto.OpText, true, false, int64(len(head)+2), [4]byte{}), head+"\r\n"...))
	wantJoe(2)
	// If the clock jumped before the backend's response is in, the connect timeout would end the session first.
	_, _ = c.Write(append(wsproto.AppendMaskedHeader(nil, wsproto.OpText, true, false, 5, [4]byte{}), "hello"...))
	if all, ok := awaitText(c, "hello"); !ok {
		t.Fatalf("the extended WebSocket has no echo: %q", all)
	}
	g.listeners.Engine.Advance(time.Hour + time.Minute)
	if all, ok := awaitText(c, "login expired"); !ok {
		t.Errorf("the extended WebSocket has outlived its token: %q", all)
	}
}

// awaitText reads until text has arrived or r fails, and returns all that it has read.
func awaitText(r io.Reader, text string) (all string, ok bool) {
	for buf := make([]byte, 4096); !strings.Contains(all, text); {
		n, err := r.Read(buf)
		if err != nil {
			return all, false
		}
		all += string(buf[:n])
	}
	return all, true
}

func (b *sharedBackend) openAs(path string, lines ...string) *client.Conn {
	b.t.Helper()
	return testkit.Must(dialAs(b.t, "127.0.0.1", "ws://"+b.at+path, func(o *client.Options) {
		o.Header = http.Header{}
		for _, line := range lines {
			name, value, _ := strings.Cut(line, ": ")
			o.Header.Add(name, value)
		}
	}))
}

func TestOwnersLoginInACluster(t *testing.T) {
	b, key := newSharedBackend(t), filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte("MDEyMzQ1Njc4OWFiY2RlZg==\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	login := localAddr(t)
	serve(t, login, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	start(t, clusterOf("127.0.0.1", freeport.New(t), "<kz:key-file>"+key+"</kz:key-file>")+
		"<security>"+realmOfServer("demo", "Basic", "kz:http", "<url>http://"+login+"/</url>")+"</security>"+
		b.service("ws://"+b.at+"/live", "")+b.service("ws://"+b.at+"/live/admin", anyUser))
	echoes(t, b.openAs("/live/admin", asJoe), "hello")
	echoes(t, b.openAs("/live/ADMIN", asJoe), "hello")
}

func TestWebSocketAcceptDoesNotReplaceTheSiteAbove(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, b.realm("Basic", "")+b.service("/", "")+b.service("/admin/", protected)+
		serviceXML("echo", "echo", "ws://"+b.at+"/admin/live", acceptOptions("<kz:client.deny>192.0.2.1</kz:client.deny>")))
	const key = "Sec-WebSocket-Key: x"
	b.reaches(false, b.at, "/admin/live/x")
	b.reaches(false, b.at, "/admin/live/x", key)
	b.reaches(false, b.at, "/ADMIN/live/x")
	b.reaches(false, b.at, "/ADMIN/live/x", key)
	b.reaches(false, b.at, "/admin;a/live/x", key)
}

// The resumable sessions of /feed begin at /feed;x too. Other WebSockets go where they would without grace.
func TestGraceOfAnotherAcceptHidesNoWebSocketAccept(t *testing.T) {
	t.Parallel()
	for name, options := range map[string]string{"without grace": "", "with grace": properties(grace)} {
		for _, host := range []string{"127.0.0.1", "0.0.0.0"} {
			t.Run(name+" before "+host, func(t *testing.T) {
				b := newSharedBackend(t)
				root := strings.Replace(b.at, "127.0.0.1", host, 1) + "/"
				start(t, hostFallback+b.realm("Basic", "")+b.service("http://"+root, "")+b.service("ws://"+root, protected)+b.service("/feed", options))
				for _, path := range []string{"/feed;y/x", "/feed&y/x"} {
					b.refuses(401, path, upgradeHeaders...)
					b.refuses(401, path, with(upgradeHeaders, "Kz-Session: word")...)
					b.forwards("GET "+path, path, with(upgradeHeaders, asJoe)...)
					b.forwards("GET "+path, path)
				}
				b.forwards("GET /feed/x", "/feed/x", upgradeHeaders...)
			})
		}
	}
}

func TestResumableSessionBeginsAtAPathParameter(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, b.service("/feed", properties(grace)))
	b.beginResumable("/feed;jsessionid=1")
	b.refuses(426, "/feed;jsessionid=1", upgradeHeaders...)
}

func TestSpellingGivesNoForeignPageAHandover(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, b.realm("Basic", "")+b.service("/", "")+b.service("/admin/", protected+properties("<kz:handover>any-end</kz:handover>")))
	b.reaches(true, b.at, "/ADMIN/x", with(upgradeHeaders, asJoe, "Origin: http://"+b.at)...)
	for _, path := range []string{"/admin/x", "/ADMIN/x", "/admin;a/x"} {
		b.reaches(false, b.at, path, with(upgradeHeaders, asJoe, "Origin: https://other.example")...)
	}
}

func TestTwoUsersFromLoginServersAreRefused(t *testing.T) {
	t.Parallel()
	for _, public := range []string{"realm", "server"} {
		t.Run(public, func(t *testing.T) {
			b, staff, customers := newSharedBackend(t), localAddr(t), localAddr(t)
			for addr, user := range map[string]string{staff: "intern", customers: "ann"} {
				serve(t, addr, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Remote-User", user) }))
			}
			by := func(addr string) string {
				return acceptOptions("<kz:forward.auth>http://" + addr + "/</kz:forward.auth><kz:forward.auth.headers>Remote-User</kz:forward.auth.headers>")
			}
			own := map[string]string{"realm": anyUser + properties("<kz:user.header>Remote-User</kz:user.header>"), "server": by(customers)}[public]
			start(t, b.realm("Basic", "")+b.service("/", own)+b.service("/admin/", by(staff)))
			for _, path := range []string{"/admin/x", "/ADMIN/x"} {
				if _, r := b.try("GET", path, b.at, asAnn); r != nil && !slices.Equal(r.Header["Remote-User"], []string{"intern"}) {
					t.Errorf("%s: the backend has received Remote-User %q", path, r.Header["Remote-User"])
				}
			}
		})
	}
}

func TestReloadRemovesTheAcceptThatHasReplacedAnOwner(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	config := b.realm("Basic", "") + b.service("/", "") + b.service("/admin/", protected)
	g := startReloading(t, config+b.service("/admin/own/", acceptOptions("<kz:client.deny>192.0.2.1</kz:client.deny>")))
	plain, spelled := b.openAs("/admin/own/x"), b.openAs("/ADMIN/own/x")
	g.reload(config)
	b.refuses(401, "/ADMIN/own/x", upgradeHeaders...)
	for _, c := range []*client.Conn{plain, spelled} {
		if code := closed(t, c); code != wsproto.CodeServiceRestart {
			t.Errorf("close code %d, want 1012", code)
		}
	}
}

func TestReloadKeepsCountingTheUserAtAnOwner(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	config := b.realm("Basic", "") + b.service("/", "") + b.service("/admin/", protected+acceptOptions("<kz:user.connections>1</kz:user.connections>"))
	g := startReloading(t, config)
	c := b.openAs("/ADMIN/x", asJoe)
	b.refuses(429, "/admin/x", with(upgradeHeaders, asJoe)...)
	g.reload(config + b.service("/new/", ""))
	b.refuses(429, "/admin/x", with(upgradeHeaders, asJoe)...)
	echoes(t, c, "hello")
}

func TestLettersOutsideASCIINeedTheLogin(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, b.realm("Basic", "")+b.service("/", "")+b.service("/admins/", protected))
	for _, path := range []string{"/admin%C5%BF/x", "/adm%C4%B1ns/x", "/adm%C4%B0ns/x"} { // equal to Java's equalsIgnoreCase and Python's re.IGNORECASE
		b.refuses(401, path)
	}
}

// An accept that leads elsewhere is no exception at the backend of the accept above it.
func TestNestedAcceptOfAnotherBackendReplacesNoLogin(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	nested := strings.Replace(b.service("/admin/reports/", acceptOptions("<kz:client.deny>192.0.2.1</kz:client.deny>")), b.back, localAddr(t), 1)
	start(t, b.realm("Basic", "")+b.service("/", "")+b.service("/admin/", protected)+nested)
	b.refuses(401, "/ADMIN/reports/x")
	b.forwards("GET /ADMIN/reports/x", "/ADMIN/reports/x", asJoe)
}

// The backend gets the upgrade without h2c.
func TestUpgradeBesideH2CCountsAsAConnection(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	start(t, b.service("/", acceptOptions("<kz:client.connections>1</kz:client.connections>")))
	c := b.openAs("/x")
	b.refuses(429, "/x", upgradeHeaders...)
	b.refuses(429, "/x", with(upgradeHeaders, "Upgrade: h2c")...)
	echoes(t, c, "hello")
}

package gateway

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lestrrat-go/jwx/v3/jwa"
	"github.com/lestrrat-go/jwx/v3/jwk"
	"github.com/lestrrat-go/jwx/v3/jwt"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// realmOfServer is a realm element whose module asks a server.
func realmOfServer(name, scheme, module, options string) string {
	return `<realm><name>` + name + `</name><authentication><http-challenge-scheme>` + scheme + `</http-challenge-scheme><login-modules><login-module><type>` +
		module + `</type><success>required</success><options>` + options + `</options></login-module></login-modules></authentication></realm>`
}

// guarded is an echo at /NAME for the users of the realm of that name.
func guarded(at, name string) string {
	return `<service><name>` + name + `</name><accept>ws://` + at + `/` + name + `</accept><type>echo</type><realm-name>` + name +
		`</realm-name><authorization-constraint><require-valid-user/></authorization-constraint></service>`
}

// While a login server says nothing and another is dead, clients of other realms enter
// on the same loops. The slow one's clients enter once it has answered.
func TestSlowAndDeadLoginServers(t *testing.T) {
	ip := freeport.Loopback("127.0.0.47")
	const asked = 64 // at the same time
	const clients = 3 * asked
	var asking, most atomic.Int32
	release := make(chan struct{})
	slow := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := asking.Add(1)
		for m := most.Load(); n > m && !most.CompareAndSwap(m, n); m = most.Load() {
		}
		<-release
		asking.Add(-1)
	}))
	defer slow.Close()
	free := sync.OnceFunc(func() { close(release) })
	defer free()
	dead := freeport.At(t, ip)
	s := newStage(t)
	at := freeport.At(t, ip)
	g := start(t, strings.TrimSuffix(s.realm("Basic", ""), "</security>")+
		realmOfServer("slow", "Basic", "kz:http", "<url>"+slow.URL+"</url>")+realmOfServer("dead", "Basic", "kz:http", "<url>http://"+dead+"</url>")+
		realmOfServer("away", "Basic", "ldap", "<userProvider>ldap://"+dead+"/</userProvider><userFilter>(uid={USERNAME})</userFilter>")+`</security>`+
		guarded(at, "slow")+guarded(at, "dead")+guarded(at, "away")+guarded(at, "demo")+
		s.directory("http://"+at+"/", "", "<realm-name>dead</realm-name><authorization-constraint><require-valid-user/></authorization-constraint>"))
	joe := with(upgradeHeaders, "Authorization: Basic "+token("joe"))

	var waiting sync.WaitGroup
	for range clients {
		waiting.Go(func() {
			if r := get(t, at, "/slow", at, joe...); r.StatusCode != 101 {
				t.Errorf("client of the slow server: %s", r.Status)
			}
		})
	}
	eventually(t, "all clients wait for the slow server", func() bool {
		return asking.Load() == asked
	})
	for range 2 * g.loops() {
		if r := get(t, at, "/demo", at, joe...); r.StatusCode != 101 {
			t.Errorf("client of another realm: %s", r.Status)
		}
		for _, target := range []string{"/dead", "/away", "/page.html"} {
			if r := get(t, at, target, at, joe...); r.StatusCode != 503 || r.Header.Get("Retry-After") == "" {
				t.Errorf("%s of the dead server's realm: %s %v", target, r.Status, r.Header)
			}
		}
		if r := get(t, at, "/slow", at, upgradeHeaders...); r.StatusCode != 401 {
			t.Errorf("client without credentials: %s", r.Status)
		}
	}
	free()
	waiting.Wait()
	if most.Load() > asked {
		t.Errorf("the slow server was asked by %d at a time", most.Load())
	}
}

// A conversation ends when the token does that opened it.
func TestTokenEnds(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.48")
	secret, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	key, err := jwk.Import(secret)
	if err != nil {
		t.Fatal(err)
	}
	key.Set(jwk.KeyIDKey, "one")
	public, _ := key.PublicKey()
	keys := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(map[string]any{"keys": []any{public}})
	}))
	defer keys.Close()
	at := freeport.At(t, ip)
	g := start(t, `<security>`+realmOfServer("staff", "Bearer", "jwt", "<keys>"+keys.URL+"</keys><issuer>id</issuer><audience>gw</audience>")+`</security>`+guarded(at, "staff"))
	if r := get(t, at, "/staff", at, upgradeHeaders...); r.StatusCode != 401 || r.Header.Get("WWW-Authenticate") != `Bearer realm="staff"` {
		t.Errorf("without a token: %s, %v", r.Status, r.Header)
	}
	if r := get(t, at, "/staff", at, append([]string{"Authorization: Bearer forged"}, upgradeHeaders...)...); r.Header.Get("WWW-Authenticate") != `Bearer realm="staff", error="invalid_token"` {
		t.Errorf("with a bad token: %s, %v", r.Status, r.Header)
	}
	claims, err := jwt.NewBuilder().Issuer("id").Audience([]string{"gw"}).Subject("joe").Expiration(time.Now().Add(time.Hour)).Build()
	if err != nil {
		t.Fatal(err)
	}
	text, err := jwt.Sign(claims, jwt.WithKey(jwa.ES256(), key))
	if err != nil {
		t.Fatal(err)
	}
	c, err := dialAs(t, ip, "ws://"+at+"/staff", func(o *client.Options) {
		o.Header = map[string][]string{"Authorization": {"Bearer " + string(text)}}
	})
	if err != nil {
		t.Fatal(err)
	}
	g.listeners.Engine.Advance(time.Hour)
	if code := closed(t, c); code != 1008 {
		t.Errorf("close code %d, want 1008", code)
	}
}

// Guessing ends with 429 for pages and WebSockets alike; other users are not concerned.
func TestGuessingIsLimited(t *testing.T) {
	ip := freeport.Loopback("127.0.0.49")
	s := newStage(t)
	at := freeport.At(t, ip)
	start(t, s.realm("Basic", "<kz:failures.user>2</kz:failures.user>")+guarded(at, "demo")+s.directory("http://"+at+"/", "", protected))
	ann := "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte("ann:guess"))
	for i, want := range []int{401, 401, 429, 429} {
		target, lines := "/demo", with(upgradeHeaders, ann)
		if i%2 == 1 {
			target, lines = "/page.html", []string{ann}
		}
		if r := get(t, at, target, at, lines...); r.StatusCode != want || (want == 429) != (r.Header.Get("Retry-After") != "") {
			t.Errorf("guess %d: %s %v, want %d", i, r.Status, r.Header, want)
		}
	}
	if r := get(t, at, "/demo", at, with(upgradeHeaders, "Authorization: Basic "+token("joe"))...); r.StatusCode != 101 {
		t.Errorf("another user: %s", r.Status)
	}
}

// Whoever is in front of us may have looked at the other one (config.md §13.2).
func TestTwoAuthorizations(t *testing.T) {
	ip := freeport.Loopback("127.0.0.47")
	s := newStage(t)
	at := freeport.At(t, ip)
	start(t, s.realm("Basic", "")+guarded(at, "demo"))
	joe := "Authorization: Basic " + token("joe")
	for _, lines := range [][]string{{joe}, {joe, joe}} {
		want := map[int]int{1: 201, 2: 401}[len(lines)]
		if r := ask(t, at, "POST", "/demo/;e/cb", at, with(lines, "Content-Length: 0")...); r.StatusCode != want {
			t.Errorf("%d lines: %s, want %d", len(lines), r.Status, want)
		}
	}
}

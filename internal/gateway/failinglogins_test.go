package gateway

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// A login server that is gone keeps everybody out who is new. One login that fails is no alarm; when they
// go on to fail there is one.
func TestLoginServerGone(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.46")
	server, at := freeport.At(t, ip), freeport.At(t, ip)
	g := start(t, "<security>"+realmOfServer("staff", "Basic", "kz:http", "<url>http://"+server+"</url>")+"</security>"+guarded(at, "staff"))
	login := func() int {
		return get(t, at, "/staff", at, with(upgradeHeaders, fmt.Sprint("Authorization: Basic ", token("joe")))...).StatusCode
	}
	now := time.Now()
	look := func() int {
		now = now.Add(time.Second / 2)
		return len(g.logins.Troubles(now))
	}
	look()
	if status := login(); status != 503 || look() > 0 {
		t.Errorf("after one login: status %d, %d alarms", status, look())
	}
	eventually(t, "an alarm", func() bool { return login() == 503 && look() == 1 })
	g.wantTrouble(t, "login_server_down", "realm staff is unreachable", "connection refused", "start it", "member.xml:1")
}

// Those who need no server to log in do not show that it works.
func TestLoginServerGoneForSome(t *testing.T) {
	ip := freeport.Loopback("127.0.0.46")
	server, at := freeport.At(t, ip), freeport.At(t, ip)
	s := newStage(t)
	realm := strings.Replace(s.realm("Basic", ""), "<success>required</success>", "<success>sufficient</success>", 1)
	realm = strings.Replace(realm, "</login-modules>", "<login-module><type>kz:http</type><success>required</success><options><url>http://"+server+"</url></options></login-module></login-modules>", 1)
	start(t, realm+guarded(at, "demo"))
	login := func(name string) int {
		return get(t, at, "/demo", at, with(upgradeHeaders, fmt.Sprint("Authorization: Basic ", token(name)))...).StatusCode
	}
	if stranger, joe := login("stranger"), login("joe"); stranger != 503 || joe != 101 {
		t.Fatalf("the server's user gets %d, that of the file %d", stranger, joe)
	}
}

package gateway

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
	"github.com/kzfast/kzfast/wsproto"
)

const identityHeaders = "<kz:user.header>Remote-User</kz:user.header><kz:roles.header>Remote-Groups</kz:roles.header>"

func fixedHeaders(value string) string {
	return fmt.Sprintf("<kz:request.header.set>X-Stage: %s</kz:request.header.set><kz:request.header.set>X-Forwarded-Proto: %[1]s</kz:request.header.set>"+
		"<kz:request.header.remove>x-debug, User-Agent</kz:request.header.remove>"+
		"<kz:response.header.set>X-Frame-Options: %[1]s</kz:response.header.set><kz:response.header.remove>X-Powered-By, Server</kz:response.header.remove>", value)
}

func wantHeaders(t *testing.T, who string, h http.Header, want map[string]string) {
	t.Helper()
	for name, value := range want {
		if got := strings.Join(h.Values(name), " | "); got != value {
			t.Errorf("%s got %s: %q, want %q", who, name, got, value)
		}
	}
}

func TestHeaderOptionsApplyToEveryKindOfClient(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, way := range proxyWays {
		t.Run(way.name, func(t *testing.T) {
			t.Parallel()
			r := way.start(t, identityHeaders+fixedHeaders("first"))
			for _, value := range []string{"first", "second"} {
				response, a := r.pass("192.0.2.1", "", "", bearer("joe"), "Remote-User: root", "Remote.Groups: root", "Remote_User: root", "X-Stage: root", "X-Debug: root")
				wantHeaders(t, "the backend", a.Header, map[string]string{
					"Remote-User": "joe", "Remote-Groups": "AUTHORIZED,staff", "X-Stage": value, "X-Forwarded-Proto": value, "User-Agent": "",
				})
				if all := fmt.Sprint(a.Header); strings.Contains(all, "root") {
					t.Errorf("the backend got %s", all)
				}
				want := map[string]string{"X-Frame-Options": value, "X-Powered-By": "", "Server": ""}
				if way.tunnel && way.service == "proxy" { // the outer gateway names itself
					delete(want, "Server")
				}
				wantHeaders(t, "the client", response, want)
				r.gateway.reload(r.config(identityHeaders + fixedHeaders("second")))
			}
		})
	}
}

func TestTokenInSubprotocolStaysInTheGateway(t *testing.T) {
	t.Parallel()
	const protocol = "Sec-WebSocket-Protocol"
	for _, way := range proxyWays {
		if way.kind != nativeClient { // only they have subprotocols in a browser
			continue
		}
		t.Run(way.name, func(t *testing.T) {
			t.Parallel()
			r := way.start(t, identityHeaders)
			for _, c := range [][3]string{ // offered, passed on, selected
				{"access_token, secret-joe", "", "access_token"},
				{"chat,access_token,secret-joe", "chat", "chat"},
				{"access_token, secret-joe, mqtt, chat", "mqtt, chat", "chat"},
			} {
				response, a := r.pass("192.0.2.1", "", "", protocol+": "+c[0])
				wantHeaders(t, "the backend", a.Header, map[string]string{"Remote-User": "joe", protocol: c[1]})
				wantHeaders(t, "the client", response, map[string]string{protocol: c[2]})
				if all := fmt.Sprint(a.Header, response); strings.Contains(all, "secret") {
					t.Errorf("%s: the token is in %s", c[0], all)
				}
				r.gateway.reload(r.config(identityHeaders))
			}
			split := get(t, r.at, "/app/", r.at, with(upgradeHeaders, protocol+": access_token", protocol+": secret-joe", protocol+": chat")...)
			defer split.Body.Close()
			wantHeaders(t, "the backend", r.nextArrival().Header, map[string]string{"Remote-User": "joe", protocol: "chat"})
			for _, offered := range []string{"access_token, wrong", "access_token", "secret-joe", "access_token, secret-joe, access_token, secret-ann"} {
				if res := r.request("192.0.2.1", "", "", protocol+": "+offered); res.StatusCode != 401 {
					t.Errorf("%s: got %s, want 401", offered, res.Status)
				}
			}
		})
	}
}

// A page comes to a balancer, which serves it or names a member inside the WebSocket.
func TestTokenInSubprotocolAtABalancerIsNotLogged(t *testing.T) {
	t.Parallel()
	at, book := localAddr(t), new(testkit.Log)
	startWith(t, book, fmt.Sprintf("<security>%s</security><service><name>all</name><accept>ws://%s/all</accept><type>balancer</type>%s</service>"+
		"<service><name>echo</name><accept>ws://%[2]s/echo</accept><balance>ws://%[2]s/all</balance><type>echo</type>%[3]s</service>", tokenRealm(t), at, protected)+
		clusterOf("127.0.0.1", freeport.New(t), ""))
	for _, target := range []string{"/all", "/all?.kl=Y", "/echo"} {
		for token, status := range map[string]int{"secret-joe": 101, "wrong-secret": 401} {
			res := get(t, at, target, at, with(upgradeHeaders, "Sec-WebSocket-Protocol: access_token, "+token)...)
			if got := res.Header.Get("Sec-WebSocket-Protocol"); res.StatusCode != status || status == 101 && got != "access_token" {
				t.Errorf("%s with %s: got %s and the subprotocol %q", target, token, res.Status, got)
			}
			_ = res.Body.Close()
		}
	}
	if strings.Contains(book.String(), "secret") {
		t.Error("the log has a token")
	}
}

func TestExtendedHandshakeHasIdentityAndRoom(t *testing.T) {
	t.Parallel()
	r := proxyWays[0].start(t, "")
	r.common = strings.Replace(r.common, "<login-modules>", "<http-query-parameter>token</http-query-parameter><login-modules>", 1)
	r.gateway.reload(r.config(identityHeaders + "<kz:connect.policy>hash</kz:connect.policy><kz:connect.hash>query:room</kz:connect.hash>"))
	for room := range 8 {
		query := fmt.Sprint("?token=secret-joe&room=", room)
		_, native := r.pass("192.0.2.1", "", query)
		c := testkit.Must(vendorclient.Dial(t.Context(), r.accept+query, vendorclient.Options{}))
		extended := r.nextArrival()
		wantHeaders(t, "the backend", extended.Header, map[string]string{"Remote-User": "joe", "Remote-Groups": "AUTHORIZED,staff"})
		if extended.backend != native.backend {
			t.Errorf("room %d is on the backends %d and %d", room, native.backend, extended.backend)
		}
		_ = c.Close(1000, "")
	}
}

func TestHandoverSendsTheHeadersOfTheCurrentConfiguration(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name       string
		way        proxyWay
		before     string
		user, role string
	}{
		{"own request", proxyWays[0], identityHeaders, "joe", "AUTHORIZED,staff"},
		{"client's request", proxyWays[1], identityHeaders, "joe", "AUTHORIZED,staff"},
		{"forged before the option was written", proxyWays[1], "", "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			c.way.properties = "<kz:handover>restart</kz:handover>"
			r, restarts := c.way.start(t, ""), make(chan struct{})
			r.connects[0] = "<connect>ws://" + restartingBackend(t, restarts) + "/</connect>"
			r.gateway.reload(r.config(c.before + fixedHeaders("first")))
			conn := testkit.Must(dialAs(t, "127.0.0.1", r.accept, func(o *client.Options) {
				o.Header = http.Header{"Authorization": {"Bearer secret-joe"}, "Remote-User": {"root"}}
			}))
			read(t, conn)
			r.gateway.reload(r.config(identityHeaders + fixedHeaders("second")))
			eventually(t, "the new configuration has the client", func() bool { return r.gateway.backEndsOf()[0].Sessions == 1 })
			close(restarts)
			wantHeaders(t, "the next backend", r.nextArrival().Header, map[string]string{"Remote-User": c.user, "Remote-Groups": c.role, "X-Stage": "second"})
			echoes(t, conn, "still here")
		})
	}
}

// restartingBackend greets its client, and closes it with 1012 when restarts is closed.
func restartingBackend(t *testing.T, restarts <-chan struct{}) string {
	at := localAddr(t)
	serve(t, at, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer c.Close()
		head := fmt.Appendf(nil, "HTTP/1.1 101 OK\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n\r\n", wsproto.AppendAccept(nil, []byte(r.Header.Get("Sec-WebSocket-Key"))))
		_, _ = c.Write(wsproto.AppendFrame(head, wsproto.OpText, []byte("hello")))
		select {
		case <-restarts:
			_, _ = c.Write(wsproto.AppendClose(nil, wsproto.CodeServiceRestart, nil))
		case <-t.Context().Done():
		}
	}))
	return at
}

// A client that offers several subprotocols is let in when the first backend is slow. The second must learn its name too.
func TestIdentityReachesTheBackendAfterASlowOne(t *testing.T) {
	t.Parallel()
	r, slow, admitted := proxyWays[0].start(t, ""), localAddr(t), make(chan struct{})
	serve(t, slow, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		select {
		case <-admitted:
		case <-q.Context().Done():
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	r.connects[0] = "<connect>ws://" + slow + "/</connect>"
	r.gateway.reload(r.config(identityHeaders))
	r.request("192.0.2.1", "", "", bearer("joe"), "Sec-WebSocket-Protocol: chat, mqtt")
	close(admitted)
	wantHeaders(t, "the second backend", r.nextArrival().Header, map[string]string{"Remote-User": "joe", "Sec-WebSocket-Protocol": "chat"})
}

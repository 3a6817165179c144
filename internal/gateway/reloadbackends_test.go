package gateway

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/wsproto"
)

// A chatServer is a WebSocket backend that answers each message with its name, the handshake's X-Tenant and the message.
// On "restart" it stops listening, and hands its client over.
type chatServer struct{ *httptest.Server }

func newChatServer(t *testing.T, name string) *chatServer {
	return newChatServerWith(t, name, func(http.ResponseWriter, *http.Request) {})
}

// newChatServerWith has pages serve the requests that are no handshakes.
func newChatServerWith(t *testing.T, name string, pages http.HandlerFunc) *chatServer {
	s := new(chatServer)
	s.Server = freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") == "" {
			pages(w, r)
			return
		}
		conn, _, _, err := ws.UpgradeHTTP(r, w)
		if err != nil {
			return
		}
		defer conn.Close()
		for {
			text, _, err := wsutil.ReadClientData(conn)
			if err != nil {
				return
			}
			if string(text) == "restart" {
				_ = s.Listener.Close()
				_, _ = conn.Write(ws.MustCompileFrame(ws.NewCloseFrame(ws.NewCloseFrameBody(1012, ""))))
			} else {
				_ = wsutil.WriteServerText(conn, fmt.Appendf(nil, "%s %s %s", name, r.Header.Get("X-Tenant"), text))
			}
		}
	}))
	t.Cleanup(s.Close)
	return s
}

// A proxyKind is a service type with the scheme of its URIs.
type proxyKind struct{ name, scheme string }

var (
	wsProxyKind   = proxyKind{"proxy", "ws"}
	httpProxyKind = proxyKind{"http.proxy", "http"}
	proxyKinds    = []proxyKind{wsProxyKind, httpProxyKind}
)

// xml returns a service with one accept for each letter of paths. options follow its type.
func (k proxyKind) xml(name, at, paths, options string, backends ...*chatServer) string {
	var b strings.Builder
	fmt.Fprintf(&b, "<service><name>%s</name>", name)
	for _, path := range paths {
		fmt.Fprintf(&b, "<accept>%s://%s/%c/</accept>", k.scheme, at, path)
	}
	for _, s := range backends {
		fmt.Fprintf(&b, "<connect>%s</connect>", k.uri(s))
	}
	return b.String() + "<type>" + k.name + "</type>" + options + "</service>"
}

func (k proxyKind) uri(s *chatServer) string {
	return k.scheme + "://" + s.Listener.Addr().String() + "/"
}

func properties(list ...string) string {
	return "<properties>" + strings.Join(list, "") + "</properties>"
}

const (
	maximumOne = "<kz:connect.maximum>1</kz:connect.maximum>"
	handsOver  = "<kz:handover>restart</kz:handover>"
	setsTenant = "<kz:request.header.set>X-Tenant: blue</kz:request.header.set>"
)

// chat opens a WebSocket and says "hi" in the background, as the client may have to wait for its handshake. The result
// has the reply, or the error. leave closes the WebSocket.
func chat(t *testing.T, at, path string) (reply <-chan string, leave func()) {
	return chatWith(t, at, path, nil)
}

func chatWith(t *testing.T, at, path string, header http.Header) (reply <-chan string, leave func()) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	result, done := make(chan string, 1), make(chan struct{})
	go func() {
		defer close(done)
		c, err := client.Dial(ctx, "ws://"+at+"/"+path+"/", client.Options{Ping: -1, Header: header, AnswerTimeout: patience, HandshakeTimeout: patience})
		if err != nil {
			result <- err.Error()
			return
		}
		defer c.Close(wsproto.CodeNormal, "")
		_ = c.Write(ctx, client.Text("hi"))
		m, err := c.Read(ctx)
		if err != nil {
			m.Data = []byte(err.Error())
		}
		result <- string(m.Data)
		<-ctx.Done()
	}()
	leave = func() { cancel(); <-done }
	t.Cleanup(leave)
	return result, leave
}

func wantReply(t *testing.T, reply <-chan string, want string) {
	t.Helper()
	if got := <-reply; got != want {
		t.Fatalf("got %q, want %q", got, want)
	}
}

func (r *reloading) wantWaiting(service string, n int) {
	r.t.Helper()
	eventually(r.t, fmt.Sprint(n, " clients wait for ", service), func() bool { return r.services.byName[service].pool().Waiting() == n })
}

func TestRenamedServiceKeepsItsConnectionLimitAndItsQueue(t *testing.T) {
	t.Parallel()
	for _, kind := range proxyKinds {
		t.Run(kind.name, func(t *testing.T) {
			t.Parallel()
			at, backend := localAddr(t), newChatServer(t, "one")
			named := func(name string) string { return kind.xml(name, at, "a", properties(maximumOne), backend) }
			g := startReloading(t, named("first"))
			reply, leave := chat(t, at, "a")
			wantReply(t, reply, "one  hi")
			queued, leaveQueued := chat(t, at, "a")
			g.wantWaiting("first", 1)

			g.reload(named("second"))
			late, leaveLate := chat(t, at, "a")
			g.wantWaiting("second", 2)
			g.reload(named("third"))
			g.wants(t, scraped{"upstream_connections third " + kind.uri(backend): 1, "upstream_waiting third": 2})

			leave()
			wantReply(t, queued, "one  hi")
			g.wantWaiting("third", 1)
			leaveQueued()
			wantReply(t, late, "one  hi")
			leaveLate()
			g.wants(t, scraped{"upstream_connections third " + kind.uri(backend): 0, "upstream_connects_total third " + kind.uri(backend) + " ok": 3})
		})
	}
}

func TestRenamedServiceKeepsItsConnectRate(t *testing.T) {
	t.Parallel()
	for _, kind := range proxyKinds {
		at, backend := localAddr(t), newChatServer(t, "one")
		named := func(name string) string {
			return kind.xml(name, at, "a", properties("<kz:connect.rate>1</kz:connect.rate>"), backend)
		}
		g, began := startReloading(t, named("first")), time.Now()
		for _, name := range []string{"second", "third"} {
			reply, _ := chat(t, at, "a")
			wantReply(t, reply, "one  hi")
			g.reload(named(name))
		}
		if took := time.Since(began); took < 800*time.Millisecond {
			t.Errorf("%s: two clients were connected within %v, at a rate of one a second", kind.name, took)
		}
	}
}

func TestRenamedServiceKeepsHealthDrainsAndItsStop(t *testing.T) {
	t.Parallel()
	for _, kind := range proxyKinds {
		at, down, drained, up := localAddr(t), newChatServer(t, "down"), newChatServer(t, "drained"), newChatServer(t, "up")
		named := func(name string) string {
			return kind.xml(name, at, "a", properties("<kz:connect.policy>in-order</kz:connect.policy>"), down, drained, up)
		}
		down.Close()
		g := startReloading(t, named("first"))
		reply, _ := chat(t, at, "a")
		wantReply(t, reply, "drained  hi")
		if err := g.steering().DrainBackEnd(kind.uri(drained), "first", time.Second, false); err != nil {
			t.Fatal(err)
		}

		g.reload(named("second"))
		reply, _ = chat(t, at, "a")
		wantReply(t, reply, "up  hi")
		g.wants(t, scraped{
			"upstream_connects_total second " + kind.uri(down) + " refused": 1, "upstream_up second " + kind.uri(down): 0,
			"upstream_connections second " + kind.uri(drained): 0, // by the deadline of the drain
		})

		if err := g.steering().StopService("second"); err != nil {
			t.Fatal(err)
		}
		g.reload(named("third"))
		if _, err := dialAs(t, "127.0.0.1", "ws://"+at+"/a/"); err == nil || g.steering().StartService("third") != nil {
			t.Errorf("%s: the service is not stopped any more", kind.name)
		}
	}
}

func TestClientInAHandoverReachesTheBackendOfAReload(t *testing.T) {
	t.Parallel()
	const forwards = "<connect-options><kz:connect.request>client</kz:connect.request></connect-options>"
	for change, next := range map[string]func(at string, backend *chatServer) string{
		"a header is set": func(at string, b *chatServer) string {
			return wsProxyKind.xml("chat", at, "ab", properties(handsOver, setsTenant), b)
		},
		"renamed": func(at string, b *chatServer) string {
			return wsProxyKind.xml("talk", at, "ab", properties(handsOver, setsTenant), b)
		},
		"another mode": func(at string, b *chatServer) string {
			return wsProxyKind.xml("chat", at, "ab", properties("<kz:handover>any-end</kz:handover>", setsTenant), b)
		},
		"requests are forwarded": func(at string, b *chatServer) string {
			return wsProxyKind.xml("chat", at, "ab", properties(handsOver, setsTenant)+forwards, b)
		},
		"another accept is removed": func(at string, b *chatServer) string {
			return wsProxyKind.xml("chat", at, "a", properties(handsOver, setsTenant), b)
		},
		"its accept is split off": func(at string, b *chatServer) string {
			return wsProxyKind.xml("chat", at, "b", properties(handsOver), newChatServer(t, "wrong")) + wsProxyKind.xml("talk", at, "a", properties(handsOver, setsTenant), b)
		},
	} {
		t.Run(change, func(t *testing.T) {
			t.Parallel()
			at := localAddr(t)
			g := startReloading(t, wsProxyKind.xml("chat", at, "ab", properties(handsOver), newChatServer(t, "old")))
			c, err := dialAs(t, "127.0.0.1", "ws://"+at+"/a/")
			if err != nil {
				t.Fatal(err)
			}
			write(t, c, "restart")
			g.wantWaiting("chat", 1)
			write(t, c, "held")
			g.reload(next(at, newChatServer(t, "new")))
			if got := read(t, c); got != "new blue held" {
				t.Errorf("got %q", got)
			}
		})
	}
}

func TestClientInAHandoverIsClosedIfAReloadSwitchesHandoversOff(t *testing.T) {
	t.Parallel()
	at := localAddr(t)
	g := startReloading(t, wsProxyKind.xml("chat", at, "a", properties(handsOver), newChatServer(t, "old")))
	c, err := dialAs(t, "127.0.0.1", "ws://"+at+"/a/")
	if err != nil {
		t.Fatal(err)
	}
	write(t, c, "restart")
	g.wantWaiting("chat", 1)
	g.reload(wsProxyKind.xml("chat", at, "a", "", newChatServer(t, "new")))
	if code := closed(t, c); code != wsproto.CodeServiceRestart {
		t.Errorf("closed with %d", code)
	}
	g.wantWaiting("chat", 0)
}

func TestQueuedClientGetsTheBackendAndTheHeadersOfAReload(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		kind proxyKind
		more string
	}{
		"after its handshake": {kind: wsProxyKind},
		"in its handshake":    {wsProxyKind, "<connect-options><kz:connect.request>client</kz:connect.request></connect-options>"},
		"at an http.proxy":    {kind: httpProxyKind},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			at, red := localAddr(t), strings.Replace(setsTenant, "blue", "red", 1)
			g := startReloading(t, c.kind.xml("chat", at, "a", properties(maximumOne, red)+c.more, newChatServer(t, "old")))
			reply, _ := chat(t, at, "a")
			wantReply(t, reply, "old red hi")
			reply, _ = chat(t, at, "a")
			g.wantWaiting("chat", 1)
			g.reload(c.kind.xml("chat", at, "a", properties(maximumOne, setsTenant)+c.more, newChatServer(t, "new")))
			wantReply(t, reply, "new blue hi")
		})
	}
}

func TestQueuedRequestNamesItsUserAfterAReload(t *testing.T) {
	t.Parallel()
	const namesUser = "<kz:user.header>X-Tenant</kz:user.header>"
	for name, before := range map[string]string{"as before": namesUser, "for the first time": ""} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			at, security, backend := localAddr(t), "<security>"+tokenRealm(t)+"</security>", newChatServer(t, "one")
			config := func(header string) string {
				return httpProxyKind.xml("chat", at, "a", properties(maximumOne, header)+protected, backend) + security
			}
			g := startReloading(t, config(before))
			reply, leave := chatWith(t, at, "a", http.Header{"Authorization": {"Bearer secret-ann"}})
			<-reply
			reply, _ = chatWith(t, at, "a", http.Header{"Authorization": {"Bearer secret-joe"}})
			g.wantWaiting("chat", 1)
			g.reload(config(namesUser))
			leave()
			wantReply(t, reply, "one joe hi")
		})
	}
}

func TestBackendThatIsRemovedAndAddedAgainCountsItsClients(t *testing.T) {
	t.Parallel()
	for _, kind := range proxyKinds {
		at, one, two := localAddr(t), newChatServer(t, "one"), newChatServer(t, "two")
		with := func(b *chatServer) string { return kind.xml("chat", at, "a", properties(maximumOne), b) }
		g := startReloading(t, with(one))
		reply, leave := chat(t, at, "a")
		wantReply(t, reply, "one  hi")
		g.reload(with(two))
		g.reload(with(one))
		reply, _ = chat(t, at, "a")
		g.wantWaiting("chat", 1)
		leave()
		wantReply(t, reply, "one  hi")
	}
}

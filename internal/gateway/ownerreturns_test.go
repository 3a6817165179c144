package gateway

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const acceptEvents = "Accept: text/event-stream"

func eventField(r *http.Response, name string) string {
	for in := bufio.NewScanner(r.Body); in.Scan(); {
		if value, ok := strings.CutPrefix(in.Text(), name+":"); ok {
			return strings.TrimSpace(value)
		}
	}
	return r.Status
}

// serveEvents replaces the backend by one that sends two events, and ends the stream unless isEndless.
func (b *sharedBackend) serveEvents(isEndless bool) {
	b.back = localAddr(b.t)
	serve(b.t, b.back, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		fmt.Fprintf(w, "data: first\n\ndata: second of %s\n\n", r.URL.Path)
		_ = http.NewResponseController(w).Flush()
		if isEndless {
			<-r.Context().Done()
		}
	}))
}

// A return may name any path of its service, and is judged by that of its stream.
func TestReturnPassesTheRulesOfItsSession(t *testing.T) {
	t.Parallel()
	b, login, back := newSharedBackend(t), localAddr(t), localAddr(t)
	var isLoggedOut atomic.Bool
	serve(t, login, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isLoggedOut.Load() && r.Header.Get("X-Forwarded-Uri") != "/public" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	serve(t, back, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		fmt.Fprintf(w, "data: %s\n\ndata: %[1]s again\n\n", r.URL.Path)
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}))
	b.back = back
	start(t, trustedProxies+
		b.service("/", properties(grace)+acceptOptions("<kz:forward.auth>http://"+login+"/</kz:forward.auth>"))+
		b.service("/admin/", acceptOptions("<kz:client.deny>192.0.2.1</kz:client.deny>")))
	id := "Last-Event-ID: " + eventField(get(t, b.at, "/ADMIN/x", b.at, acceptEvents), "id")
	b.refuses(403, "/public", acceptEvents, id, "X-Forwarded-For: 192.0.2.1")
	isLoggedOut.Store(true)
	b.refuses(401, "/public", acceptEvents, id)
	isLoggedOut.Store(false)
	if data := eventField(get(t, b.at, "/public", b.at, acceptEvents, id), "data"); !strings.HasPrefix(data, "/ADMIN/x") {
		t.Errorf("the return has got %q, want the rest of its stream", data)
	}
}

func TestReturnToAFinishedStreamPassesItsOwners(t *testing.T) {
	t.Parallel()
	for _, isEndless := range []bool{true, false} {
		t.Run(fmt.Sprint("endless=", isEndless), func(t *testing.T) {
			b := newSharedBackend(t)
			b.serveEvents(isEndless)
			start(t, trustedProxies+b.service("/", properties(grace))+b.service("/admin/", acceptOptions("<kz:client.deny>192.0.2.1</kz:client.deny>")))
			first := get(t, b.at, "/ADMIN/x", b.at, acceptEvents)
			id := "Last-Event-ID: " + eventField(first, "id")
			if !isEndless {
				_, _ = io.Copy(io.Discard, first.Body)
			}
			if r := get(t, b.at, "/public", b.at, acceptEvents, id, "X-Forwarded-For: 192.0.2.1"); r.StatusCode != http.StatusForbidden {
				t.Errorf("a denied network has got %s with %q", r.Status, eventField(r, "data"))
			}
		})
	}
}

func TestReturnIsJudgedByTheHostOfItsSession(t *testing.T) {
	t.Parallel()
	b, login := newSharedBackend(t), localAddr(t)
	var isLoggedOut atomic.Bool
	serve(t, login, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isLoggedOut.Load() && r.Header.Get("X-Forwarded-Host") != "www.test" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	b.serveEvents(true)
	start(t, b.virtual("0.0.0.0", "/", "<kz:forward.auth>http://"+login+"/</kz:forward.auth>", properties(grace)))
	id := "Last-Event-ID: " + eventField(get(t, b.at, "/x", "admin.test", acceptEvents), "id")
	isLoggedOut.Store(true)
	for _, host := range []string{"admin.test", "www.test"} {
		if r := get(t, b.at, "/x", host, acceptEvents, id); r.StatusCode != http.StatusUnauthorized && strings.HasPrefix(eventField(r, "data"), "second") {
			t.Errorf("a return at %s has got the rest of the stream", host)
		}
	}
}

func TestReturnAfterAnOwnerHasReplacedACredential(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	b.serveEvents(true)
	start(t, b.service("/", properties(grace))+
		b.service("/admin/", properties(grace, "<kz:request.header.set>Authorization: Bearer backend</kz:request.header.set>")))
	for _, path := range []string{"/admin/x", "/ADMIN/x"} {
		id := "Last-Event-ID: " + eventField(get(t, b.at, path, b.at, acceptEvents, asJoe), "id")
		if data := eventField(get(t, b.at, path, b.at, acceptEvents, asJoe, id), "data"); !strings.HasPrefix(data, "second") {
			t.Errorf("%s: the return has got %q, want the rest of its stream", path, data)
		}
	}
}

// beginResumable returns the header with which a client returns to a new resumable WebSocket.
func (b *sharedBackend) beginResumable(path string) string {
	b.t.Helper()
	c := testkit.Must(net.Dial("tcp", b.at))
	b.t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(patience))
	fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: %s\r\n%s\r\nKz-Session: word\r\n\r\n", path, b.at, strings.Join(upgradeHeaders, "\r\n"))
	in := bufio.NewReader(c)
	if r := testkit.Must(http.ReadResponse(in, nil)); r.StatusCode != http.StatusSwitchingProtocols {
		b.t.Fatalf("%s: %s", path, r.Status)
	}
	greeting := make([]byte, testkit.Must(in.Peek(2))[1]+2)
	testkit.Must(io.ReadFull(in, greeting))
	return "Kz-Session: word." + strings.Fields(string(greeting[2:]))[2]
}

func TestReturnAtABalancerAsksOnce(t *testing.T) {
	t.Parallel()
	for _, path := range []string{"/live", "/public"} {
		t.Run(path[1:], func(t *testing.T) {
			b, login, server := newSharedBackend(t), localAddr(t), new(judge)
			server.answer = func(*http.Request, http.Header) (int, string) { return http.StatusOK, "" }
			serve(t, login, server)
			public, own := "ws://"+b.at+path, "ws://"+localAddr(t)+"/live"
			start(t, "<kz:gateway><kz:balance.port-mapping>allowed</kz:balance.port-mapping></kz:gateway>"+
				"<service-defaults>"+acceptOptions("<kz:forward.auth>http://"+login+"/</kz:forward.auth>")+"</service-defaults>"+
				serviceXML("balancer", "balancer", public, "")+b.service(own, "<balance>"+public+"</balance>"+properties(grace)))
			back := b.beginResumable(path)
			before := server.count()
			if r := get(t, b.at, path, b.at, with(upgradeHeaders, back)...); r.StatusCode != http.StatusSwitchingProtocols || server.count()-before != 1 {
				t.Errorf("status %d after %d questions to the login server; the first handshake has asked %d", r.StatusCode, server.count()-before, before)
			}
		})
	}
}

func TestWebSocketReturnReachesNoBackendAfterGraceIsTurnedOff(t *testing.T) {
	t.Parallel()
	b := newSharedBackend(t)
	other := "<kz:gateway><kz:loops>1</kz:loops></kz:gateway>" + b.service("/other/", properties(grace))
	g := startReloading(t, other+b.service("/", properties(grace)))
	b.beginResumable("/other/x") // a loop looks for returns only while it has sessions
	back := b.beginResumable("/x")
	g.reload(other + b.service("/", ""))
	b.reaches(false, b.at, "/x", with(upgradeHeaders, back)...)
}

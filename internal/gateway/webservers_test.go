package gateway

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

// A shopServer says who it is, and whether it is well.
type shopServer struct {
	*httptest.Server
	ill    atomic.Bool
	broken atomic.Bool // and does not know it
	under  atomic.Int32
	most   atomic.Int32 // requests at once
}

func newShopServer(t *testing.T, name string) *shopServer {
	s := new(shopServer)
	s.Server = freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/health" && s.ill.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		if s.broken.Load() {
			w.WriteHeader(http.StatusBadGateway)
		}
		if now := s.under.Add(1); now > s.most.Load() {
			s.most.Store(now)
		}
		defer s.under.Add(-1)
		io.WriteString(w, name)
	}))
	t.Cleanup(s.Close)
	return s
}

// behind runs an http.proxy in front of two servers, which get requests in turn, and gives its address.
func behind(t *testing.T, ip string, one, two *shopServer, properties string) (g *Gateway, at string) {
	at = freeport.At(t, ip)
	return start(t, fmt.Sprintf("<service><name>shop</name><accept>http://%s/</accept><connect>%s/</connect><connect>%s/</connect><type>http.proxy</type>"+
		"<properties><kz:connect.policy>round-robin</kz:connect.policy>%s</properties></service>", at, one.URL, two.URL, properties)), at
}

// answering are those who answer some requests.
func answering(t *testing.T, at string) (who string) {
	t.Helper()
	for range 4 {
		r := get(t, at, "/", at)
		b, _ := io.ReadAll(r.Body)
		who += string(b)
	}
	return who
}

// A web server that is taken out gets no requests, also after a reload, until it is taken back.
func TestWebServerTakenOut(t *testing.T) {
	ip := freeport.Loopback("127.0.0.37")
	one, two := newShopServer(t, "1"), newShopServer(t, "2")
	g, at := behind(t, ip, one, two, "")
	if got := answering(t, at); got != "1212" {
		t.Errorf("answered by %s", got)
	}
	v := g.steering()
	if err := v.DrainBackEnd(v.BackEnd(one.URL), "", 0, false); err != nil {
		t.Fatal(err)
	}
	if got := answering(t, at); got != "2222" {
		t.Errorf("while one is drained: answered by %s", got)
	}
	eventually(t, "no connection waits at the one that is drained", func() bool { return g.backEndsOf()[0].Sessions == 0 })
	next, at := behind(t, ip, one, two, "")
	next.backendDrains.Restore(g.backendDrains.Snapshot())
	if got := answering(t, at); got != "2222" || next.backEndsOf()[0].State != "drained" {
		t.Errorf("after a reload: answered by %s, %+v", got, next.backEndsOf())
	}
	if _, err := next.steering().UndrainBackEnd(v.BackEnd(one.URL), "shop"); err != nil {
		t.Fatal(err)
	}
	eventually(t, "it answers again", func() bool { return answering(t, at) != "2222" })
}

// A web server gets requests while it says that it is well.
func TestWebServerSaysThatItIsIll(t *testing.T) {
	t.Parallel()
	one, two := newShopServer(t, "1"), newShopServer(t, "2")
	one.ill.Store(true)
	g, at := behind(t, freeport.Loopback("127.0.0.38"), one, two, "<kz:connect.probe>/health</kz:connect.probe>")
	// No request goes out before the first probe has ended, or the reason would add that the backend still serves clients.
	eventually(t, "the operator reads why", func() bool {
		b := g.backEndsOf()[0]
		return b.State == "down" && b.Reason == "it responded to /health with 503 Service Unavailable"
	})
	eventually(t, "the ill one gets nothing", func() bool { return answering(t, at) == "2222" })
	testkit.Slow(t)
	one.ill.Store(false)
	for end := time.Now().Add(time.Minute); answering(t, at) == "2222"; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the one that is well again gets nothing")
		}
	}
}

// Of several servers, the one that answers with errors is told of, and no other.
func TestOneOfSeveralWebServersIsFaulty(t *testing.T) {
	t.Parallel()
	one, two := newShopServer(t, "1"), newShopServer(t, "2")
	two.broken.Store(true)
	g, at := behind(t, freeport.Loopback("127.0.0.39"), one, two, "")
	g.doctor().Troubles(time.Now())
	for range 8 {
		get(t, at, "/", at).Body.Close()
	}
	g.wantTrouble(t, "back_end_faulty", "one of 2 backends of service shop returns errors: "+two.URL, "status of 500 or above", "member.xml:1")
}

// Clients of all loops get their turn at servers that take one request at a time.
func TestWebServersTakeOneRequestAtATime(t *testing.T) {
	t.Parallel()
	one, two := newShopServer(t, "1"), newShopServer(t, "2")
	_, at := behind(t, freeport.Loopback("127.0.0.40"), one, two, "<kz:connect.maximum>1</kz:connect.maximum>")
	var users sync.WaitGroup
	for range 40 {
		users.Go(func() {
			for range 10 {
				r, err := http.Get("http://" + at + "/")
				if err != nil {
					t.Error(err)
					return
				}
				if _, err := io.Copy(io.Discard, r.Body); err != nil || r.StatusCode != http.StatusOK {
					t.Error(r.Status, err)
				}
				r.Body.Close()
			}
		})
	}
	users.Wait()
	if a, b := one.most.Load(), two.most.Load(); a != 1 || b != 1 {
		t.Errorf("%d and %d requests at once", a, b)
	}
}

// A WebSocket of a proxy in front of the same servers comes to the one that has its user's session.
func TestWebSocketFollowsTheSession(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.47")
	var connects string
	reached := make(chan string, 1)
	for _, name := range []string{"1", "2", "3"} {
		s := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if key := r.Header.Get("Sec-WebSocket-Key"); key != "" {
				w.Header().Set("Connection", "Upgrade")
				w.Header().Set("Upgrade", "websocket")
				w.Header().Set("Sec-WebSocket-Accept", string(wsproto.AppendAccept(nil, []byte(key))))
				w.WriteHeader(http.StatusSwitchingProtocols)
				reached <- name
				return
			}
			http.SetCookie(w, &http.Cookie{Name: "sid", Value: "7"})
			io.WriteString(w, name)
		}))
		defer s.Close()
		connects += "<connect>" + s.URL + "/</connect>"
	}
	pages, sockets := freeport.At(t, ip), freeport.At(t, ip)
	const by = "<properties><kz:connect.policy>hash</kz:connect.policy><kz:connect.hash>cookie:sid</kz:connect.hash></properties></service>"
	start(t, "<service><name>shop</name><accept>http://"+pages+"/</accept>"+connects+"<type>http.proxy</type>"+by+
		"<service><name>chat</name><accept>ws://"+sockets+"/</accept>"+strings.ReplaceAll(connects, "http:", "ws:")+"<type>proxy</type>"+by)
	for range 6 {
		page := get(t, pages, "/", pages)
		name, err := io.ReadAll(page.Body)
		if err != nil {
			t.Fatal(err)
		}
		q, err := http.NewRequest(http.MethodGet, "http://"+sockets+"/", nil)
		if err != nil {
			t.Fatal(err)
		}
		q.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}, "Sec-Websocket-Version": {"13"}, "Sec-Websocket-Key": {"dGhlIHNhbXBsZSBub25jZQ=="}}
		for _, c := range page.Cookies() {
			q.AddCookie(c)
		}
		answer, err := http.DefaultTransport.RoundTrip(q)
		if err != nil {
			t.Fatal(err)
		}
		if at := <-reached; at != string(name) {
			t.Errorf("the session is at %s, and its WebSocket at %s", name, at)
		}
		answer.Body.Close()
	}
}

package gateway

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// twoBackEnds runs a proxy in front of two echo services, and gives its URI and theirs.
func twoBackEnds(t *testing.T, ip string) (g *Gateway, uri, one, two string) {
	uri, one, two = "ws://"+freeport.At(t, ip)+"/chat", "ws://"+freeport.At(t, ip)+"/one", "ws://"+freeport.At(t, ip)+"/two"
	g = start(t, echoAt("one", one, "")+echoAt("two", two, "")+
		fmt.Sprintf("<service><name>chat</name><accept>%s</accept><connect>%s</connect><connect>%s</connect><type>proxy</type></service>", uri, one, two))
	return g, uri, one, two
}

// backEndsOf are those of the last service.
func (g *Gateway) backEndsOf() []api.Target {
	all := g.services.Services()
	return all[len(all)-1].BackEnds
}

func TestBackEndTakenOutAndBack(t *testing.T) {
	ip := freeport.Loopback("127.0.0.37")
	g, uri, one, two := twoBackEnds(t, ip)
	stays := mustEcho(t, ip, uri)
	v := g.steering()
	if err := v.DrainBackEnd(one, "", 0, false); err != nil {
		t.Fatal(err)
	}
	mustEcho(t, ip, uri)
	if b := g.backEndsOf(); b[0].State != "drained" || b[0].Sessions != 1 || b[1].State != "active" || b[1].Sessions != 1 {
		t.Errorf("while it is drained: %+v", b)
	}
	echoes(t, stays, "still here")
	if err := v.DrainBackEnd(two, "chat", 0, false); err == nil || !strings.Contains(err.Error(), "service chat has no other working backend") {
		t.Errorf("the last one: %v", err)
	}
	if err := v.DrainBackEnd(two, "chat", 0, true); err != nil {
		t.Fatal(err)
	}
	if s := g.services.Services()[2]; s.Health != api.Failing || len(s.Troubles) != 1 {
		t.Errorf("without any: %+v", s)
	}
	if c, err := dialAs(t, ip, uri); err == nil {
		if code := closed(t, c); code != 1013 {
			t.Errorf("a client for whom there is no back end was closed with %d", code)
		}
	}
	for _, b := range []string{one, two} {
		if down, err := v.UndrainBackEnd(b, ""); down != "" || err != nil {
			t.Fatal(down, err)
		}
	}
	mustEcho(t, ip, uri)
	if b := g.backEndsOf(); b[0].State != "active" || b[0].Sessions != 2 {
		t.Errorf("taken back: %+v", b)
	}
	if v.DrainBackEnd("ws://nobody:80/", "", 0, true) == nil || v.DrainBackEnd(one, "one", 0, true) == nil {
		t.Error("a back end was drained that is none")
	}
}

// All leave by the deadline and are told to come back: then they have the other one.
func TestClientsLeaveABackEnd(t *testing.T) {
	ip := freeport.Loopback("127.0.0.38")
	g, uri, one, _ := twoBackEnds(t, ip)
	var clients []*client.Conn
	for range 20 {
		clients = append(clients, mustEcho(t, ip, uri))
	}
	if err := g.steering().DrainBackEnd(one, "chat", 600*time.Millisecond, false); err != nil {
		t.Fatal(err)
	}
	elsewhere := mustEcho(t, ip, uri)
	for _, c := range clients {
		if code := closed(t, c); code != 1012 {
			t.Errorf("closed with %d", code)
		}
	}
	echoes(t, elsewhere, "still here")
	eventually(t, "the back end has no connection left", func() bool { return g.backEndsOf()[0].Sessions == 0 })
}

// A backend that is taken back keeps those who have not left yet.
func TestClientsStayAtABackEndTakenBack(t *testing.T) {
	ip := freeport.Loopback("127.0.0.39")
	g, uri, one, _ := twoBackEnds(t, ip)
	for range 2 {
		mustEcho(t, ip, uri)
	}
	if err := g.steering().DrainBackEnd(one, "", time.Hour, false); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the first client has left", func() bool { return g.backEndsOf()[0].Sessions == 1 })
	if _, err := g.steering().UndrainBackEnd(one, ""); err != nil {
		t.Fatal(err)
	}
	if b := g.backEndsOf()[0]; strings.HasPrefix(b.State, "drain") || b.Sessions != 1 {
		t.Errorf("still drained: %+v", b)
	}
}

// WebSockets that a web server is reached by leave it one by one as well.
func TestTunnelsLeaveABackEnd(t *testing.T) {
	ip := freeport.Loopback("127.0.0.38")
	at, one, two := freeport.At(t, ip), freeport.At(t, ip), freeport.At(t, ip)
	g := start(t, echoAt("one", "ws://"+one+"/echo", "")+echoAt("two", "ws://"+two+"/echo", "")+
		fmt.Sprintf("<service><name>shop</name><accept>http://%s/</accept><connect>http://%s/</connect><connect>http://%s/</connect><type>http.proxy</type></service>", at, one, two))
	for range 2 {
		mustEcho(t, ip, "ws://"+at+"/echo")
	}
	if err := g.steering().DrainBackEnd("http://"+one+"/", "", time.Hour, false); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the first client has left", func() bool { return g.backEndsOf()[0].Sessions == 1 })
}

// Operators name a backend as they see it or as they wrote it.
func TestBackEndIsNamedAsItIsWritten(t *testing.T) {
	for typed, want := range map[string]string{
		"ws://Chat.example.com":      "ws://chat.example.com:80/",
		"ws://chat:80/":              "ws://chat:80/",
		"ws://chat/?key=geheim":      "ws://chat:80/?key=(secret)",
		"ws://chat:80/?key=(secret)": "ws://chat:80/?key=(secret)",
		"tls://broker:5671":          "ssl://broker:5671",
		"App:3000":                   "app:3000",
		" 10.0.0.7:3000/ ":           "10.0.0.7:3000",
		"[0::1]:3000":                "[::1]:3000",
		"redis://cache:6379":         "cache:6379",
		"app:3000/api":               "app:3000/api",
		"nonsense":                   "nonsense",
	} {
		if got := (*steering)(nil).BackEnd(typed); got != want {
			t.Errorf("%s: got %s, want %s", typed, got, want)
		}
	}
}

func TestClientsWhoseLoginExpiresLeaveABackEnd(t *testing.T) {
	t.Parallel()
	uri, one, two := "ws://"+localAddr(t)+"/chat", "ws://"+localAddr(t)+"/one", "ws://"+localAddr(t)+"/two"
	g := start(t, newStage(t).realm("Basic", "<session-timeout>1 hour</session-timeout>")+echoAt("one", one, "")+echoAt("two", two, "")+
		fmt.Sprintf("<service><name>chat</name><accept>%s</accept><connect>%s</connect><connect>%s</connect><type>proxy</type>%s</service>", uri, one, two, protected))
	c := mustEcho(t, "127.0.0.1", uri, func(o *client.Options) { o.Header = map[string][]string{"Authorization": {"Basic " + token("joe")}} })
	if err := g.steering().DrainBackEnd(one, "chat", time.Millisecond, false); err != nil {
		t.Fatal(err)
	}
	if code := closed(t, c); code != 1012 {
		t.Errorf("closed with %d, want 1012", code)
	}
}

//go:build linux

package operations

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A nameUser is a part of the gateway that reaches a server by its name. The server only counts connections.
type nameUser struct {
	name    string
	xml     string // {server} stands for the host and port
	request string // Authorization header of a request to /NAME/ that makes the gateway connect; "" if it does so by itself
	// backsOffLong says that it tries again only after minutes, or in a new process.
	backsOffLong bool
	// believesDNS says that it gives up an address when DNS denies the name.
	believesDNS bool
}

const (
	anyPassword = "Basic dXNlcjpwYXNzd29yZA=="
	anyToken    = "Bearer eyJhbGciOiJFUzI1NiIsImtpZCI6ImsifQ.eyJzdWIiOiJ1In0.c2ln"
)

var nameUsers = []nameUser{
	{name: "site", request: anyPassword, xml: harness.Svc("site", "http.proxy", "http", "/site/", "<connect>http://{server}/</connect>", "")},
	{name: "stream", request: anyPassword, xml: harness.Svc("stream", "proxy", "sse", "/stream/", "<connect>tcp://{server}</connect>", "")},
	{name: "feed", xml: harness.Svc("feed", "broadcast", "ws", "/feed", "<connect>tcp://{server}</connect>", "")},
	{name: "seed", believesDNS: true, xml: "<cluster><name>c</name><accept>tcp://{ip}:{gossip}</accept><connect>tcp://{server}</connect></cluster>"},
	{name: "tunnel", xml: innerService("tunnel", "kz:reverse", "ws://{server}/tunnel")},
	{name: "proxy", xml: innerService("proxy", "kz:reverse", "ws://outer.example.test/tunnel", "kz:reverse.proxy", "http://{server}")},
	{name: "keys", request: anyToken, xml: realm("keys", "Bearer", "jwt", "keys", "https://{server}/", "issuer", "i", "audience", "a")},
	{name: "login", request: anyPassword, xml: realm("login", "Basic", "kz:http", "url", "https://{server}/")},
	{name: "ldap", request: anyPassword, xml: realm("ldap", "Basic", "ldap", "userProvider", "ldaps://{server}/dc=example", "userFilter", "(uid={USERNAME})")},
	{name: "acme", backsOffLong: true, xml: "<kz:acme><kz:directory>https://{server}/</kz:directory></kz:acme>"},
}

func innerService(name string, options ...string) string {
	return fmt.Sprintf("<service><name>%s</name><accept>ws://%[1]s/</accept><type>echo</type>%s</service>", name, harness.Options(append(options, "kz:reverse.key", "reverse.key")...))
}

func realm(name, scheme, module string, options ...string) string {
	modules := harness.Elements("login-module", harness.Elements("type", module, "success", "required", "options", harness.Elements(options...)))
	return harness.Elements("realm", harness.Elements("name", name, "authentication",
		harness.Elements("http-challenge-scheme", scheme, "login-modules", modules, "kz:failures.user", "0", "kz:failures.client", "0")))
}

// A namedWorld is a member with all users of names, and their servers.
type namedWorld struct {
	*harness.Rig
	zone    *harness.Zone
	servers map[string]*harness.Server
	reached map[string]*atomic.Bool
}

func hostOf(name string) string { return name + ".example.test" }

func newNamedWorld(t *testing.T, resolverOptions string) *namedWorld {
	w := &namedWorld{Rig: harness.NewRig(t, 1), servers: make(map[string]*harness.Server), reached: make(map[string]*atomic.Bool)}
	w.zone = w.UseDNS(resolverOptions)
	for _, u := range nameUsers {
		reached := new(atomic.Bool)
		w.reached[u.name], w.servers[u.name] = reached, harness.NewServer(t, w.Network+".100", func(c net.Conn) {
			reached.Store(true)
			c.Close()
		})
		w.zone.Set(hostOf(u.name), w.Network+".100")
	}
	w.zone.Set(hostOf("gateway"), w.Members[0].IP)
	return w
}

func (w *namedWorld) start() {
	if err := os.WriteFile(filepath.Join(w.Dir, "reverse.key"), []byte(strings.Repeat("A", 43)+"=\n"), 0o600); err != nil {
		w.T.Fatal(err)
	}
	// The listener for ACME is bound by its name.
	bind := harness.Options("wss.bind", hostOf("gateway")+":"+harness.Itoa(harness.FreePort()))
	services, security := "<service><name>tls</name><accept>wss://"+hostOf("gateway")+"/</accept><type>echo</type>"+bind+"</service>", ""
	for _, u := range nameUsers {
		_, port, _ := net.SplitHostPort(w.servers[u.name].Addr)
		switch xml := strings.NewReplacer("{server}", hostOf(u.name)+":"+port, "{gossip}", harness.Itoa(w.Gossip)).Replace(u.xml); {
		case strings.HasPrefix(xml, "<realm>"):
			services += harness.Svc(u.name, "echo", "ws", "/"+u.name+"/", "", "<realm-name>"+u.name+"</realm-name><authorization-constraint><require-valid-user/></authorization-constraint>")
			security += xml
		case strings.HasPrefix(xml, "<kz:acme>"):
			security += xml
		default:
			services += xml
		}
	}
	w.Run(0, services+"<security>"+security+"</security>")
}

// wantReached waits until each server gets a new connection, except those of the users that are exempt.
func (w *namedWorld) wantReached(exempt func(nameUser) bool) {
	w.T.Helper()
	var missing []string
	if !harness.Holds(harness.Patience, func() bool {
		missing = nil
		for _, u := range nameUsers {
			if !w.reached[u.name].Load() && !exempt(u) {
				missing = append(missing, u.name)
				w.prompt(u)
			}
		}
		return missing == nil
	}) {
		w.T.Fatalf("the servers of %v get no connection", missing)
	}
}

func (w *namedWorld) forgetConnections() {
	for _, reached := range w.reached {
		reached.Store(false)
	}
}

func (w *namedWorld) prompt(u nameUser) {
	if u.request == "" {
		return
	}
	req, _ := http.NewRequest("GET", "http://"+w.Members[0].Addr()+"/"+u.name+"/", nil)
	req.Header.Set("Authorization", u.request)
	if strings.HasPrefix(u.xml, "<realm>") {
		req.Header.Set("Connection", "Upgrade")
		req.Header.Set("Upgrade", "websocket")
		req.Header.Set("Sec-WebSocket-Version", "13")
		req.Header.Set("Sec-WebSocket-Key", "dGhlIHNhbXBsZSBub25jZQ==")
	}
	req.Close = true
	if res, err := (&http.Client{Timeout: 5 * time.Second, Transport: new(http.Transport)}).Do(req); err == nil {
		res.Body.Close()
	}
}

// moveServer restarts a server at another address, with the same port.
func moveServer(s *harness.Server, ip string) {
	s.Stop()
	_, port, _ := net.SplitHostPort(s.Addr)
	s.Addr = ip + ":" + port
	s.Start()
}

//ci:slow
func TestEveryUserOfNamesStartsDespiteDNS(t *testing.T) {
	t.Parallel()
	for name, modes := range map[string][]harness.DNSMode{
		"first server silent": {harness.DNSSilent, harness.DNSWorks},
		"first server fails":  {harness.DNSFails, harness.DNSWorks},
		"both servers slow":   {harness.DNSSlow, harness.DNSSlow},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newNamedWorld(t, "") // a silent server has five seconds
			w.zone.SetModes(modes...)
			w.start()
			w.wantReached(func(nameUser) bool { return false })
		})
	}
}

//ci:slow
func TestEveryUserOfNamesOutlastsDNS(t *testing.T) {
	t.Parallel()
	for name, mode := range map[string]harness.DNSMode{
		"silent": harness.DNSSilent, "failing": harness.DNSFails, "names denied": harness.DNSForgetful, "servers moved": harness.DNSWorks,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newNamedWorld(t, "timeout:30") // a lookup that waited for a silent server would make the reload fail
			w.start()
			w.wantReached(func(nameUser) bool { return false })

			w.zone.SetModes(mode, mode)
			if mode == harness.DNSWorks {
				for name, s := range w.servers {
					moveServer(s, w.Network+".101")
					w.zone.Set(hostOf(name), w.Network+".101")
				}
			}
			isDenied := func(u nameUser) bool { return u.believesDNS && mode == harness.DNSForgetful }
			w.forgetConnections()
			w.wantReached(func(u nameUser) bool { return u.backsOffLong || isDenied(u) })
			if mode == harness.DNSForgetful { // a listener whose name does not exist is an error in the configuration
				return
			}

			m := w.Members[0]
			m.Reload()
			w.forgetConnections()
			m.ReplaceProgram()
			m.Reload()
			w.wantReached(isDenied)
		})
	}
}

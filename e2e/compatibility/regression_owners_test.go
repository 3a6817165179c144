//go:build linux

package compatibility

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

const ownersLogin = "<realm-name>demo</realm-name><authorization-constraint><require-valid-user/></authorization-constraint>"

// An ownersSetup is a gateway or a cluster whose accepts share one address.
type ownersSetup struct {
	*harness.Rig
	t *testing.T
}

func newOwnersSetup(t *testing.T, program string, members int) ownersSetup {
	s := ownersSetup{harness.NewRig(t, members), t}
	for _, m := range s.Members {
		m.Program = program
	}
	s.WriteUsers()
	return s
}

// config adds a realm to services. trusted is the value of kz:trusted.proxies, or "".
func (s ownersSetup) config(trusted, services string) string {
	options := []string{"tcp.bind", "{ip}:{port}"}
	if trusted != "" {
		options = append(options, "kz:trusted.proxies", trusted)
	}
	return harness.Realm("Basic") + "<service-defaults>" + harness.Options(options...) + "</service-defaults>" + services
}

// serve starts a backend, and returns its address. respond returns the status and the header lines for a request.
func (s ownersSetup) serve(respond func(c net.Conn, r *http.Request) string) string {
	return harness.NewServer(s.t, s.Network+".250", func(c net.Conn) {
		defer c.Close()
		for in := bufio.NewReader(c); ; {
			r, err := http.ReadRequest(in)
			if err != nil {
				return
			}
			fmt.Fprintf(c, "HTTP/1.1 %s\r\n\r\n", respond(c, r))
		}
	}).Addr
}

const ownersPage = "200 OK\r\nContent-Length: 0"

// backend starts a server that accepts every request and handshake.
func (s ownersSetup) backend() string {
	return s.serve(func(_ net.Conn, r *http.Request) string {
		if key := r.Header.Get("Sec-WebSocket-Key"); key != "" {
			return "101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: " + harness.AcceptOf(key)
		}
		return ownersPage
	})
}

func ownersSite(host, backend, more string) string {
	return fmt.Sprintf("<service><name>site %s</name><accept>http://%[1]s:{port}/</accept><connect>http://%s/</connect><type>http.proxy</type>%s</service>", host, backend, more)
}

func ownersChat(accept, backend, more string) string {
	return "<service><name>chat</name><accept>ws://" + accept + "</accept>" + more + "<connect>ws://" + backend + "/chat</connect><type>proxy</type>" +
		"<connect-options><kz:connect.request>client</kz:connect.request></connect-options></service>"
}

func ownersCatchAll(host string) string {
	return "<service><name>rest</name><accept>http://" + host + ":{port}/</accept><type>http.response</type>" + harness.Props("status-code", "404") + "</service>"
}

func (s ownersSetup) authority(host string) string { return host + ":" + harness.Itoa(s.Port) }

func (s ownersSetup) page(host string, lines ...string) string {
	return strings.Join(append([]string{"GET /x HTTP/1.1", "Host: " + s.authority(host)}, lines...), "\r\n") + "\r\n\r\n"
}

// expect sends requests in turn on one connection to the first member. It returns an error unless the last has that status.
func (s ownersSetup) expect(status int, requests ...string) error {
	c, err := harness.Plain(s.Members[0].Addr())
	if err != nil {
		s.t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(harness.Patience))
	in, got := bufio.NewReader(c), 0
	for _, request := range requests {
		_, _ = io.WriteString(c, request) // the read fails too
		reply, err := harness.ReadReply(in)
		if err != nil {
			s.t.Fatalf("%q: %v", request, err)
		}
		got = reply.Status
	}
	if got != status {
		return fmt.Errorf("%q: status %d, want %d", requests[len(requests)-1], got, status)
	}
	return nil
}

// A request must not get the rules of an accept that no backend can take it for.
func TestReleasesRegressionNeedlessOwners(t *testing.T) {
	t.Parallel()
	var list []regression
	for name, run := range map[string]func(*testing.T, string) error{
		"jsessionid beside a login":           sessionIDBeside(func(s ownersSetup) string { return ownersSite("www.test", s.backend(), ownersLogin) }),
		"jsessionid beside a catch-all":       sessionIDBeside(func(ownersSetup) string { return ownersCatchAll("www.test") }),
		"balancer with a wildcard":            relayedBesideLogin("*.gw.test", true),
		"balancer for any host":               relayedBesideLogin("0.0.0.0", true),
		"balancer without a cluster key":      relayedBesideLogin("*.gw.test", false),
		"X-Forwarded-Host that is replaced":   forwardedHostIsGone(harness.Props("use-forwarded", "inject")),
		"X-Forwarded-Host that is removed":    forwardedHostIsGone(harness.Props("kz:request.header.remove", "X-Forwarded-Host")),
		"proto in Forwarded":                  protoInForwarded,
		"public host that is bound elsewhere": publicHostBoundElsewhere,
	} {
		list = append(list, regression{name: name, run: run})
	}
	checkRegressions(t, list...)
}

func sessionIDBeside(site func(ownersSetup) string) func(*testing.T, string) error {
	return func(t *testing.T, program string) error {
		s := newOwnersSetup(t, program, 1)
		s.Run(0, s.config("", ownersChat("www.test:{port}/chat", s.backend(), "")+site(s)))
		return s.expect(http.StatusSwitchingProtocols, harness.UpgradeRequest(s.authority("www.test"), "/chat;jsessionid=AB"))
	}
}

// relayedBesideLogin has members that believe each other by a key, or else as trusted proxies.
func relayedBesideLogin(host string, hasKey bool) func(*testing.T, string) error {
	return func(t *testing.T, program string) error {
		s, trusted := newOwnersSetup(t, program, 2), "127.0.0.0/8"
		if hasKey {
			s.Settings, trusted = harness.Elements("kz:key-file", harness.ClusterKey(t)), ""
		}
		public, backend := "ws://"+host+":{port}/chat", s.backend()
		s.RunCluster(s.config(trusted, "<kz:gateway><kz:balance.port-mapping>allowed</kz:balance.port-mapping></kz:gateway>"+
			"<service><name>balancer</name><accept>"+public+"</accept><type>balancer</type>"+
			harness.Props("kz:balancer.mode", "relay", "kz:balancer.policy", "round-robin")+"</service>"+
			ownersChat("{ip}:{port}/inner", backend, "<balance>"+public+"</balance>")+ownersSite(host, backend, ownersLogin)))
		s.Members[0].WaitFor("ws://"+s.Members[1].Addr()+"/inner", 0, harness.Patience)
		for range 4 { // every second one is relayed
			if err := s.expect(http.StatusSwitchingProtocols, harness.UpgradeRequest(s.authority("a.gw.test"), "/chat")); err != nil {
				return err
			}
		}
		return nil
	}
}

func forwardedHostIsGone(properties string) func(*testing.T, string) error {
	return func(t *testing.T, program string) error {
		s := newOwnersSetup(t, program, 1)
		backend := s.backend()
		s.Run(0, s.config("", ownersSite("0.0.0.0", backend, properties)+ownersSite("admin.test", backend, ownersLogin)))
		return s.expect(http.StatusOK, s.page("www.test", "X-Forwarded-Host: admin.test"))
	}
}

func protoInForwarded(t *testing.T, program string) error {
	s := newOwnersSetup(t, program, 1)
	backend := s.backend()
	s.Run(0, s.config("", ownersSite("app.localhost", backend, "")+ownersSite("0.0.0.0", backend, ownersLogin)))
	return s.expect(http.StatusOK, s.page("app.localhost", "Forwarded: host=app.localhost;proto=https"))
}

// A load balancer rewrites Host, and the service has a second accept only in order to believe the public one.
func publicHostBoundElsewhere(t *testing.T, program string) error {
	s := newOwnersSetup(t, program, 1)
	public := "<accept>http://localhost:" + harness.Itoa(harness.FreePort()) + "/</accept><connect>"
	services := strings.Replace(ownersSite("{ip}", s.backend(), ""), "<connect>", public, 1) +
		strings.Replace(ownersCatchAll("0.0.0.0"), "</service>", harness.Options("tcp.bind", "{ip}:{port}")+"</service>", 1)
	s.Run(0, "<service-defaults>"+harness.Options("kz:trusted.proxies", "127.0.0.0/8")+"</service-defaults>"+services)
	return s.expect(http.StatusOK, s.page(s.Members[0].IP, "X-Forwarded-Host: localhost"))
}

// One connection of a proxy carries the requests of several clients.
func TestReleasesRegressionPreviousClient(t *testing.T) {
	t.Parallel()
	checkRegressions(t,
		regression{name: "malformed head", run: blameFor(http.StatusBadRequest, "no colon")},
		regression{name: "head that is too large", run: blameFor(http.StatusRequestHeaderFieldsTooLarge, strings.Repeat("A: b\r\n", 1000))},
		regression{name: "login of a backend connection", run: backendLoginOfPreviousClient},
	)
}

const previousClient, nextClient = "192.0.2.1", "192.0.2.2"

func blameFor(status int, line string) func(*testing.T, string) error {
	return func(t *testing.T, program string) error {
		s := newOwnersSetup(t, program, 1)
		m := s.Run(0, s.config("127.0.0.0/8", ownersSite("www.test", s.backend(), "")))
		if err := s.expect(status, s.page("www.test", "X-Forwarded-For: "+previousClient), s.page("www.test", "X-Forwarded-For: "+nextClient, line)); err != nil {
			t.Fatal(err)
		}
		var refusals string
		harness.Eventually(t, harness.Patience, func() bool {
			refusals = m.Operate(program, "refusals")
			return strings.Contains(refusals, "127.0.0.") || strings.Contains(refusals, previousClient)
		}, "the refusal is not listed")
		if text := refusals + m.Text(0); strings.Contains(text, previousClient) {
			return fmt.Errorf("the previous client is blamed:\n%s", refusals)
		}
		return nil
	}
}

func backendLoginOfPreviousClient(t *testing.T, program string) error {
	s := newOwnersSetup(t, program, 1)
	var loggedIn atomic.Value // a connection
	backend := s.serve(func(c net.Conn, r *http.Request) string {
		if r.Header.Get("Authorization") != "" {
			loggedIn.Store(c)
		}
		if loggedIn.Load() != c {
			return "401 Unauthorized\r\nContent-Length: 0"
		}
		return ownersPage
	})
	s.Run(0, s.config("127.0.0.0/8", ownersSite("www.test", backend, "")))
	login := s.page("www.test", "X-Forwarded-For: "+previousClient, "Authorization: Negotiate YWJj")
	return errors.Join(
		s.expect(http.StatusOK, login, s.page("www.test", "X-Forwarded-For: "+previousClient)),
		s.expect(http.StatusUnauthorized, login, s.page("www.test", "X-Forwarded-For: "+nextClient)),
	)
}

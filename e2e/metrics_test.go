//go:build linux

package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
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

	"github.com/kzfast/kzfast/admin/metrics"
	"github.com/kzfast/kzfast/internal/vendorclient"
)

// unmoved are the metrics that stay 0 in TestWithPrometheus, with the reason.
var unmoved = map[*metrics.Metric]string{
	metrics.UpgradeGeneration:    "no process is replaced",
	metrics.ListenerAcceptErrors: "no descriptor runs out; package engine tests it",
	metrics.ListenerRejected:     "no raw accept is full or drains; package gateway tests it",
	metrics.WSEBufferedBytes:     "a downstream request is always there",
	metrics.SlowConsumers:        "takes megabytes; TestSlowConsumers",
	metrics.SendTimeouts:         "every client reads; TestSendTimeout",
	metrics.SessionsLimit:        "no service has a limit",
	metrics.ClusterHealthScore:   "0 is best",
	metrics.ClusterSuspectSelf:   "nobody is taken for dead",
	metrics.ClusterRegistryLag:   "every record arrives at once",
	metrics.ClusterBeacons:       "there is no multicast group",
	metrics.ClusterQueueDepth:    "nothing waits for longer than a scrape",
	metrics.ClusterUDPBlocked:    "UDP works",
	metrics.ClusterClockSkew:     "all have one clock",
	metrics.LogDropped:           "nobody stalls the log",
	metrics.UpstreamMoves:        "no back end hands its clients over; package gateway tests it",
	metrics.UpstreamWaiting:      "the same",
	metrics.UpstreamResent:       "the same",
	metrics.UpstreamGap:          "the same",
	metrics.TunnelUp:             "there is no meeting place; TestOperatorsSeeTunnels",
	metrics.Tunnels:              "the same",
	metrics.TunnelClients:        "the same",
	metrics.TunnelClientsTotal:   "the same",
	metrics.TunnelWaiting:        "the same",
	metrics.TunnelLongestWait:    "the same",
	metrics.TunnelWait:           "the same",
	metrics.TunnelOffersRepeated: "the same",
	metrics.TunnelBindsRefused:   "the same",
	metrics.TunnelReconnects:     "the same",
}

// TestWithPrometheus has the real Prometheus scrape three members: each metric of the catalogue is
// there and moves when the test does what it counts, and all expressions of the alerts and of
// the Grafana board can be answered.
func TestWithPrometheus(t *testing.T) {
	installed(t, "prometheus", "prometheus")
	t.Parallel()
	s := newScene(t, "")
	p := startPrometheus(t, s.rig, s.targets())
	s.clients()
	s.files()
	s.logins()
	s.secure()
	s.backEnds()
	s.offences()
	deaf := s.deaf()
	s.operators()
	eventually(t, patience, func() bool { return p.moved(metrics.WriteQueueBytes.Name) }, "nothing waits for the client that does not read")
	go func() { _, _ = io.Copy(io.Discard, deaf) }() // ends with the test

	left := slices.DeleteFunc(slices.Clone(metrics.All), func(m *metrics.Metric) bool { return unmoved[m] != "" })
	holds(patience, func() bool {
		left = slices.DeleteFunc(left, func(m *metrics.Metric) bool {
			if m.Type == metrics.Histogram {
				return p.moved(m.Name + "_count")
			}
			return p.moved(m.Name)
		})
		return len(left) == 0
	})
	for _, m := range left {
		t.Errorf("%s stays 0 or is not there", m.Name)
	}
	if values, err := p.query("max(scrape_samples_scraped) > 3000"); err != nil || len(values) > 0 {
		t.Errorf("a member has %v series, want 3000 at most; %v", values, err)
	}
	p.checkRules()
	for _, expr := range panels(t, "../deploy/grafana.json") {
		eventually(t, patience, func() bool { // a busy member may miss a scrape
			values, err := p.query(expr)
			return err == nil && len(values) > 0
		}, "a panel shows nothing: %s", expr)
	}
}

// A scene is a cluster with a service of each kind that is measured.
type scene struct {
	*rig
	t              *testing.T
	m              *member
	secured, probe int // ports
	trust          *tls.Config
}

// newScene starts its three members with that program; "" is the one under test.
func newScene(t *testing.T, program string) *scene {
	t.Helper()
	r := newRig(t, 3)
	for _, m := range r.members {
		m.program = program
	}
	r.writeUsers()
	r.settings = "<kz:key-file>" + clusterKey(t) + "</kz:key-file>"
	store, authority := makeCertificate(t, r.hosts()...)
	s := &scene{rig: r, t: t, m: r.members[0], secured: freePort(), probe: freePort(), trust: &tls.Config{RootCAs: x509.NewCertPool()}}
	s.trust.RootCAs.AppendCertsFromPEM(readFile(t, authority))
	s.trust.ClientSessionCache = tls.NewLRUClientSessionCache(0)
	page := filepath.Join(r.dir, "files", "page.txt")
	if err := errors.Join(os.MkdirAll(filepath.Dir(page), 0o755), os.WriteFile(page, []byte("hello"), 0o600)); err != nil {
		t.Fatal(err)
	}
	echoes := newServer(t, r.network+".150", func(c net.Conn) { _, _ = io.Copy(c, c) })
	silent := newServer(t, r.network+".151", func(c net.Conn) { _, _ = io.Copy(io.Discard, c) })
	r.runCluster(strings.NewReplacer("{tls}", itoa(s.secured), "{probe}", itoa(s.probe), "{back}", echoes.addr, "{silent}", silent.addr).Replace(
		balancedEcho +
			svc("guarded", "echo", "ws", "/guarded", "", protected) +
			strings.NewReplacer("<security>", "<security><keystore><file>"+store+"</file></keystore>",
				"<login-modules>", elements("session-timeout", "1 second")+"<login-modules>").Replace(realm("Basic")) +
			`<service><name>secure</name><accept>wss://{ip}:{tls}/echo</accept><type>echo</type></service>` +
			svc("beating", "echo", "ws", "/beating", "", options("ws.inactivity.timeout", "1 second")) +
			svc("prepared", "proxy", "ws", "/prepared", "<connect>tcp://{back}</connect>", props("prepared.connection.count", "2")) +
			svc("news", "broadcast", "ws", "/news", "<connect>tcp://{back}</connect>", props("on.client.message", "broadcast")) +
			svc("page", "http.proxy", "http", "/page/", "<connect>http://{ip}:{probe}/</connect>", "") +
			svc("files", "directory", "http", "/files/", "", props("directory", "file://"+r.dir+"/files")) +
			svc("silent", "http.proxy", "http", "/silent/", "<connect>http://{silent}/</connect>", "") +
			`<service><name>nobody</name><accept>ws://{balancer}/gone</accept><type>balancer</type><accept-options><ws.bind>{ip}:{port}</ws.bind></accept-options></service>` +
			svc("gone", "proxy", "ws", "/gone", "<connect>tcp://{ip}:9</connect><balance>ws://{balancer}/gone</balance>", props("maximum.recovery.interval", "1")) +
			`<kz:gateway><kz:probe.listen>{ip}:{probe}</kz:probe.listen><kz:probe.metrics>enabled</kz:probe.metrics></kz:gateway>`))
	r.formed(r.members...)
	return s
}

// files asks for a file until it stays in memory, where no file is that has just been written.
func (s *scene) files() {
	s.t.Helper()
	for range 4 {
		a, err := http.Get(fmt.Sprintf("http://%s:%d/files/page.txt", s.m.ip, s.port))
		if err != nil {
			s.t.Fatal(err)
		}
		if a.Body.Close(); a.StatusCode != http.StatusOK {
			s.t.Errorf("a file: %s", a.Status)
		}
		time.Sleep(time.Second)
	}
}

// targets are the addresses that Prometheus scrapes.
func (s *scene) targets() (list []string) {
	for _, m := range s.members {
		list = append(list, fmt.Sprintf("%s:%d", m.ip, s.probe))
	}
	return list
}

// enter opens a WebSocket at a path of the first member.
func (s *scene) enter(path string) *wsConn {
	s.t.Helper()
	c, err := open(plain, s.m.addr(), "ws://"+s.m.addr()+path)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { c.Close() })
	return c
}

// answers asks for a WebSocket and wants that status.
func (s *scene) answers(uri string, want int, lines ...string) {
	s.t.Helper()
	c, reply, err := knock(plain, s.m.addr(), uri, lines...)
	if err != nil || reply.status != want {
		s.t.Errorf("%s %v: %v, %v, want %d", uri, lines, reply, err, want)
	}
	if err == nil {
		s.t.Cleanup(func() { c.Close() })
	}
}

// clients come by the balancer, or find that it has no target, and say something.
func (s *scene) clients() {
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	for _, emulated := range []bool{false, true} {
		c := s.vendor(s.t, s.uri(), vendorclient.Options{NoNative: emulated, Timers: vendorclient.Timers{SelfReconnect: 1}})
		echoes(s.t, ctx, c, vendorclient.Text("hello"), vendorclient.Message{Data: []byte("bytes")})
	}
	const follow = "Kz-Redirect: follow"
	_, first, err := knock(plain, s.m.addr(), s.uri(), follow)
	if err != nil {
		s.t.Fatal(err)
	}
	s.answers(s.uri(), http.StatusFound, follow, "Cookie: "+first.cookie())
	s.answers("ws://"+s.authority()+"/gone", http.StatusServiceUnavailable)
	beating := s.enter("/beating")
	go func() { _, _ = beating.next() }() // answers pings until the end of the test
	leaving := s.enter("/echo")
	_ = leaving.send(opPing, nil)
	_ = leaving.send(opClose, []byte{3, 232})
	_, _ = leaving.next()
}

func (s *scene) logins() {
	guarded := "ws://" + s.m.addr() + "/guarded"
	s.answers(guarded, http.StatusSwitchingProtocols, "Authorization: Basic am9lOndlbGNvbWU=")
	s.answers(guarded, http.StatusUnauthorized, "Authorization: Basic YW5uOnNlY3JldA==") // without the role
	s.answers(guarded, http.StatusUnauthorized, "Authorization: Basic am9lOldlbGNvbWU=")
}

// secure shakes hands twice, the second time with the ticket of the first.
func (s *scene) secure() {
	at := fmt.Sprintf("%s:%d", s.m.ip, s.secured)
	for range 2 {
		c, err := open(func(string) (net.Conn, error) { return tls.Dial("tcp4", at, s.trust) }, at, "wss://"+at+"/echo")
		if err != nil {
			s.t.Fatal(err)
		}
		if err := c.echo("secret"); err != nil {
			s.t.Error(err)
		}
		c.Close()
	}
}

func (s *scene) backEnds() {
	for _, path := range []string{"/prepared", "/news"} {
		if err := s.enter(path).send(opText, []byte("to all")); err != nil {
			s.t.Error(err)
		}
	}
	res, err := http.Get("http://" + s.m.addr() + "/page/health")
	if err != nil {
		s.t.Fatal(err)
	}
	res.Body.Close()
	waiting, err := plain(s.m.addr())
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { waiting.Close() })
	fmt.Fprintf(waiting, "GET /silent/ HTTP/1.1\r\nHost: %s\r\n\r\n", s.m.addr())
}

// deaf is a client that speaks and does not listen.
func (s *scene) deaf() *wsConn {
	c := s.enter("/echo")
	go func() {
		for range 100 {
			_ = c.send(opText, make([]byte, 100<<10))
		}
	}()
	return c
}

// offences are clients that break rules.
func (s *scene) offences() {
	s.answers("ws://"+s.m.addr()+"/echo", http.StatusForbidden, "Origin: http://elsewhere.example.com")
	c, err := plain(s.m.addr())
	if err != nil {
		s.t.Fatal(err)
	}
	fmt.Fprint(c, "nonsense\r\n\r\n")
	c.Close()
	if _, err := s.enter("/echo").Write([]byte{0x81, 0x01, 'a'}); err != nil { // not masked
		s.t.Error(err)
	}
}

// operators look, stop a service and start it, and drain a member that has a client.
func (s *scene) operators() {
	s.operate(s.m, "GET", "stream")
	s.operate(s.m, "POST", "services/secure/stop")
	s.operate(s.m, "POST", "services/secure/start")
	last := s.members[2]
	c, err := open(plain, last.addr(), last.uri())
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { c.Close() })
	s.operate(last, "POST", "members/"+strings.ReplaceAll(last.id(), "/", "%2F")+"/drain")
}

// operate asks a member for something as its operator does. What it streams goes on until
// the end of the test.
func (s *scene) operate(m *member, method, path string) {
	s.t.Helper()
	req, err := http.NewRequestWithContext(s.t.Context(), method, "http://localhost/api/v1/"+path, strings.NewReader("{}"))
	if err != nil {
		s.t.Fatal(err)
	}
	req.Header.Set("X-Requested-With", "kzfast")
	res, err := m.adminSocket().Do(req)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { res.Body.Close() })
	if res.StatusCode >= 300 {
		text, _ := io.ReadAll(res.Body)
		s.t.Errorf("%s %s: %s %s", method, path, res.Status, text)
	}
}

//go:build linux

package scenario

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

// A Scene is a cluster with a service of each kind that is measured.
type Scene struct {
	*harness.Rig
	t              *testing.T
	m              *harness.Member
	secured, probe int // ports
	trust          *tls.Config
}

// NewScene starts its three members with that program; "" is the one under test.
func NewScene(t *testing.T, program string) *Scene {
	t.Helper()
	r := harness.NewRig(t, 3)
	for _, m := range r.Members {
		m.Program = program
	}
	r.WriteUsers()
	r.Settings = "<kz:key-file>" + harness.ClusterKey(t) + "</kz:key-file>"
	store, authority := harness.MakeCertificate(t, r.Hosts()...)
	s := &Scene{Rig: r, t: t, m: r.Members[0], secured: harness.FreePort(), probe: harness.FreePort(), trust: &tls.Config{RootCAs: x509.NewCertPool()}}
	s.trust.RootCAs.AppendCertsFromPEM(harness.ReadFile(t, authority))
	s.trust.ClientSessionCache = tls.NewLRUClientSessionCache(0)
	page := filepath.Join(r.Dir, "files", "page.txt")
	if err := errors.Join(os.MkdirAll(filepath.Dir(page), 0o755), os.WriteFile(page, []byte("hello"), 0o600)); err != nil {
		t.Fatal(err)
	}
	echoes := harness.NewServer(t, r.Network+".150", func(c net.Conn) { _, _ = io.Copy(c, c) })
	silent := harness.NewServer(t, r.Network+".151", func(c net.Conn) { _, _ = io.Copy(io.Discard, c) })
	r.RunCluster(strings.NewReplacer("{tls}", harness.Itoa(s.secured), "{probe}", harness.Itoa(s.probe), "{back}", echoes.Addr, "{silent}", silent.Addr).Replace(
		harness.BalancedEcho +
			harness.Svc("guarded", "echo", "ws", "/guarded", "", harness.Protected) +
			strings.NewReplacer("<security>", "<security><keystore><file>"+store+"</file></keystore>",
				"<login-modules>", harness.Elements("session-timeout", "1 second")+"<login-modules>").Replace(harness.Realm("Basic")) +
			`<service><name>secure</name><accept>wss://{ip}:{tls}/echo</accept><type>echo</type></service>` +
			harness.Svc("beating", "echo", "ws", "/beating", "", harness.Options("ws.inactivity.timeout", "1 second")) +
			harness.Svc("prepared", "proxy", "ws", "/prepared", "<connect>tcp://{back}</connect>", harness.Props("prepared.connection.count", "2")) +
			harness.Svc("news", "broadcast", "ws", "/news", "<connect>tcp://{back}</connect>", harness.Props("on.client.message", "broadcast")) +
			harness.Svc("page", "http.proxy", "http", "/page/", "<connect>http://{ip}:{probe}/</connect>", "") +
			harness.Svc("files", "directory", "http", "/files/", "", harness.Props("directory", "file://"+r.Dir+"/files")) +
			harness.Svc("silent", "http.proxy", "http", "/silent/", "<connect>http://{silent}/</connect>", "") +
			`<service><name>nobody</name><accept>ws://{balancer}/gone</accept><type>balancer</type><accept-options><ws.bind>{ip}:{port}</ws.bind></accept-options></service>` +
			harness.Svc("gone", "proxy", "ws", "/gone", "<connect>tcp://{ip}:9</connect><balance>ws://{balancer}/gone</balance>", harness.Props("maximum.recovery.interval", "1")) +
			`<kz:gateway><kz:probe.listen>{ip}:{probe}</kz:probe.listen><kz:probe.metrics>enabled</kz:probe.metrics></kz:gateway>`))
	r.Formed(r.Members...)
	return s
}

// Files asks for a file until it stays in memory, where no file is that has just been written.
func (s *Scene) Files() {
	s.t.Helper()
	for range 4 {
		a, err := http.Get(fmt.Sprintf("http://%s:%d/files/page.txt", s.m.IP, s.Port))
		if err != nil {
			s.t.Fatal(err)
		}
		if a.Body.Close(); a.StatusCode != http.StatusOK {
			s.t.Errorf("a file: %s", a.Status)
		}
		time.Sleep(time.Second)
	}
}

// Targets are the addresses that Prometheus scrapes.
func (s *Scene) Targets() (list []string) {
	for _, m := range s.Members {
		list = append(list, fmt.Sprintf("%s:%d", m.IP, s.probe))
	}
	return list
}

// enter opens a WebSocket at a path of the first member.
func (s *Scene) enter(path string) *harness.WSConn {
	s.t.Helper()
	c, err := harness.Open(harness.Plain, s.m.Addr(), "ws://"+s.m.Addr()+path)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { c.Close() })
	return c
}

// answers asks for a WebSocket and wants that status.
func (s *Scene) answers(uri string, want int, lines ...string) {
	s.t.Helper()
	c, reply, err := harness.Knock(harness.Plain, s.m.Addr(), uri, lines...)
	if err != nil || reply.Status != want {
		s.t.Errorf("%s %v: %v, %v, want %d", uri, lines, reply, err, want)
	}
	if err == nil {
		s.t.Cleanup(func() { c.Close() })
	}
}

// Clients come by the balancer, or find that it has no target, and say something.
func (s *Scene) Clients() {
	ctx, cancel := context.WithTimeout(s.Ctx, harness.Patience)
	defer cancel()
	for _, emulated := range []bool{false, true} {
		c := s.Vendor(s.t, s.URI(), vendorclient.Options{NoNative: emulated, Timers: vendorclient.Timers{SelfReconnect: 1}})
		harness.Echoes(s.t, ctx, c, vendorclient.Text("hello"), vendorclient.Message{Data: []byte("bytes")})
	}
	const follow = harness.Follows
	_, first, err := harness.Knock(harness.Plain, s.m.Addr(), s.URI(), follow)
	if err != nil {
		s.t.Fatal(err)
	}
	s.answers(s.URI(), http.StatusFound, follow, "Cookie: "+first.Cookie())
	s.answers("ws://"+s.Authority()+"/gone", http.StatusServiceUnavailable)
	beating := s.enter("/beating")
	go func() { _, _ = beating.Next() }() // answers pings until the end of the test
	leaving := s.enter("/echo")
	_ = leaving.Send(harness.OpPing, nil)
	_ = leaving.Send(harness.OpClose, []byte{3, 232})
	_, _ = leaving.Next()
}

func (s *Scene) Logins() {
	guarded := "ws://" + s.m.Addr() + "/guarded"
	s.answers(guarded, http.StatusSwitchingProtocols, "Authorization: Basic am9lOndlbGNvbWU=")
	s.answers(guarded, http.StatusUnauthorized, "Authorization: Basic YW5uOnNlY3JldA==") // without the role
	s.answers(guarded, http.StatusUnauthorized, "Authorization: Basic am9lOldlbGNvbWU=")
}

// Secure shakes hands twice, the second time with the ticket of the first.
func (s *Scene) Secure() {
	at := fmt.Sprintf("%s:%d", s.m.IP, s.secured)
	for range 2 {
		c, err := harness.Open(func(string) (net.Conn, error) { return tls.Dial("tcp4", at, s.trust) }, at, "wss://"+at+"/echo")
		if err != nil {
			s.t.Fatal(err)
		}
		if err := c.Echo("secret"); err != nil {
			s.t.Error(err)
		}
		c.Close()
	}
}

func (s *Scene) BackEnds() {
	for _, path := range []string{"/prepared", "/news"} {
		if err := s.enter(path).Send(harness.OpText, []byte("to all")); err != nil {
			s.t.Error(err)
		}
	}
	res, err := http.Get("http://" + s.m.Addr() + "/page/health")
	if err != nil {
		s.t.Fatal(err)
	}
	res.Body.Close()
	waiting, err := harness.Plain(s.m.Addr())
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { waiting.Close() })
	fmt.Fprintf(waiting, "GET /silent/ HTTP/1.1\r\nHost: %s\r\n\r\n", s.m.Addr())
}

// Deaf is a client that speaks and does not listen.
func (s *Scene) Deaf() *harness.WSConn {
	c := s.enter("/echo")
	go func() {
		for range 100 {
			_ = c.Send(harness.OpText, make([]byte, 100<<10))
		}
	}()
	return c
}

// Offences are clients that break rules.
func (s *Scene) Offences() {
	s.answers("ws://"+s.m.Addr()+"/echo", http.StatusForbidden, "Origin: http://elsewhere.example.com")
	c, err := harness.Plain(s.m.Addr())
	if err != nil {
		s.t.Fatal(err)
	}
	fmt.Fprint(c, "nonsense\r\n\r\n")
	c.Close()
	if _, err := s.enter("/echo").Write([]byte{0x81, 0x01, 'a'}); err != nil { // not masked
		s.t.Error(err)
	}
}

// Operators look, stop a service and start it, and drain a member that has a client.
func (s *Scene) Operators() {
	s.operate(s.m, "GET", "stream")
	s.operate(s.m, "POST", "services/secure/stop")
	s.operate(s.m, "POST", "services/secure/start")
	last := s.Members[2]
	c, err := harness.Open(harness.Plain, last.Addr(), last.URI())
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { c.Close() })
	s.operate(last, "POST", "members/"+strings.ReplaceAll(last.ID(), "/", "%2F")+"/drain")
}

// operate asks a member for something as its operator does. What it streams goes on until
// the end of the test.
func (s *Scene) operate(m *harness.Member, method, path string) {
	s.t.Helper()
	req, err := http.NewRequestWithContext(s.t.Context(), method, "http://localhost/api/v1/"+path, strings.NewReader("{}"))
	if err != nil {
		s.t.Fatal(err)
	}
	req.Header.Set("X-Requested-With", "kzfast")
	res, err := m.AdminSocket().Do(req)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { res.Body.Close() })
	if res.StatusCode >= 300 {
		text, _ := io.ReadAll(res.Body)
		s.t.Errorf("%s %s: %s %s", method, path, res.Status, text)
	}
}

// Answer asks the first member, and gives the exit status and the fields of the answer.
func (s *Scene) Answer(question string) map[string]bool {
	s.t.Helper()
	if strings.HasPrefix(question, "/") {
		res, err := s.m.AdminSocket().Get("http://member" + question)
		if err != nil {
			s.t.Fatal(err)
		}
		defer res.Body.Close()
		text, err := io.ReadAll(res.Body)
		if err != nil {
			s.t.Fatal(err)
		}
		return fields(res.Status, text)
	}
	args := strings.Fields(strings.ReplaceAll(question, "{balancer}", s.URI()))
	text, err := exec.Command(s.m.Runs(), append(args, "--config", filepath.Join(s.Dir, s.m.Name+".xml"))...).Output()
	if exit := new(exec.ExitError); err != nil && !errors.As(err, &exit) {
		s.t.Fatal(err)
	}
	return fields(fmt.Sprint("status ", err), text)
}

// fields lists what a script may look for in an answer, beside its status.
func fields(status string, text []byte) map[string]bool {
	all := map[string]bool{status: true}
	var answer any
	if json.Unmarshal(text, &answer) == nil {
		addFields(all, "", answer)
		return all
	}
	if first, _, _ := strings.Cut(string(text), "\n"); strings.Contains(first, ",") {
		for i, column := range strings.Split(first, ",") {
			all[fmt.Sprint("column ", i+1, " ", column)] = true
		}
	}
	return all
}

var (
	// isName tells names of fields from keys that are data, such as addresses.
	isName = regexp.MustCompile(`^[A-Za-z]\w*$`)
	// passing are fields that come and go by themselves.
	passing = []string{"closing", "count", "missing", "silent", "user"}
	// words are fields whose values programs compare.
	words = []string{"transport", "type"}
)

// addFields adds the path of each value in v with its kind: items[].sessions.webSocket float64.
func addFields(all map[string]bool, path string, v any) {
	switch v := v.(type) {
	case map[string]any:
		for key, value := range v {
			switch text, _ := value.(string); {
			case slices.Contains(passing, key):
			case slices.Contains(words, key) && text != "":
				all[path+"."+key+" "+text] = true
			case isName.MatchString(key):
				addFields(all, path+"."+key, value)
			default:
				addFields(all, path+".*", value)
			}
		}
	case []any:
		all[path+" list"] = true
		for _, value := range v {
			addFields(all, path+"[]", value)
		}
	case nil: // not measured
	default:
		all[fmt.Sprintf("%s %T", path, v)] = true
	}
}

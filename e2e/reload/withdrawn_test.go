//go:build linux

package reload

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A waitingKind is a way in which a client has a message on its way to a backend that is gone.
type waitingKind struct {
	path, service, options string
	header                 string
	then                   func(*harness.WSConn) // follows the message
}

func waitingKinds() []waitingKind {
	const resumable = "Kz-Session: abcdefghijklmnopqrstuv"
	sendClose := func(c *harness.WSConn) { _ = c.Send(harness.OpClose, []byte("\x03\xe8")) }
	beginFrame := func(c *harness.WSConn) { _, _ = c.Write(harness.Frame(harness.OpText, []byte("unfinished"))[:10]) }
	return []waitingKind{
		{path: "own", service: "proxy"},
		{path: "forwarded", service: "proxy", options: harness.Elements("connect-options", harness.Elements("kz:connect.request", "client"))},
		{path: "site", service: "http.proxy"},
		{path: "resumable", service: "proxy", header: resumable},
		{path: "resumable-site", service: "http.proxy", header: resumable},
		{path: "closing", service: "proxy", then: sendClose},
		{path: "closing-site", service: "http.proxy", then: sendClose},
		{path: "midframe", service: "proxy", then: beginFrame},
	}
}

func (k waitingKind) config(backend string) string {
	scheme := map[string]string{"proxy": "ws", "http.proxy": "http"}[k.service]
	return harness.Svc(k.path, k.service, scheme, "/"+k.path+"/", harness.Elements("connect", scheme+"://"+backend+"/"),
		harness.Props("kz:handover", "any-end", "kz:handover.wait", "600", "kz:client.grace", "60")+
			harness.Options("kz:client.deny", "192.0.2.1")+k.options+harness.Elements("realm-name", "demo", "authorization-constraint", "<require-valid-user/>"))
}

// An inbox has the messages that a backend has got.
type inbox struct {
	mu       sync.Mutex
	messages []string
}

func (b *inbox) serve(_ *http.Request, c *harness.WSConn) {
	for {
		first, payload, err := c.RawFrame()
		if err != nil || first&0x0f == harness.OpClose {
			return
		}
		b.mu.Lock()
		b.messages = append(b.messages, string(payload))
		b.mu.Unlock()
	}
}

func (b *inbox) from(prefix string) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(b.messages), func(m string) bool { return !strings.HasPrefix(m, prefix) })
}

// A waitingClient sends its name as its message.
type waitingClient struct {
	*harness.WSConn
	name string
	kind waitingKind
}

const ann = "Authorization: Basic YW5uOnNlY3JldA==\r\n"

// connect opens two clients that are going to lose their access, and then one that is not. Each says hello.
func (k waitingKind) connect(t *testing.T, m *harness.Member) (clients []waitingClient) {
	t.Helper()
	for _, who := range []struct {
		name, login string
		dial        harness.Dialer
	}{{"withdrawn user", ann, harness.Plain}, {"withdrawn address", joe, harness.From(m.F.Network, 0)}, {"admitted", joe, harness.Plain}} {
		c, reply, err := harness.Knock(who.dial, m.Addr(), "ws://"+m.Addr()+"/"+k.path+"/", strings.TrimSpace(who.login+k.header))
		if err != nil || reply.Status != http.StatusSwitchingProtocols {
			t.Fatalf("%s at %s: %v, %v", who.name, k.path, reply, err)
		}
		t.Cleanup(func() { c.Close() })
		c.Says(t, "hello")
		clients = append(clients, waitingClient{c, who.name + " at " + k.path, k})
	}
	return clients
}

// isDismissed reports whether the client is told of its end with 1008, in a Close frame or in a control message of its session.
func (c waitingClient) isDismissed() bool {
	_ = c.SetReadDeadline(harness.Deadline())
	for {
		op, payload, err := c.AnyFrame()
		if err != nil || op == harness.OpClose {
			return strings.HasPrefix(string(payload), "\x03\xf0")
		}
		if strings.Contains(string(payload), " 1008 ") {
			return true
		}
	}
}

func TestWaitingMessagesEndWithTheAccessOfTheirClient(t *testing.T) {
	harness.BothWays(t, func(t *testing.T) {
		r, kinds := harness.NewRig(t, 1), waitingKinds()
		r.WriteUsers()
		var before, after inbox
		first, next := harness.WSBackend(t, r.Network+".240", before.serve), harness.WSBackend(t, r.Network+".241", after.serve)
		config := harness.Realm("Basic")
		for _, k := range kinds {
			config += k.config(first.Addr)
		}
		m := r.Run(0, config)
		var clients []waitingClient
		for _, k := range kinds {
			clients = append(clients, k.connect(t, m)...)
		}
		if !harness.Holds(harness.Patience, func() bool { return len(before.from("hello")) == len(clients) }) {
			t.Fatal("not all clients have a backend")
		}
		first.Stop()
		m.WantSum(float64(len(clients)), float64(len(clients)), "gateway_upstream_waiting")
		for _, c := range clients {
			if c.Says(t, c.name); c.kind.then != nil {
				c.kind.then(c.WSConn)
			}
		}

		for range kinds {
			editFile(m, m.Name+".xml", first.Addr, next.Addr)
			editFile(m, m.Name+".xml", "192.0.2.1", r.Network+".200")
		}
		editFile(m, "jaas-config.xml", "<name>ann</name>", "<name>bob</name>")
		m.Reload()
		if !harness.Holds(harness.Patience, func() bool { return len(after.from("admitted")) == len(kinds) }) {
			t.Errorf("of the admitted clients, the backend has got only %q", after.from("admitted"))
		}
		for _, c := range clients {
			if strings.HasPrefix(c.name, "withdrawn") && !c.isDismissed() {
				t.Errorf("the %s has not got 1008", c.name)
			}
		}
		if got := after.from("withdrawn"); len(got) > 0 {
			t.Errorf("the backend has got %q", got)
		}
	})
}

func TestQueuedRequestsEndWithTheAccessOfTheirClient(t *testing.T) {
	harness.BothWays(t, func(t *testing.T) {
		s := newScriptedSite(t, harness.Props("kz:connect.maximum", "1")+harness.Elements("realm-name", "demo", "authorization-constraint", "<require-valid-user/>"), "")
		s.begin(0, "GET first HTTP/1.1", joe)
		var withdrawn []*wire
		for i, request := range [][2]string{
			{"GET page HTTP/1.1", ""},
			{"POST form HTTP/1.1", "Content-Length: 0\r\n"},
			{"GET chat HTTP/1.1", "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"},
		} {
			c := s.dial(0)
			c.ask(request[0], ann+request[1])
			withdrawn = append(withdrawn, c)
			s.WantSum(float64(i+1), float64(i+1), "gateway_upstream_waiting")
		}
		s.dial(0).ask("GET admitted HTTP/1.1", joe)
		s.WantSum(4, 4, "gateway_upstream_waiting")

		before := s.backEnd.Addr().String()
		s.backEnd = listenTCP(t, s.F.Network+".241")
		editFile(s.Member, s.Name+".xml", before, s.backEnd.Addr().String())
		editFile(s.Member, "jaas-config.xml", "<name>ann</name>", "<name>bob</name>")
		s.Reload()
		s.accept("GET admitted HTTP/1.1")
		for _, c := range withdrawn {
			if harness.Execs(t) {
				c.expectEnd(syscall.ECONNRESET, io.EOF)
			} else {
				c.expect("HTTP/1.1 40")
			}
		}
	})
}

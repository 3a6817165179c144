//go:build linux

package compatibility

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/illness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// fleetOptions describe an [appFleet].
type fleetOptions struct {
	programs []string // one for each member
	isSite   bool     // the service is an http.proxy, and otherwise a proxy for WebSockets
	balancer []string // names and values of the balancer's properties
	service  []string // names and values of the service's properties
	accept   []string // names and values of the service's accept options
	gateway  []string // names and values of the children of kz:gateway
}

func threeOf(program string) []string { return []string{program, program, program} }

// An appFleet is a cluster whose members each have a balancer, and a backend on their own host.
type appFleet struct {
	*harness.Rig

	uri      string // of the balancer; it has the first member's address, so that a client needs no resolver
	backends []*appBackend
}

// startAppFleet returns once every balancer has every member as a target.
func startAppFleet(t *testing.T, o fleetOptions) *appFleet {
	t.Helper()
	f := &appFleet{Rig: harness.NewRig(t, len(o.programs))}
	backendPort := harness.Itoa(harness.FreePort())
	for i, m := range f.Members {
		m.Program, m.Env = o.programs[i], []string{"KZFAST_DEFAULTS=1.5"}
		f.backends = append(f.backends, startAppBackend(t, i, net.JoinHostPort(m.IP, backendPort)))
	}
	scheme, serviceType := "ws", "proxy"
	if o.isSite {
		scheme, serviceType = "http", "http.proxy"
	}
	f.uri = scheme + "://" + f.Members[0].Addr() + "/public/"
	e := harness.Elements
	balancer := e("name", "balancer", "accept", f.uri, "type", "balancer") + harness.Props(o.balancer...) + harness.Options(scheme+".bind", "{ip}:{port}")
	links := e("connect", scheme+"://{ip}:"+backendPort+"/", "balance", f.uri)
	// With a faster profile, a member that waits for a CPU becomes suspect.
	f.Settings = e("kz:profile", "wan", "kz:key-file", harness.ClusterKey(t))
	f.RunCluster(e("service", balancer) + harness.Svc("app", serviceType, scheme, "/member/", links, harness.Props(o.service...)+harness.Options(o.accept...)) + e("kz:gateway", e(o.gateway...)))
	harness.Eventually(t, harness.Patience, f.isAllActive, "the cluster does not form")
	return f
}

// states returns the state of a member's target at each balancer that knows it.
func (f *appFleet) states(member int) (states []string) {
	f.T.Helper()
	for _, m := range f.Members {
		var balancers api.List[api.BalancerURI]
		(&harness.Operator{Client: m.AdminSocket(), T: f.T, Base: "http://member/api/v1/"}).Request("GET balancer", &balancers)
		for _, b := range balancers.Items {
			for _, target := range b.Targets {
				if f.memberOf(target.URI) == member {
					states = append(states, target.State)
				}
			}
		}
	}
	return states
}

// isEverywhere reports whether every balancer shows a member's target in the given state.
func (f *appFleet) isEverywhere(member int, state string) bool {
	return slices.Equal(f.states(member), slices.Repeat([]string{state}, len(f.Members)))
}

func (f *appFleet) isAllActive() bool {
	for member := range f.Members {
		if !f.isEverywhere(member, "active") {
			return false
		}
	}
	return true
}

// memberOf returns the index of the member whose address is in uri, or -1.
func (f *appFleet) memberOf(uri string) int {
	return slices.IndexFunc(f.Members, func(m *harness.Member) bool { return strings.Contains(uri, "//"+m.Addr()+"/") })
}

// provokeVerdict calls visit ten times a second, until every balancer avoids the member.
func (f *appFleet) provokeVerdict(member int, visit func(n int)) {
	f.T.Helper()
	const interval = 100 * time.Millisecond
	const visitsPerCheck = 6
	n := 0
	harness.Eventually(f.T, harness.Patience, func() bool {
		for range visitsPerCheck {
			visit(n)
			n++
			time.Sleep(interval)
		}
		return f.isEverywhere(member, "suspect")
	}, "%s is not avoided", f.Members[member].Name)
}

// brokenPicture is a path for which an [appBackend] responds with 500.
const brokenPicture = "broken.png"

// An appBackend responds to requests, and to the message [illness.Hello], with the index of its member. It closes a WebSocket
// with 1011 on [illness.BadRequest], and echoes all other messages.
type appBackend struct {
	member int
	isDown atomic.Bool // it responds with 503

	mu         sync.Mutex
	handshakes []*http.Request
	sockets    []net.Conn
}

func startAppBackend(t *testing.T, member int, addr string) *appBackend {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp4", addr)
	if err != nil {
		t.Fatal(err)
	}
	b := &appBackend{member: member}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: b, ReadHeaderTimeout: harness.Patience}}
	server.Start()
	t.Cleanup(server.Close)
	return b
}

func (b *appBackend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case b.isDown.Load():
		w.WriteHeader(http.StatusServiceUnavailable)
	case strings.HasSuffix(r.URL.Path, brokenPicture):
		w.WriteHeader(http.StatusInternalServerError)
	case r.Header.Get("Upgrade") == "":
		_, _ = fmt.Fprint(w, b.member)
	default:
		b.upgrade(w, r)
	}
}

func (b *appBackend) upgrade(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Upgrade", "websocket")
	w.Header().Set("Connection", "Upgrade")
	w.Header().Set("Sec-WebSocket-Accept", harness.AcceptOf(r.Header.Get("Sec-WebSocket-Key")))
	if protocol := r.Header.Get("Sec-WebSocket-Protocol"); protocol != "" {
		w.Header().Set("Sec-WebSocket-Protocol", protocol)
	}
	w.WriteHeader(http.StatusSwitchingProtocols)
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer conn.Close()
	b.mu.Lock()
	b.handshakes, b.sockets = append(b.handshakes, r), append(b.sockets, conn)
	b.mu.Unlock()
	b.converse(&harness.WSConn{Conn: conn, In: buffered.Reader})
}

func (b *appBackend) converse(c *harness.WSConn) {
	const final, internalError = 0x80, 1011
	for {
		first, payload, err := c.RawFrame()
		switch {
		case err != nil:
			return
		case first == final|harness.OpClose:
			c.Reply(first, payload)
			return
		case first == final|harness.OpPing:
			c.Reply(final|harness.OpPong, payload)
		case string(payload) == illness.BadRequest:
			c.Reply(final|harness.OpClose, binary.BigEndian.AppendUint16(nil, internalError))
			return
		case string(payload) == illness.Hello:
			c.Reply(first, []byte(harness.Itoa(b.member)))
		default:
			c.Reply(first, payload)
		}
	}
}

// goDown drops all WebSockets, and responds with 503 until comeUp.
func (b *appBackend) goDown() {
	b.isDown.Store(true)
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, conn := range b.sockets {
		_ = conn.Close()
	}
	b.sockets = nil
}

func (b *appBackend) comeUp() { b.isDown.Store(false) }

// accepted returns the handshakes that the backend has accepted so far.
func (b *appBackend) accepted() []*http.Request {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.handshakes)
}

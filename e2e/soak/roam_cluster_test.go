//go:build linux

package soak

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// A roamCluster has members with kz:client.grace under one name, in front of backends that know nothing of it.
type roamCluster struct {
	*harness.Rig
	securePort int
	trust      *x509.CertPool
	returnsTo  []*harness.Member // all, by default
	pace       time.Duration     // between two messages of a client or backend

	ending chan struct{} // closed when the event streams are to end
	pacers sync.Map      // *roamer by name, of the clients that a backend must not outrun

	mu       sync.Mutex
	requests map[string]int // that the backends have seen, by client
	ended    map[string]bool
	failures []string
}

const (
	roamHost = "balancer.example.com"
	// roamGrace outlasts any wait of a test, so that only an explicit end can close a backend's connection in time.
	roamGrace = 5 * harness.Patience
)

// A roamSpec describes a [roamCluster]. Only members is required.
type roamSpec struct {
	members int
	serve   func(*http.Request, *harness.WSConn) // replaces the backend of WebSockets
	program string
	env     []string
	profile string // "wan" by default, since the others declare members of a busy machine dead
}

func newRoamCluster(t *testing.T, spec roamSpec) *roamCluster {
	c := &roamCluster{
		Rig: harness.NewRig(t, spec.members), securePort: harness.FreePort(), trust: x509.NewCertPool(), pace: 20 * time.Millisecond,
		ending: make(chan struct{}), requests: map[string]int{}, ended: map[string]bool{},
	}
	c.returnsTo = c.Members
	if spec.serve == nil {
		spec.serve = c.echoNumbered
	}
	sockets := harness.WSBackend(t, c.Members[0].IP, spec.serve).Addr
	events := httptest.NewServer(http.HandlerFunc(c.sendEvents))
	t.Cleanup(func() {
		events.CloseClientConnections()
		events.Close()
	})
	store, authority := harness.MakeCertificate(t, roamHost)
	c.trust.AppendCertsFromPEM(harness.ReadFile(t, authority))
	c.Settings = harness.Elements("kz:profile", cmp.Or(spec.profile, "wan"), "kz:key-file", harness.ClusterKey(t))
	for _, m := range c.Members {
		m.Env, m.Program = spec.env, spec.program
	}
	c.RunCluster(harness.Elements("kz:gateway", harness.Elements("kz:loops", "2", "kz:handshake.timeout", "30", "kz:admin.pprof", "enabled"),
		"security", harness.Elements("keystore", harness.Elements("type", "PEM", "file", store))) +
		c.service("proxy", "proxy", "ws://"+sockets, "") +
		c.service("proxy-handover", "proxy", "ws://"+sockets, "kz:ws.compression", "kz:handover", "resume") +
		c.service("upgrade", "http.proxy", "http://"+sockets, "") +
		c.service("upgrade-handover", "http.proxy", "http://"+sockets, "", "kz:handover", "resume") +
		c.service("events", "http.proxy", events.URL, ""))
	c.SeeOneAnother()
	return c
}

// service renders a service at /name/, with and without TLS. compression names the option to turn on, if any.
func (c *roamCluster) service(name, kind, backend, compression string, properties ...string) string {
	scheme, _, _ := strings.Cut(backend, ":")
	options := []string{scheme + ".bind", "{ip}:{port}", scheme + "s.bind", "{ip}:" + harness.Itoa(c.securePort)}
	if compression != "" {
		options = append(options, compression, "on")
	}
	uris := harness.Elements("accept", c.url(scheme, name), "accept", c.url(scheme+"s", name), "connect", backend+"/")
	return chaosService(name, kind, uris, harness.Props(append(properties, "kz:client.grace", roamGrace.String())...), harness.Options(options...))
}

func (c *roamCluster) url(scheme, service string) string {
	port := c.Port
	if scheme == "wss" || scheme == "https" {
		port = c.securePort
	}
	return fmt.Sprintf("%s://%s:%d/%s/", scheme, roamHost, port, service)
}

func (c *roamCluster) tlsConfig() *tls.Config { return &tls.Config{RootCAs: c.trust} }

// networkTo returns a network that leads a client to owner first, and then to any of c.returnsTo.
func (c *roamCluster) networkTo(owner *harness.Member, faults *roamFaults) *roamNetwork {
	return &roamNetwork{owner: owner, returnsTo: c.returnsTo, faults: faults}
}

func (c *roamCluster) failf(format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failures = append(c.failures, fmt.Sprintf(format, args...))
}

func (c *roamCluster) failed() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failures
}

// arrive notes the request of a client at a backend. The backend calls leave when that request has ended.
func (c *roamCluster) arrive(name string) (leave func()) {
	c.mu.Lock()
	c.requests[name]++
	isRepeated := c.requests[name] > 1
	c.mu.Unlock()
	if isRepeated {
		c.failf(integrity.Marker+"%s: the backend has seen a second request", name)
	}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.ended[name] = true
	}
}

func (c *roamCluster) hasEnded(name string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ended[name]
}

// roamMessage returns message n of a client or backend. Most are short, and some take several reads.
func roamMessage(name string, n int) string {
	size := n * 37 % 300
	if n%16 == 15 {
		size = 6000
	}
	return fmt.Sprintf("%s #%d %s", name, n, strings.Repeat(string(rune('a'+n%26)), size))
}

// nextMessage returns the next message that a backend gets, or io.EOF after a Close frame.
func nextMessage(ws *harness.WSConn) (message []byte, err error) {
	for {
		first, payload, err := ws.RawFrame()
		switch op := first & 0x0f; {
		case err != nil:
			return nil, err
		case op == harness.OpClose:
			ws.Reply(first, payload)
			return nil, io.EOF
		case op == harness.OpPing:
			ws.Reply(0x80|harness.OpPong, payload)
		case op != harness.OpPong:
			if message = append(message, payload...); first&0x80 != 0 {
				return message, nil
			}
		}
	}
}

// echoNumbered verifies and returns the messages of a client. The first one names it, since a proxy passes no query on.
func (c *roamCluster) echoNumbered(_ *http.Request, ws *harness.WSConn) {
	message, err := nextMessage(ws)
	if err != nil {
		return
	}
	name, _, _ := strings.Cut(string(message), " ")
	defer c.arrive(name)()
	for n := 0; err == nil; n++ {
		if string(message) != roamMessage(name, n) {
			c.failf(integrity.Marker+"%s: the backend got %.60q in place of message %d", name, message, n)
			return
		}
		ws.Reply(0x80|harness.OpText, message)
		message, err = nextMessage(ws)
	}
}

const lastEvent = "end"

// maxLead is the number of events, about a quarter of the default window, by which a backend may be ahead of a client whose
// network fails. Faults are random, so without a bound some run of them would outlast any window.
const maxLead = 100

func (c *roamCluster) isTooFarAhead(name string, sent int) bool {
	r, ok := c.pacers.Load(name)
	return ok && int64(sent)-r.(*roamer).received.Load() >= maxLead
}

// sendEvents sends numbered events until c.ending. With "flood" in the query it does not pause between them.
func (c *roamCluster) sendEvents(w http.ResponseWriter, req *http.Request) {
	name := req.URL.Query().Get("client")
	if name == "" { // a health check
		return
	}
	defer c.arrive(name)()
	_, _ = io.Copy(io.Discard, req.Body) // or the server would not notice the end of the connection
	w.Header().Set("Content-Type", "text/event-stream")
	tick := time.NewTicker(c.pace)
	defer tick.Stop()
	for n, floods := 0, req.URL.Query().Has("flood"); ; n++ {
		_, err := fmt.Fprintf(w, "data: %s\n\n", roamMessage(name, n))
		if err == nil && floods {
			continue
		}
		if errors.Join(err, http.NewResponseController(w).Flush()) != nil {
			return
		}
		for waits := true; waits; waits = c.isTooFarAhead(name, n) {
			select {
			case <-tick.C:
			case <-req.Context().Done():
				return
			case <-c.ending:
				fmt.Fprintf(w, "data: %s %d\n\n", lastEvent, n+1)
				return
			}
		}
	}
}

// sumOf adds the series of a metric that have the label over the members.
func sumOf(metric, label string, members ...*harness.Member) (sum float64) {
	for _, m := range members {
		for series, v := range m.Samples() {
			if name, labels, _ := strings.Cut(series, "{"); name == metric && strings.Contains(labels, label) {
				sum += v
			}
		}
	}
	return sum
}

package recoverytest

import (
	"net/http"
	"net/netip"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/service/httpadapter"
	"github.com/kzfast/kzfast/internal/service/httpproxy"
	"github.com/kzfast/kzfast/internal/testutil/recovery"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream"
)

const capacity, workers = 40, 8

var (
	// pooled has a server that accepts everyone, and queues the jobs itself.
	pooled = recovery.Scenario{Capacity: capacity, Timeout: time.Second, ServiceTime: 200 * time.Millisecond, Workers: workers}
	// limited has a server without a queue, so its capacity is the gateway's limit.
	limited = recovery.Scenario{Capacity: capacity, Timeout: time.Second, ServiceTime: 200 * time.Millisecond}
	// unlimited has no limit that a surge could reach.
	unlimited = recovery.Scenario{Capacity: capacity, Timeout: time.Second, ServiceTime: 200 * time.Millisecond, Only: recovery.Freeze}
)

func run(t *testing.T, name string, s recovery.Scenario, clients func(*rig) recovery.Attempt) {
	t.Run(name, func(t *testing.T) {
		recovery.Run(t, s, func(t *testing.T, server *recovery.Server) recovery.Attempt { return clients(newRig(t, server)) })
	})
}

// A backendCase is a backend with the options of its service.
type backendCase struct {
	name     string
	scenario recovery.Scenario
	options  upstream.Options
}

func (c backendCase) viaHTTPProxy(scheme, request string) func(*rig) recovery.Attempt {
	return func(r *rig) recovery.Attempt {
		return r.clients(&front.Route{IsHTTPProxy: true, Handler: r.httpProxy(scheme, httpproxy.Options{Upstream: c.options})}, request)
	}
}

//ci:sequential
func TestRecoveryOfWebSocketHandshakes(t *testing.T) {
	testkit.Slow(t)
	surge, freeze := pooled, pooled
	surge.Only, surge.Backlog = recovery.Surge, 5*time.Second     // the backend gets every attempt until it shows its queue
	freeze.Only, freeze.Backlog = recovery.Freeze, 10*time.Second // a frozen backend gives no evidence, and gets every attempt
	for _, c := range []backendCase{
		{"no limit", unlimited, upstream.Options{}},
		{"maximum", pooled, upstream.Options{Maximum: workers}},
		{"rate", limited, upstream.Options{Rate: capacity}},
		{"fixed limit", pooled, upstream.Options{Handshakes: workers}},
		{"adaptive limit", surge, upstream.Options{}},
		{"late adaptive limit", freeze, upstream.Options{}},
	} {
		run(t, c.name+"/proxy", c.scenario, func(r *rig) recovery.Attempt { return r.clients(r.proxy(c.options), handshake) })
		run(t, c.name+"/http.proxy", c.scenario, c.viaHTTPProxy("http", handshake))
	}
}

//ci:sequential
func TestRecoveryOfRequests(t *testing.T) {
	testkit.Slow(t)
	for _, c := range []backendCase{
		{"no limit", unlimited, upstream.Options{}},
		{"maximum", pooled, upstream.Options{Maximum: workers}},
		{"rate", limited, upstream.Options{Rate: capacity}},
	} {
		run(t, c.name+"/http", c.scenario, c.viaHTTPProxy("http", page))
		run(t, c.name+"/grpc", c.scenario, c.viaHTTPProxy("grpc", page))
	}
}

func TestRecoveryOfForwardAuth(t *testing.T) {
	testkit.Slow(t)
	timeout := 5 * time.Second
	clients := func(r *rig) recovery.Attempt {
		server, _ := r.httpHandler("http", httpproxy.Options{ResponseTimeout: timeout})
		return r.clients(&front.Route{
			Handler:     httpadapter.New(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), httpadapter.Options{}),
			ForwardAuth: &front.ForwardAuth{ID: "auth", Send: server.Subrequest, Target: []byte("/"), Timeout: 2*timeout + time.Second},
		}, page)
	}
	run(t, "parallel server", unlimited, clients)
	surge, freeze := pooled, pooled
	surge.Only, surge.Backlog = recovery.Surge, 13*time.Second // as for handshakes
	freeze.Only, freeze.Backlog = recovery.Freeze, 11*time.Second
	run(t, "pool", surge, clients)
	run(t, "frozen pool", freeze, clients)
	timeout, surge.Timeout = time.Second, time.Minute
	run(t, "pool and patient clients", surge, clients)
}

// A relayer relays every client to the same member.
type relayer struct{}

func (relayer) Balance(_ *front.Query, a *front.Decision) {
	*a = front.Decision{Action: front.ActionRelay, Member: "other", Dial: netip.MustParseAddrPort(memberAddr), Authority: "a", Path: "/", Client: "none"}
}

func TestRecoveryOfRelays(t *testing.T) {
	testkit.Slow(t)
	patient := unlimited
	patient.Timeout = 5 * time.Second // so the relay times out first, and tries again
	run(t, "frozen member", patient, func(r *rig) recovery.Attempt {
		r.loop.Listen(memberAddr, r.acceptAtBackend)
		return r.clients(&front.Route{Balancer: relayer{}}, handshake)
	})
	// The other member has to learn through the relay that clients give up.
	run(t, "queue at the member", limited, func(r *rig) recovery.Attempt {
		r.loop.Listen(memberAddr, r.listen(r.proxy(upstream.Options{Maximum: workers})))
		return r.clients(&front.Route{Balancer: relayer{}}, handshake)
	})
}

// A directory reads from the disk in such a handler.
func TestRecoveryOfBlockingHandlers(t *testing.T) {
	testkit.Slow(t)
	run(t, "disk", pooled, func(r *rig) recovery.Attempt {
		r.t.Cleanup(func() { time.Sleep(time.Minute) }) // for the reads whose clients have left
		read := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { r.server.Work() })
		return r.clients(&front.Route{Handler: httpadapter.New(read, httpadapter.Options{MaxConcurrent: workers})}, page)
	})
}

//go:build linux

package webapp

import (
	"context"
	"hash/fnv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A Server runs the backend of the workloads, for any number of clients at once.
type Server struct {
	*deployment
	addr string // to which links lead
	runs atomic.Int64
}

// NewServer deploys the backend behind g and cache, each of which may be nil. Pages load the kzfast.js at library.
func NewServer(t *testing.T, route Route, g *Gateway, cache Cache, library string) *Server {
	d := deploy(t, Application{handler: workloadBackend(library)}, route, g)
	s := &Server{deployment: d, addr: "127.0.0.1:" + d.port}
	if cache != nil {
		s.addr = cache(t, s.addr)
	}
	return s
}

// A Runtime runs workloads, any number at once. It returns an error only if the runtime itself fails.
type Runtime func(context.Context, Job) (Outcome, error)

// A Job tells a [Runtime] what to do.
type Job struct {
	Workload
	UsesLibrary bool   // ours, instead of the runtime's standard WebSocket and HTTP client
	Link        string // the address to connect to
	Origin      string // as the certificate has it; a runtime may use Link as the host on a plain route
	Target      string
	RenewPath   string // a POST request to it renews the login cookie

	RotationMillis, TimeoutMillis int64
}

// An Outcome is what a client has seen of a workload.
type Outcome struct {
	// Fields has "error" if the workload failed, and otherwise "body". A response adds "status" and "header NAME", among
	// others. The fields of a repeated request begin with "repeated ".
	Fields map[string]string

	StartMillis, EndMillis int64         // since the epoch
	Took                   time.Duration // from start to end, by the clock of the link

	// Stalled reports that the machine kept the client or the link from running for half a second.
	Stalled bool
}

// Run runs a workload over a link of its own, whose jitter depends only on the workload. It is safe for any goroutine.
func (s *Server) Run(ctx context.Context, runtime Runtime, w Workload, rate Rate, usesLibrary bool) (Outcome, error) {
	seed := fnv.New64()
	seed.Write([]byte(w.Name))
	link, err := newSlowLink(s.addr, rate, seed.Sum64())
	if err != nil {
		return Outcome{}, err
	}
	defer link.close()
	timeout := w.Duration(rate)*3/2 + 30*time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout+harness.Patience)
	defer cancel()
	stalls := stallCounter()
	before := stalls.Load()
	o, err := runtime(ctx, Job{
		Workload: w, UsesLibrary: usesLibrary, Link: link.addr(), Origin: s.origin(appHost),
		Target:    w.path() + "?run=" + harness.Itoa(int(s.runs.Add(1))), // runs share no cached response
		RenewPath: renewPath, RotationMillis: rotationInterval.Milliseconds(), TimeoutMillis: timeout.Milliseconds(),
	})
	o.Took = link.elapsed(time.UnixMilli(o.StartMillis), time.UnixMilli(o.EndMillis+1))
	time.Sleep(minStall / 5) // a timer of the library may have run before that of the counter
	o.Stalled = o.Stalled || stalls.Load() > before
	return o, err
}

// minStall is a delay of a timer that only an overloaded machine causes.
const minStall = 500 * time.Millisecond

// stallCounter counts the stalls of this process, from its first call to the end of the process.
var stallCounter = sync.OnceValue(func() *atomic.Int64 { return harness.CountStalls(context.Background(), minStall) })

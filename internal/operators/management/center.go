package management

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/kzfast/kzfast/conf"
)

// A CommandCenter serves the operators' web page at a directory service, on a port that clients use too.
type CommandCenter struct {
	URI conf.URI

	visits *visits
	now    atomic.Pointer[http.Handler] // It is nil while the member starts.
}

// NewCommandCenter returns the handler for the accept URI u. It responds with 503 until it is opened.
func (m *Server) NewCommandCenter(u conf.URI) *CommandCenter {
	return &CommandCenter{URI: u, visits: &m.visits}
}

// OpenCommandCenter connects c to the admin API, which Serve must have started.
func (m *Server) OpenCommandCenter(c *CommandCenter) {
	h := m.API.Folder(c.URI.Path, c.URI.Secure())
	c.now.Store(&h)
}

// ServeHTTP implements [http.Handler].
func (c *CommandCenter) ServeHTTP(rw http.ResponseWriter, r *http.Request) {
	h := c.now.Load()
	if h == nil {
		rw.Header().Set("Retry-After", "1")
		http.Error(rw, "The gateway is starting.", http.StatusServiceUnavailable)
		return
	}
	c.visits.active.Add(1)
	defer c.visits.active.Add(-1)
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(c.visits.now(), cancel)()
	(*h).ServeHTTP(rw, r.WithContext(ctx))
}

// HasVisits reports whether any [CommandCenter] is serving a request.
func (m *Server) HasVisits() bool { return m.visits.active.Load() > 0 }

// EndVisits cancels the requests at every [CommandCenter], and all later ones until AllowVisits is called.
func (m *Server) EndVisits() { m.visits.end() }

// AllowVisits lets every [CommandCenter] serve requests, as it must again after a failed upgrade.
func (m *Server) AllowVisits() { m.visits.begin(m.o.Tasks.Ctx) }

// visits are the requests of operators at services that clients reach. They may last for hours.
type visits struct {
	active atomic.Int64 // requests at a handler

	mu     sync.Mutex
	ctx    context.Context
	cancel context.CancelFunc
}

func (v *visits) begin(until context.Context) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.ctx, v.cancel = context.WithCancel(until)
}

// now ends with the visits of the present.
func (v *visits) now() context.Context {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.ctx
}

func (v *visits) end() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.cancel()
}

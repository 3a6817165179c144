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

	centerRequests *centerRequests
	handler        atomic.Pointer[http.Handler] // The handler, or nil while the member is starting.
}

// NewCommandCenter returns the handler of the admin web UI at the URI u. It responds with 503 until
// [Server.OpenCommandCenter] is called.
func (m *Server) NewCommandCenter(u conf.URI) *CommandCenter {
	return &CommandCenter{URI: u, centerRequests: &m.centerRequests}
}

// OpenCommandCenter makes c serve the admin web UI and its API, instead of 503. [Server.Serve] must have been called.
func (m *Server) OpenCommandCenter(c *CommandCenter) {
	h := m.API.Folder(c.URI.Path, c.URI.Secure())
	c.handler.Store(&h)
}

// ServeHTTP serves the admin web UI and its API, or responds with 503 while the gateway is starting.
func (c *CommandCenter) ServeHTTP(rw http.ResponseWriter, r *http.Request) {
	h := c.handler.Load()
	if h == nil {
		rw.Header().Set("Retry-After", "1")
		http.Error(rw, "The gateway is starting.", http.StatusServiceUnavailable)
		return
	}
	c.centerRequests.active.Add(1)
	defer c.centerRequests.active.Add(-1)
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(c.centerRequests.current(), cancel)()
	(*h).ServeHTTP(rw, r.WithContext(ctx))
}

// HasCenterRequests reports whether any [CommandCenter] is serving a request.
func (m *Server) HasCenterRequests() bool { return m.centerRequests.active.Load() > 0 }

// CancelCenterRequests cancels all requests to the admin web UI on client ports, so that its event streams do not delay
// a binary upgrade. Later requests are canceled too, until [Server.AllowCenterRequests] is called.
func (m *Server) CancelCenterRequests() { m.centerRequests.end() }

// AllowCenterRequests lets every [CommandCenter] serve requests, as it must again after a failed upgrade.
func (m *Server) AllowCenterRequests() { m.centerRequests.begin(m.o.Tasks.Ctx) }

// centerRequests tracks the requests at every [CommandCenter], so that they can be canceled. An event stream may last
// for hours.
type centerRequests struct {
	active atomic.Int64 // active counts the requests that are being served.

	mu     sync.Mutex
	ctx    context.Context
	cancel context.CancelFunc
}

func (v *centerRequests) begin(until context.Context) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.ctx, v.cancel = context.WithCancel(until)
}

// current returns the context that the next call of end cancels.
func (v *centerRequests) current() context.Context {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.ctx
}

func (v *centerRequests) end() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.cancel()
}

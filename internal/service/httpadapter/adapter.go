// Package httpadapter runs an [http.Handler] for a connection that stays on its event loop.
//
// It is for responses that may block: files from the disk, the Command Center, a `proxy` that is reached by HTTP. The
// handler has a goroutine of its own, and the loop does all I/O. So admission, limits, counters, the access log, drains
// and reloads apply to these requests as to any other.
//
//	loop       Serve ──▶ Body ──────────────┐     ┌──▶ Stream, Write, End
//	                                        ▼     │ Post
//	goroutine            ServeHTTP ──▶ body.Read  responseWriter.Write
//
// A handler cannot hijack the connection, and sends neither trailers nor 1xx responses.
package httpadapter

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"net/url"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/pacing"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
)

// Options configure an [Adapter].
type Options struct {
	// MaxConcurrent limits the requests that the handler serves at once; further requests wait. 0 is no limit.
	MaxConcurrent int
	// HalfClose keeps a request's context alive when the client half-closes the connection. The handler can detect the
	// half-close with [HalfClosed].
	HalfClose bool
	// Forwards says that the handler passes requests on to a backend, and calls [BeginForwarding] before it does.
	Forwards bool
	// Header reports whether the handler needs the request header with that name. If nil, the handler gets all headers.
	Header func(name []byte) bool
	// Layout is the order and format of the response headers.
	Layout http1.Layout
	// NoClient says that the handler does not need the client's identity or addresses, which saves two system calls.
	NoClient bool
}

// An Adapter adapts an [http.Handler] to [loophttp.Handler].
type Adapter struct {
	handler http.Handler
	options Options
	slots   *pacing.Semaphore // enforces MaxConcurrent; nil without a limit
}

// New returns an Adapter that serves requests with h.
func New(h http.Handler, o Options) *Adapter {
	s := &Adapter{handler: h, options: o}
	if o.MaxConcurrent > 0 {
		s.slots = pacing.NewPatientSemaphore(o.MaxConcurrent)
	}
	return s
}

// Serve implements [loophttp.Handler].
func (s *Adapter) Serve(rc loophttp.RequestContext) loophttp.RequestHandler {
	return s.ServeWithLayout(rc, s.options.Layout)
}

// ServeWithLayout is like [Adapter.Serve], but overrides [Options.Layout] for this response.
func (s *Adapter) ServeWithLayout(rc loophttp.RequestContext, layout http1.Layout) loophttp.RequestHandler {
	c := newCall(s, rc)
	c.layout = layout
	if !s.options.NoClient {
		c.client = Client{rc.RemoteAddr(), rc.LocalAddr(), rc.Request().Principal, rc.Request().Accept, rc.Request().Secure}
	}
	go c.run(s.requestOf(c, rc))
	return c
}

// requestOf copies rc into an [http.Request] that the handler's goroutine can own.
func (s *Adapter) requestOf(c *call, rc loophttp.RequestContext) *http.Request {
	req := rc.Request()
	head := req.Head
	r := &http.Request{
		Method: string(req.Method), URL: urlOf(req.Path, req.Query), Host: string(head.Authority), Header: make(http.Header),
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: head.Minor, RemoteAddr: c.client.Addr.String(), Body: http.NoBody,
	}
	r.RequestURI = r.URL.RequestURI()
	for _, f := range head.Headers() {
		switch {
		case http1.EqualFold(f.Name, "Host"):
			r.Host = string(f.Value)
		case s.options.Header == nil || s.options.Header(f.Name):
			r.Header.Add(string(f.Name), string(f.Value))
		}
	}
	if head.HasBody() {
		c.body = newBody(c, head)
		r.Body, r.ContentLength = c.body, head.ContentLength
	}
	ctx := context.WithValue(context.Background(), callKey{}, c)
	ctx = context.WithValue(ctx, http.LocalAddrContextKey, net.TCPAddrFromAddrPort(c.client.Local))
	ctx, c.cancel = context.WithCancel(ctx)
	return r.WithContext(ctx)
}

// urlOf returns a URL whose RawPath is the path as it was sent, even if net/url would escape it in another way.
func urlOf(path, query []byte) *url.URL {
	u := &url.URL{RawPath: string(path), RawQuery: string(query)}
	u.Path, _ = url.PathUnescape(u.RawPath) // the parser has checked the escapes
	return u
}

type callKey struct{}

// A Client is the sender of a request.
type Client struct {
	Addr   netip.AddrPort // the original client's address, even behind a trusted proxy or another member
	Local  netip.AddrPort // the address that the client connected to
	User   string         // the authenticated user, or ""
	Accept string         // the path of the accept URI that matched the request
	Secure bool           // the client uses TLS, to the gateway or to a trusted proxy
}

func callOf(ctx context.Context) (*call, bool) {
	c, ok := ctx.Value(callKey{}).(*call)
	return c, ok
}

// LogBackend adds u to the access log entry of the request that ctx belongs to, and to its record as a closed session.
func LogBackend(ctx context.Context, u session.BackendUse) {
	if c, ok := callOf(ctx); ok {
		c.loop.Post(func() {
			if rc := c.req; rc != nil {
				c.backend.Add(u)
				rc.Worker().LogBackend(rc, u)
			}
		})
	}
}

// ClientOf returns the client of the request that ctx belongs to, or false if ctx is not a request's context.
func ClientOf(ctx context.Context) (Client, bool) {
	c, ok := callOf(ctx)
	if !ok {
		return Client{}, false
	}
	return c.client, true
}

// HalfClosed returns a channel that is closed when the client half-closes its connection after sending the request that
// ctx belongs to. It returns nil if ctx is not a request's context.
func HalfClosed(ctx context.Context) <-chan struct{} {
	if c, ok := callOf(ctx); ok {
		return c.halfClosed
	}
	return nil
}

// BeginForwarding records that the request that ctx belongs to has been assigned a backend. Until then the server may
// still refuse the request and cancel ctx.
func BeginForwarding(ctx context.Context) {
	if c, ok := callOf(ctx); ok {
		c.forwarding.Store(true)
	}
}

// BackendFailed records err, for logs and metrics, as the reason why the handler is about to abort the response to the
// request that ctx belongs to. It must be called on the handler's goroutine.
func BackendFailed(ctx context.Context, err error) {
	if c, ok := callOf(ctx); ok {
		c.backendErr = err
	}
}

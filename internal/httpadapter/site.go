// Package httpadapter runs an [http.Handler] for a connection that stays on its event loop.
//
// It is for responses that may block: files from the disk, the Command Center, a `proxy` that is reached by HTTP. The
// handler has a goroutine of its own, and the loop does all I/O. So admission, limits, counters, the access log, drains
// and reloads apply to these requests as to any other.
//
//	loop       Visit ──▶ Content ───────────┐     ┌──▶ Stream, Write, End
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
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/httpsite"
	"github.com/kzfast/kzfast/internal/util/overload"
)

// Options of a [Site].
type Options struct {
	// MaxConcurrent is how many requests the handler gets at a time; the others wait. 0 is no limit.
	MaxConcurrent int
	// HalfClose keeps the context of a request alive when its client half-closes the connection. The handler learns of
	// that from [HalfClosed].
	HalfClose bool
	// Forwards says that the handler passes requests on to a backend, and calls [BeginForwarding] before it does.
	Forwards bool
	// Header reports whether the handler needs a request header. nil gives it all.
	Header func(name []byte) bool
	// Layout is that of the response heads.
	Layout http1.Layout
	// NoClient says that the handler does not care who its client is, which saves two system calls.
	NoClient bool
}

// A Site is the [httpsite.Site] of a handler.
type Site struct {
	handler http.Handler
	options Options
	slots   *overload.Semaphore // one for each request that the handler has; nil without a limit
}

// New returns the site of h.
func New(h http.Handler, o Options) *Site {
	s := &Site{handler: h, options: o}
	if o.MaxConcurrent > 0 {
		s.slots = overload.NewPatientSemaphore(o.MaxConcurrent)
	}
	return s
}

// Visit implements [httpsite.Site].
func (s *Site) Visit(v httpsite.Visit) httpsite.Visitor {
	return s.VisitWithLayout(v, s.options.Layout)
}

// VisitWithLayout is Visit for a response whose layout is not that of the options.
func (s *Site) VisitWithLayout(v httpsite.Visit, layout http1.Layout) httpsite.Visitor {
	c := newCall(s, v)
	c.layout = layout
	if !s.options.NoClient {
		c.client = Client{v.RemoteAddr(), v.LocalAddr(), v.Request().Principal, v.Request().Accept, v.Request().Secure}
	}
	go c.run(s.requestOf(c, v))
	return c
}

// requestOf copies the request of v for the goroutine.
func (s *Site) requestOf(c *call, v httpsite.Visit) *http.Request {
	req := v.Request()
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
	Addr   netip.AddrPort // also behind a trusted proxy or another member
	Local  netip.AddrPort // where it has connected
	User   string         // "" if nobody has logged in
	Accept string         // the path of the accept URI that it has come to
	Secure bool           // it uses TLS, with the gateway or with a trusted proxy
}

func callOf(ctx context.Context) (*call, bool) {
	c, ok := ctx.Value(callKey{}).(*call)
	return c, ok
}

// LogBackend adds u to the access log's line for the request to which ctx belongs.
func LogBackend(ctx context.Context, u session.BackendUse) {
	if c, ok := callOf(ctx); ok {
		c.loop.Post(func() {
			if v := c.visit; v != nil {
				v.Worker().LogBackend(v, u)
			}
		})
	}
}

// ClientOf returns the client of the request to which ctx belongs, and false if it belongs to none.
func ClientOf(ctx context.Context) (Client, bool) {
	c, ok := callOf(ctx)
	if !ok {
		return Client{}, false
	}
	return c.client, true
}

// HalfClosed returns a channel that is closed when the client of the request to which ctx belongs half-closes its
// connection behind that request. It is nil if ctx belongs to none.
func HalfClosed(ctx context.Context) <-chan struct{} {
	if c, ok := callOf(ctx); ok {
		return c.halfClosed
	}
	return nil
}

// BeginForwarding says that the request to which ctx belongs has got a backend. Until then the server may refuse it after
// all, and end ctx.
func BeginForwarding(ctx context.Context) {
	if c, ok := callOf(ctx); ok {
		c.forwarding.Store(true)
	}
}

// BackendFailed tells operators why the handler of the request with ctx aborts its response next. It must be called on the
// handler's goroutine.
func BackendFailed(ctx context.Context, err error) {
	if c, ok := callOf(ctx); ok {
		c.backendErr = err
	}
}

package httpproxy

import (
	"net/netip"
	"net/url"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/upstream"
)

// A Target configures one backend.
type Target struct {
	// Connect is the backend's URL. Its scheme is http or https, or grpc or grpcs for HTTP/2.
	Connect *url.URL
	// Addrs returns the current addresses of the backend. It is called on event loops and must not
	// block; nil means that the name is not known (yet).
	Addrs func() []netip.AddrPort
	Path  session.Path
	// Reversed is set if the backend is reached through a reverse tunnel, which passes on the client's address.
	Reversed bool
	// OwnHost exempts the backend from Options.PublicHost.
	OwnHost bool
	Probe   upstream.ProbeFunc
}

// A backend is a configured [Target] with its response rewriter and its entry in the upstream pool.
type backend struct {
	Target
	rewriter
	upstream  *upstream.Backend
	authority []byte // authority caches Connect.Host, which would otherwise be copied for each request.
}

func newBackend(o *Options, t Target, b *upstream.Backend) *backend {
	return &backend{t, newRewriter(o, t.Connect), b, []byte(t.Connect.Host)}
}

// addBackends creates the backends of o, and opens their pool.
func (h *Handler) addBackends(o *Options) {
	var list []*upstream.Backend
	for _, t := range o.Targets {
		list = append(list, &upstream.Backend{URI: t.Connect.String(), Addrs: t.Addrs, Probe: t.Probe, HTTP: true})
	}
	o.Upstream.Owner = h
	h.upstreams = upstream.Open(list, o.Upstream, o.Logger)
	for i, b := range h.upstreams.Backends() {
		h.backends = append(h.backends, *newBackend(o, o.Targets[i], b))
	}
}

// Pool returns the pool of the backends. Safe for any goroutine.
func (h *Handler) Pool() *upstream.Pool { return h.upstreams.Pool }

// newLease returns a lease for the request. No backend has been selected for it yet.
func (s *acceptHandler) newLease(v loophttp.Requester, isSubrequest bool) upstream.Lease {
	var r upstream.Request
	if o := &s.h.o.Upstream; o.Policy == upstream.Hash || o.Cookie != nil {
		r = s.h.upstreams.RequestOf(v.RemoteAddr().Addr(), v.Request())
	}
	l := s.h.upstreams.NewLease(r)
	if head := v.Request().Head; head.IsUpgrade() && !head.HasBody() {
		l.Admission().ExpectHandshake(v.RemoteAddr().Addr())
	} else if isSubrequest {
		l.Admission().ExpectSubrequest(v.RemoteAddr().Addr())
	}
	return l
}

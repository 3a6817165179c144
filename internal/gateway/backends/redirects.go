package backends

import (
	"context"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
	"github.com/kzfast/kzfast/internal/util/failover"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// withoutTransports returns a copy of c for dialing the target of a redirect. It drops the transport options, which
// would lead to the configured backend.
func withoutTransports(c *conf.Service) *conf.Service {
	own := *c
	own.ConnectOptions.Transports = nil
	return &own
}

// responderFirst returns the addresses of a redirect's target, beginning with the server that has sent the redirect if
// it is among them. The other replicas of its name may be drained, and do not have the client's session. responder is
// zero for a redirect to the request's own URL, which can only mean another server.
func responderFirst(addrs []netip.AddrPort, responder netip.AddrPort) []netip.AddrPort {
	i := slices.Index(addrs, responder)
	if i <= 0 {
		return addrs
	}
	return slices.Concat(addrs[i:], addrs[:i])
}

// RedirectDialer returns a blocking function that dials the host to which an HTTP backend of c has redirected.
func (d *Dialer) RedirectDialer(c *conf.Service) func(context.Context, string, bool) (net.Conn, error) {
	return func(ctx context.Context, address string, secure bool) (net.Conn, error) {
		u, err := conf.ParseURI(session.Proto(secure) + "://" + address + "/")
		if err != nil {
			return nil, err
		}
		path, err := d.path(withoutTransports(c), u, false)
		if err != nil {
			return nil, err
		}
		each := &failover.Dialer{Timeout: session.DialTimeout, Resolver: d.Names}
		each.Connect = func(ctx context.Context, addr netip.AddrPort) (net.Conn, error) {
			return d.DialContext(ctx, session.DialInfo{Addr: addr, Path: path})
		}
		return each.DialContext(ctx, "tcp", address)
	}
}

// redirected resolves the redirect of a WebSocket backend, and returns the address and options for the next dial. The
// options are nil if location is not a WebSocket URI or cannot be resolved. It may block.
func (d *Dialer) redirected(from conf.URI, responder netip.AddrPort, location string, c *conf.Service, redirects int) (to session.DialInfo, _ *session.Dialing) {
	base, err := from.URL()
	if err != nil {
		return to, nil
	}
	next, err := base.Parse(location)
	if err != nil {
		return to, nil
	}
	next.Fragment = ""
	if scheme, ok := strings.CutPrefix(next.Scheme, "http"); ok {
		next.Scheme = "ws" + scheme
	}
	u, err := conf.ParseURI(next.String())
	if err != nil {
		return to, nil
	}
	away := u.Authority() != from.Authority()
	if away {
		c = withoutTransports(c)
	} else {
		u.Socket = from.Socket
	}
	u.Emulated = from.Emulated
	if u == from {
		responder = netip.AddrPort{}
	}
	path, err := d.path(c, u, !away)
	if addrs := d.resolve(c, u); err == nil && len(addrs) > 0 {
		how := d.dialing(u, c, redirects)
		if leaves := u.Host != from.Host || from.Secure() && !u.Secure(); how != nil && leaves && c.ConnectOptions.ClientRequest {
			how.Withholds = mayBeCredential
		}
		return session.DialInfo{Addr: responderFirst(addrs, responder)[0], Path: path}, how
	}
	return to, nil
}

// mayBeCredential reports whether a header of a forwarded handshake may carry a secret or an identity. An application
// can use any name for those, so only the gateway's own protocol and its description of the client are known not to.
func mayBeCredential(name []byte) bool {
	return !http1.HasPrefix(name, "Kz-") &&
		!http1.IsOneOf(name, "User-Agent", headers.ForwardedFor, headers.ForwardedHost, headers.ForwardedProto, headers.RealIP)
}

// socketsAt returns the Unix sockets of the backends of c that have the scheme, the host and the port of u. A relative
// redirect of such a backend must not lead to a TCP port of localhost.
func socketsAt(c *conf.Service, u conf.URI) (addrs []netip.AddrPort) {
	for _, connect := range c.Connects {
		if path := c.SocketOf(connect); path != "" && connect.Scheme == u.Scheme && connect.Authority() == u.Authority() {
			addrs = append(addrs, unixsock.Addr(path))
		}
	}
	return addrs
}

// RedirectResolver returns the function with which an http.proxy resolves the target of a backend's redirect. The
// lookup runs in a goroutine, and the result is posted to the worker's loop.
func (d *Dialer) RedirectResolver(c *conf.Service) func(*session.Worker, netip.AddrPort, *url.URL, func([]netip.AddrPort, session.Path, error)) {
	return func(w *session.Worker, responder netip.AddrPort, to *url.URL, then func([]netip.AddrPort, session.Path, error)) {
		at := to.String()
		d.Tasks.Go(func() {
			var addrs []netip.AddrPort
			var path *dialer.Path
			u, err := conf.ParseURI(at)
			if sockets := socketsAt(c, u); len(sockets) > 0 {
				addrs = sockets
				path, err = d.Path(c, u)
			} else if own := withoutTransports(c); err == nil {
				path, err = d.path(own, u, false)
				addrs = d.resolve(own, u)
			}
			w.Loop.Post(func() { then(responderFirst(addrs, responder), path, err) })
		})
	}
}

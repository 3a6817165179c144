package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/login"
	"github.com/kzfast/kzfast/internal/gateway/registry"
	"github.com/kzfast/kzfast/internal/gateway/reload"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/service/directory"
	"github.com/kzfast/kzfast/internal/service/httpproxy"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/missing"
)

func makeHTTPProxy(g *Gateway, s *service) error {
	c, p := s.conf, s.conf.HTTPProxy
	o := httpproxy.Options{
		Upstream: upstreamOptions(s, g), Loops: g.loops(), Workers: func() []*session.Worker { return g.traffic.Sessions },
		PublicHost: c.ConnectOptions.PublicHost, NoVia: !c.ConnectOptions.Via,
		Forwarded: p.UseForwarded, DescribesWebSockets: p.DescribesWebSockets, Hosts: accept.HostsOf(c), BehindProxies: len(c.AcceptOptions.TrustedProxies) > 0,
		OmitsForwarded: p.OmitsForwarded,
		KeepLocation:   !p.RewriteLocation, LocationMappings: mappings(p.Locations), LocationPaths: p.LocationPaths,
		RewriteCookieDomain: p.RewriteCookieDomain, CookieDomainMappings: mappings(p.CookieDomains),
		RewriteCookiePath: p.RewriteCookiePath, CookiePathMappings: mappings(p.CookiePaths),
		Request: requestEdit(&p.Headers), Response: responseEdit(g.cfg, c), TokenMarker: tokenMarker(c),
		Relayed: front.RelayedClient, Hidden: hiddenCookies(c), Reserved: slices.Concat(c.ForwardAuth.Headers, g.services.accepts.ForeignIdentity(c)),
		CompatErrors: p.CompatErrors, ConnectTimeout: p.ConnectTimeout, ResponseTimeout: p.ResponseTimeout,
		Redirects: c.ConnectOptions.MaximumRedirects, ResolveRedirect: g.dial.RedirectResolver(c), Identity: c.ForwardAuth.Headers,
		NoKeepAlive: !c.ConnectOptions.Keepalive, KeepAliveTimeout: c.ConnectOptions.KeepaliveTimeout, MaxAge: g.cfg.Gateway.BackendMaxAge,
		Resources: func() httpproxy.Resources { return g.process.Engine },
		Logger:    g.log.With("service", c.Name),
		Failures:  &s.failures,
		Outcomes:  s.outcomes(),
	}
	if name := g.cfg.Gateway.RequestIDHeader; name != "" {
		o.Reserved = append(slices.Clip(o.Reserved), name)
	}
	o.PingInterval, o.PingTimeout = p.PingInterval, p.PingTimeout
	o.BufferBytes, o.BufferTotal, o.BufferUsage = p.RequestBuffer, g.cfg.Gateway.RequestBufferTotal, registry.Lookup[httpproxy.BufferUsage](g.scope, nil)
	o.Upstream.ViewState = registry.Lookup[upstream.ViewState](g.scope, s.serviceState)
	o.KeepAliveConnections = c.ConnectOptions.KeepaliveConnections
	if !g.cfg.Own {
		o.Name = "kaazing"
	}
	for i, u := range c.Connects {
		t, err := httpProxyTarget(g, c, i)
		if err != nil {
			return err
		}
		if o.Targets = append(o.Targets, t); c.Carrier(u).TLS {
			o.Trust = func() any { return g.stores.Roots() }
		}
	}
	if o.Trust == nil && o.Redirects > 0 { // A redirect may lead to an https URL.
		if err := g.stores.OpenTrust(); err != nil {
			o.Logger.Warn("truststore not read: redirects lead to servers of public authorities only", "err", err)
		}
	}
	h := httpproxy.New(o)
	s.run = h
	s.newHandler = func(a *conf.Accept) (loophttp.Handler, error) {
		u, _ := url.Parse(a.URI.String()) // Package conf has validated the URI.
		return h.At(u, g.services.accepts.Neighbors(a)), nil
	}
	return nil
}

// An authServerKey identifies the proxy to an authentication server. Services with equal keys share its connections and
// pacing.
type authServerKey struct {
	url     conf.URI
	timeout time.Duration
}

// buildForwardAuth sets up forward authentication for s, if it has kz:forward.auth. The first service that uses an
// authentication server starts and stops the proxy to it.
func (g builder) buildForwardAuth(s *service) error {
	f := &s.conf.ForwardAuth
	if !f.IsOn() {
		return nil
	}
	c := f.AsService()
	key := authServerKey{c.Connects[0], f.Timeout}
	u, err := key.url.URL()
	if err != nil {
		return fmt.Errorf("kz:forward.auth: %w", err)
	}
	if g.services.authServers[key] == nil {
		proxy := &service{conf: c, serviceState: registry.Lookup[serviceState](g.scope, key)}
		if err := makeHTTPProxy(g.Gateway, proxy); err != nil {
			return fmt.Errorf("kz:forward.auth: %w", err)
		}
		h := proxy.run.(*httpproxy.Handler)
		h.At(u, nil)
		s.authProxy, g.services.authServers[key] = h, h
		if err := g.watchAuthServer(s.conf, c, h.Pool().Backends()[0]); err != nil {
			return fmt.Errorf("kz:forward.auth: %w", err)
		}
	}
	target := f.Server.Path
	if f.Server.Query != "" {
		target += "?" + f.Server.Query
	}
	s.forwardAuth = &front.ForwardAuth{
		ID: reload.Digest(f.Server.String(), f.Headers, f.Users), Send: g.services.authServers[key].Subrequest, Target: []byte(target), Headers: f.Headers, Users: f.Users,
		Identity: slices.Concat(f.Headers, f.Users),
		Timeout:  2*f.Timeout + time.Second, // This is a backstop: the proxy times the connect and the response head, and logs the failure.
	}
	return nil
}

// watchAuthServer adds a 'kzfast doctor' check of the authentication server b. user is the service that relies on the
// server, and proxy is the internal service that connects to it. The pool's health check accepts any response, so a
// second request, which does not affect routing, checks the status.
func (g builder) watchAuthServer(user, proxy *conf.Service, b *upstream.Backend) error {
	u, probe := proxy.Connects[0], b.Probe
	path, err := g.dial.Path(proxy, u)
	if err != nil {
		return err
	}
	b.Probe = func(ctx context.Context, addr netip.AddrPort) error {
		return outage.WithoutPinningAdvice(probe(ctx, addr))
	}
	g.logins.Watch(login.Server{URL: u.String(), Of: "service " + user.Name, At: user.Pos, Probe: func(ctx context.Context) (failure error) {
		if err := b.Recheck(ctx); err != nil {
			return err
		}
		for _, addr := range b.Addrs() {
			status, err := g.dial.Status(ctx, proxy, u, session.DialInfo{Addr: addr, Path: path, IsProbe: true})
			if err != nil { // Recheck has already decided whether the server is reachable.
				continue
			}
			if failure = auth.CheckProbeStatus(status); failure == nil {
				return nil
			}
		}
		return cmp.Or(failure, ctx.Err())
	}})
	return nil
}

// httpProxyTarget returns the http.proxy backend for the connect of c with that index.
func httpProxyTarget(g *Gateway, c *conf.Service, index int) (t httpproxy.Target, err error) {
	u := c.Connects[index]
	if t.Connect, err = u.URL(); err != nil {
		return t, err
	}
	if !c.Carrier(u).TLS {
		t.Connect.Scheme = strings.TrimSuffix(u.Scheme, "s") // The result is http or grpc.
	}
	if u.Socket != "" { // Requests use the URL's host and path, but the pool identifies the backend by the URL's text.
		t.Connect.Opaque = strings.TrimPrefix(u.String(), u.Scheme+":")
	}
	t.OwnHost = !c.SendsPublicHost(u)
	path, err := backendPath(g, c, index)
	t.Addrs, t.Path, t.Probe, t.Reversed = g.dial.Addrs(c, u), path, makeProbe(g, c, u, path), c.Carrier(u).Reversed
	return t, err
}

func mappings(list []conf.Mapping) []httpproxy.Mapping {
	var out []httpproxy.Mapping
	for _, m := range list {
		out = append(out, httpproxy.Mapping{From: m.From, To: m.To})
	}
	return out
}

// makeDirectory builds a directory service, with one handler for each accept path. A missing base directory does not
// prevent the start: it is logged once, and every request gets 404.
func makeDirectory(g *Gateway, s *service) error {
	p := s.conf.Directory
	if g.services.hasCenter(s.conf) {
		g.services.makeCenter(s)
		return nil
	}
	o := directory.Options{
		Dir: p.Directory, Welcome: p.WelcomeFile, Fallback: p.Fallback, ErrorPages: p.ErrorPages, RevalidateHTML: p.RevalidateHTML,
		Indexes: p.Indexes, FollowLinks: p.FollowLinks, DotFiles: p.ServeDotfiles, Ranges: p.Range,
		Dates: registry.Lookup[directory.Dates](g.scope, nil), Verifier: registry.Lookup[directory.Verifier](g.scope, nil),
		MIME: s.conf.MIME, DropQuery: !s.conf.AcceptOptions.KeepQuery, Precompressed: s.conf.AcceptOptions.HTTPCompression,
		Logger: g.log.With("service", s.conf.Name), Unchecked: g.cfg.Inherited(), Secrets: builder{g}.secrets(),
	}
	for _, l := range p.Locations {
		at := directory.Location{Patterns: l.Patterns}
		for _, d := range l.CacheControl {
			at.CacheControl = append(at.CacheControl, directory.Directive(d))
		}
		o.Locations = append(o.Locations, at)
	}
	check := func() error {
		err := directory.Check(p.Directory)
		if errors.Is(err, fs.ErrNotExist) {
			g.log.Warn("directory missing", "service", s.conf.Name, "directory", p.Directory)
			return nil
		}
		return err
	}
	_ = builder{g}.require(directoryResource(p.Directory, check)) // directory.New reports the same error.
	if g.services.files == nil {
		g.services.files = directory.NewMemory(fileCacheBytes)
	}
	o.Memory = g.services.files
	if accept.RateLimit(s.conf.AcceptOptions.MaximumOutboundRate) > 0 {
		o.Layout = http1.LayoutCloseLast
	}
	byPath := make(map[string]*directory.Handler) // Accept URIs that differ only in scheme or host share a handler.
	s.newHandler = func(a *conf.Accept) (loophttp.Handler, error) {
		o := o
		o.Prefix = a.URI.Path
		if h := byPath[o.Prefix]; h != nil {
			return h, nil
		}
		h, err := directory.New(o)
		if h == nil { // A handler comes with an error if the directory is only missing.
			return nil, err
		}
		byPath[o.Prefix] = h
		return h, nil
	}
	return nil
}

// secrets returns the set of files, such as private keys, that directory services must never serve.
func (g builder) secrets() *directory.Secrets {
	if g.services.secrets != nil {
		return g.services.secrets
	}
	// Pass on the running configuration's secrets. At startup, that is g itself, which has none yet.
	secrets := directory.NewSecrets(check.SecretFilesOf(g.cfg), g.current.Load().services.secrets)
	g.services.secrets = secrets
	// Scan the secret files now, because requests for files wait until the first scan has finished.
	_ = g.require(missing.Resource{
		Name: "the files with the gateway's secrets", Remedy: "make their file system respond; requests for files may wait meanwhile",
		Open: func() error { secrets.Scan(); return nil },
	})
	return secrets
}

// directoryResource describes a served directory as a resource that the gateway needs. Requests open the directory
// themselves, so check only has to verify that it is readable.
func directoryResource(dir string, check func() error) missing.Resource {
	return missing.Resource{Name: "the directory " + dir, Critical: true, Remedy: "make it a directory that the gateway can read", Open: check}
}

// fileCacheBytes is the size of the file cache in bytes, unless the memory limit requires a smaller one.
const fileCacheBytes = 64 << 20

// buildBridge returns the route that serves KAAZING's bridge pages at `/?.kr=NAME` on every host (protocol.md §1.9). It
// returns nil unless kz:bridge.directory names the directory with the pages, which 'kzfast init' creates.
func (g builder) buildBridge() (*front.Route, error) {
	dir := g.cfg.Gateway.BridgeDirectory
	if dir == "" {
		return nil, nil
	}
	if err := g.require(directoryResource(dir, func() error { return directory.Check(dir) })); err != nil {
		return nil, fmt.Errorf("kz:bridge.directory: %w", err)
	}
	h, err := directory.New(directory.Options{Dir: dir, Unchecked: true, Secrets: g.secrets(), MIME: map[string]string{"html": "text/html"}})
	if err != nil {
		return nil, fmt.Errorf("kz:bridge.directory: %w", err)
	}
	r := &front.Route{Route: session.Route{Name: "bridge", Path: "/"}, Handler: h.BridgePages(), Origins: &origin.Policy{Open: true}}
	g.traffic.ServiceOf[&r.Route] = nil
	return r, nil
}

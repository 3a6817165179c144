package backends

import (
	"crypto/tls"
	"net"
	"net/netip"
	"strconv"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
)

// A Rendezvous dials the outer gateways at a rendezvous URI, for an inner gateway. It may be used only on one event
// loop.
type Rendezvous struct {
	d      *Dialer
	proxy  *forwardProxy          // proxy is nil for a direct connection.
	config *tls.Config            // config is nil without TLS.
	tls    map[string]*dialer.TLS // tls caches the TLS settings by host.
}

// Rendezvous returns the dialer for the rendezvous URI m. It must be called before any dial, because WebSockets to the
// same host and port use its forward proxy too.
func (d *Dialer) Rendezvous(m *conf.Meeting) (r *Rendezvous, err error) {
	r = &Rendezvous{d: d, tls: make(map[string]*dialer.TLS)}
	if r.proxy, err = proxyTo(m); err != nil {
		return nil, err
	}
	if r.proxy != nil {
		if d.proxies == nil {
			d.proxies = make(map[string]*forwardProxy)
		}
		d.proxies[m.Place.Authority()] = r.proxy
	}
	if m.Place.Secure() {
		r.config, err = d.configOf(m.Names[0].Services[0], m.TLS)
	}
	return r, err
}

// proxyFor returns the forward proxy for a connect URI of a service, or nil.
func (d *Dialer) proxyFor(c *conf.Service, u conf.URI) *forwardProxy {
	if u.Scheme != "ws" && u.Scheme != "wss" || c.Carrier(u).Option != "" || c.ConnectOptions.ProxyProtocol {
		return nil
	}
	return d.proxies[u.Authority()]
}

// Addrs returns the addresses to dial for a host and port, which are the forward proxy's if there is one. pending is
// set while the name is being resolved.
func (m *Rendezvous) Addrs(address string) (at []netip.AddrPort, pending bool) {
	if m.proxy != nil {
		address = m.proxy.at.Authority()
	}
	host, text, _ := net.SplitHostPort(address)
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return nil, false
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.AddrPort{netip.AddrPortFrom(ip, uint16(port))}, false
	}
	ips, settled := m.d.Names.Cached(host)
	return conf.WithPort(ips, int(port)), !settled
}

// maxTLSHosts limits the cache of TLS settings, because outer gateways choose the host names.
const maxTLSHosts = 1024

// Dial connects to at, one of the resolved addresses of address. With TLS, the server's certificate must be valid for
// host.
func (m *Rendezvous) Dial(l *engine.Loop, host, address string, at netip.AddrPort, open func(session.Transport) session.Handler) {
	over := m.tls[host]
	if over == nil && m.config != nil {
		name, _, _ := net.SplitHostPort(host)
		if over = dialer.NewTLS(withServerName(m.config, name), m.d.Stores.Roots, nil); len(m.tls) < maxTLSHosts {
			m.tls[host] = over
		}
	}
	dialer.Dial(l, session.DialInfo{Addr: at, Path: &dialer.Path{Proxy: m.proxy.to(address), TLS: over, Wide: true}}, open)
}

package dial

import (
	"crypto/tls"
	"net"
	"net/netip"
	"strconv"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/dialer"
	"github.com/kzfast/kzfast/internal/session"
)

// A Meeting is the way from an inner gateway to the outer ones of a meeting place. Its methods are for one loop.
type Meeting struct {
	d      *Dialer
	proxy  *forwardProxy          // nil for none
	config *tls.Config            // nil: plain
	tls    map[string]*dialer.TLS // by host
}

// Meeting makes it, before anything is dialed: WebSockets to the same host and port take its proxy too.
func (d *Dialer) Meeting(m *conf.Meeting) (way *Meeting, err error) {
	way = &Meeting{d: d, tls: make(map[string]*dialer.TLS)}
	if way.proxy, err = proxyTo(m); err != nil {
		return nil, err
	}
	if way.proxy != nil {
		if d.proxies == nil {
			d.proxies = make(map[string]*forwardProxy)
		}
		d.proxies[m.Place.Authority()] = way.proxy
	}
	if m.Place.Secure() {
		way.config, err = d.configOf(m.Names[0].Services[0], m.TLS)
	}
	return way, err
}

// proxyFor is that on the way to a connect URI of a service; nil for none.
func (d *Dialer) proxyFor(c *conf.Service, u conf.URI) *forwardProxy {
	if u.Scheme != "ws" && u.Scheme != "wss" || c.Carrier(u).Option != "" || c.ConnectOptions.ProxyProtocol {
		return nil
	}
	return d.proxies[u.Authority()]
}

// Doors gives what is dialed for a host and port. pending says that the name is still being looked up.
func (m *Meeting) Doors(address string) (at []netip.AddrPort, pending bool) {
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
	return withPort(ips, int(port)), !settled
}

// mostHosts bounds those whose TLS is remembered: outer gateways name them.
const mostHosts = 1024

// Dial connects to one of the doors of address, behind which TLS has to show a certificate for host.
func (m *Meeting) Dial(l *engine.Loop, host, address string, at netip.AddrPort, open func(session.Transport) session.Handler) {
	over := m.tls[host]
	if over == nil && m.config != nil {
		name, _, _ := net.SplitHostPort(host)
		if over = dialer.NewTLS(named(m.config, name), m.d.Stores.Roots, nil); len(m.tls) < mostHosts {
			m.tls[host] = over
		}
	}
	dialer.Dial(l, session.DialInfo{Addr: at, Path: &dialer.Path{Proxy: m.proxy.to(address), TLS: over, Wide: true}}, open)
}

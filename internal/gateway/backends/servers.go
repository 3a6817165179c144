package backends

import (
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/secrets"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// isView reports whether s is the WebSocket service of an http.proxy. Such a service has no backends of its own, and
// only displays those of the http.proxy.
func (s *Service) isView() bool { return s.Config.Site != nil }

// stats returns the statistics of b. For the WebSocket service of an http.proxy, they cover only that service's share.
func (b *BackEnd) stats() outage.Summary {
	if b.service.isView() {
		return b.ViewSummary()
	}
	return b.TotalSummary()
}

// ListedAs returns the URI under which the admin API lists b.
func (b *BackEnd) ListedAs() string { return b.stats().URI }

// isDirect reports whether the endpoints of b are real network addresses, rather than placeholders for an internal pipe
// or a reverse tunnel.
func (b *BackEnd) isDirect() bool { return !b.reversed && b.carrier.Scheme != "pipe" }

// Transport returns the address that is dialed for b, if a transport option replaces that of its URI, and otherwise "".
func (b *BackEnd) Transport() string {
	if address := api.AddressOf(b.carrier.String()); b.isDirect() && address != api.AddressOf(b.uri.String()) {
		return address
	}
	return ""
}

// AddressURI returns the URI under which operators see one address of b. It returns "" unless b is a host name that
// could resolve to addr, or the Unix socket addr.
func (b *BackEnd) AddressURI(addr netip.AddrPort) string { return b.addressURI(b.uri, addr) }

// UsedBy returns what ListedAs and AddressURI are for c, a service that uses the pool of b.
func (b *BackEnd) UsedBy(c *conf.Service) (listedAs string, addressURI func(netip.AddrPort) string) {
	u := c.Connects[b.Index]
	return secrets.Hide(u.String()), func(addr netip.AddrPort) string { return b.addressURI(u, addr) }
}

// addressURI is AddressURI with the scheme and the path of u.
func (b *BackEnd) addressURI(u conf.URI, addr netip.AddrPort) string {
	if b.carrier.Socket != "" && unixsock.Path(addr) == b.carrier.Socket {
		return unixsock.Format(addr)
	}
	if b.carrier.Socket != "" || int(addr.Port()) != b.carrier.Port || !b.isDirect() {
		return ""
	}
	if _, err := netip.ParseAddr(b.carrier.Host); err == nil {
		return ""
	}
	u.Host, u.Iface, u.Port = addr.Addr().String(), "", int(addr.Port())
	return secrets.Hide(u.String())
}

// A server is the unit whose health operators see: one of the addresses to which a backend's name resolves, or the
// whole backend if it has no replicas.
type server struct {
	*BackEnd
	name    string
	health  upstream.Health
	counted outage.Summary
	avoided string // why new clients avoid it, or ""

	drained, untested, inRotation bool
	unchecked                     bool // nothing shows that it works now
	warming                       bool // it is in a slow start
}

// whole returns the state of b as a single server, without distinguishing its addresses.
func (b *BackEnd) whole() server {
	current, _ := b.Addresses()
	takesClients := len(current) == 0 || slices.ContainsFunc(current, func(e *upstream.Endpoint) bool { return !e.Drained() })
	return server{
		BackEnd: b, name: b.ListedAs(), health: b.Health(), counted: b.stats(), avoided: avoidance(current...),
		drained: b.Drained() || !takesClients, untested: b.Untested(), inRotation: b.InRotation(), unchecked: b.Unchecked(),
		warming: b.IsInSlowStart(netip.AddrPort{}),
	}
}

// replica returns the state of the server at e, one of the addresses of b.
func (b *BackEnd) replica(e *upstream.Endpoint) server {
	return server{
		BackEnd: b, name: b.AddressURI(e.Addr) + " of " + b.carrier.Host, health: e.Health(), counted: e.Summary(), avoided: avoidance(e),
		drained: e.Drained(), untested: e.Untested(), inRotation: e.InRotation(), unchecked: e.Unchecked(),
		warming: b.IsInSlowStart(e.Addr),
	}
}

// avoidance returns why new clients avoid the given addresses, or "" if one of them has its full share.
func avoidance(endpoints ...*upstream.Endpoint) (reason string) {
	if len(endpoints) > 0 && !slices.ContainsFunc(endpoints, (*upstream.Endpoint).InRotation) {
		return "it has failed a connection or is shutting down, and has yet to pass a probe"
	}
	for _, e := range endpoints {
		if e.InRotation() && !e.Drained() {
			if reason = e.Avoidance(); reason == "" {
				break
			}
		}
	}
	return reason
}

func (s *Service) servers() (list []server) {
	for _, b := range s.List {
		replicas := b.Replicas()
		if replicas == nil {
			list = append(list, b.whole())
		}
		for _, e := range replicas {
			list = append(list, b.replica(e))
		}
	}
	return list
}

// takesClients reports whether the server is neither drained nor confirmed to be down.
func (v server) takesClients() bool {
	return !v.drained && !v.lacksTunnel() && v.health.Condition != outage.Down
}

const uncheckedReason = "unchecked: no client or health check has tried it lately"

// state returns the state of the server for the API.
func (v server) state() (state, reason string) {
	switch h := v.health; {
	case v.drained:
		return "drained", "drained by an operator"
	case v.lacksTunnel():
		return "down", "it has no tunnel"
	case h.Condition != "" && h.Clients == upstream.Served && !v.service.Config.Upstream().RefuseUnhealthy:
		return string(h.Condition), h.Reason + ", but it still serves clients"
	case h.Condition != "" && h.Condition != outage.Down && v.avoided != "":
		return string(h.Condition), h.Reason + "; new clients avoid it"
	case h.Condition != "":
		return string(h.Condition), h.Reason
	case !v.counted.Up:
		return "down", v.counted.Error
	case v.avoided != "":
		return "avoided", v.avoided
	case v.untested:
		return "untested", "its first health check has not ended"
	case v.unchecked: // The state stays "active" for scripts, since the server is in rotation.
		return "active", uncheckedReason
	case v.warming:
		return "active", "slow start: its share of HTTP requests is still growing"
	}
	return "active", ""
}

package accept

import (
	"crypto/x509"
	"net/netip"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/gateway/login"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// proxies are the networks of the proxies in front of an accept. What they say about
// their clients is believed, and what anybody else says is not.
type proxies []netip.Prefix

func (n proxies) trust(a netip.Addr) bool {
	a = a.Unmap().WithZone("")
	return slices.ContainsFunc(n, func(p netip.Prefix) bool { return p.Contains(a) })
}

// A forwarded is a connection whose peer speaks for its clients.
type forwarded struct {
	accepted
	client netip.AddrPort
	chain  []*x509.Certificate // that the client has shown to a peer which says so, see [CertificateOn]
}

// RemoteAddr implements [session.Transport].
func (f forwarded) RemoteAddr() netip.AddrPort { return f.client }

// clientOf is [front.Port.Forwarded]. The request before may have been another client's.
func (p *port) clientOf(t session.Transport, r *http1.Request) session.Transport {
	if f, ok := t.(forwarded); ok {
		t = f.accepted
	}
	c, relayed, ok := p.vouchers.Relayed(r)
	if ok {
		return forwarded{t.(accepted), c.Addr, c.Chain}
	}
	peer := t.RemoteAddr()
	if !relayed && !p.proxies.trust(peer.Addr()) {
		return t
	}
	client, certain := p.proxies.client(peer, login.ValuesOf(r))
	if !certain && p.filtersAddresses { // as the proxy, a client could hide from the lists
		client = netip.AddrPortFrom(clientlimit.UnknownAddr, 0)
	}
	return forwarded{t.(accepted), client, nil}
}

// filtersAddresses reports whether any service allows or denies networks. A client may be relayed to it from any port.
func filtersAddresses(cfg *conf.Config) bool {
	return slices.ContainsFunc(cfg.Services, func(s *conf.Service) bool {
		return len(s.AcceptOptions.Clients.Allow)+len(s.AcceptOptions.Clients.Deny) > 0
	})
}

// client is whom a request from peer is for. A proxy may add to one of the two headers
// and pass on the other as its client wrote it: when they disagree, neither counts.
// Then, or if an entry cannot be read, the result is a proxy's address and not certain.
func (n proxies) client(peer netip.AddrPort, header func(name string) []string) (client netip.AddrPort, certain bool) {
	if !n.trust(peer.Addr()) {
		return peer, true
	}
	common, standard := header("X-Forwarded-For"), header("Forwarded")
	a, readA := n.follow(peer, common, parseNode)
	b, readB := n.follow(peer, standard, parseForwarded)
	switch {
	case standard == nil:
		return a, readA
	case common == nil:
		return b, readB
	case a.Addr() != b.Addr():
		return peer, false
	}
	return a, readA && readB
}

// follow goes back from proxy to proxy as long as they are ours. Each has added at the
// end of the list where its request came from. It stops at an entry that it cannot read.
func (n proxies) follow(from netip.AddrPort, lines []string, parse func(string) (netip.AddrPort, bool)) (to netip.AddrPort, read bool) {
	list := strings.Join(lines, ",")
	for list != "" && n.trust(from.Addr()) {
		var last string
		list, last = cutLast(list)
		before, ok := parse(last)
		if !ok {
			return from, false
		}
		from = before
	}
	return from, true
}

// cutLast cuts the last element off a list, at a comma outside quotes.
func cutLast(list string) (rest, last string) {
	quoted := false
	for i := len(list) - 1; i >= 0; i-- {
		switch {
		case list[i] == '"':
			quoted = !quoted
		case list[i] == ',' && !quoted:
			return list[:i], list[i+1:]
		}
	}
	return "", list
}

// parseForwarded reads the address in an element of Forwarded (RFC 7239 §4). Addresses
// need no escapes. An element with one may have been cut in the middle of a text that
// the client chose.
func parseForwarded(element string) (client netip.AddrPort, ok bool) {
	if strings.Contains(element, `\`) {
		return client, false
	}
	for rest := []byte(element); len(rest) > 0; {
		var name, value []byte
		name, value, rest = http1.NextParam(rest)
		if !http1.EqualFold(name, "for") {
			continue
		}
		if ok {
			return client, false
		}
		if client, ok = parseNode(string(value)); !ok {
			return client, false
		}
	}
	return client, ok
}

// parseNode reads an address with or without a port, which is 0 then (RFC 7239 §6).
func parseNode(s string) (netip.AddrPort, bool) {
	s = strings.Trim(s, " \t")
	node, err := netip.ParseAddrPort(s)
	if err != nil {
		var a netip.Addr
		a, err = netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(s, "["), "]"))
		node = netip.AddrPortFrom(a, 0)
	}
	return netip.AddrPortFrom(node.Addr().Unmap().WithZone(""), node.Port()), err == nil
}

package accept

import (
	"bytes"
	"crypto/x509"
	"net/netip"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/login"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
)

// proxies are the networks of the proxies in front of an accept. What they say about
// their clients is believed, and what anybody else says is not.
type proxies []netip.Prefix

func (n proxies) trust(a netip.Addr) bool {
	a = a.Unmap().WithZone("")
	return slices.ContainsFunc(n, func(p netip.Prefix) bool { return p.Contains(a) })
}

// A forwarded is a connection whose peer speaks for a client. Its fields are those of [transport.Peer].
type forwarded struct {
	accepted
	client  netip.AddrPort
	chain   []*x509.Certificate
	by      transport.Source
	trusted bool
}

// RemoteAddr implements [session.Transport].
func (f forwarded) RemoteAddr() netip.AddrPort { return f.client }

// Peer implements [session.Transport].
func (f forwarded) Peer() transport.Peer {
	p := transport.Peer{NamedBy: f.by, Addr: f.client, Via: f.accepted, Trusted: f.trusted, Chain: f.chain, TLSChain: f.accepted.Peer().TLSChain}
	switch f.by {
	case transport.Preamble: // TLS goes through the load balancer
		p.Chain = p.TLSChain
	case transport.HTTP2: // the TLS is beyond a socket pair
		p.TLSChain = p.Chain
	}
	return p
}

// clientOf is [front.Port.Forwarded]. The request before may have been another client's.
func (p *port) clientOf(t session.Transport, r *http1.Request) session.Transport {
	t, _ = transport.SenderOf(t)
	c, relayed, ok := p.vouchers.Relayed(r)
	if ok {
		return forwarded{accepted: t.(accepted), client: c.Addr, chain: c.Chain, by: transport.Member, trusted: true}
	}
	peer := t.RemoteAddr()
	trusted := p.proxies.trust(peer.Addr())
	if !relayed && !trusted {
		return t
	}
	client, certain := p.proxies.client(peer, login.ValuesOf(r))
	hasStaleVoucher := c.Addr.IsValid() && !trusted
	if hasStaleVoucher || !certain && p.filtersAddresses { // as the member or the proxy, a client could hide from the lists
		client = netip.AddrPortFrom(clientlimit.UnknownAddr, 0)
	}
	return forwarded{accepted: t.(accepted), client: client, by: transport.Header, trusted: trusted}
}

// filtersAddresses reports whether any service allows or denies networks. A client may be relayed to it from any port.
func filtersAddresses(cfg *conf.Config) bool {
	return slices.ContainsFunc(cfg.Services, func(s *conf.Service) bool {
		return len(s.AcceptOptions.Clients.Allow)+len(s.AcceptOptions.Clients.Deny) > 0
	})
}

// A finding is what one entry of a proxy, or a whole header, says about the client.
type finding uint8

const (
	named      finding = iota // it has the client's address
	omitted                   // it does not speak of the client: RFC 7239 §4 makes every parameter optional
	withheld                  // it has "unknown" or an obfuscated identifier in place of an address (RFC 7239 §6.2, §6.3)
	unreadable                // it breaks the grammar
)

// client is whom a request from peer is for. A proxy may add to one of the two headers
// and pass on the other as its client wrote it: when they disagree, neither counts.
// Then, or if neither has a readable address for the client, the result is a proxy's address and not certain.
func (n proxies) client(peer netip.AddrPort, header func(name string) []string) (client netip.AddrPort, certain bool) {
	if !n.trust(peer.Addr()) {
		return peer, true
	}
	common, standard := header(headers.ForwardedFor), header(headers.Forwarded)
	if strings.Trim(strings.Join(common, ""), emptyElements) == "" {
		common = common[:0]
	}
	a, _, inCommon := n.follow(peer, common, readCommon)
	b, _, inStandard := n.follow(peer, standard, readStandard)
	switch {
	case strings.Join(standard, "") == "", common != nil && (inStandard == omitted || inStandard == withheld):
		return a, inCommon == named
	case common == nil:
		return b, inStandard == named || inStandard == omitted && b == peer // as without any header
	case a.Addr() != b.Addr():
		return peer, false
	}
	return a, inCommon == named && inStandard == named
}

// An entryReader cuts the last entry off a list, and reads its address.
type entryReader func(list []byte) (rest []byte, addr netip.AddrPort, f finding)

// maxHops bounds the chain of trusted proxies that is followed. The last of them then counts as the client.
const maxHops = 256

// follow goes back from proxy to proxy as long as they are ours. Each has added at the
// end of the list where its request came from. It stops at an entry without an address. hops counts the entries that it has read.
func (n proxies) follow(from netip.AddrPort, lines []string, read entryReader) (_ netip.AddrPort, hops int, _ finding) {
	list := []byte(strings.Join(lines, ","))
	for ; hops < maxHops && len(list) > 0 && n.trust(from.Addr()); hops++ {
		rest, before, f := read(list)
		if f != named {
			return from, hops + 1, f
		}
		from, list = before, rest
	}
	return from, hops, named
}

// emptyElements is the cutset that trims the empty elements off a list (RFC 9110 §5.6.1.2).
const emptyElements = ", \t"

// readCommon is the entryReader of X-Forwarded-For. It skips empty elements.
func readCommon(list []byte) (rest []byte, addr netip.AddrPort, f finding) {
	rest, entry := headers.CutLastElement(bytes.Trim(list, emptyElements))
	if addr, ok := parseNode(string(entry)); ok {
		return rest, addr, named
	}
	return rest, addr, unreadable
}

// readStandard is the entryReader of Forwarded (RFC 7239 §4). It skips empty elements (RFC 9110 §5.6.1.2).
func readStandard(list []byte) (rest []byte, addr netip.AddrPort, f finding) {
	rest, element := headers.CutLastElement(bytes.TrimRight(list, emptyElements))
	value, count := headers.Param(element, "for")
	node, _, _ := strings.Cut(string(value), ":_") // an obfuscated port
	addr, ok := parseNode(node)
	switch name, _, _ := strings.Cut(node, ":"); {
	case count == 0 && bytes.Contains(bytes.ToLower(rest), []byte("for=")): // nobody vouches for the earlier entries
		return rest, addr, withheld
	case count == 0:
		return rest, addr, omitted
	case count == 1 && ok:
		return rest, addr, named
	case count == 1 && (strings.EqualFold(name, "unknown") || strings.HasPrefix(name, "_")):
		return rest, addr, withheld
	}
	return rest, addr, unreadable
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

// A proxyChain is the trusted proxies that a request has passed.
type proxyChain struct {
	trusted proxies
	last    netip.AddrPort // the peer of the connection
	request *http1.Request
}

// length returns the number of proxies, by the header that names the client. It is at least 1.
func (c proxyChain) length() int {
	name, read := headers.ForwardedFor, readCommon
	if c.request.Count(name) == 0 {
		name, read = headers.Forwarded, readStandard
	}
	_, hops, _ := c.trusted.follow(c.last, login.ValuesOf(c.request)(name), read)
	return max(hops, 1)
}

// clientEntry returns the entry of a forwarding header that describes the client's own request, or nil.
//
// All lines of the header form one list (RFC 9110 §5.3), to which each proxy appends. Behind n proxies, the nth entry
// from the end therefore counts, and the client has written any before it. If the list is shorter, some proxies have
// passed it on or replaced it, and its first entry counts.
func (c proxyChain) clientEntry(fields []http1.Field, name string) []byte {
	entry, hasMore := entryFromEnd(fields, name, 1)
	if hasMore { // Most lists have one entry, and need no look at the addresses.
		entry, _ = entryFromEnd(fields, name, c.length())
	}
	return entry
}

// entryInFirstLine is clientEntry for a header of which only the first line counts. A proxy may add a line for its own
// hop behind that of a TLS terminator which is not listed as trusted.
func (c proxyChain) entryInFirstLine(fields []http1.Field, name string) []byte {
	i := slices.IndexFunc(fields, func(f http1.Field) bool { return http1.EqualFold(f.Name, name) })
	if i < 0 {
		return nil
	}
	return c.clientEntry(fields[i:i+1], name)
}

// entryFromEnd returns the nth entry from the end of a header, or else its first, and whether others precede that.
// It skips empty elements.
func entryFromEnd(fields []http1.Field, name string, n int) (entry []byte, hasMore bool) {
	for _, f := range slices.Backward(fields) {
		if !http1.EqualFold(f.Name, name) {
			continue
		}
		for list := bytes.TrimRight(f.Value, emptyElements); len(list) > 0; n-- {
			if n == 0 {
				return entry, true
			}
			list, entry = headers.CutLastElement(list)
			list = bytes.TrimRight(list, emptyElements)
		}
	}
	return entry, false
}

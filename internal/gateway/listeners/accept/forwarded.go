package accept

import (
	"bytes"
	"crypto/x509"
	"net/netip"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/login"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/transport"
)

// proxies lists the networks of the trusted proxies in front of an accept. Only these peers are believed when they
// report a client's address.
type proxies []netip.Prefix

func (n proxies) trust(a netip.Addr) bool {
	a = a.Unmap().WithZone("")
	return slices.ContainsFunc(n, func(p netip.Prefix) bool { return p.Contains(a) })
}

// A forwarded is a connection from a proxy or member that forwards a client. Its fields are those of [transport.Peer].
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
	p := transport.Peer{Source: f.by, Addr: f.client, Via: f.accepted, Trusted: f.trusted, Chain: f.chain, TLSChain: f.accepted.Peer().TLSChain}
	switch f.by {
	case transport.Preamble: // TLS passes through the load balancer, so the certificate is the client's
		p.Chain = p.TLSChain
	case transport.HTTP2: // the TLS connection is on the other side of a socket pair
		p.TLSChain = p.Chain
	}
	return p
}

// clientOf implements [front.Port.Forwarded]. It is called for each request, because a proxy may reuse a connection for
// different clients.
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
	// Treat the client's address as unknown. Falling back to the address of the member or proxy would let the client
	// evade the allow and deny lists.
	if hasStaleVoucher || !certain && p.filtersAddresses {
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

// A finding is what a forwarding header, or one of its entries, says about the client's address.
type finding uint8

const (
	named      finding = iota // it contains the client's address
	omitted                   // it has no "for" parameter, which RFC 7239 §4 allows
	withheld                  // it has "unknown" or an obfuscated identifier in place of an address (RFC 7239 §6.2, §6.3)
	unreadable                // it is malformed
)

// client returns the address of the client for a request from peer, using X-Forwarded-For and Forwarded. A proxy may
// append to one of these headers and pass the other on as the client wrote it, so neither counts if they disagree. In
// that case, or if neither has a valid client address, the result is a proxy's address and certain is false.
func (n proxies) client(peer netip.AddrPort, header func(name string) []string) (client netip.AddrPort, certain bool) {
	if !n.trust(peer.Addr()) {
		return peer, true
	}
	common, standard := header(headers.ForwardedFor), header(headers.Forwarded)
	if strings.Trim(strings.Join(common, ""), emptyElements) == "" {
		common = common[:0]
	}
	a, _, inCommon := n.follow(peer, common, readXForwardedFor)
	b, _, inStandard := n.follow(peer, standard, readForwarded)
	switch {
	case strings.Join(standard, "") == "", common != nil && (inStandard == omitted || inStandard == withheld):
		return a, inCommon == named
	case common == nil:
		return b, inStandard == named || inStandard == omitted && b == peer // a Forwarded header without "for" counts as no header
	case a.Addr() != b.Addr():
		return peer, false
	}
	return a, inCommon == named && inStandard == named
}

// An entryReader removes the last entry from a header's list, and parses the address in it.
type entryReader func(list []byte) (rest []byte, addr netip.AddrPort, f finding)

// maxHops is the longest chain of trusted proxies that is followed. The address reached by then counts as the client's.
const maxHops = 256

// follow walks a forwarding header backwards, starting at the address from, for as long as the addresses are those of
// trusted proxies. Each proxy has appended the address from which it got the request. follow also stops at an entry
// without an address. hops is the number of entries that it has read.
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

// emptyElements is the cutset that trims empty elements from a list (RFC 9110 §5.6.1.2).
const emptyElements = ", \t"

// readXForwardedFor is the entryReader of X-Forwarded-For. It skips empty elements.
func readXForwardedFor(list []byte) (rest []byte, addr netip.AddrPort, f finding) {
	rest, entry := headers.CutLastElement(bytes.Trim(list, emptyElements))
	if addr, ok := parseNode(string(entry)); ok {
		return rest, addr, named
	}
	return rest, addr, unreadable
}

// readForwarded is the entryReader of Forwarded (RFC 7239 §4). It skips empty elements (RFC 9110 §5.6.1.2).
func readForwarded(list []byte) (rest []byte, addr netip.AddrPort, f finding) {
	rest, element := headers.CutLastElement(bytes.TrimRight(list, emptyElements))
	value, count := headers.Param(element, "for")
	node, _, _ := strings.Cut(string(value), ":_") // strip an obfuscated port
	addr, ok := parseNode(node)
	switch name, _, _ := strings.Cut(node, ":"); {
	case count == 0 && bytes.Contains(bytes.ToLower(rest), []byte("for=")):
		// The proxy has hidden its peer's address, so the entries before this one cannot be trusted.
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

// parseNode parses an address with an optional port (RFC 7239 §6). A missing port is returned as 0.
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

// A proxyChain describes the trusted proxies through which a request has passed.
type proxyChain struct {
	trusted proxies
	last    netip.AddrPort // the peer of the connection
	request *http1.Request
}

// length returns the number of trusted proxies, according to the header that names the client. It is at least 1.
func (c proxyChain) length() int {
	name, read := headers.ForwardedFor, readXForwardedFor
	if c.request.Count(name) == 0 {
		name, read = headers.Forwarded, readForwarded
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
	if hasMore { // Most lists have one entry, so the proxies need not be counted.
		entry, _ = entryFromEnd(fields, name, c.length())
	}
	return entry
}

// entryInFirstLine is like clientEntry, but reads only the first line of the header. A proxy may add a line for its own
// hop after the line of a TLS terminator that is not listed as trusted.
func (c proxyChain) entryInFirstLine(fields []http1.Field, name string) []byte {
	i := slices.IndexFunc(fields, func(f http1.Field) bool { return http1.EqualFold(f.Name, name) })
	if i < 0 {
		return nil
	}
	return c.clientEntry(fields[i:i+1], name)
}

// entryFromEnd returns the nth entry from the end of a header, or the first entry if there are fewer than n. hasMore
// reports whether other entries precede it. Empty elements are skipped.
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

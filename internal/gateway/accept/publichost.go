package accept

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// HostsOf returns the hosts that a service accepts: those of its accept and balance URIs, with the other names by which
// requests are routed to them.
func HostsOf(s *conf.Service) headers.Hosts {
	uris := slices.Clone(cmp.Or(s.Site, s).Balances)
	for _, a := range s.Accepts {
		uris = append(uris, a.URI)
	}
	return hostsIn(uris)
}

func hostsIn(uris []conf.URI) (hosts headers.Hosts) {
	for _, u := range uris {
		switch {
		case u.Anywhere():
			hosts.Any = true
		case u.IsWildcard():
			hosts.Domains = append(hosts.Domains, u.Domain())
		case u.Host == "localhost":
			hosts.Names = append(hosts.Names, u.Host, "127.0.0.1", "[::1]")
		case strings.Contains(u.Host, ":"):
			hosts.Names = append(hosts.Names, "["+u.Host+"]")
		default:
			hosts.Names = append(hosts.Names, u.Host)
		}
	}
	return hosts
}

// publicOf is [front.Port.Public]. A member that vouches for r has checked the host against its balancer.
func (p *port) publicOf(t session.Transport, route *front.Route, r *http1.Request) (host, scheme []byte) {
	sender, ok := senderOf(t)
	if !ok {
		return nil, nil
	}
	_, _, vouched := p.vouchers.Relayed(r)
	if !vouched && !p.proxies.trust(sender.RemoteAddr().Addr()) {
		return nil, nil
	}
	fields := r.Headers()
	if !vouched {
		var ignored []byte
		if fields, ignored = route.Hosts.Filter(fields, nil); ignored != nil {
			p.logIgnoredHost(sender, route, ignored)
		}
	}
	host, _ = http1.Find(fields, headers.ForwardedHost)
	scheme, _ = r.Header(headers.ForwardedProto)
	if r.Count(headers.ForwardedFor) == 0 { // else the proxy may have passed Forwarded on as its client wrote it
		element := p.proxies.clientElement(fields)
		host, scheme = orParam(host, element, "host"), orParam(scheme, element, "proto")
	}
	if !http1.IsAuthority(host) {
		host = nil
	}
	return host, scheme
}

// clientElement returns the element of Forwarded that the first of the proxies has written, or nil.
func (n proxies) clientElement(fields []http1.Field) (element []byte) {
	hops := 0
	for _, f := range slices.Backward(fields) {
		for list := f.Value; http1.EqualFold(f.Name, headers.Forwarded) && len(list) > 0; {
			_, element = headers.CutLastElement(bytes.TrimRight(list, ", \t"))
			rest, from, found := readStandard(list)
			if hops++; hops == maxHops || found != named || !n.trust(from.Addr()) {
				return element
			}
			list = rest
		}
	}
	return element
}

// orParam returns value, or without one a parameter of an element of Forwarded.
func orParam(value, element []byte, name string) []byte {
	if value != nil {
		return value
	}
	if param, count := headers.Param(element, name); count == 1 {
		return param
	}
	return nil
}

// logIgnoredHost logs once a minute for each service, since any client of the proxy may be the cause.
func (p *port) logIgnoredHost(sender session.Transport, route *front.Route, host []byte) {
	suppressed, ok := p.ignoredHosts.Allow(route.Name, 1, time.Minute, time.Now())
	if !ok {
		return
	}
	p.log.Warn("forwarded host ignored", "service", route.Name, "host", fmt.Sprintf("%.255s", host),
		"proxy", sender.RemoteAddr().Addr(), "suppressed", suppressed, "remedy", ignoredHostRemedy)
}

const ignoredHostRemedy = "if the host is yours, add an <accept> with it to the service (behind a balancer: to the balancer, and as a <balance> to the service), " +
	"and set <tcp.bind> to the address that the proxy connects to; otherwise have the proxy overwrite X-Forwarded-Host and Forwarded"

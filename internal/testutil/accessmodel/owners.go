package accessmodel

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A Reading is one way to understand a received request.
type Reading struct {
	Model       string // reads the path
	HostHeader  string // has the host
	IgnoresPort bool
}

// String returns the reading in a few words.
func (r Reading) String() string {
	return r.Model + when(r.HostHeader != "Host", " by "+r.HostHeader) + when(r.IgnoresPort, " without the port")
}

// An owner is an accept that a received request belongs to, by at least one reading or because it has forwarded the request.
type owner struct {
	*Accept
	readings []Reading
}

// owners returns the accepts whose rules the request must have passed in order to arrive (ambiguous-paths.md).
func (d delivery) owners() (owners []owner) {
	c, a, forwarder := d.Config, d.arrival, d.forwarder
	if forwarder != nil {
		owners = append(owners, owner{Accept: forwarder})
	}
	isWebSocket := a.isHandshake() && (forwarder == nil || forwarder.Kind != EventProxy)
	for _, m := range models {
		path := m.Read(a.Path())
		for _, host := range hostsOf(a.Header) {
			for _, ignoresPort := range []bool{false, true} {
				hosts := c.hostsMatching(host.Value, ignoresPort)
				accept := c.find(hosts, path, m, isWebSocket)
				// Only a host that the client has chosen, and that the backend gets as Host, has owners without a backend.
				isChosen := host.Name == "Host" && (d.Request.Host != "" || d.Request.Header.has("Host"))
				if accept == nil || !isChosen && !accept.hasBackend() || !ignoresPort && d.isForwarded(host) {
					continue
				}
				isMentioned := !isChosen || m.Name == URLParser.Name && path != strings.ReplaceAll(a.Path(), `\`, "/")
				if forwarder != nil && (forwarder.isStrangerTo(accept, isMentioned) || d.liesOnlyBeside(accept, hosts, isWebSocket)) {
					continue
				}
				i := slices.IndexFunc(owners, func(o owner) bool { return o.Accept == accept })
				if i < 0 {
					i, owners = len(owners), append(owners, owner{Accept: accept})
				}
				owners[i].readings = append(owners[i].readings, Reading{m.Name, host.Name, ignoresPort})
			}
		}
	}
	return owners
}

// isForwarded reports whether a host is from a forwarding header. Its port is that of a proxy in front, and names no other site.
func (d delivery) isForwarded(host Field) bool {
	return host.Name != "Host" || !strings.EqualFold(host.Value, d.Request.host())
}

// Forwarder returns the accept that has sent a, or nil if a names none.
func (c *Config) Forwarder(a *Arrival) *Accept {
	if i := slices.IndexFunc(c.Accepts, func(accept *Accept) bool { return accept.Name == a.Header.first(acceptHeader) }); i >= 0 {
		return c.Accepts[i]
	}
	return nil
}

var forwardedHost = regexp.MustCompile(`(?i)\bhost="?([^";,]*)`)

// hostsOf returns the hosts in a header, each with the name of its line. Frameworks disagree about which entry of a list counts.
func hostsOf(h Header) (hosts Header) {
	for _, value := range h.Values("Host") {
		hosts.add("Host", value)
	}
	for _, list := range h.alike("X-Forwarded-Host") {
		for value := range strings.SplitSeq(list, ",") {
			hosts.add("X-Forwarded-Host", strings.TrimSpace(value))
		}
	}
	for _, match := range forwardedHost.FindAllStringSubmatch(strings.Join(h.Values("Forwarded"), ","), -1) {
		hosts.add("Forwarded", match[1])
	}
	return slices.DeleteFunc(hosts, func(f Field) bool { return f.Value == "" })
}

// hostsMatching returns the hosts of accepts that match a received one, the best first (hosts.md).
func (c *Config) hostsMatching(host string, ignoresPort bool) []string {
	name := HostName(host)
	switch {
	case !ignoresPort && !strings.HasSuffix(host, fmt.Sprint(":", c.Port)):
		return []string{AnyHost}
	case strings.HasSuffix(name, wildcardHost[1:]):
		return []string{name, wildcardHost, AnyHost}
	}
	return []string{name, AnyHost}
}

// find returns the accept with the longest path at the best of hosts, or nil.
func (c *Config) find(hosts []string, path string, m Model, isWebSocket bool) *Accept {
	for _, host := range hosts {
		var best *Accept
		bestRank, isReserved := 0, false
		for _, a := range c.Accepts {
			if !slices.Contains(a.hosts(), host) {
				continue
			}
			// The accept of a balanced service is an address of the gateway, and reserves no host.
			isReserved = isReserved || a.Balancer == "" || a.Balancer == host
			if rank := a.rank(path, m, isWebSocket); rank > bestRank {
				best, bestRank = a, rank
			}
		}
		if best != nil || isReserved && !c.HostFallback {
			return best
		}
	}
	return nil
}

// rank says how well a matches a path; 0 is not at all. A longer accept path wins. Among equals, a WebSocket accept gets a
// WebSocket (protocol.md §1.2).
func (a *Accept) rank(path string, m Model, isWebSocket bool) int {
	const step = 8 // leaves room for the tie-breakers
	rank := step * (len(a.Path) + 1)
	switch {
	case a.Kind == WebSocketProxy && !isWebSocket:
		return 0
	case a.Kind == WebSocketProxy && path == a.Path+"/": // it tolerates one slash
		rank += step
	case path == a.Path, strings.HasPrefix(path, a.stem()+"/"):
	case path == a.stem() && m.SlashOptional:
		rank -= step + 2 // below an accept that is written without the slash
	default:
		return 0
	}
	if a.Kind == WebSocketProxy {
		rank++
	}
	return rank
}

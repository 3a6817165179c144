package resolve

import (
	"bytes"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A HostRole says in which part of a forwarded request the backend sees a host name.
type HostRole uint8

// The roles of a host name in a forwarded request.
const (
	HostMentioned HostRole = iota // The host appears only in a forwarding header or in the path.
	HostSent                      // The host is in the Host header, and comes from the request or a trusted proxy.
	HostRelayed                   // The host is in the Host header, and comes from a member's signed relay.
)

// A hostList encodes the forwarded hosts that a backend will see, each preceded by the prefix of its role. Snapshots
// store this format.
type hostList []byte

// hostPrefixes maps each role to its prefix in a hostList. The prefix of HostRelayed ends with that of HostSent, so
// that older releases read it as HostSent.
var hostPrefixes = [...]string{HostMentioned: " ", HostSent: " !", HostRelayed: "  !"}

const (
	// maxForwardedHosts bounds the hosts in the forwarding headers of one request, because each costs a route lookup.
	maxForwardedHosts = 16
	// MaxHostName is the maximum length of a route's host name, in bytes.
	MaxHostName = 255
)

// all yields each host with its role.
func (l hostList) all(yield func(host []byte, role HostRole) bool) {
	for len(l) > 0 {
		role := HostRelayed
		for role > HostMentioned && !bytes.HasPrefix(l, []byte(hostPrefixes[role])) {
			role--
		}
		l = l[len(hostPrefixes[role]):]
		host, _, _ := bytes.Cut(l, []byte{' '})
		l = l[len(host):]
		if len(host) > 0 && !yield(host, role) {
			return
		}
	}
}

// listOtherHosts collects the forwarded hosts that the backend will see in t.otherHosts. It reports false if there are
// too many.
func (t *Target[R]) listOtherHosts() (ok bool) {
	r := &t.criteria
	t.otherHosts = t.otherHosts[:0]
	if !t.routes.HasSeveralHosts || r.Ownership == nil || len(r.Backends) == 0 {
		return true
	}
	switch public, _ := t.client.Proxied(t.Route); {
	case public == nil:
	case t.client.IsRelayed():
		t.listHost(public, HostRelayed)
	default:
		t.listHost(public, HostSent)
	}
	if r.PassedHosts.IsEmpty() {
		return true
	}
	count := 0
	for host := range r.PassedHosts.In(t.head.Headers(), t.client.IsTrusted()) {
		count++
		if count > maxForwardedHosts {
			return false
		}
		t.listHost(host, HostMentioned)
	}
	return true
}

// listHost adds a host to otherHosts, unless it is a duplicate or the request's own host. It skips an empty host,
// which would let a client forge the role prefix of the next entry.
func (t *Target[R]) listHost(sent []byte, role HostRole) {
	list := append(t.otherHosts, hostPrefixes[role]...)
	start := len(list)
	list = appendHost(list, sent)
	host := list[start:]
	if len(host) == 0 || bytes.Equal(host, t.Authority) || bytes.Equal(host, http1.TrimPort(t.Authority)) || t.otherHosts.has(host) {
		list = list[:len(t.otherHosts)]
	}
	t.otherHosts = list
}

func (l hostList) has(host []byte) bool {
	for listed := range l.all {
		if bytes.Equal(listed, host) {
			return true
		}
	}
	return false
}

// appendHost appends the host and port that a lenient backend would parse from text. A name longer than MaxHostName is
// cut to its suffix, which a wildcard route may still match.
func appendHost(dst, text []byte) []byte {
	if i := bytes.IndexAny(text, "/?# "); i >= 0 {
		text = text[:i]
	}
	text = text[bytes.LastIndexByte(text, '@')+1:]
	name := text
	if i := bytes.IndexByte(text, ']'); i >= 0 {
		name = text[:i+1]
	} else {
		name, _, _ = bytes.Cut(text, []byte{':'})
	}
	if len(text) > MaxHostName || bytes.Count(text[len(name):], []byte{':'}) > 1 {
		text = name[max(0, len(name)-MaxHostName):]
	}
	return http1.AppendAuthority(dst, text)
}

// isConfined reports whether the dot segments in the path stay within the route, for every host name that the backend
// will see.
func (t *Target[R]) isConfined() bool {
	ok := t.listOtherHosts() && t.routes.Confines(t.Route, t.Authority, t.Path)
	for host := range t.otherHosts.all {
		ok = ok && t.routes.Confines(t.Route, host, t.Path)
	}
	return ok
}

// OtherHost returns the host that route's authentication server has to check instead of the request's own. That is
// either a forwarded host through which the request matches route, or the host at which a resumed session began. It is
// nil for nearly all requests.
func (t *Target[R]) OtherHost(route R) []byte {
	if route == t.Route || len(t.otherHosts) == 0 || t.isOwnerAt(nil, route) {
		return t.sessionHost
	}
	for host, role := range t.otherHosts.all {
		if t.isOwnerAt(append(hostList(hostPrefixes[max(role, HostSent)]), host...), route) {
			return host
		}
	}
	return t.sessionHost
}

// isOwnerAt reports whether the access rules of route would apply to the request if hosts were its only forwarded
// hosts.
func (t *Target[R]) isOwnerAt(hosts hostList, route R) bool {
	at := t.location()
	at.otherHosts = hosts
	owners, _ := t.routes.appendOwners(nil, &t.criteria, t.found, &at)
	return slices.Contains(owners, route)
}

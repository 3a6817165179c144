package resolve

import (
	"bytes"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A HostRole says how a backend hears of a host.
type HostRole uint8

// The roles.
const (
	HostMentioned HostRole = iota // in a forwarding header or in the path
	HostSent                      // as its Host header: the request's own, or the one that a trusted proxy has named
	HostRelayed                   // the same, and a member has signed that it relays the request from a balancer
)

// A hostList has the forwarded hosts that a backend hears of, each behind the prefix of its role. Snapshots contain it.
type hostList []byte

// hostPrefixes are by role. A release that knows only the first two reads the third as the second.
var hostPrefixes = [...]string{HostMentioned: " ", HostSent: " !", HostRelayed: "  !"}

const (
	// maxForwardedHosts bounds the hosts in the forwarding headers of one request, each of which takes a search.
	maxForwardedHosts = 16
	// MaxHostName is the length of the longest name that an accept can have, in bytes.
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
		if l = l[len(host):]; len(host) > 0 && !yield(host, role) {
			return
		}
	}
}

// listOtherHosts sets otherHosts. It reports false if the request names too many.
func (t *Target[R]) listOtherHosts() (ok bool) {
	r := &t.traits
	if t.otherHosts = t.otherHosts[:0]; !t.routes.HasSeveralHosts || r.Ownership == nil || len(r.Backends) == 0 {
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
		if count++; count > maxForwardedHosts {
			return false
		}
		t.listHost(host, HostMentioned)
	}
	return true
}

// listHost adds a host to otherHosts, unless it is listed already or stands for the request's own. An empty one would let a
// client forge the prefix of the next.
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

// appendHost appends the authority that a lenient backend finds in text. Of a name that is too long for any accept, only the end
// remains, which a wildcard may match.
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

// isConfined reports whether the dot segments in the path stay within the route, at each host that its backend hears of.
func (t *Target[R]) isConfined() bool {
	ok := t.listOtherHosts() && t.routes.Confines(t.Route, t.Authority, t.Path)
	for host := range t.otherHosts.all {
		ok = ok && t.routes.Confines(t.Route, host, t.Path)
	}
	return ok
}

// OtherHost returns the host that a login server of route has to judge, if that is not the result of [Target.Public]: a
// forwarded host that has made route an owner, or the host at which a session has begun. It is nil for nearly all requests.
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

// isOwnerAt reports whether route would be an owner if the request had named only these hosts besides its own.
func (t *Target[R]) isOwnerAt(hosts hostList, route R) bool {
	at := t.location()
	at.otherHosts = hosts
	owners, _ := t.routes.appendOwners(nil, &t.traits, t.found, &at)
	return slices.Contains(owners, route)
}

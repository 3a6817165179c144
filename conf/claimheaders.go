package conf

import (
	"slices"
	"strings"
	"unicode"

	"golang.org/x/net/http/httpguts"
)

// A ClaimHeader is a request header that carries a claim of the user's token.
type ClaimHeader struct{ Name, Claim string }

const claimHeader = "kz:claim.header"

// describingHeaders describe the request or its client, like the meaningfulHeaders. X-Forwarded-User and the like are free.
var describingHeaders = []string{
	"content-encoding", "proxy-authorization", "proxy-connection", "http2-settings", "x-real-ip",
	"x-forwarded-for", "x-forwarded-host", "x-forwarded-port", "x-forwarded-prefix", "x-forwarded-proto", "x-forwarded-server",
}

// claimHeaders reads kz:claim.header. It adds the headers to taken, and their claims to those of the service's realm.
func (l *loader) claimHeaders(n *node, s *Service, taken map[string]string) (list []ClaimHeader) {
	for _, c := range n.one("properties").all(claimHeader) {
		name, claim, _ := strings.Cut(c.text, ":")
		name, claim = strings.TrimSpace(name), strings.TrimSpace(claim)
		switch {
		case c.bad:
		case !httpguts.ValidHeaderFieldName(name) || claim == "" || strings.HasPrefix(claim, "//") || strings.ContainsFunc(claim, unicode.IsControl):
			l.errorf(c.pos, "E-4", "%s: <%s> %q does not name a header and a claim; write both with a colon between them, such as X-Tenant: tenant", l.service(n), claimHeader, shown(c.text))
		case l.checkClaimHeaderName(n, c, s, name, taken):
			taken[foldHeader(name)] = "the claim " + shown(claim)
			list = append(list, ClaimHeader{name, claim})
			if s.Realm == nil || !slices.ContainsFunc(s.Realm.Modules, func(m *LoginModule) bool { return m.Type == "jwt" }) {
				l.warnf(c.pos, "KZ-10", "%s: <%s> %s is never sent, nobody logs in with a JWT; add a <realm-name> whose realm has the login module jwt", l.service(n), claimHeader, name)
			} else if i, found := slices.BinarySearch(s.Realm.Claims, claim); !found {
				s.Realm.Claims = slices.Insert(s.Realm.Claims, i, claim)
			}
		}
	}
	return list
}

// checkClaimHeaderName reports whether the option c may put a claim into the header of that name.
func (l *loader) checkClaimHeaderName(n, c *node, s *Service, name string, taken map[string]string) bool {
	var why string
	switch low := foldHeader(name); {
	case taken[low] != "":
		why = "already carries " + taken[low]
	case slices.Contains(framing, low), slices.Contains(meaningfulHeaders, low), slices.Contains(describingHeaders, low), isHandshakeHeader(name), strings.HasPrefix(low, "kz-"):
		why = "has a meaning for HTTP or for kzfast"
	case low == foldHeader(l.cfg.Gateway.RequestIDHeader):
		why = "already carries the request ID"
	case s.ForwardAuth.IsOn() && slices.ContainsFunc(s.ForwardAuth.Headers, func(listed string) bool { return foldHeader(listed) == low }):
		why = "comes from the authentication server"
	default:
		return true
	}
	l.errorf(c.pos, "KZ-16", "%s: <%s> cannot use %s, which %s; write another name, such as X-Tenant", l.service(n), claimHeader, name, why)
	return false
}

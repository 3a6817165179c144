package conf

import (
	"regexp"
	"slices"
	"strings"
)

// wildcardPrefix begins a wildcard host. The asterisk stands for one or more labels.
const wildcardPrefix = "*."

var (
	// asteriskInHost matches an address, with or without a scheme, that has an asterisk anywhere in its authority.
	asteriskInHost = regexp.MustCompile(`^([\w+]+://)?[^/?@]*\*[^/?@]*($|[/?])`)
	// wildcardHost matches one whose only asterisk is the first label.
	wildcardHost = regexp.MustCompile(`^([\w+]+://)?\*\.[^/?@*.:][^/?@*]*($|[/?])`)
	// requestHost matches a location whose whole host is an asterisk, which stands for the host of the request.
	requestHost = regexp.MustCompile(`^[\w+]+://\*(:\d+)?($|[/?])`)
	// domainName matches a name whose last label is no number, so that no address can end in it.
	domainName = regexp.MustCompile(`^([\w-]+\.)*[\w-]*[a-z_-][\w-]*\.?$`)
)

// Most addresses have no asterisk, and a large file has thousands, so these two spare them the regular expressions.

func hasAsteriskInHost(address string) bool {
	return strings.Contains(address, "*") && asteriskInHost.MatchString(address)
}

func hasWildcardHost(address string) bool {
	return strings.Contains(address, "*") && wildcardHost.MatchString(address)
}

// IsWildcard reports whether the host is a pattern such as *.example.com, which cannot be resolved or dialed.
func (u URI) IsWildcard() bool { return strings.HasPrefix(u.Host, wildcardPrefix) }

// Domain returns the host without the asterisk of a wildcard and its dot.
func (u URI) Domain() string { return strings.TrimPrefix(u.Host, wildcardPrefix) }

// ParsePattern is [ParseURI] for a URI that requests are matched against, and whose host may therefore be a wildcard.
func ParsePattern(text string) (URI, error) {
	s := strings.TrimSpace(text)
	if !hasWildcardHost(s) {
		return ParseURI(s)
	}
	u, err := parseURI(strings.Replace(s, wildcardPrefix, "", 1), shown(s))
	switch {
	case err != nil:
		return URI{}, err
	case u.Raw():
		return URI{}, uriFault("U-1", "%s: a %s client names no host that a wildcard could match; write 0.0.0.0 to listen on all addresses", shown(s), u.Scheme)
	case !domainName.MatchString(u.Host):
		return URI{}, uriFault("U-1", "%s: a domain must follow the asterisk; write one such as *.example.com", shown(s))
	}
	u.Host = wildcardPrefix + u.Host
	return u, nil
}

// checkWildcards finds the wildcard accepts of s that clients could not reach under their own host names.
func (l *loader) checkWildcards(n *node, s *Service) {
	for _, a := range s.Accepts {
		switch u := a.URI; {
		case !u.IsWildcard():
		case a.Reversed:
			l.errorf(a.Pos, "KZ-16", "%s: accept %s names a service in a tunnel, which cannot be a wildcard; write one name, and accept the wildcard on the outer gateway", l.service(n), u)
		case len(s.Balances) > 0:
			l.errorf(a.Pos, "KZ-16", "%s: a balancer cannot send clients to the wildcard %s; accept the member's own name, and write the wildcard in <balance>", l.service(n), u)
		case s.Balancer == nil:
		case slices.Contains(httpSchemes, u.Scheme):
			l.errorf(a.Pos, "KZ-16", "%s: a balancer redirects the clients of %s to a member's name, which loses their own host name; remove it, and let the service accept the wildcard on every member", l.service(n), u)
		case s.Balancer.Mode != RelayAll:
			l.errorf(a.Pos, "KZ-16", "%s: a redirect from %s to a member's name would lose the client's own host name; set <kz:balancer.mode> to relay", l.service(n), u)
		}
	}
}

// checkWildcardLocation checks the location of a redirect whose host has an asterisk, which stands for that of the
// accept.
func (l *loader) checkWildcardLocation(n *node, s *Service, at Pos) {
	location := s.Redirect.Location
	isExact := func(a *Accept) bool { return !a.URI.IsWildcard() }
	switch exact := slices.IndexFunc(s.Accepts, isExact); {
	case !strings.Contains(location, "://") || !hasAsteriskInHost(location) || requestHost.MatchString(location):
	case !slices.ContainsFunc(s.Accepts, func(a *Accept) bool { return !isExact(a) }):
		l.warnf(at, "KZ-16", "%s: <location> sends its asterisk literally, because no accept has a wildcard host; accept one such as http://*.example.com/", l.service(n))
	case !hasWildcardHost(location):
		l.errorf(at, "S-11", "%s: <location> %v", l.service(n), Unsupported(location))
	case exact >= 0:
		l.errorf(at, "S-11", "%s: accept %s has no wildcard for the asterisk in <location>; redirect it in a service of its own", l.service(n), s.Accepts[exact].URI)
	}
}

// checkPathWildcards refuses an accept or balance URI whose path ends in an asterisk. That is Caddy's spelling of a
// prefix, and would match only a literal asterisk.
func (l *loader) checkPathWildcards(n *node, s *Service) {
	check := func(at Pos, element string, u URI) {
		if !strings.HasSuffix(u.Path, "*") {
			return
		}
		reason := "but a path takes its subpaths without one; remove it"
		isWebSocket := u.Scheme == "ws" || u.Scheme == "wss"
		switch {
		case !isWebSocket || s.Balancer != nil || s.HTTPProxy != nil || s.ConnectOptions.ClientRequest && s.Proxy != nil:
		case s.Proxy != nil:
			reason = "which is no wildcard; remove it. A proxy takes subpaths if it has a WebSocket backend and <kz:connect.request> client"
		default:
			reason = "which is no wildcard; write an accept for each path"
		}
		l.errorf(at, "S-9", "%s: %s %s ends in an asterisk, %s", l.service(n), element, u, reason)
	}
	for _, a := range s.Accepts {
		check(a.Pos, "accept", a.URI)
	}
	for _, u := range s.Balances {
		check(l.balances[use{s, u}], "balance", u)
	}
}

package conf

import (
	"bytes"
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"
	"golang.org/x/net/publicsuffix"

	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/upstream"
)

// A StickyCookie configures the cookie with which the gateway itself pins a client to a backend.
type StickyCookie struct {
	Name        string                  `conf:"kz:connect.cookie"`        // "" sets no cookie
	Path        string                  `conf:"kz:connect.cookie.path"`   // "" means /
	Domain      string                  `conf:"kz:connect.cookie.domain"` // "" makes a host-only cookie
	TTL         time.Duration           `conf:"kz:connect.cookie.ttl"`    // 0 makes a session cookie
	Secure      upstream.CookieSecurity `conf:"kz:connect.cookie.secure"`
	NoHTTPOnly  bool                    `conf:"kz:connect.cookie.httponly"`
	SameSite    http.SameSite           `conf:"kz:connect.cookie.samesite"`
	Partitioned bool                    `conf:"kz:connect.cookie.partitioned"`
	KeyFile     string                  `conf:"kz:connect.cookie.key-file"` // absolute
	Keys        []ByteKey               // those of KeyFile, or else the cluster's affinity keys; newest first
}

// IsSticky reports whether a part of a client's request, or its address, decides which backend it gets.
func (u *Upstream) IsSticky() bool { return u.Policy == upstream.Hash || u.Cookie.Name != "" }

var withCookie = needing("kz:connect.cookie", "name the cookie there, or remove it",
	func(s *Service) bool { return s.Upstream().Cookie.Name != "" })

var cookieRows = []Entry{
	row("kz:connect.cookie", Name, "",
		"Name of a [sticky cookie](../load-balancing.md#sticky-sessions) that the gateway sets itself").
		unset("none").reading(cookieName).on(httpAccepts),
	row("kz:connect.cookie.path", Name, "", "`Path` attribute of that cookie").
		unset("`/`").reading(cookiePath).on(withCookie),
	row("kz:connect.cookie.domain", Name, "", "Its `Domain` attribute").unset("host-only").on(withCookie),
	row("kz:connect.cookie.ttl", Interval, "0",
		"Its `Max-Age`, which is renewed once half has passed. 0 makes it a session cookie").
		reading(cookieTTL).on(withCookie),
	oneOf("kz:connect.cookie.secure", "auto",
		"Its `Secure` attribute. `auto` sets it for clients that use TLS, and where another attribute needs it",
		means("auto", upstream.SecureOverTLS), means("on", upstream.AlwaysSecure), means("off", upstream.NeverSecure)).
		on(withCookie),
	oneOf("kz:connect.cookie.httponly", "on", "Its `HttpOnly` attribute", means("on", false), means("off", true)).
		on(withCookie),
	oneOf("kz:connect.cookie.samesite", "auto",
		"Its `SameSite` attribute. `auto` is `none` for a `Secure` cookie, and otherwise omits the attribute",
		means("auto", http.SameSite(0)), means("none", http.SameSiteNoneMode), means("lax", http.SameSiteLaxMode),
		means("strict", http.SameSiteStrictMode)).on(withCookie),
	oneOf("kz:connect.cookie.partitioned", "off",
		"Its `Partitioned` attribute, for pages of other sites in browsers that block third-party cookies",
		means("on", true), means("off", false)).on(withCookie),
	row("kz:connect.cookie.key-file", Path, "",
		"Up to 3 base64 keys that [encrypt the cookie](backend-selection.md#the-gateways-own-cookie), newest first").
		unset("the cluster's affinity keys, if any").on(withCookie),
}

// Browsers ignore longer attributes, and cap a cookie's lifetime (RFC 6265bis).
const (
	maxCookieText = 1024
	maxCookieTTL  = 400 * 24 * time.Hour
)

var cookieName = &syntax{
	forms: "write only the cookie's name, such as route, without spaces or separators; for no cookie, remove the element",
	parse: func(text string) (any, bool) {
		isSwitch := slices.Contains([]string{"on", "off", "none", "true", "false", "enabled", "disabled"}, strings.ToLower(text))
		return text, httpguts.ValidHeaderFieldName(text) && len(text) <= maxCookieText && !isSwitch
	},
}

var cookiePath = &syntax{
	forms: "write a prefix such as /app, without *, and escape spaces, semicolons and non-ASCII characters as in a URL",
	parse: func(text string) (any, bool) {
		isInvalid := func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(";?#*", r) }
		return text, strings.HasPrefix(text, "/") && len(text) <= maxCookieText && !strings.ContainsFunc(text, isInvalid)
	},
}

var cookieTTL = &syntax{
	forms: "write a duration from 1 s to 9600 hours, or 0 for a session cookie",
	parse: func(text string) (any, bool) {
		d, ok := parseInterval(text)
		return d, ok && (d == 0 || time.Second <= d && d <= maxCookieTTL)
	},
}

// checkCookie completes the sticky cookie of s, and finds what would keep it from working.
func (l *loader) checkCookie(n *node, s *Service, p settings, u *Upstream) {
	c, at := &u.Cookie, p.pos("kz:connect.cookie")
	if c.Name == "" {
		return
	}
	if u.Hash != (upstream.Sticky{}) {
		l.errorf(at, "KZ-16", "%s: <kz:connect.cookie> cannot be used with <kz:connect.hash> %s, which chooses "+
			"the backend too; remove one of the two", l.service(n), shown(p.text("kz:connect.hash")))
	}
	if x := s.Proxy; x != nil && x.ConnectStrategy != mode.Immediate {
		l.errorf(at, "KZ-16", "%s: <kz:connect.cookie> cannot be used with <connect.strategy> %s: the cookie names "+
			"the backend that is chosen during the client's handshake; remove one of the two",
			l.service(n), wordFor(strategyWords, x.ConnectStrategy))
	}
	if u.Rehome && u.Policy == upstream.Hash {
		l.errorf(at, "KZ-16", "%s: <kz:connect.cookie> cannot be used with <kz:connect.rehome>, because its sessions "+
			"stay on the backend that has them; remove <kz:connect.rehome>", l.service(n))
	}
	l.checkDistinctServers(n, s, at)
	l.checkCookieScope(n, s, p, c)
	l.checkCookieSecurity(n, p, c)
	l.readCookieKeys(n, p, c)
}

// serversOf returns the host and port, or the socket, of each backend. A cookie tells backends apart by these alone.
func serversOf(s *Service) (servers []string) {
	for _, u := range s.Connects {
		at := s.Carrier(u).URI
		servers = append(servers, cmp.Or(at.Socket, at.Authority()))
	}
	return servers
}

func (l *loader) checkDistinctServers(n *node, s *Service, at Pos) {
	first := make(map[string]URI)
	for i, server := range serversOf(s) {
		if other, isTaken := first[server]; isTaken {
			l.errorf(at, "KZ-16", "%s: <kz:connect.cookie> cannot tell %s from %s, because both are reached at %s; "+
				"give each backend an address or a port of its own", l.service(n), other, s.Connects[i], server)
			return
		}
		first[server] = s.Connects[i]
	}
}

// checkCookieScope finds a Domain or Path with which browsers would not return the cookie.
func (l *loader) checkCookieScope(n *node, s *Service, p settings, c *StickyCookie) {
	if c.Domain != "" {
		l.checkCookieDomain(n, s, p, c)
	}
	for _, a := range s.Accepts {
		if !a.URI.Raw() && !pathsOverlap(c.Path, a.URI.Path) {
			l.warnf(p.pos("kz:connect.cookie.path"), "KZ-16", "%s: browsers do not send a cookie for the path %s to %s; "+
				"write a prefix of the accept's path", l.service(n), c.Path, a.URI)
			return
		}
	}
}

func (l *loader) checkCookieDomain(n *node, s *Service, p settings, c *StickyCookie) {
	at := p.pos("kz:connect.cookie.domain")
	domain, _ := asciiHost(strings.ToLower(strings.TrimPrefix(c.Domain, "."))) // browsers ignore a leading dot
	isValid := (&http.Cookie{Name: "a", Domain: domain}).Valid() == nil
	if !isValid || !strings.Contains(strings.Trim(domain, "."), ".") || isAddress(domain) {
		l.errorf(at, "KZ-16", "%s: <kz:connect.cookie.domain> %q is not a domain of at least two labels; "+
			"write one such as example.com", l.service(n), shown(c.Domain))
		return
	}
	isOwnHost := slices.ContainsFunc(s.Accepts, func(a *Accept) bool { return a.URI.Host == domain }) // RFC 6265 §5.3, step 5
	if suffix, _ := publicsuffix.PublicSuffix(domain); suffix == domain && !isOwnHost {
		l.errorf(at, "KZ-16", "%s: browsers refuse a cookie for the domain %s, which is a public suffix; "+
			"write your own domain, such as example.%s", l.service(n), domain, domain)
		return
	}
	c.Domain = domain
	for _, a := range s.Accepts {
		ip, _ := a.URI.Addr()
		takesAnyHost := ip.IsUnspecified()
		if !a.URI.Raw() && !takesAnyHost && !isInDomain(a.URI.Host, domain) {
			l.warnf(at, "KZ-16", "%s: browsers refuse a cookie for the domain %s from %s; write a parent domain of "+
				"that host, unless a proxy in front changes the host", l.service(n), domain, a.URI)
			return
		}
	}
}

func isInDomain(host, domain string) bool {
	return host == domain || strings.HasSuffix(host, "."+domain)
}

// pathsOverlap reports whether one of two paths is the other, or lies below it.
func pathsOverlap(a, b string) bool {
	a, b = strings.TrimSuffix(a, "/")+"/", strings.TrimSuffix(b, "/")+"/"
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}

// checkCookieSecurity applies the rules by which browsers accept some cookies only with the attribute Secure or
// HttpOnly.
func (l *loader) checkCookieSecurity(n *node, p settings, c *StickyCookie) {
	var cause string
	name := strings.ToLower(c.Name)
	isHostOnly := strings.HasPrefix(name, "__host-")
	if isHostOnly && (c.Domain != "" || cmp.Or(c.Path, "/") != "/") {
		l.errorf(p.pos("kz:connect.cookie"), "KZ-16", "%s: browsers refuse the cookie %s with a domain, or with "+
			"a path other than /; remove those, or the prefix __Host-", l.service(n), c.Name)
	}
	isHTTPOnly := strings.HasPrefix(name, "__http-") || strings.HasPrefix(name, "__host-http-")
	if isHTTPOnly && c.NoHTTPOnly {
		l.errorf(p.pos("kz:connect.cookie.httponly"), "KZ-16", "%s: browsers refuse a cookie with the name %s unless it is "+
			"HttpOnly; remove <kz:connect.cookie.httponly>", l.service(n), c.Name)
	}
	switch {
	case isHostOnly, isHTTPOnly, strings.HasPrefix(name, "__secure-"):
		cause = "the name " + c.Name
	case c.SameSite == http.SameSiteNoneMode:
		cause = "<kz:connect.cookie.samesite> none"
	case c.Partitioned:
		cause = "<kz:connect.cookie.partitioned> on"
	default:
		return
	}
	if c.Secure == upstream.NeverSecure {
		l.errorf(p.pos("kz:connect.cookie.secure"), "KZ-16", "%s: browsers refuse a cookie with %s unless it is Secure; "+
			"remove <kz:connect.cookie.secure>", l.service(n), cause)
	}
	c.Secure = upstream.AlwaysSecure
}

func (l *loader) readCookieKeys(n *node, p settings, c *StickyCookie) {
	if c.KeyFile == "" {
		if l.cfg.Cluster != nil {
			c.Keys = l.cfg.Cluster.AffinityKeys
		}
		return
	}
	l.locate(&c.KeyFile)
	at := p.pos("kz:connect.cookie.key-file")
	keys, err := l.readKeys(c.KeyFile, clusterKeySizes...)
	switch {
	case err != nil:
		l.errorf(at, "KZ-15", "%s: cookie key file %s: %v", l.service(n), c.KeyFile, err)
	case len(keys) > maxAffinityKeys:
		l.errorf(at, "KZ-15", "%s: cookie key file %s: %d keys, at most %d are accepted; remove the oldest",
			l.service(n), c.KeyFile, len(keys), maxAffinityKeys)
	}
	c.Keys = keys
}

// checkSharedCookies warns of services that would overwrite each other's sticky cookie.
func (l *loader) checkSharedCookies() {
	type identity struct{ name, domain, path string } // as browsers see it: ports and schemes do not count
	first := make(map[identity]*Service)
	for _, s := range l.cfg.Services {
		c := &s.Upstream().Cookie
		if c.Name == "" || s.Site != nil {
			continue
		}
		for _, a := range s.Accepts {
			id := identity{c.Name, cmp.Or(c.Domain, a.URI.Host), cmp.Or(c.Path, "/")}
			other := cmp.Or(first[id], s)
			first[id] = other
			if other != s && !agreeOnCookie(s, other) {
				l.warnf(s.Pos, "KZ-16", "service %q: service %q sets the cookie %s too, with other backends or keys, so "+
					"each would overwrite the other's; give <kz:connect.cookie> another name", s.Name, other.Name, c.Name)
				break
			}
		}
	}
}

// agreeOnCookie reports whether each of two services honors every cookie that the other sets.
func agreeOnCookie(a, b *Service) bool {
	servers := func(s *Service) []string { return slices.Sorted(slices.Values(serversOf(s))) }
	isSameKey := func(x, y ByteKey) bool { return bytes.Equal(x.Key, y.Key) }
	return slices.Equal(servers(a), servers(b)) &&
		slices.EqualFunc(a.Upstream().Cookie.Keys, b.Upstream().Cookie.Keys, isSameKey)
}

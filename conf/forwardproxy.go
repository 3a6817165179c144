package conf

import (
	"cmp"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/util/secrets"
)

// parseProxy parses http://[user:password@]host[:port], or returns nil. The password may hold any character, even
// unescaped.
func parseProxy(text string) *url.URL {
	scheme, rest, _ := strings.Cut(text, "://")
	at := strings.LastIndexByte(rest, '@')
	u, err := ParseURI("http://" + rest[at+1:])
	if !strings.EqualFold(scheme, "http") || err != nil || u.Path != "/" || u.Query != "" {
		return nil
	}
	proxy := &url.URL{Scheme: "http", Host: u.Authority()}
	if at > 0 {
		user, password, _ := strings.Cut(rest[:at], ":")
		proxy.User = url.UserPassword(unescaped(user), unescaped(password))
	}
	return proxy
}

func unescaped(s string) string {
	if plain, err := url.PathUnescape(s); err == nil {
		return plain
	}
	return s
}

// checkProxyURL never quotes the value, because a password could be anywhere in it.
func (l *loader) checkProxyURL(n *node, o settings) {
	if c := o.node("kz:reverse.proxy"); c != nil && parseProxy(c.text) == nil {
		c.bad = true
		l.errorf(c.pos, "KZ-23", "%s: <kz:reverse.proxy> is not the URL of an HTTP proxy; write http://host:port, with user:password@ before the host if the proxy requires it", l.service(n))
	}
}

// mergeProxy sets an endpoint's proxy from the services that configure one, which must agree.
func (l *loader) mergeProxy(g *endpointBuilder, n *node, o settings) {
	c := o.node("kz:reverse.proxy")
	switch {
	case c == nil:
	case g.proxy == nil:
		g.proxy, g.Proxy = c, parseProxy(c.text)
	case parseProxy(c.text).String() != g.Proxy.String():
		l.errorf(c.pos, "KZ-23", "%s: <kz:reverse.proxy> differs from the value at %s, and both apply to the tunnel endpoint %s; make them equal, or remove one", l.service(n), g.proxy.pos.from(c.pos), g.Place)
	}
}

// chooseProxy applies Java's system properties to an endpoint whose services configure no proxy.
func (l *loader) chooseProxy(g *endpointBuilder) {
	if g.Proxy != nil {
		return
	}
	g.Direct = matchesHosts(l.proxyProperty("http.nonProxyHosts"), g.Place.Host)
	if g.Direct {
		return
	}
	kind, defaultPort := "http", "80"
	if g.Place.Secure() && l.proxyProperty("https.proxyHost") != "" {
		kind, defaultPort = "https", "443"
	}
	host := l.proxyProperty(kind + ".proxyHost")
	if host == "" {
		return
	}
	port := cmp.Or(l.proxyProperty(kind+".proxyPort"), defaultPort)
	g.Proxy = parseProxy("http://" + net.JoinHostPort(strings.Trim(host, "[]"), port))
	if g.Proxy == nil || g.Proxy.User != nil {
		l.errorf(g.Pos, "KZ-21", "system properties %s.proxyHost and %[1]s.proxyPort are not a valid proxy for the tunnel endpoint %s; write a host alone, without scheme, port or login, and a number from 1 to 65535", kind, g.Place)
		return
	}
	if l.proxyProperty(kind+".proxyUser") == "" {
		kind = "http"
	}
	if user := l.proxyProperty(kind + ".proxyUser"); user != "" {
		g.Proxy.User = url.UserPassword(user, l.proxyProperty(kind+".proxyPassword"))
	}
}

// proxyProperty returns a system property, and records it as a setting.
func (l *loader) proxyProperty(name string) string {
	value := l.defines[name]
	s := Setting{Path: "GATEWAY_OPTS/" + name, Value: secrets.Hidden}
	if !secretName.MatchString(name) {
		value = strings.TrimSpace(value)
		s.Value = value
	}
	if value != "" && !slices.Contains(l.cfg.Settings, s) {
		l.cfg.Settings = append(l.cfg.Settings, s)
	}
	return value
}

// matchesHosts reports whether host matches a list such as localhost|*.example.com|10.*.
func matchesHosts(patterns, host string) bool {
	for p := range strings.SplitSeq(strings.ToLower(patterns), "|") {
		p = strings.Trim(p, " \t\"'[]")
		tail, anyStart := strings.CutPrefix(p, "*")
		middle, anyEnd := strings.CutSuffix(tail, "*")
		switch {
		case anyStart && anyEnd && strings.Contains(host, middle), anyStart && strings.HasSuffix(host, middle),
			anyEnd && strings.HasPrefix(host, middle), p != "" && p == host:
			return true
		}
	}
	return false
}

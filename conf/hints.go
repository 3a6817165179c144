package conf

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/upstream"
)

// Hints returns notes on what is legal, harmless and rarely meant. 'kzfast check' and reloads show them, and each goes
// away once the file spells the choice out.
func (c *Config) Hints() (lines []string) {
	for _, h := range c.hints {
		lines = append(lines, fmt.Sprintf("%s: %s", h.Pos, h.Text))
	}
	return lines
}

func (l *loader) hintf(at Pos, format string, args ...any) {
	l.hints = append(l.hints, Diagnostic{Pos: at, Text: fmt.Sprintf(format, args...)})
}

func (l *loader) hintStandbys(n *node, s *Service, p settings, u *Upstream) {
	if len(s.Connects) > 1 && u.Policy == upstream.InOrder && !p.has("kz:connect.policy") {
		l.hintf(n.pos, "%s: the first reachable backend gets all clients, and the others are standbys; "+
			"add <kz:connect.policy>round-robin</kz:connect.policy> to <properties> to use all %d, or in-order to keep this", l.service(n), len(s.Connects))
	}
}

// hintStrippedPath finds a connect that is written without a path, with which nginx and Caddy would keep the request's.
// It quotes the connect with its parameters, so that the remedy can be pasted.
func (l *loader) hintStrippedPath(n *node, s *Service) {
	if !slices.ContainsFunc(s.Connects, func(u URI) bool { return u.Path == "/" }) {
		return
	}
	for _, c := range n.all("connect") {
		u, err := l.parseConnect(c.text, l.typeOf(n))
		if err != nil || u.Path != "/" || u.Query != "" || u.IsGRPC() || s.reverses(u) || strings.HasSuffix(c.text, "/") {
			continue
		}
		backend := collapse(rawText(c))
		if u.Socket != "" {
			backend = strings.TrimSuffix(backend, ":") + ":"
		}
		for _, a := range s.Accepts {
			if path := a.URI.Path; len(path) > 1 {
				keep := fmt.Sprintf("write <connect>%s%s</connect>", backend, path)
				if slices.ContainsFunc(s.Accepts, func(b *Accept) bool { return b.URI.Path != path }) {
					keep = "use one service for each path"
				}
				l.hintf(c.pos, "%s: the accept's path is stripped, so the backend gets %s as /; %s to keep it, or write <connect>%s/</connect> to strip it",
					l.service(n), path, keep, backend)
				return
			}
		}
	}
}

// hintHiddenSites finds a site for any host that a named host on the same port hides, because that host has accepts of
// its own, but none for the site's path. It gives one hint for each port, and none if kz:host.fallback is written.
func (l *loader) hintHiddenSites() {
	if !l.cfg.Gateway.NoHostFallback || l.root.one("kz:gateway").one("kz:host.fallback") != nil {
		return
	}
	type hostAt struct {
		authority string
		port      int
	}
	sites, named, pagePaths := make(map[int]*Accept), []*Accept(nil), make(map[hostAt][]string)
	for s, a := range l.cfg.Accepts {
		isHTTP := a.URI.Scheme == "http" || a.URI.Scheme == "https"
		switch port := a.Bind.Port; {
		case s.Tolerated != "" || s.Site != nil || a.URI.Raw() || a.Bind.Pipe != "":
		case a.URI.Anywhere():
			isSite := isHTTP && (s.Directory != nil || s.HTTPProxy != nil) && len(s.Balances) == 0
			if isSite && (sites[port] == nil || len(a.URI.Path) < len(sites[port].URI.Path)) {
				sites[port] = a
			}
		default:
			if at := (hostAt{a.URI.Authority(), port}); isHTTP {
				pagePaths[at] = append(pagePaths[at], a.URI.Path)
			}
			if len(s.Balances) == 0 && s.Type != ReverseType {
				named = append(named, a)
			}
		}
	}
	for _, a := range named {
		site := sites[a.Bind.Port]
		covers := func(path string) bool { return strings.HasPrefix(site.URI.Path, path) }
		if site == nil || !site.Bind.Any() && site.Bind.Host != a.Bind.Host || slices.ContainsFunc(pagePaths[hostAt{a.URI.Authority(), a.Bind.Port}], covers) {
			continue
		}
		hidden := site.URI
		hidden.Host, hidden.Port = a.URI.Host, a.URI.Port
		l.hintf(site.Pos, "%s gets 404, although this accept is for any host, because %s at %s takes that host name; "+
			"add <accept>%[1]s</accept> to this service, or set <kz:host.fallback> to on in <kz:gateway>, or to off to keep this", hidden, a.URI, a.Pos.from(site.Pos))
		delete(sites, a.Bind.Port)
	}
}

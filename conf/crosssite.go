package conf

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// CrossSite is one cross-site-constraint (§11.1).
type CrossSite struct {
	Origin  string        // "*" or scheme://host:port, lower case, port explicit
	Methods []string      `conf:"allow-methods"`
	Headers []string      `conf:"allow-headers"` // allowed besides the fixed list
	MaxAge  time.Duration // valid when HasAge
	HasAge  bool
	Pos     Pos
}

var originBlock = blockOf("cross-site-constraint",
	row("allow-origin", Name, "", "Origins, separated by commas: `*`, `http(s)://host[:port]`, where the host may be a [wildcard](hosts.md#origins), or an app's origin such as `capacitor://localhost` or `null`").times(1, 1),
	row("allow-methods", CSV, "GET,POST", "Allowed methods, or `*` for all").withKeywords(corsMethods...).breaking("O-12", "").each(methodFault),
	row("allow-headers", CSV, "", "Allowed request headers, in addition to the built-in list, or `*` for all (2 KiB of names in one request)"),
	row("maximum-age", Integer, "", "Seconds for which browsers may cache the preflight response"),
).fills(CrossSite{})

var corsMethods = []string{"OPTIONS", "GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "TRACE", "CONNECT", "*"}

func methodFault(items []string, e *Entry) string {
	for _, m := range items {
		if !slices.Contains(corsMethods, m) {
			return fmt.Sprintf("%q is not a method <%s> can allow; it takes %s", shown(m), e.Name, list(corsMethods))
		}
	}
	return ""
}

func (l *loader) resolveOrigins(n *node, s *Service) {
	var nobody *CrossSite // a constraint that no page meets; alone, it still keeps all others out
	for _, c := range n.all("cross-site-constraint") {
		var cs CrossSite
		o := settingsOf(originBlock, c)
		o.fill(&cs)
		cs.Pos = c.pos
		if o.has("maximum-age") {
			cs.MaxAge, cs.HasAge = time.Duration(o.integer("maximum-age"))*time.Second, true
		}
		if !o.has("allow-origin") {
			continue
		}
		texts, _ := parseCSV(o.text("allow-origin"))
		for _, text := range texts {
			origin, rule, fault := parseOrigin(text)
			switch at := o.pos("allow-origin"); {
			case rule == "O-11" && !strings.ContainsAny(text, "?#"):
				l.warnf(at, rule, "%s: %s; no page has that origin, remove the path", l.service(n), fault)
				lost := cs
				lost.Origin = strings.ToLower(text)
				nobody = &lost
				continue
			case fault != "":
				l.errorf(at, rule, "%s: %s", l.service(n), fault)
				continue
			case slices.ContainsFunc(s.CrossSite, func(x CrossSite) bool { return x.Origin == origin }):
				l.errorf(at, "O-13", "%s: allow-origin %s is used twice%s; merge the constraints", l.service(n), origin, acceptNote(s))
				continue
			case origin == anyApp:
				l.warnf(at, "O-10", "%s: allow-origin %s admits every site, as * does: any page can open a frame that has this origin; write the scheme and host of your app if it has them", l.service(n), shown(text))
			}
			cs.Origin = origin
			s.CrossSite = append(s.CrossSite, cs)
		}
	}
	if nobody != nil && len(s.CrossSite) == 0 {
		s.CrossSite = append(s.CrossSite, *nobody)
	}
	if i := slices.IndexFunc(s.CrossSite, func(x CrossSite) bool { return x.Origin == "*" }); i >= 0 && len(s.CrossSite) > 1 {
		l.errorf(s.CrossSite[i].Pos, "O-14", "%s: allow-origin * is combined with other constraints%s; remove the wildcard", l.service(n), acceptNote(s))
	}
}

func acceptNote(s *Service) string {
	if len(s.Accepts) == 0 {
		return ""
	}
	return fmt.Sprintf(" (accept %s)", s.Accepts[0].URI)
}

// anyApp is what browsers say of pages without an origin, such as those from files.
const anyApp = "null"

// parseOrigin makes an allow-origin canonical: lower case, explicit port for http and https.
func parseOrigin(text string) (origin, rule, fault string) {
	low := strings.ToLower(text)
	switch low {
	case "*", anyApp:
		return low, "", ""
	case "file://", "file:///":
		return anyApp, "", ""
	}
	sch, rest, ok := strings.Cut(low, "://")
	app := sch != "http" && sch != "https"
	if _, ours := schemes[sch]; !ok || app && (ours || strings.HasPrefix(sch, "ht") || !isScheme(sch)) {
		return "", "O-10", fmt.Sprintf("allow-origin %q is neither * nor an http or https origin; write http://host:port", shown(text))
	}
	rest = strings.TrimSuffix(rest, "/")
	if strings.ContainsAny(rest, "/?#") {
		return "", "O-11", fmt.Sprintf("allow-origin %q has a path, query or fragment; an origin is scheme://host:port only", shown(text))
	}
	if app { // such as capacitor://localhost: these schemes have no port of their own
		if _, err := ParseURI("http://" + rest); err != nil {
			return "", "O-10", fmt.Sprintf("allow-origin %q is not an origin; write scheme://host", shown(text))
		}
		return sch + "://" + rest, "", ""
	}
	u, err := ParsePattern(sch + "://" + rest)
	if err != nil {
		return "", "O-10", fmt.Sprintf("allow-origin %v", err)
	}
	u.Host = strings.TrimSuffix(u.Host, ".")
	return sch + "://" + u.Authority(), "", ""
}

// isScheme reports whether s can be the scheme of an app's pages (RFC 3986 §3.1).
func isScheme(s string) bool {
	return s != "" && s[0] >= 'a' && s[0] <= 'z' && !strings.ContainsFunc(s, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < '0' || r > '9') && !strings.ContainsRune("+-.", r)
	})
}

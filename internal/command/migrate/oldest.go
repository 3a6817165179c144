package migrate

import (
	"maps"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

// modernize gives files of before 2012 (namespaces excalibur and dragonfire) the form of 2012/03:
// what stood in <session>, <management> and <network> moves to services and realms (config.md
// §2.4). Later files that still have such blocks are served as well.
func (d *draft) modernize() {
	retired := false
	d.change(func(doc *element, e *edits) {
		if retired = conf.RetiredNamespace(doc.space); retired {
			setNamespace(doc, e, conf.NS201203.URI())
		}
		for _, name := range []string{"management", "network"} { // of several the last one counted
			if all := doc.all(name); len(all) > 1 {
				for _, x := range all[:len(all)-1] {
					e.disable(x, "had no effect, overridden by a later one:")
				}
			}
		}
		sessions := doc.all("session")
		for _, r := range doc.one("security").all("realm") {
			d.wrapModules(e, r, sessions)
		}
		value := parameters(doc)
		network, bound := last(doc.all("network")), false
		for _, s := range doc.all("service") {
			d.giveRealm(e, s, sessions, value)
			bound = d.bindMapped(e, s, network, value) || bound
			d.dialBackEnd(e, s)
		}
		if m := last(doc.all("management")); m != nil {
			d.serveManagement(e, m)
		}
		if bound {
			e.disable(network, "now in the bind options of services:")
			d.say(Same, network, "<network>: services have the inner address in their bind options", "")
		} else if network != nil {
			e.disable(network, "had no effect on any service:")
		}
		for _, s := range sessions {
			e.disable(s, "now in realms and services:")
			d.say(Gone, s, "<session>: one login for several services, kept in a cookie", "each service now authenticates separately; browsers and client libraries resend the credentials without prompting the user")
		}
	})
	if retired {
		d.change(d.closeOpened)
	}
}

// closeOpened switches off services that require roles of a realm that nothing names: today they
// would be open to everybody.
func (d *draft) closeOpened(doc *element, e *edits) {
	for _, s := range doc.all("service") {
		if s.one("auth-constraint") != nil && s.one("realm-name") == nil {
			d.switchOff(Look, e, s, "it requires roles, but no <session> names their realm", "add the <realm-name>")
		}
	}
}

// parameters replaces ${name} by the values in the file.
func parameters(doc *element) func(text string) string {
	var values []string
	for _, p := range doc.one("properties").all("property") {
		values = append(values, "${"+p.value("name")+"}", p.value("value"))
	}
	return strings.NewReplacer(values...).Replace
}

func last(all []*element) *element {
	if len(all) == 0 {
		return nil
	}
	return all[len(all)-1]
}

// wrapModules puts the login modules of a realm where they stand today, with the challenge
// scheme of the session that named the realm.
func (d *draft) wrapModules(e *edits, realm *element, sessions []*element) {
	modules := realm.all("login-module")
	if len(modules) == 0 || realm.one("authentication") != nil {
		return
	}
	scheme := "Basic"
	for _, s := range sessions {
		if s.value("realm-name") == realm.value("name") && s.value("authentication-scheme") != "" {
			scheme = s.value("authentication-scheme")
		}
	}
	first, final := modules[0], modules[len(modules)-1]
	e.before(first, "<authentication>", "\t<http-challenge-scheme>"+escape(scheme)+"</http-challenge-scheme>", "\t<login-modules>")
	e.deepen(first, final, strings.Repeat(e.unit(first), 2))
	e.after(final, "\t</login-modules>", "</authentication>")
	d.say(Same, realm, "login modules moved into <authentication>, with the scheme of <session>", "")
}

// giveRealm names the realm of a service that requires roles: that of the session for its host.
func (d *draft) giveRealm(e *edits, s *element, sessions []*element, value func(string) string) {
	constraint := s.one("auth-constraint")
	if constraint == nil || s.one("realm-name") != nil {
		return
	}
	for _, session := range sessions {
		domain := value(session.value("service-domain"))
		here := func(a *element) bool { return strings.HasSuffix(hostOf(value(a.text)), domain) }
		if name := session.value("realm-name"); name != "" && (len(sessions) == 1 || slices.ContainsFunc(s.all("accept"), here)) {
			e.before(constraint, "<realm-name>"+escape(name)+"</realm-name>")
			d.say(Same, s, "<realm-name> of <session> moved into the service", "")
			return
		}
	}
}

// authorityOf is the host and port of a URI.
func authorityOf(uri string) string {
	_, rest, _ := strings.Cut(uri, "://")
	authority, _, _ := strings.Cut(rest, "/")
	return authority
}

func hostOf(uri string) string {
	authority := authorityOf(uri)
	if i := strings.LastIndexByte(authority, ':'); i >= 0 {
		return authority[:i]
	}
	return authority
}

// bindMapped binds accepts to whose public address the <network> block gave another one inside, and
// reports whether there are any.
func (d *draft) bindMapped(e *edits, s, network *element, value func(string) string) bool {
	binds := make(map[string]string)
	for _, m := range network.all("address-mapping") {
		for _, a := range s.all("accept") {
			scheme, _, _ := strings.Cut(value(a.text), "://")
			if withPort(scheme, authorityOf(value(a.text))) == withPort(scheme, value(m.value("external-address"))) {
				binds[bindOf.Replace(scheme)+".bind"] = m.value("internal-address")
			}
		}
	}
	if len(binds) == 0 || s.one("type") == nil {
		return false
	}
	var lines []string
	for _, option := range slices.Sorted(maps.Keys(binds)) {
		lines = append(lines, "<"+option+">"+escape(binds[option])+"</"+option+">")
	}
	if options := s.one("accept-options"); options != nil && len(options.children) > 0 {
		e.before(options.children[0], lines...)
		return true
	}
	behind := s.one("type")
	if p := s.one("properties"); p != nil {
		behind = p
	}
	e.after(behind, "<accept-options>", "\t"+strings.Join(lines, e.gap(behind)+"\t"), "</accept-options>")
	return true
}

// bindOf gives the scheme whose bind option holds for an accept.
var bindOf = strings.NewReplacer("sse+ssl", "https", "sse", "http", "tls", "ssl")

func withPort(scheme, authority string) string {
	if strings.Contains(authority, ":") {
		return authority
	}
	return authority + map[string]string{"ws": ":80", "http": ":80", "wss": ":443", "https": ":443"}[scheme]
}

// dialBackEnd writes the address where a broadcast hears datagrams as the connect that it is today.
func (d *draft) dialBackEnd(e *edits, s *element) {
	p := s.one("properties")
	accept, kind := p.one("accept"), s.one("type")
	if kind == nil || typeOf(s) != "broadcast" || accept == nil || !strings.HasPrefix(accept.text, "udp:") {
		return
	}
	before := kind
	for _, name := range []string{"notify", "balance"} {
		if c := s.one(name); c != nil {
			before = c
		}
	}
	e.before(before, "<connect>"+escape(accept.text)+"</connect>")
	d.say(Same, s, "the address where datagrams arrive is a <connect>", "")
	if len(p.children) == 1 {
		e.remove(p)
	} else {
		e.remove(accept)
	}
}

// serveManagement makes a service of the <management> block. It is not started, but its users
// are the operators. Without a realm it has none.
func (d *draft) serveManagement(e *edits, m *element) {
	if m.one("realm-name") == nil {
		what, instead, _ := counterpart("management.jmx")
		e.disable(m, what+":")
		d.say(Gone, m, "<management>: "+what, instead)
		return
	}
	e.rename(m, "service")
	e.before(m.children[0], "<name>JMX Management</name>", "<type>management.jmx</type>")
	if a := m.one("accept"); a != nil {
		e.rename(a, "connector.server.address")
		e.insert(a.start, "<"+m.prefix+"properties>")
		e.insert(a.end, "</"+m.prefix+"properties>")
	}
}

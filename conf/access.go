package conf

import (
	"slices"
	"strings"
)

var constraintBlock = blockOf("authorization-constraint",
	row("require-role", Name, "", "Required role or user name").times(0, Many),
	row("require-valid-user", Text, "", "Admit any authenticated user").times(0, Many),
).inAnyOrder()

// resolveAccess reads realm, constraints and origins of a service (§11).
func (l *loader) resolveAccess(n *node, s *Service) {
	roles, constrained := l.roles(n)
	s.RealmName, _ = n.value("realm-name")
	switch {
	case s.Tolerated != "" && l.realm(s.RealmName) != nil:
		s.RequireRoles = roles // of management.jmx: see findOperators
	case n.one("realm-name") == nil && constrained && s.Type != managementSNMP: // which is not started then
		l.errorf(constraintsOf(n)[0].pos, "KZ-10", "%s: <%s> without a <realm-name> protects nothing, because nobody is asked to log in; add <realm-name> with one of the defined realms (%s), or remove the constraint",
			l.service(n), constraintsOf(n)[0].name, l.realmNames())
	case s.RealmName == "":
	case l.realm(s.RealmName) == nil:
		l.errorf(n.one("realm-name").pos, "S-6", "%s: realm %q is not defined; defined realms: %s", l.service(n), shown(s.RealmName), l.realmNames())
	case !constrained && l.ns.dropsRealm() && holdsCommandCenter(n): // which has a login of its own
	case !constrained && l.ns.dropsRealm():
		l.warnf(n.one("realm-name").pos, "KZ-10", "%s: realm %q is not enforced: under namespace %s a realm without <authorization-constraint> leaves the service open; add a constraint to protect it", l.service(n), shown(s.RealmName), l.ns)
	default:
		s.Protected, s.Realm, s.RequireRoles = true, l.realm(s.RealmName), roles
		s.ProtectedAt = n.one("realm-name").pos
		if c := constraintsOf(n); len(c) > 0 {
			s.ProtectedAt = c[0].pos
		}
	}
	l.resolveOrigins(n, s)
}

func constraintsOf(n *node) []*node {
	return slices.Concat(n.all("authorization-constraint"), n.all("auth-constraint"))
}

// holdsCommandCenter reports whether a service is the directory of the Command Center.
func holdsCommandCenter(n *node) bool {
	dir, _ := n.one("properties").value("directory")
	return strings.Trim(dir, "/") == "commandcenter"
}

func (l *loader) realm(name string) *Realm {
	for _, r := range l.cfg.Realms {
		if r.Name == name {
			return r
		}
	}
	return nil
}

func (l *loader) realmNames() string {
	var names []string
	for _, r := range l.cfg.Realms {
		names = append(names, r.Name)
	}
	return orNone(list(names))
}

// roles pools the roles of all constraints: all are required (§11.3). No role
// with constrained set means any valid user.
func (l *loader) roles(n *node) (roles []string, constrained bool) {
	wildcard := false
	for _, c := range constraintsOf(n) {
		constrained = true
		if len(c.children) == 0 {
			l.errorf(c.pos, "E-3", "%s: <%s> is empty; add <require-role> or <require-valid-user>", l.service(n), c.name)
		}
		for _, r := range c.children {
			switch {
			case r.bad:
			case r.name == "require-valid-user" || r.text == "*":
				wildcard = true
			case !slices.Contains(roles, r.text):
				roles = append(roles, r.text)
			}
		}
	}
	if wildcard && len(roles) > 0 {
		at := n.pos
		if a := n.one("accept"); a != nil {
			at = a.pos
		}
		l.errorf(at, "S-7", "%s: role * (or require-valid-user) is combined with the roles %s; remove the wildcard", l.service(n), list(roles))
	}
	return roles, constrained
}

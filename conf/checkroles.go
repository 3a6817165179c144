package conf

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// checkRoles warns about required roles that no user can have: all roles come from user files, and none defines these.
func (l *loader) checkRoles() {
	for _, s := range l.cfg.Services {
		if !s.Protected || s.Tolerated != "" {
			continue
		}
		for _, role := range s.RequireRoles {
			l.checkRole(s.ProtectedAt, fmt.Sprintf("service %q", shown(s.Name)), s.Realm, role)
		}
	}
	o := &l.cfg.Gateway.Operators
	if o.Realm == nil {
		return
	}
	for _, role := range append(slices.Clone(o.Roles), o.Viewer) {
		if o.Realm.roleLike(role) != "" { // having no such operators is legitimate
			l.checkRole(o.RealmAt, "the Command Center", o.Realm, role)
		}
	}
}

func (l *loader) checkRole(at Pos, who string, r *Realm, role string) {
	if slices.ContainsFunc(r.Modules, func(m *LoginModule) bool { return m.Users == nil || m.Users.has(role) }) {
		return // another module may grant the role, or the file has an error
	}
	if like := r.roleLike(role); like != "" {
		l.warnf(at, "KZ-12", "%s requires the role %q, and users have %q: roles are case-sensitive, so no user matches; use the same spelling", who, shown(role), shown(like))
		return
	}
	l.warnf(at, "KZ-12", "%s requires the role %q, which no user file of realm %q defines, so no user is admitted; define it, and give it to users", who, shown(role), shown(r.Name))
}

// has reports whether a role of that name exists, or a user, since a user name also satisfies a required role.
func (u *Users) has(role string) bool {
	return u.ByName[role] != nil || slices.Contains(u.Roles, role)
}

// roleLike returns a role or user name that differs from role only in case, or "".
func (r *Realm) roleLike(role string) string {
	for _, m := range r.Modules {
		if m.Users == nil {
			continue
		}
		for _, name := range slices.Concat(m.Users.Roles, slices.Sorted(maps.Keys(m.Users.ByName))) {
			if name != role && strings.EqualFold(name, role) {
				return name
			}
		}
	}
	return ""
}

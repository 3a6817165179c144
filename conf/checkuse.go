package conf

import (
	"slices"

	"github.com/kzfast/kzfast/internal/auth"
)

// checkUse looks at stores, realms and user files in the light of who uses
// them: what nobody needs is a warning (§13).
func (l *loader) checkUse() {
	keys, trust := false, l.cfg.ConnectsByTLS() || l.cfg.VerifiesClientsByTrustStore()
	for _, s := range l.cfg.Services {
		for _, a := range s.Accepts {
			keys = keys || a.TLS && s.Tolerated == ""
		}
		for _, u := range s.Connects {
			trust = trust || u.Secure() && s.Tolerated == "" && (!s.reverses(u) || s.Carrier(u).TLS)
		}
		trust = trust || s.LoginTLS()
	}
	if a := l.cfg.ACME; a != nil && !keys {
		l.warnf(a.Pos, "T-6", "<kz:acme> has no effect, no accept needs a certificate; remove it")
	}
	l.checkStore("key store", l.cfg.KeyStore, keys || l.cfg.Gateway.Operators.TLS || l.cfg.ConnectsByTLS())
	l.checkStore("trust store", l.cfg.TrustStore, trust)
	l.checkRealms()
}

func (l *loader) checkStore(what string, st *Store, needed bool) {
	if st == nil {
		return
	}
	severity, unused := Error, ""
	if !needed {
		severity, unused = Warning, " (nothing uses the store)"
	}
	for _, p := range st.Pairs {
		for _, file := range []string{p.File, p.KeyFile} {
			if _, err := l.cfg.host.readStore(file); file != "" && err != nil {
				l.add(p.Pos, "T-2", severity, "certificate file %s cannot be read%s: %v; create it or correct <kz:certificate>", file, unused, err)
			}
		}
	}
	if st.File == "" {
		return
	}
	if _, err := l.cfg.host.readStore(st.File); err != nil {
		l.add(st.Pos, "T-2", severity, "%s %s cannot be read%s: %v; create it or correct <file>", what, st.File, unused, err)
		return
	}
	if st.PasswordFile != "" && st.Password == "" {
		l.add(st.Pos, "T-3", severity, "password file %s of the %s is missing or empty%s; its first line is the password", st.PasswordFile, what, unused)
	}
}

// rule is what a realm breaks that nobody can log in at.
func (r *Realm) rule() string {
	if slices.ContainsFunc(r.Modules, (*LoginModule).java) {
		return "T-10"
	}
	return "KZ-11"
}

func (l *loader) checkRealms() {
	protects := make(map[*Realm]int) // 1: a service
	for _, s := range l.cfg.Services {
		if s.Protected && s.Tolerated == "" {
			protects[s.Realm] = 1
			if s.Realm.Unsupported != "" {
				l.errorf(s.Pos, s.Realm.rule(), "service %q cannot be protected by realm %q: %s", shown(s.Name), shown(s.Realm.Name), s.Realm.Unsupported)
			}
		}
	}
	byUse := slices.Clone(l.cfg.Realms)
	slices.SortStableFunc(byUse, func(a, b *Realm) int { return protects[b] - protects[a] })
	operators, _ := l.root.one("kz:gateway").value("kz:admin.realm")
	for _, r := range byUse {
		severity := Warning
		if protects[r] == 1 || r.Name == operators {
			severity = Error
		} else if r.Unsupported != "" {
			l.warnf(r.Pos, r.rule(), "realm %q protects no service, and could not: %s", shown(r.Name), r.Unsupported)
		}
		for _, m := range r.Modules {
			if m.File != "" {
				m.Users = l.loadUsers(m.File, l.userFiles[m], severity)
			}
			if m.KeyFile != nil {
				l.checkKeyFile(m.KeyFile, severity)
			}
			if err := (&auth.LDAP{Filter: m.Options["userFilter"]}).Check(); m.Type == "ldap" && err != nil {
				l.add(m.Pos, "KZ-11", severity, "realm %q: <userFilter> is not valid: %v; write one such as (uid={USERNAME})", shown(r.Name), err)
			}
		}
	}
}

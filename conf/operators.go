package conf

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
)

// Operators says where those who manage the gateway come in, and who they are.
type Operators struct {
	Socket    string   `conf:"kz:admin.socket"`         // absolute; "" the gateway chooses
	Listen    Bind     `conf:"kz:admin.listen"`         // Port 0: none
	TLS       bool     `conf:"kz:admin.listen,derived"` // Listen is reached from other machines
	Hosts     []string `conf:"kz:admin.hosts"`          // in lower case
	TokenFile string   `conf:"kz:admin.token-file"`     // absolute; "" none
	TokensAt  Pos
	Profiles  bool `conf:"kz:admin.pprof"`

	Probe   Bind `conf:"kz:probe.listen"` // Port 0: none
	Metrics bool `conf:"kz:probe.metrics"`

	// Realm is kz:admin.realm, else that of the management service. Without one nobody
	// has a password.
	Realm   *Realm
	RealmAt Pos      // of the element that names it
	Roles   []string // all of which an administrator has
	Viewer  string   `conf:"kz:viewer.role"` // "" nobody just looks, "*" all users of the realm do
}

// operatorRows are those of [Operators] in kz:gateway.
var operatorRows = []Entry{
	row("kz:admin.socket", Path, "", "Unix socket for `kzfast` commands. The gateway's user and root can open it, as administrators").unset("derived from the configuration's path, in `/run/kzfast`, `$XDG_RUNTIME_DIR/kzfast` or the temporary directory").perHost().needs(NewProcess),
	row("kz:admin.listen", BindValue, "", "Listen address of the Command Center and the API. Always requires a login, and uses TLS except on loopback").unsetIfEmpty().unset("none").needs(NewProcess),
	row("kz:admin.hosts", CSV, "", "Further host names for that address. `localhost`, IP addresses and the hosts of accepts always work").unsetIfEmpty(),
	row("kz:admin.realm", Name, "", "Realm that authenticates operators").unset("the realm of the `management.snmp` or `management.jmx` service"),
	row("kz:admin.role", Name, "", "Role that grants full access").unset("the management service's roles, else `ADMINISTRATOR`"),
	row("kz:viewer.role", Name, "", "Role that grants read-only access, or `*` for all users of the realm").unset("none"),
	row("kz:admin.token-file", Path, "", "Bearer tokens, one `NAME ROLE TOKEN` per line. ROLE is `viewer` or `administrator`, and TOKEN has at least 32 characters. Must be readable only by the gateway's user. Changes apply immediately"),
	row("kz:admin.pprof", Switch, "disabled", "Serve Go profiles to administrators at `/debug/pprof/`"),
	row("kz:probe.listen", BindValue, "", "Listen address for `/health` (liveness) and `/ready` (readiness), without authentication").unsetIfEmpty().unset("none").needs(NewProcess),
	row("kz:probe.metrics", Switch, "disabled", "Also serve `/metrics` at `kz:probe.listen`, without authentication").needs(NewProcess),
}

// administratorRole is the role that KAAZING Gateway's samples give to operators.
const administratorRole = "ADMINISTRATOR"

func (l *loader) resolveOperators() {
	s := settingsOf(gatewayBlock, l.root.one("kz:gateway"))
	o := &l.cfg.Gateway.Operators
	o.TokensAt = s.pos("kz:admin.token-file")
	l.cfg.listenPositions = map[string]Pos{o.Listen.Option: s.pos("kz:admin.listen"), o.Probe.Option: s.pos("kz:probe.listen")}
	for i, host := range o.Hosts {
		o.Hosts[i], _ = asciiHost(strings.ToLower(host))
	}
	o.TLS = o.Listen.Port != 0 && !o.Listen.loopback()
	l.findOperators(s, o)
	l.checkOperatorAddress(s, o)
}

// loopback reports whether only programs of this machine reach the bind.
func (b Bind) loopback() bool {
	ip, err := netip.ParseAddr(b.Host)
	return b.Host == "localhost" || err == nil && ip.IsLoopback()
}

// findOperators finds the realm and the roles of those who may log in.
func (l *loader) findOperators(s settings, o *Operators) {
	o.Roles = []string{administratorRole}
	if s.has("kz:admin.realm") {
		name := s.text("kz:admin.realm")
		o.Realm, o.RealmAt = l.realm(name), s.pos("kz:admin.realm")
		if o.Realm == nil {
			l.errorf(o.RealmAt, "S-6", "<kz:admin.realm>: realm %q is not defined; defined realms: %s", shown(name), l.realmNames())
		} else if fault := o.Realm.withoutPasswords(); fault != "" {
			l.errorf(o.RealmAt, "KZ-11", "<kz:admin.realm>: operators cannot log in at realm %q: %s", shown(name), fault)
		}
	} else if m := l.management(); m != nil {
		o.Realm, o.RealmAt = l.realm(m.RealmName), m.Pos
		if len(m.RequireRoles) > 0 {
			o.Roles = m.RequireRoles
		}
		if fault := o.Realm.withoutPasswords(); fault != "" {
			l.warnf(m.Pos, "KZ-11", "service %q: nobody can log in to the Command Center at realm %q: %s; name another realm in <kz:admin.realm>", shown(m.Name), shown(m.RealmName), fault)
			o.Realm = nil
		}
	}
	switch {
	case o.Realm == nil:
		o.Roles, o.Viewer = nil, ""
	case s.has("kz:admin.role"):
		o.Roles = []string{s.text("kz:admin.role")}
	}
}

// management is the service whose users manage the gateway, nil when there is none.
func (l *loader) management() *Service {
	for _, typ := range []string{managementSNMP, managementJMX} {
		for _, s := range l.cfg.Services {
			if s.Type == typ && l.realm(s.RealmName) != nil && (s.Protected || typ == managementJMX) {
				return s
			}
		}
	}
	return nil
}

// withoutPasswords says why nobody can log in at a realm by name and password alone; ""
// when somebody can.
func (r *Realm) withoutPasswords() string {
	_, certificate := r.certificates()
	switch {
	case r.Unsupported != "":
		return r.Unsupported
	case !slices.Contains(r.checkedBy, "file"):
		return "its users have no passwords; use one with http-challenge-scheme Basic or Application Basic"
	case certificate:
		return "it requires certificates; use one with passwords only"
	}
	return ""
}

// checkOperatorAddress is KZ-19: nobody gets in without a login, and no password crosses a network
// in plain text.
func (l *loader) checkOperatorAddress(s settings, o *Operators) {
	at := s.pos("kz:admin.listen")
	if o.Listen.Port != 0 && o.Realm == nil && o.TokenFile == "" {
		l.errorf(at, "KZ-19", "<kz:admin.listen> %s: nobody could log in there; name a realm in <kz:admin.realm>, or a file of tokens in <kz:admin.token-file>", o.Listen.Socket())
	}
	if o.TLS && l.cfg.KeyStore == nil && !l.servesTLS() {
		l.errorf(at, "KZ-19", "<kz:admin.listen> %s is reachable from other machines and needs TLS, but there is no certificate; add <security> with a <keystore>, or listen on 127.0.0.1:%d", o.Listen.Socket(), o.Listen.Port)
	}
	if o.TokenFile != "" && !l.cfg.Inherited() { // it is read for each request, and admits nobody while that fails
		if _, err := readFile(o.TokenFile); err != nil {
			l.errorf(s.pos("kz:admin.token-file"), "KZ-19", "<kz:admin.token-file> %s cannot be read: %v; create it, with a line NAME ROLE TOKEN for each program", o.TokenFile, err)
		}
	}
}

// servesTLS reports whether an accept needs a certificate.
func (l *loader) servesTLS() bool {
	return slices.ContainsFunc(l.cfg.Services, func(s *Service) bool {
		return s.Tolerated == "" && slices.ContainsFunc(s.Accepts, func(a *Accept) bool { return a.TLS })
	})
}

// checkOperators looks at the operators when the user files have been read. Those of
// KAAZING Gateway's sample have their names as passwords.
func (l *loader) checkOperators() {
	o := &l.cfg.Gateway.Operators
	if o.Realm == nil {
		return
	}
	managed := false // as far as is known
	var called *User // like the role that he lacks
	for _, m := range o.Realm.Modules {
		if m.Type != "file" {
			managed = true
			continue
		}
		if m.Users == nil {
			o.Realm = nil // it has been said why
			return
		}
		for _, name := range slices.Sorted(maps.Keys(m.Users.ByName)) {
			u := m.Users.ByName[name]
			managed = managed || o.manages(u)
			if o.manages(&User{Roles: append(slices.Clone(u.Roles), u.Name)}) {
				called = u
			}
			if u.Password == u.Name && o.manages(u) {
				l.warnf(o.RealmAt, "KZ-12", "the password of administrator %q is the user name, which attackers try first; change it in %s", shown(u.Name), m.File)
			}
		}
	}
	if !managed && called != nil {
		l.warnf(o.RealmAt, "KZ-12", "nobody can log in as an administrator: user %q is named like the role but does not have it; assign the role in the user file", shown(called.Name))
	}
}

// manages reports whether a user is an administrator.
func (o *Operators) manages(u *User) bool {
	return !slices.ContainsFunc(o.Roles, func(role string) bool { return !slices.Contains(u.Roles, role) })
}

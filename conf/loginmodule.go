package conf

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/auth"
)

// A LoginModule is one step of a realm's chain, in order.
type LoginModule struct {
	Type    string       // file, ldap, ...
	Success string       // as written: required, requisite, sufficient, optional
	Flag    auth.Success // what that means
	File    string       // absolute path of the user file; type file only
	Users   *Users       // its content; nil when it could not be read
	TLS     bool         // it asks a server over TLS
	Options map[string]string
	Pos     Pos

	Certificate auth.Certificate // type kz:certificate only
	KeyFile     *KeyFile         // type jwt only; nil if it fetches its keys
}

// byCertificate is the login module for the certificates that clients show. It goes with each
// challenge scheme, and with none.
const byCertificate = "kz:certificate"

var moduleTypes = []string{"file", "jwt", byCertificate, "kz:http", "ldap", "keystore", "jndi"}

var modulesBlock = blockOf("login-modules",
	holder("login-module", moduleBlock, "A login module").times(0, Many),
)

var moduleBlock = blockOf("login-module",
	row("type", Name, "", "`file`, `ldap` or `kz:http` for passwords; `jwt` or `kz:http` for tokens; `kz:certificate` for client certificates. `keystore` and `jndi` are refused if a service uses them").withKeywords(moduleTypes...).times(1, 1),
	oneOf("success", "", "JAAS control flag: how the result affects the chain",
		means("required", auth.Required), means("requisite", auth.Requisite), means("sufficient", auth.Sufficient), means("optional", auth.Optional)).times(1, 1).breaking("T-9", ""),
	holder("options", nil, "Settings of the module"),
)

// certificateNames are the names that a certificate can have.
var certificateNames = []word[auth.Name]{
	means("common-name", auth.CommonName), means("subject", auth.Subject), means("organizational-unit", auth.OrganizationalUnit),
	means("dns-name", auth.DNSName), means("email", auth.EmailAddress), means("uri", auth.URI),
}

// moduleOptionBlocks have the options of each type of module.
var moduleOptionBlocks = map[string]*block{
	"file": blockOf("options of module file",
		row("file", Path, "", "User file, relative to the configuration directory").or("filename"),
		row("debug", Text, "", "A setting of the Java module").as(Ignored, "log levels decide what is logged"),
	).inAnyOrder(),
	"ldap": blockOf("options of module ldap",
		row("userProvider", Name, "", "`ldap://host:port/base`. Several URLs, separated by spaces, are tried in order, unresponsive servers last").times(1, 1),
		row("userFilter", Name, "", "Search filter for the user's entry, such as `(uid={USERNAME})`"),
		row("authIdentity", Name, "", "Bind DN, such as `uid={USERNAME},ou=people,dc=example,dc=com`").unset("the entry that `userFilter` finds"),
		row("authzIdentity", Name, "", "A role for all users, or `{attribute}` to take roles from that attribute"),
		oneOf("useSSL", "true", "Use TLS, even for `ldap://` URLs. `false` sends passwords in clear text", means("true", true), means("false", false)),
		row("java.naming.security.principal", Name, "", "Bind DN for searches").unset("anonymous"),
		row("java.naming.security.credentials", Name, "", "Password of that DN"),
	).inAnyOrder().withOthers("it is a setting of the Java module"),
	"jwt": jwtOptions,
	byCertificate: blockOf("options of module kz:certificate",
		oneOf("user", "common-name", "Certificate field with the user name. It must occur exactly once", certificateNames...),
		oneOf("roles", "", "Certificate field with the roles", certificateNames...).unset("no roles"),
		row("issuer", Name, "", "Common name of the trusted CA that the certificate must chain to").unset("any"),
	).inAnyOrder(),
	"kz:http": blockOf("options of module kz:http",
		row("url", Name, "", "Forward authentication: this URL gets a GET with the client's `Authorization`. 2xx admits, 401 or 403 rejects. The response headers `Remote-User` and `Remote-Groups` give the user and roles").times(1, 1),
	),
}

// otherOptions are those of other types.
var otherOptions = blockOf("options of other modules").withOthers("")

func (l *loader) resolveModule(n *node) *LoginModule {
	typ, ok := n.value("type")
	if !ok {
		return nil
	}
	m := &LoginModule{Type: typ, Pos: n.pos, Options: make(map[string]string)}
	m.Success, _ = n.value("success")
	m.Flag = valueOf[auth.Success](settingsOf(moduleBlock, n), "success")
	if options := n.one("options"); options != nil {
		for _, o := range options.children {
			m.Options[o.name] = o.text
		}
	}
	switch typ {
	case "file":
		l.resolveFileModule(n, m)
	case byCertificate:
		s := moduleOptions(n, m)
		m.Certificate = auth.Certificate{User: valueOf[auth.Name](s, "user"), Roles: valueOf[auth.Name](s, "roles"), Issuer: s.text("issuer")}
	case "jwt":
		l.resolveJWT(n, m)
	case "kz:http":
		l.resolveServer(n, m, "url", "https", "http")
	case "ldap":
		l.resolveServer(n, m, "userProvider", "ldap", "ldaps")
		if m.Options["userFilter"] == "" && m.Options["authIdentity"] == "" {
			l.errorf(n.pos, "E-3", "login module ldap needs a <userFilter> or an <authIdentity>; add one")
		}
	case "keystore", "jndi":
	default:
		if m.java() {
			return m // whoever relies on the realm is refused
		}
		l.errorf(n.pos, "T-9", "login module type %q is not known; it takes: %s", shown(typ), list(moduleTypes))
		return nil
	}
	return m
}

// java reports whether the module is a class of somebody's own.
func (m *LoginModule) java() bool { return strings.HasPrefix(m.Type, "class:") }

// resolveServer fills in the defaults of a module that asks the servers at the URLs in
// the option of that name.
func (l *loader) resolveServer(n *node, m *LoginModule, server string, schemes ...string) {
	if n.one("options") == nil {
		l.errorf(n.pos, "E-3", "login module %s needs <options>; add them", m.Type)
		return
	}
	s := moduleOptions(n, m)
	m.TLS = m.Type == "ldap" && valueOf[bool](s, "useSSL")
	for _, text := range strings.Fields(s.text(server)) {
		u, err := url.Parse(text)
		if m.Type == "jwt" && (err != nil || u.Host == "") {
			l.errorf(s.pos(server), "E-4", "<keys> %q is not a server URL; write one such as https://login.example.com/jwks.json, or name a file in <key-file>", shown(text))
			continue
		}
		if err != nil || u.Host == "" || !slices.Contains(schemes, u.Scheme) {
			l.errorf(s.pos(server), "E-4", "<%s> %q is not a server URL; example: %s://login.example.com/path", server, shown(text), schemes[0])
			continue
		}
		if parts := strings.Split(u.RawQuery, "?"); m.Type == "ldap" && len(parts) > 2 && parts[2] != "" { // attributes?scope?filter (RFC 4516)
			l.errorf(s.pos(server), "KZ-10", "<%s> %q has a filter, which protects nothing there; end the URL with the base DN, and write the filter in <userFilter>", server, shown(text))
		}
		m.TLS = m.TLS || u.Scheme == "https" || u.Scheme == "ldaps"
	}
}

// optionsBlock has the options of a login-module, by its type.
func optionsBlock(module *node) *block {
	t, _ := module.value("type")
	return cmp.Or(moduleOptionBlocks[strings.ToLower(t)], otherOptions)
}

// moduleOptions fills in the options of a module with their defaults.
func moduleOptions(n *node, m *LoginModule) settings {
	s := settingsOf(optionsBlock(n), n.one("options"))
	for _, e := range s.block.rows {
		m.Options[e.Name] = s.text(e.Name)
	}
	return s
}

func (l *loader) resolveFileModule(n *node, m *LoginModule) {
	s := settingsOf(moduleOptionBlocks["file"], n.one("options"))
	if o := s.node("file"); o != nil && o.name == "filename" {
		l.warnf(o.pos, "KZ-5", "<filename> is read as <file>; rename it")
	}
	if !s.has("file") {
		l.errorf(n.pos, "E-3", "login module file needs <options> with a <file>; name the user file")
		return
	}
	m.Options["file"] = s.text("file")
	m.File = l.path(s.text("file"))
	l.userFiles[m] = s.pos("file")
}

package conf

import "slices"

// A KeyFile is the file from which a jwt module takes its keys.
type KeyFile struct {
	Path     string // absolute
	IsSecret bool   // it has shared secrets; otherwise a JWKS or PEM
	Pos      Pos
}

var jwtOptions = blockOf("options of module jwt",
	row("keys", Name, "", "URL of the issuer's JWKS or OpenID configuration. Fetched again when a token uses an unknown key. A module has this, `key-file` or `secret-file`"),
	row("key-file", Path, "", "[File](jwt.md#key-files) with a JWKS, or with public keys or certificates in PEM, relative to the configuration directory. Read again when it changes"),
	row("secret-file", Path, "", "The same for shared secrets (HS256, HS384, HS512): one on each line, of at least 32 bytes"),
	row("issuer", Name, "", "Required `iss` claim. A leading `https://` and a trailing slash are ignored. Mandatory with `keys`").unset("any"),
	row("audience", Name, "", "Required `aud` claim. Mandatory with `keys`").unset("tokens must have none"),
	row("user", Name, "sub", "Claim with the user name, which does not count as a role"),
	row("roles", Name, "roles", "Claim with the roles, as an array or separated by spaces. Dots select nested claims: `realm_access.roles`"),
).inAnyOrder()

// resolveJWT finds the one source of the keys of m.
func (l *loader) resolveJWT(n *node, m *LoginModule) {
	l.resolveServer(n, m, "keys", "https", "http")
	options := n.one("options")
	if options == nil {
		return
	}
	s := settingsOf(jwtOptions, options)
	sources := slices.DeleteFunc([]string{"keys", "key-file", "secret-file"}, func(name string) bool { return s.text(name) == "" })
	switch {
	case len(sources) == 0:
		l.errorf(options.pos, "E-3", "login module jwt has no keys; add <keys> with the issuer's URL, <key-file> for a JWKS or PEM file, or <secret-file> for a shared secret")
	case len(sources) > 1:
		l.errorf(s.pos(sources[1]), "E-3", "login module jwt has both <%s> and <%s>; remove one, or give each a module of its own with <success>sufficient</success>", sources[0], sources[1])
	case sources[0] == "keys":
		for _, name := range []string{"issuer", "audience"} {
			if s.text(name) == "" {
				l.errorf(options.pos, "E-3", "login module jwt needs an <%s> with <keys>, since the same keys may sign tokens for others; add it", name)
			}
		}
	default:
		m.KeyFile = &KeyFile{Path: l.path(s.text(sources[0])), IsSecret: sources[0] == "secret-file", Pos: s.pos(sources[0])}
	}
	// Releases compare realms by a digest of their options, and a difference closes the realm's sessions in an upgrade.
	for _, name := range []string{"key-file", "secret-file"} {
		if m.Options[name] == "" {
			delete(m.Options, name)
		}
	}
}

// checkKeyFile reads f, so that a snapshot has it. Package check parses it.
func (l *loader) checkKeyFile(f *KeyFile, s Severity) {
	if _, err := l.cfg.host.readStore(f.Path); err != nil {
		l.add(f.Pos, "T-2", s, "key file %s of login module jwt cannot be read: %v; create it or correct the path", f.Path, err)
	}
}

package reload

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/session"
)

// RulesOf returns the access rules of r, in the form that a reload compares.
func (l *Catalog) RulesOf(r *front.Route) *wire.Rules {
	c := l.index.ConfigOf(&r.Route)
	k := &wire.Rules{Origins: r.Origins, Type: c.Type, AuthServer: authServerOf(c)}
	_, k.Continues = l.byConf[c].Handler.(session.Continuer)
	if c.Type == "amqp.proxy" { // An amqp.proxy is only a proxy with a subprotocol.
		k.Type = "proxy"
	}
	if c.Protected {
		k.Realm, k.Roles = c.Realm.Name, c.RequireRoles
	}
	if c.AcceptOptions.TLS.RequiresCertificate() {
		k.Certificate = slices.ContainsFunc(c.Accepts, func(a *conf.Accept) bool { return a.TLS && a.URI.String() == r.Accept })
	}
	return k
}

// authServerOf identifies the service's forward authentication server. It returns a digest, because the URL may contain
// a secret.
func authServerOf(c *conf.Service) string {
	if !c.ForwardAuth.IsOn() {
		return ""
	}
	return Digest(c.ForwardAuth.Server.String())
}

// RealmsOf summarizes the login realms of c by name, in the form that a reload compares.
func RealmsOf(c *conf.Config) map[string]*wire.Realm {
	all := make(map[string]*wire.Realm)
	for _, r := range c.Realms {
		k := &wire.Realm{Users: make(map[string]wire.User), Files: true}
		logins := []any{r.Scheme}
		for _, m := range r.Modules {
			logins = append(logins, m.Type, m.Success)
			if m.Type != "file" {
				logins, k.Files = append(logins, m.Options), false // The digest is stable, since fmt sorts map keys.
			} else if m.Users != nil {
				for name, u := range m.Users.ByName {
					before := k.Users[name]
					roles := slices.Clone(before.Roles)
					if m.Users.Stands(name) {
						roles = append(roles, name)
					}
					k.Users[name] = wire.User{Password: Digest(before.Password, u.Password), Roles: append(roles, u.Roles...)}
				}
			}
		}
		k.Logins = Digest(logins...)
		all[r.Name] = k
	}
	return all
}

// Digest returns a hash of the values, by which they can be compared without storing secrets.
func Digest(what ...any) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", what))
	return hex.EncodeToString(sum[:16])
}

// HasRoles reports whether every role in need is also in have.
func HasRoles(have, need []string) bool {
	return !slices.ContainsFunc(need, func(role string) bool { return !slices.Contains(have, role) })
}

package login

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/front"
)

// operators are the users of a realm who may manage the gateway.
type operators struct {
	realm   *realm
	modules []*conf.LoginModule
	roles   []string // of administrators, who have all of them
	viewer  string   // role of those who may only look; "*" for every user
}

// NewOperators gives the users of the operators' realm; nil when there is none.
func (l *Logins) NewOperators(cfg *conf.Config) (access.Users, error) {
	o := &cfg.Gateway.Operators
	if o.Realm == nil {
		return nil, nil
	}
	r, err := l.realmOf(o.Realm)
	if err != nil {
		return nil, fmt.Errorf("%s: realm %q: %w", o.RealmAt, o.Realm.Name, err)
	}
	return &operators{realm: r, modules: o.Realm.Modules, roles: o.Roles, viewer: o.Viewer}, nil
}

// Login implements [access.Users].
func (o *operators) Login(name, password string, client netip.Addr) (who string, role api.Role, err error) {
	if strings.Contains(name, ":") { // it would end there
		return "", "", access.ErrPassword
	}
	credentials := base64.StdEncoding.AppendEncode([]byte("Basic "), []byte(name+":"+password))
	res := o.realm.check(auth.Client{Addr: front.ClientOf(netip.AddrPortFrom(client, 0))}, credentials, nil)
	switch res.Status {
	case auth.OK:
		return res.Principal, o.role(res.Roles), nil
	case auth.Limited:
		return "", "", access.ErrLimited
	case auth.Unavailable:
		return "", "", res.Err
	}
	return "", "", access.ErrPassword
}

// Account implements [access.Users]. The digest leaves out the paths of user files and their other users, so that
// members whose files differ in these share logins.
func (o *operators) Account(who string, role api.Role) (digest string, ok bool) {
	var state []any
	var roles []string
	isKnown, asksServer := false, false
	for _, m := range o.modules {
		if m.Users == nil { // The roles that a server has reported are not kept, so what they are compared with counts.
			state, asksServer = append(state, m.Type, m.Success, m.Options, o.roles, o.viewer), asksServer || m.Type != "kz:certificate"
		} else if u := m.Users.ByName[who]; u != nil {
			state, isKnown = append(state, m.Success, u.Password, u.Roles), true
			roles = append(roles, u.Roles...)
		}
	}
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", state))), asksServer || isKnown && o.role(roles).Covers(role)
}

// role is what a user with these roles may do. His name is none of them: the realm may have
// customers, who choose their names.
func (o *operators) role(has []string) api.Role {
	switch {
	case !slices.ContainsFunc(o.roles, func(role string) bool { return !slices.Contains(has, role) }):
		return api.Administrator
	case o.viewer == "*" || o.viewer != "" && slices.Contains(has, o.viewer):
		return api.Viewer
	}
	return ""
}

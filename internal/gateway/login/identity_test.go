package login

import (
	"testing"

	"github.com/kzfast/kzfast/conf"
)

// A realm may need both a user file and a server. The cache must not admit a user whom a reload has taken off the file.
func TestCachedLoginsDependOnUserFiles(t *testing.T) {
	identity := func(name, password string, roles ...string) string {
		users := &conf.Users{ByName: map[string]*conf.User{name: {Name: name, Password: password, Roles: roles}}}
		return identityOf(&conf.Realm{Modules: []*conf.LoginModule{{Type: "file", Users: users}, {Type: "ldap"}}})
	}
	before := identity("ann", "secret", "staff")
	if identity("ann", "secret", "staff") != before {
		t.Error("equal realms differ")
	}
	for change, after := range map[string]string{
		"user": identity("amy", "secret", "staff"), "password": identity("ann", "other", "staff"), "role": identity("ann", "secret"),
	} {
		if after == before {
			t.Errorf("cached logins survive another %s", change)
		}
	}
}

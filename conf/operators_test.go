package conf

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A name lets no operator in. Whoever has relied on that is told.
func TestAdministratorByName(t *testing.T) {
	dir := t.TempDir()
	const file = `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">
<kz:gateway><kz:admin.listen>127.0.0.1:9000</kz:admin.listen><kz:admin.realm>r</kz:admin.realm><kz:admin.role>joe</kz:admin.role></kz:gateway>
<service><name>echo</name><accept>ws://example.com:8001/</accept><type>echo</type></service>
<security><realm><name>r</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme><login-modules>
<login-module><type>file</type><success>required</success><options><file>users.xml</file></options></login-module>
</login-modules></authentication></realm></security></gateway-config>`
	for users, warned := range map[string]bool{
		"<user><name>joe</name><password>p</password></user>":                                                                                                           true,
		"<user><name>ann</name><password>p</password></user>":                                                                                                           false,
		"<user><name>joe</name><password>p</password><role-name>joe</role-name></user><role><name>joe</name></role>":                                                    false,
		"<user><name>joe</name><password>p</password></user><user><name>ann</name><password>p</password><role-name>joe</role-name></user><role><name>joe</name></role>": false,
	} {
		text := `<jaas-config xmlns="` + usersNamespace + `">` + users + `</jaas-config>`
		if err := os.WriteFile(filepath.Join(dir, "users.xml"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, found := Parse(filepath.Join(dir, "member.xml"), []byte(file), Options{})
		if found.Failed() || strings.Contains(found.String(), `user "joe" is named like the role`) != warned {
			t.Errorf("%s: found %q", users, found)
		}
	}
}

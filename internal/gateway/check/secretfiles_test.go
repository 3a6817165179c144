package check

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

// Passwords and keys that everybody on the host may read are named, and those that the owner and his
// group have to themselves are not.
func TestSecretsThatEverybodyMayRead(t *testing.T) {
	dir := t.TempDir()
	files := map[string]string{
		"users.xml": `<jaas-config xmlns="http://xmlns.kaazing.com/jaas-config/centurion"><user><name>joe</name><password>welcome</password></user></jaas-config>`,
		"member.xml": `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">
<service><name>echo</name><accept>ws://localhost:8001/</accept><type>echo</type><realm-name>r</realm-name>
<authorization-constraint><require-valid-user/></authorization-constraint></service>
<security><realm><name>r</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme><login-modules>
<login-module><type>file</type><success>required</success><options><file>users.xml</file></options></login-module>
<login-module><type>ldap</type><success>required</success><options><userProvider>ldap://127.0.0.1/</userProvider><userFilter>(uid={USERNAME})</userFilter>
<java.naming.security.principal>cn=reader</java.naming.security.principal><java.naming.security.credentials>welcome</java.naming.security.credentials></options></login-module>
</login-modules></authentication></realm></security></gateway-config>`,
	}
	for mode, warned := range map[os.FileMode]bool{0o600: false, 0o640: false, 0o644: true, 0o602: true} {
		for name, text := range files {
			path := filepath.Join(dir, name)
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := os.Chmod(path, mode); err != nil {
				t.Fatal(err)
			}
		}
		found := Files([]string{filepath.Join(dir, "member.xml")}, conf.Options{}, false)
		if found.Failed() {
			t.Fatal(found)
		}
		for name := range files {
			if strings.Contains(found.String(), "run: chmod 600 "+filepath.Join(dir, name)) != warned {
				t.Errorf("%s with mode %04o: found %s", name, mode, found)
			}
		}
	}
}

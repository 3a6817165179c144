package conf

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/util/secrets"
)

// settingsFile is a member whose host name and LDAP password are given.
func settingsFile(t *testing.T, host, timeout string) *Config {
	t.Helper()
	file := `<gateway-config xmlns="http://xmlns.kaazing.org/2014/09/gateway" xmlns:kz="http://kzfast.io/xmlns/gateway">
<properties><property><name>host</name><value>HOST</value></property><property><name>ldap.password</name><value>geheim</value></property>
<property><name>db.pwd</name><value>geheim</value></property><property><name>cloud.apikey</name><value>geheim</value></property>
<property><name>search</name><value>ldap://reader:geheim@ldap.example.com/</value></property></properties>
<service><name>echo</name><accept>ws://${host}:8001/echo</accept><type>echo</type>
<accept-options><ws.inactivity.timeout>TIMEOUT</ws.inactivity.timeout></accept-options></service>
<service><name>said</name><description>${db.pwd}</description><accept>ws://${host}:8003/</accept><type>echo</type></service>
<service><name>web</name><accept>http://${host}:8002/</accept><connect>http://127.0.0.1:80/</connect><type>http.proxy</type></service>
<service><name>jmx</name><type>management.jmx</type><properties><connector.server.address>jmx://${host}:2020/</connector.server.address></properties></service>
</gateway-config>`
	cfg, ds := Parse("member.xml", []byte(strings.NewReplacer("HOST", host, "TIMEOUT", timeout, "http://kzfast.io/xmlns/gateway", KZNamespace).Replace(file)), Options{})
	if cfg == nil {
		t.Fatal(ds)
	}
	return cfg
}

func TestSettings(t *testing.T) {
	cfg := settingsFile(t, "n1.example.com", "30")
	found := false
	for _, s := range cfg.Settings {
		if strings.Contains(s.Value, "geheim") {
			t.Errorf("line %d: a secret is shown: %s", s.Line, s.Value)
		}
		found = found || s == Setting{Path: "service echo/accept-options/ws.inactivity.timeout", Value: "30", Line: 6}
	}
	if !found {
		t.Errorf("no timeout in %v", cfg.Settings)
	}
	if other := settingsFile(t, "n2.example.com", "30"); other.Hash() != cfg.Hash() {
		t.Error("members with other hosts differ")
	}
	if other := settingsFile(t, "n1.example.com", "31"); other.Hash() == cfg.Hash() {
		t.Error("members with other timeouts do not differ")
	}
}

// What a value is used for makes it a secret, whatever it is called and however it is written: in
// the list of settings, and in the messages about it.
func TestSecretsByUse(t *testing.T) {
	dir := t.TempDir()
	users := `<jaas-config xmlns="` + usersNamespace + `"><user><name>joe</name><password>x${joe}</password></user></jaas-config>`
	if err := os.WriteFile(filepath.Join(dir, "users.xml"), []byte(users), 0o600); err != nil {
		t.Fatal(err)
	}
	file := `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway"><properties>
<property><name>reader</name><value>geheim-${half}</value></property><property><name>half</name><value>geheim-2</value></property>
<property><name>login</name><value>geheim-3</value></property><property><name>joe</name><value>geheim-4</value></property>
<property><name>site</name><value>example.com</value></property></properties>
<service><name>echo</name><description>geheim? ask ${reader} or ${login}</description><accept>ws://${site}:8001/</accept><type>echo</type>
<realm-name>r</realm-name><authorization-constraint><require-valid-user/></authorization-constraint></service>
<service><name>out</name><accept>ws://${site}:8002/</accept><connect>CONNECT</connect><type>proxy</type></service>
<security><realm><name>r</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme><login-modules>
<login-module><type>ldap</type><success>sufficient</success><options><userProvider>ldap://ldap.example.com/</userProvider><userFilter>(uid={USERNAME})</userFilter>
<java.naming.security.principal>cn=reader</java.naming.security.principal><java.naming.security.credentials>${reader}</java.naming.security.credentials></options></login-module>
<login-module><type>kz:http</type><success>sufficient</success><options><url>https://joe:${login}@ge@heim@login.example.com/?code=geheim</url></options></login-module>
<login-module><type>file</type><success>sufficient</success><options><file>users.xml</file></options></login-module>
</login-modules></authentication></realm></security></gateway-config>`
	cfg, found := Parse(filepath.Join(dir, "member.xml"), []byte(strings.Replace(file, "CONNECT", "ws://10.0.0.9:80/?sig=geheim", 1)), Options{})
	if cfg == nil {
		t.Fatal(found)
	}
	shown := make(map[string]string)
	for _, s := range cfg.Settings {
		if shown[s.Path] = s.Value; strings.Contains(strings.TrimPrefix(s.Value, "geheim?"), "geheim") || strings.Contains(s.Value, "heim@") {
			t.Errorf("line %d: %s: a secret is shown: %s", s.Line, s.Path, s.Value)
		}
	}
	if shown["properties/property site/value"] != "example.com" || shown["service out/connect"] != "ws://10.0.0.9:80/?sig=(secret)" {
		t.Errorf("what is no secret is hidden: %q", shown)
	}
	for _, fault := range []string{"ws://joe:geheim@10.0.0.9:80/", "ws://${login}:x/", "${reader}"} {
		if cfg, found = Parse(filepath.Join(dir, "member.xml"), []byte(strings.Replace(file, "CONNECT", fault, 1)), Options{}); cfg != nil || strings.Contains(found.String(), "geheim") {
			t.Errorf("%s: %s", fault, found)
		}
	}
}

// A user file takes its parameters from the configuration, and a password that is none lets
// nobody in.
func TestPasswordsOfUserFile(t *testing.T) {
	dir := t.TempDir()
	file := `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway"><properties><property><name>own</name><value>of the file</value></property></properties>
<service><name>echo</name><accept>ws://example.com:8001/</accept><type>echo</type>
<realm-name>r</realm-name><authorization-constraint><require-valid-user/></authorization-constraint></service>
<security><realm><name>r</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme><login-modules>
<login-module><type>file</type><success>required</success><options><file>users.xml</file></options></login-module>
</login-modules></authentication></realm></security></gateway-config>`
	t.Setenv("KZFAST_TEST_PASSWORD", "of the environment")
	for written, c := range map[string]struct{ password, finding string }{
		"${own}":                  {"of the file", ""},
		"${KZFAST_TEST_PASSWORD}": {"of the environment", ""},
		"$${own}":                 {"${own}", ""},
		"a$b{c}":                  {"a$b{c}", ""},
		"${KZFAST_TEST_NOTHING}":  {"", "warning: user file: a user cannot log in, because the password is invalid: parameter ${KZFAST_TEST_NOTHING}"},
		"":                        {"", `warning: user file: user "joe" has an empty password and cannot log in`},
		"\n  ":                    {"", `warning: user file: user "joe" has an empty password and cannot log in`},
	} {
		users := `<jaas-config xmlns="` + usersNamespace + `"><user><name>joe</name><password>` + written + `</password></user></jaas-config>`
		if err := os.WriteFile(filepath.Join(dir, "users.xml"), []byte(users), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg, found := Parse(filepath.Join(dir, "member.xml"), []byte(file), Options{})
		if !strings.Contains(found.String(), c.finding) || c.finding == "" && len(found) > 0 || found.Failed() != (cfg == nil) {
			t.Errorf("%q: found %q", written, found)
		}
		if cfg == nil {
			continue
		}
		if got := cfg.Realms[0].Modules[0].Users.ByName["joe"].Password; got != c.password {
			t.Errorf("%q is the password %q, want %q", written, got, c.password)
		}
	}
}

func TestSettingsShowThePropertiesInEffect(t *testing.T) {
	t.Setenv("from_environment", "e")
	properties := map[string][2]string{ // the value in the file, and the one that is shown
		"n": {"1", "2"}, "derived": {"${n}0", "20"}, "kept": {"k", "k"}, "opts": {"1", "o"}, "from_environment": {"", "e"},
		"db.password": {"old", secrets.Hidden}, "alias": {"plain", secrets.Hidden},
	}
	var file strings.Builder
	for name, values := range properties {
		file.WriteString("<property><name>" + name + "</name><value>" + values[0] + "</value></property>")
	}
	o := Options{GatewayOpts: "-Dopts=o", Define: map[string]string{"n": "2", "db.password": "geheim", "alias": "${db.password}"}}
	cfg, faults := Parse("member.xml", []byte("<gateway-config><properties>"+file.String()+"</properties></gateway-config>"), o)
	if cfg == nil {
		t.Fatal(faults)
	}
	got := make(map[string]string)
	for _, s := range cfg.Settings {
		got[s.Path] = s.Value
	}
	for name, values := range properties {
		if value := got["properties/property "+name+"/value"]; value != values[1] {
			t.Errorf("%s is shown as %q, want %q", name, value, values[1])
		}
	}
}

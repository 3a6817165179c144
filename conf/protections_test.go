package conf

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestProtectionIsAppliedOrAnError(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"any.pem": "pem", "users.xml": "<jaas-config/>", "tunnel.key": "AAAAAAAAAAAAAAAAAAAAAA=="} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	// A case has the line that its error must name behind a line break.
	const (
		validUser = "<authorization-constraint><require-valid-user/></authorization-constraint>"
		role      = "<authorization-constraint><require-role>admin</require-role></authorization-constraint>"
		login     = "<realm-name>staff</realm-name>" + validUser
		required  = "<ssl.verify-client>required</ssl.verify-client>"
		ownCAs    = "<kz:client.ca-file>any.pem</kz:client.ca-file>"
		offloaded = "<ssl.encryption>disabled</ssl.encryption>"
		sso       = "<kz:forward.auth>http://sso/</kz:forward.auth>"
		private   = "<kz:client.allow>10.0.0.0/8</kz:client.allow>"
		relay     = "<properties><kz:balancer.mode>relay</kz:balancer.mode></properties>"
		keys      = "<keystore><file>any.pem</file></keystore>"
		stores    = keys + "<truststore><file>any.pem</file></truststore>"
	)
	realm := func(module, options string) string {
		return "<realm><name>staff</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme><login-modules><login-module><type>" + module +
			"</type><success>required</success><options>" + options + "</options></login-module></login-modules></authentication></realm>"
	}
	service := func(kind, accept, more string) string {
		return "<service><name>" + accept + "</name><accept>" + accept + "</accept><type>" + kind + "</type>" + more + "</service>"
	}
	accepting := func(options string) string { return element("accept-options", options) }
	proxy := func(options string) string {
		return service("proxy", "ws://h:1/", "<connect>ws://b:2/</connect>"+element("connect-options", options))
	}
	defaults := func(options string) string { return element("service-defaults", accepting(options)) }
	balanced := func(scheme, ofBalancer, ofService string) string {
		kind, connect := "echo", ""
		if scheme == "http" {
			kind, connect = "http.proxy", "<connect>http://b:2/</connect>"
		}
		return service("balancer", scheme+"://10.0.0.1:1/", ofBalancer) + service(kind, scheme+"://10.0.0.2:1/", connect+"\n<balance>"+scheme+"://10.0.0.1:1/</balance>"+ofService)
	}
	ldap := func(options string) string {
		return realm("ldap", "<authIdentity>uid={USERNAME}</authIdentity>"+options)
	}
	const directory = "<userProvider>ldap://d/dc=a</userProvider>"

	for name, c := range map[string]struct{ body, security, want string }{
		"a valid user without a realm": {body: service("echo", "ws://h:1/", "\n"+validUser), want: "add <realm-name>"},
		"any role without a realm":     {body: service("echo", "ws://h:1/", "\n"+strings.Replace(role, "admin", "*", 1)), want: "add <realm-name>"},
		"a role without a realm":       {body: service("echo", "ws://h:1/", "\n"+role), want: "add <realm-name>"},
		"a service that is not run":    {body: service("jms", "ws://h:1/", role+accepting(required))},

		"certificates behind offloaded TLS":   {body: service("echo", "wss://h:1/", accepting(offloaded+"\n"+required)), want: "ends in front"},
		"the same from service-defaults":      {body: defaults("\n"+required) + "\n" + service("echo", "wss://h:2/", "") + service("echo", "wss://h:1/", accepting(offloaded)), want: "ends in front"},
		"an exempted service":                 {body: defaults(required) + service("echo", "wss://h:2/", "") + service("echo", "wss://h:1/", accepting(offloaded+"<ssl.verify-client>none</ssl.verify-client>"))},
		"certificates without TLS":            {body: service("echo", "tcp://h:1", accepting("\n<tls.verify-client>Required</tls.verify-client>")), want: "use a wss"},
		"optional certificates without TLS":   {body: service("echo", "ws://h:1/", accepting("<ssl.verify-client>optional</ssl.verify-client>"))},
		"a default that concerns no service":  {body: defaults("\n"+required) + service("echo", "ws://h:1/", ""), want: "use a wss"},
		"a default that concerns one service": {body: defaults(required) + service("echo", "ws://h:1/", "") + service("echo", "wss://h:2/", "")},
		"certificates in connect-options":     {body: proxy("\n" + required), want: "move it to <accept-options>"},
		"certificates without a CA":           {body: "\n" + service("echo", "wss://h:1/", accepting(required)), security: keys, want: "names no CA"},
		"optional certificates without a CA":  {body: "\n" + service("echo", "wss://h:1/", accepting("<ssl.verify-client>optional</ssl.verify-client>")), security: keys, want: "names no CA"},
		"client CAs without a truststore":     {body: service("echo", "wss://h:1/", accepting(required+ownCAs)), security: keys},
		"client CAs that nothing verifies":    {body: service("echo", "wss://h:1/", accepting("\n"+ownCAs)), want: "accept with <ssl.verify-client> required"},
		"default CAs for one service":         {body: defaults(ownCAs) + service("echo", "wss://h:1/", "") + service("echo", "wss://h:2/", accepting(required))},
		"missing client CAs":                  {body: service("echo", "wss://h:1/", accepting(required+"\n<kz:client.ca-file>none.pem</kz:client.ca-file>")), want: "cannot be read"},
		"other CAs on the balancer":           {body: balanced("wss", accepting(required+ownCAs), accepting(required)), want: "different CAs"},
		"the same CAs on the balancer":        {body: defaults(required+ownCAs) + balanced("wss", "", "")},
		"inner gateways without a CA":         {body: proxy("<kz:reverse>wss://edge.test/</kz:reverse>\n" + required), security: keys, want: "<truststore>"},

		"an inner key without a tunnel": {body: service("echo", "ws://h:1/", accepting("\n<kz:reverse.key>tunnel.key</kz:reverse.key>")), want: "add <kz:reverse>"},
		"an outer key without a tunnel": {body: proxy("\n<kz:reverse.key>tunnel.key</kz:reverse.key>"), want: "add <kz:reverse>"},
		"binders without a tunnel":      {body: proxy("\n<kz:reverse.from>inner</kz:reverse.from>"), want: "add <kz:reverse>"},
		"a pin without TLS":             {body: proxy("\n" + element("kz:connect.fingerprint", strings.Repeat("ab", 32))), want: "connect by https"},

		"a realm on the balancer":           {body: balanced("ws", login, ""), want: "lacks the login"},
		"forward authentication there":      {body: balanced("ws", accepting(sso), ""), want: "lacks the login"},
		"a role there":                      {body: balanced("ws", "<realm-name>staff</realm-name>"+role, login), want: "lacks the required roles"},
		"certificates there":                {body: balanced("wss", accepting(required), ""), want: "lacks the required client certificate"},
		"allowed networks there":            {body: balanced("ws", accepting(private), ""), want: "lacks the allowed and denied networks"},
		"denied networks there":             {body: balanced("ws", accepting("<kz:client.deny>10.0.0.9</kz:client.deny>"), ""), want: "lacks the allowed and denied networks"},
		"all networks there":                {body: balanced("ws", accepting("<kz:client.allow>all</kz:client.allow>"), "")},
		"rules on both":                     {body: balanced("ws", accepting(private)+login, accepting(private)+login)},
		"rules on the service":              {body: balanced("ws", "", accepting(private)+login)},
		"another login on the service":      {body: balanced("ws", login, accepting(sso))},
		"a relay to another address":        {body: balanced("ws", relay+login, "")},
		"a relay to the same socket":        {body: defaults("<tcp.bind>1</tcp.bind>") + balanced("ws", relay+login, ""), want: "lacks the login"},
		"a relay of HTTP, which redirects":  {body: balanced("http", relay+login, ""), want: "lacks the login"},
		"a realm among tolerated elements":  {body: service("amqp.proxy", "ws://h:1/", "<connect>tcp://b:2</connect><properties>\n"+login+"</properties>"), want: "not read inside <properties>"},
		"networks among tolerated elements": {body: balanced("ws", "<properties>\n<client.allow>10.0.0.1</client.allow></properties>", ""), want: "not read inside <properties>"},
		"a realm as an attribute":           {body: "\n" + strings.Replace(service("echo", "ws://h:1/", ""), "<service>", `<service realm-name="staff">`, 1), want: "write an element"},

		"a misspelled LDAP filter":   {security: ldap(directory + "\n<userfilter>(memberOf=admins)</userfilter>"), want: "userFilter"},
		"an LDAP filter in the URL":  {security: ldap("\n<userProvider>ldap://d/dc=a??sub?(memberOf=admins)</userProvider>"), want: "write the filter in <userFilter>"},
		"options of the Java module": {security: ldap(directory + "<useFirstPass>true</useFirstPass><java.naming.security.protocol>ssl</java.naming.security.protocol>")},
	} {
		if c.security == "" {
			c.security = stores + realm("file", "<file>users.xml</file>")
		}
		_, found := Parse(filepath.Join(dir, "a.xml"), []byte(document(c.body+element("security", c.security))), Options{})
		switch errs := found.Errors(); {
		case c.want == "" && len(errs) > 0:
			t.Errorf("%s: refused:\n%s", name, errs)
		case c.want != "" && (len(errs) == 0 || errs[0].Line != 2 || !strings.Contains(errs[0].Text, c.want)):
			t.Errorf("%s: want an error at line 2 with %q, got:\n%s", name, c.want, found)
		}
	}
}

func TestProtectingVariableBesideAFile(t *testing.T) {
	for name := range protectingVariables {
		t.Setenv(name, "hunter2")
		o := Options{FilelessVariables: []string{name}}
		_, found := Parse("a.xml", []byte(document(serviceWith("echo", nil))), o)
		if errs := found.Errors(); len(errs) != 1 || errs[0].Line == 0 || !strings.Contains(errs[0].Text, name) || strings.Contains(errs[0].Text, "hunter2") {
			t.Errorf("%s: want one error with its name and without its value, got:\n%s", name, found)
		}
		reads := strings.Replace(serviceWith("echo", nil), "<name>s<", "<name>${"+name+"}<", 1)
		if _, found := Parse("a.xml", []byte(document(reads)), o); found.Failed() {
			t.Errorf("%s as a parameter of the file: %s", name, found)
		}
	}
}

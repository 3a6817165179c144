package check

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// The tests of the command request the URLs of notes from a running gateway. These cover the decisions.

const (
	users = `<jaas-config><user><name>joe</name><password>pw</password></user></jaas-config>`
	realm = `<security><realm><name>staff</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme><login-modules>
<login-module><type>file</type><success>required</success><options><file>users.xml</file></options></login-module>
</login-modules></authentication></realm></security>`
	ownHost = "<connect-options><kz:connect.host>public</kz:connect.host></connect-options>"
)

func writeFiles(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(users), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// load reads a configuration in dir whose services have these children, besides their names.
func load(t *testing.T, dir string, o conf.Options, services ...string) *conf.Config {
	t.Helper()
	writeFiles(t, dir, "users.xml")
	var text strings.Builder
	for i, s := range services {
		fmt.Fprintf(&text, "\n<service><name>s%d</name>%s</service>", i, s)
	}
	cfg, faults := conf.Parse(filepath.Join(dir, "site.xml"), []byte("<gateway-config>"+text.String()+realm+"</gateway-config>"), o)
	if cfg == nil {
		t.Fatal(faults.Errors())
	}
	return cfg
}

func proxy(accept, connect string, more ...string) string {
	return "<accept>http://" + accept + "</accept><connect>http://" + connect + "</connect><type>http.proxy</type>" + strings.Join(more, "")
}

func response(accept string, status int) string {
	return fmt.Sprintf("<accept>http://%s</accept><type>http.response</type><properties><status-code>%d</status-code></properties>", accept, status)
}

func needs(role string) string {
	return "<realm-name>staff</realm-name><authorization-constraint><require-role>" + role + "</require-role></authorization-constraint>"
}

func networks(list, value string) string {
	return fmt.Sprintf("<accept-options><kz:client.%s>%s</kz:client.%[1]s></accept-options>", list, value)
}

func wantNote(t *testing.T, notes []string, want string) {
	t.Helper()
	if want == "" && len(notes) > 0 || want != "" && (len(notes) != 1 || !strings.Contains(notes[0], want)) {
		t.Errorf("got %q, want %q", notes, want)
	}
}

func TestWhichAcceptsBypassARule(t *testing.T) {
	const (
		backendHost = "<connect-options><kz:connect.host>back-end</kz:connect.host></connect-options>"
		ownRequest  = "<connect-options><kz:connect.request>own</kz:connect.request></connect-options>"
	)
	t.Parallel()
	api := func(more ...string) string { return proxy("h/api/", "app:1/", more...) }
	admin := func(more ...string) string { return proxy("h/admin/", "app:1/admin/", more...) }
	anyUser, office := needs("*"), networks("allow", "10.0.0.0/8")
	for name, c := range map[string]struct {
		services []string
		want     string
	}{
		"no rules":                  {[]string{api(), admin()}, ""},
		"the same login":            {[]string{api(anyUser), admin(anyUser)}, ""},
		"no login":                  {[]string{api(), admin(anyUser)}, `site.xml:2:25: service "s0": http://h:80/api/admin/ bypasses the login of service "s1"`},
		"no role":                   {[]string{api(anyUser), admin(needs("root"))}, "bypasses the required role"},
		"another role":              {[]string{api(needs("robot")), admin(needs("root"))}, ""},
		"networks for a login":      {[]string{api(office), admin(anyUser)}, ""},
		"a login for networks":      {[]string{api(anyUser), admin(office)}, ""},
		"only the shared networks":  {[]string{api(office), admin(office, anyUser)}, "bypasses the login"},
		"all networks":              {[]string{api(networks("allow", "all")), admin(office)}, "bypasses the network rules"},
		"a deny list for a login":   {[]string{api(networks("deny", "10.0.0.1")), admin(anyUser)}, "bypasses the login"},
		"no deny list":              {[]string{api(), admin(networks("deny", "10.0.0.1"))}, "bypasses the network rules"},
		"nobody gets in":            {[]string{api(networks("deny", "all")), admin(anyUser)}, ""},
		"another backend":           {[]string{proxy("h/api/", "app:2/"), admin(anyUser)}, ""},
		"another name of loopback":  {[]string{proxy("h/api/", "localhost:1/"), proxy("h/admin/", "127.0.0.1:1/admin/", anyUser)}, "/api/admin/"},
		"a path beside":             {[]string{proxy("h/api/", "app:1/ad"), admin(anyUser)}, ""},
		"a public path below":       {[]string{proxy("h/help/", "app:1/admin/help/"), admin(anyUser)}, ""},
		"a path further down":       {[]string{proxy("h/api/", "app:1/v1/"), proxy("h/a/", "app:1/v1/x/a%20b/", anyUser)}, "http://h:80/api/x/a%20b/ "},
		"a route in between":        {[]string{api(), proxy("h/api/x/", "other:1/"), proxy("h/a/", "app:1/x/a/", anyUser)}, ""},
		"virtual hosts":             {[]string{proxy("www/", "app:1/", ownHost), proxy("staff/", "app:1/", ownHost, anyUser)}, ""},
		"any host at another port":  {[]string{proxy("0.0.0.0:81/", "app:1/", ownHost), proxy("staff/", "app:1/", ownHost, anyUser)}, "a client may send the host staff"},
		"any host at the same port": {[]string{proxy("0.0.0.0/", "app:1/", ownHost), proxy("staff/", "app:1/", ownHost, anyUser)}, ""},
		"hosts that it cannot see":  {[]string{proxy("www/", "app:1/", backendHost), proxy("staff/", "app:1/", anyUser, backendHost)}, "http://www:80/ "},
		"above a virtual host":      {[]string{proxy("www/", "app:1/", ownHost), admin(ownHost, anyUser)}, "unless that backend tells the hosts apart"},
		"404 as the protection":     {[]string{api(), proxy("h/", "app:1/"), response("h/admin/", 404)}, "bypasses the refusal"},
		"a response that is none":   {[]string{api(), proxy("h/", "app:1/"), response("h/admin/", 200)}, ""},
		"403 for the public alone":  {[]string{proxy("staff/", "app:1/", anyUser, ownHost), proxy("h/", "app:1/", ownHost), response("h/admin/", 403)}, ""},
		"WebSockets without a path": {[]string{"<accept>ws://h/live</accept><connect>ws://app:1/</connect><type>proxy</type>" + ownRequest, admin(anyUser)}, ""},
		"WebSockets with a path":    {[]string{"<accept>ws://h/live</accept><connect>ws://app:1/</connect><type>proxy</type>", admin(anyUser)}, "ws://h:80/live/admin/ bypasses"},
		"replicas, once": {[]string{
			"<accept>http://h/api/</accept><connect>http://a:1/</connect><connect>http://b:1/</connect><type>http.proxy</type>",
			"<accept>http://h/admin/</accept><connect>http://a:1/admin/</connect><connect>http://b:1/admin/</connect><type>http.proxy</type>" + anyUser,
		}, "/api/admin/"},
		"resumable WebSockets, once": {[]string{api("<properties><kz:client.grace>30 s</kz:client.grace></properties>"), admin(anyUser)}, "/api/admin/"},
	} {
		t.Run(name, func(t *testing.T) {
			wantNote(t, FindBypasses(load(t, t.TempDir(), conf.Options{}, c.services...)), c.want)
		})
	}
}

//ci:sequential
func TestSearchIsLinear(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const routes = 5000
	for name, c := range map[string]struct {
		pair  func(n string) (a, b string)
		notes int
	}{
		"hosts with a protected path each": {func(n string) (a, b string) {
			return proxy("h"+n+"/", "app:1/", ownHost), proxy("h"+n+"/admin/", "app:1/admin/", ownHost, needs("r"+n))
		}, 0},
		"public and protected virtual hosts": {func(n string) (a, b string) {
			return proxy("a"+n+"/", "app:1/", ownHost), proxy("b"+n+"/", "app:1/", ownHost, needs("*"))
		}, 0},
		"a role for each path": {func(n string) (a, b string) {
			return proxy("h/a"+n+"/", "app:1/", needs("a"+n)), proxy("h/b"+n+"/", "app:1/b"+n+"/", needs("b"+n))
		}, 0},
		"every path open": {func(n string) (a, b string) {
			return proxy("h/a"+n+"/", "app:1/"), proxy("h/b"+n+"/", "app:1/b"+n+"/", needs("*"))
		}, maxNotes + 1},
	} {
		var services []string
		for i := range routes / 2 {
			a, b := c.pair(fmt.Sprint(i))
			services = append(services, a, b)
		}
		cfg := load(t, t.TempDir(), conf.Options{}, services...)
		s := newSearch(cfg, newRouteTable(cfg))
		if notes := s.run(); len(notes) != c.notes || s.comparisons > 2*routes {
			t.Errorf("%s: got %d notes after %d comparisons, want %d after at most %d", name, len(notes), s.comparisons, c.notes, 2*routes)
		}
	}
}

func TestSearchSaysThatItGaveUp(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	var services []string
	for i := range 1000 {
		n := fmt.Sprint(i)
		services = append(services, proxy("h"+n+"/", "app:1/"), response("h"+n+"/a/", 403), proxy("staff/"+n+"/", "app:1/a/"+n+"/", needs("*")))
	}
	wantNote(t, FindBypasses(load(t, t.TempDir(), conf.Options{}, services...)), "too many accepts")
}

var configurationBlock = regexp.MustCompile("(?ms)^```xml[^\n]*\n(<gateway-config.*?)^```$")

func TestManualGetsNoNotes(t *testing.T) {
	t.Parallel()
	dir, loaded := t.TempDir(), 0
	writeFiles(t, dir, "users.xml")
	for _, pattern := range []string{"../../../README.md", "../../../docs/*.md", "../../../docs/reference/*.md"} {
		for _, page := range testkit.Must(filepath.Glob(pattern)) {
			for _, m := range configurationBlock.FindAllSubmatch(testkit.Must(os.ReadFile(page)), -1) {
				// Those that need certificates or parameters do not load here.
				if cfg, _ := conf.Parse(filepath.Join(dir, filepath.Base(page)), m[1], conf.Options{}); cfg != nil {
					loaded++
					wantNote(t, FindBypasses(cfg), "")
				}
			}
		}
	}
	if loaded < 10 {
		t.Errorf("only %d configurations were loaded", loaded)
	}
}

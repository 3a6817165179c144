package conf

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func poolOf(name, more string, addresses ...string) string {
	return element(poolTag, element("name", name)+element("connect", strings.Join(addresses, "</connect><connect>"))+more)
}

func poolUser(name, kind, accept, connect, more string) string {
	return element("service", element("name", name)+element("accept", accept)+element("connect", connect)+element("type", kind)+more)
}

func parseOwn(body string) (*Config, Diagnostics) {
	return Parse("a.xml", []byte("<gateway-config>"+body+"</gateway-config>"), Options{})
}

func mustParseOwn(t *testing.T, body string) *Config {
	t.Helper()
	c, found := parseOwn(body)
	if len(found) > 0 {
		t.Fatalf("%s:\n%s", body, found)
	}
	return c
}

func TestShownPool(t *testing.T) {
	_, _, text := examples(t)
	c := loadShown(t, map[string]string{"member.xml": text})
	for name, want := range map[string]string{
		"api":    "[http://10.0.0.7:3000/api/ http://10.0.0.8:3000/api/]",
		"socket": "[ws://10.0.0.7:3000/ws ws://10.0.0.8:3000/ws]",
	} {
		if s := c.Service(name); fmt.Sprint(s.Connects) != want || s.Pool != c.Pools[0] || s.Upstream().Probe != "/health" {
			t.Errorf("%s connects to %v with %+v, want %s", name, s.Connects, s.Upstream(), want)
		}
	}
}

// A service means the same with its own connects and with a pool that has their addresses and options.
func TestPoolUserIsLikeAServiceWithItsOwnConnects(t *testing.T) {
	properties := element("properties", element("kz:connect.weights", "2,1")+element("kz:connect.maximum", "3")+element("kz:connect.probe.interval", "1 s"))
	sticky := element("properties", element("kz:connect.cookie", "route")+element("kz:connect.probe", "/health"))
	pinned := element("connect-options", element("kz:connect.fingerprint", strings.Repeat("ab", 32))+element("kz:connect.policy", "hash"))
	for _, c := range []struct{ kind, accept, connect, options, addresses, own string }{
		{"http.proxy", "http://h:1/a/", "/api/", properties, "http://a:1 https://b", "http://a:1/api/ https://b/api/"},
		{"http.proxy", "http://h:1/", "", sticky, "ws://a:1 ws://b:1/", "http://a:1 http://b:1"},
		{"http.proxy", "http://h:1/", "", "", "http://replicas:1", "http://replicas:1"},
		{"http.proxy", "http://h:1/", "/x/", "", "http://unix:/run/a.sock", "http://unix:/run/a.sock:/x/"},
		{"http.proxy", "http://h:1/", "", properties, "grpc://a:1 grpc://b:1", "grpc://a:1 grpc://b:1"},
		{"proxy", "ws://h:1/", "/ws?v=1", sticky, "http://a:1 https://b:1", "ws://a:1/ws?v=1 wss://b:1/ws?v=1"},
		{"proxy", "ws://h:1/", "/ws", pinned, "https://a:1", "wss://a:1/ws"},
		{"proxy", "ws://h:1/", "", "", "http://replicas:1", "ws://replicas:1"},
		{"proxy", "tcp://h:1", "", properties, "tcp://a:1 ssl://b:1", "tcp://a:1 ssl://b:1"},
		{"amqp.proxy", "ws://h:1/", "/", "", "tcp://a:1", "tcp://a:1"},
	} {
		want := mustParseOwn(t, proxyTo(c.kind, c.accept, c.options, strings.Fields(c.own)...)).Services[0]
		got := mustParseOwn(t, proxyTo(c.kind, c.accept, "", "pool://p"+c.connect)+poolOf("p", c.options, strings.Fields(c.addresses)...)).Services[0]
		got.Pool = nil
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s on %s:\n%s\nwant:\n%s", c.kind, c.addresses, dump(got), dump(want))
		}
	}
}

func TestPoolOptionsOverrideServiceDefaults(t *testing.T) {
	options := func(tag, value string) string { return element("connect-options", element(tag, value)) }
	c := mustParseOwn(t, element("service-defaults", element("connect-options", element("ssl.protocols", "TLSv1.2")+element("http.keepalive.timeout", "1 s")))+
		poolOf("p", options("ssl.protocols", "TLSv1.3"), "https://a")+
		poolUser("socket", "proxy", "ws://h:1/ws", "pool://p/ws", "")+
		poolUser("page", "http.proxy", "http://h:1/", "pool://p/", options("http.keepalive.timeout", "2 s")))
	for _, s := range append(c.Services, c.Pools[0].Service) {
		if got := s.ConnectOptions.TLS.Protocols; !slices.Equal(got, []string{"TLSv1.3"}) {
			t.Errorf("%s speaks %v", s.Name, got)
		}
	}
	if s := c.Pools[0].Prober(); s.Name != "page" || s.ConnectOptions.KeepaliveTimeout.Seconds() != 2 {
		t.Errorf("the health check is that of %s, with %+v", s.Name, s.ConnectOptions)
	}
}

func TestPoolFindings(t *testing.T) {
	page, socket := poolUser("page", "http.proxy", "http://h:1/", "pool://p/", ""), poolUser("socket", "proxy", "ws://h:1/ws", "pool://p/ws", "")
	with := func(block string, pairs ...string) string {
		var text string
		for pair := range slices.Chunk(pairs, 2) {
			text += element(pair[0], pair[1])
		}
		return poolOf("p", element(block, text), "http://a:1")
	}
	for name, c := range map[string]struct{ body, want string }{
		"unused":                    {with("properties"), `warning: pool "p" is not used`},
		"an option for one user":    {with("connect-options", "http.keepalive", "disabled") + socket + page, ""},
		"an option for no user":     {with("connect-options", "http.keepalive", "disabled") + socket, `warning: pool "p": <http.keepalive> has no effect`},
		"a fault that all have":     {with("connect-options", "http.keepalive.connections", "0") + socket + page, `error: pool "p": <http.keepalive.connections> 0`},
		"a fault of the pool":       {with("properties", "kz:connect.hash", "user") + socket + page, `error: pool "p": <kz:connect.hash> needs`},
		"a pin without TLS":         {with("connect-options", "kz:connect.fingerprint", strings.Repeat("ab", 32)) + page, "protects nothing"},
		"a cookie that one misses":  {with("properties", "kz:connect.cookie", "r", "kz:connect.cookie.path", "/api") + socket + page, `warning: service "socket": browsers do not send`},
		"a key that one lacks":      {with("properties", "kz:connect.policy", "hash", "kz:connect.hash", "user") + page, `warning: service "page": <kz:connect.hash> user`},
		"a loop through the pool":   {poolOf("p", "", "http://h:1") + page, "[KZ-22]"},
		"a limit on prepared conns": {poolOf("p", element("properties", element("kz:connect.rate", "1")), "tcp://a:1") + poolUser("s", "proxy", "ws://h:1/", "pool://p", element("properties", element("prepared.connection.count", "1"))), "prepared connections"},
	} {
		_, found := parseOwn(c.body)
		if len(found) != min(len(c.want), 1) || !strings.Contains(found.String(), c.want) {
			t.Errorf("%s: got\n%swant only %q", name, found, c.want)
		}
	}
}

// A service behind a pipe trusts forwarding headers only if no service passes its clients' bytes into that pipe.
func TestPoolOfPipesCarriesBytes(t *testing.T) {
	c := mustParseOwn(t, poolOf("p", "", "pipe://inner")+poolUser("raw", "proxy", "tcp://h:1", "pool://p", "")+
		poolUser("site", "http.proxy", "http://h:2/", "http://a:1/", element("accept-options", element("http.transport", "pipe://inner"))))
	if c.Service("site").AcceptOptions.BehindGateway {
		t.Error("the site trusts what the clients of the pool write")
	}
}

func TestPoolInAnIncludedFileWithParameters(t *testing.T) {
	c := loadShown(t, map[string]string{
		"pool.xml": poolOf("${POOL:-app}", "", "http://${HOST:-a}:1"),
		"member.xml": `<gateway-config xmlns:xi="` + includeNamespace + `"><xi:include href="pool.xml"/>` +
			poolUser("page", "http.proxy", "http://h:1/", "pool://${POOL:-app}/x/", "") + "</gateway-config>",
	})
	if got := fmt.Sprint(c.Services[0].Connects); got != "[http://a:1/x/]" {
		t.Errorf("connects to %s", got)
	}
}

func TestPoolSettingsAreListedOnce(t *testing.T) {
	c := mustParseOwn(t, poolOf("p", element("properties", element("kz:connect.maximum", "2")), "http://a:1")+
		poolUser("page", "http.proxy", "http://h:1/", "pool://p/", "")+poolUser("socket", "proxy", "ws://h:1/ws", "pool://p/ws", ""))
	var got []string
	for _, s := range slices.Concat(c.Settings, c.DefaultSettings()) {
		if strings.HasSuffix(s.Path, "kz:connect.maximum") || strings.HasSuffix(s.Path, "kz:connect.rate") {
			got = append(got, s.Path+"="+s.Value)
		}
	}
	if want := []string{"kz:pool p/properties/kz:connect.maximum=2", "kz:pool p/properties/kz:connect.rate=0"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

//ci:must-run
func TestSchemaKnowsPools(t *testing.T) {
	documents := make(map[string]bool)
	for _, namespace := range []string{"", NS201606.URI()} {
		root := fmt.Sprintf(` xmlns=%q xmlns:kz=%q>`, namespace, KZNamespace)
		for options, want := range map[string]bool{
			element("properties", element("kz:connect.policy", "hash")):      true,
			element("connect-options", element("kz:connect.policy", "hash")): true,
			element("properties", element("kz:handover", "resume")):          false,
			element("accept", "http://h:1/"):                                 false,
		} {
			pool := poolOf("p", options, "http://a:1")
			documents["<gateway-config"+root+pool+"</gateway-config>"], documents[strings.Replace(pool, ">", root, 1)] = want, want
		}
	}
	wantSchemaVerdicts(t, documents)
}

func TestPoolWarnsOfACheckWhoseHostDependsOnTheOrderOfServices(t *testing.T) {
	probe := element("kz:connect.probe", "/health")
	file := func(properties, kind, accept string) string {
		public := element("connect-options", element("kz:connect.host", "public"))
		return poolUser("admin", kind, accept, "pool://p/", public) + poolUser("shop", "http.proxy", "http://shop.test/", "pool://p/", public) +
			"\n" + poolOf("p", element("properties", properties), "http://a:1")
	}
	_, found := parseOwn(file(probe, "http.proxy", "http://admin.test/"))
	for _, want := range []string{"a.xml:2", "Host: admin.test", `"shop"`, "shop.test", "<kz:connect.probe.header>Host: "} {
		if len(found) != 1 || found.Failed() || !strings.Contains(fmt.Sprint(found), want) {
			t.Errorf("got %q, want a warning with %q", fmt.Sprint(found), want)
		}
	}
	mustParseOwn(t, file(probe+element(probeHeader, "host: shop.test"), "http.proxy", "http://admin.test/"))
	mustParseOwn(t, file(probe, "http.proxy", "http://shop.test/admin/"))
	mustParseOwn(t, file(element("kz:connect.probe.interval", "1 s"), "http.proxy", "http://admin.test/"))
	mustParseOwn(t, file(probe, "proxy", "ws://admin.test/"))
}

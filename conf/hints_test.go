package conf

import (
	"regexp"
	"strings"
	"testing"
)

func proxyTo(kind, accept, more string, connects ...string) string {
	return element("service", element("name", "app")+element("accept", accept)+
		element("connect", strings.Join(connects, "</connect><connect>"))+element("type", kind)+more)
}

func withVersion(t *testing.T, version, body string) *Config {
	t.Helper()
	c, found := Parse("a.xml", []byte(`<gateway-config kz:defaults="`+version+`">`+body+"</gateway-config>"), Options{})
	if c == nil {
		t.Fatal(found)
	}
	return c
}

func TestStrippedPathGetsAHintWithTwoRemedies(t *testing.T) {
	remedy := regexp.MustCompile(`<connect>(.*?)</connect>`)
	for _, c := range []struct{ kind, accept, connect, more, kept string }{
		{"http.proxy", "http://h:1/ws", "http://b:2", "", "/ws"},
		{"http.proxy", "http://h:1/ws", "http://b:2", element("properties", element("kz:client.grace", "30 s")), "/ws"},
		{"http.proxy", "http://h:1/api/", "${app:-http://b:2}", "", "/api/"},
		{"http.proxy", "http://h:1/api/", "http://unix:/run/app.sock", "", "/api/"},
		{"proxy", "ws://h:1/ws", "ws://b:2", "", "/ws"},
		{"proxy", "ws://h:1/ws", "tcp://b:2", "", ""},
		{"http.proxy", "http://h:1/", "http://b:2", "", ""},
		{"http.proxy", "http://h:1/a.B/", "grpc://b:2", "", ""},
	} {
		hints := withVersion(t, "1.5", proxyTo(c.kind, c.accept, c.more, c.connect)).Hints()
		remedies := remedy.FindAllStringSubmatch(strings.Join(hints, ""), -1)
		if len(remedies) != 2*min(len(c.kept), 1) {
			t.Fatalf("%+v: got %q", c, hints)
		}
		for i, r := range remedies {
			fixed := withVersion(t, "1.5", proxyTo(c.kind, c.accept, c.more, r[1]))
			if got, want := fixed.Services[0].Connects[0].Path, []string{c.kept, "/"}[i]; got != want || fixed.Hints() != nil {
				t.Errorf("%s: path %s, want %s; hints %q", r[1], got, want, fixed.Hints())
			}
		}
	}
}

func TestStrippedPathIsOfferedOnlyIfAllAcceptsShareIt(t *testing.T) {
	for other, want := range map[string]string{
		"http://h:1/b": "one service for each path to keep it",
		"http://h:1/":  "one service for each path to keep it",
		"http://h:3/a": "<connect>http://b:2/a</connect> to keep it",
	} {
		hints := withVersion(t, "1.5", proxyTo("http.proxy", other+"</accept><accept>http://h:1/a", "", "http://b:2")).Hints()
		if len(hints) != 1 || !strings.Contains(hints[0], want) {
			t.Errorf("%s: got %q, want %q", other, hints, want)
		}
	}
}

func TestStandbyGetsAHintUnlessThePolicyIsWritten(t *testing.T) {
	for kind, scheme := range map[string]string{"http.proxy": "http", "proxy": "tcp"} {
		for more, want := range map[string]int{
			"": 1,
			element("properties", element("kz:connect.policy", "in-order")):         0,
			element("connect-options", element("kz:connect.policy", "round-robin")): 0,
		} {
			c := withVersion(t, "1.5", proxyTo(kind, scheme+"://h:1", more, scheme+"://a:2", scheme+"://b:2"))
			if len(c.Hints()) != want || c.Notes() != nil {
				t.Errorf("%s %s: got %q and %q, want %d hints", kind, more, c.Hints(), c.Notes(), want)
			}
		}
	}
}

func TestSiteThatANamedHostHidesGetsAHint(t *testing.T) {
	site := func(accepts ...string) string {
		return proxyTo("http.proxy", strings.Join(accepts, "</accept><accept>"), "", "http://b:2/")
	}
	other := func(kind, accept, more string) string {
		return element("service", element("name", kind)+element("accept", accept)+element("type", kind)+more)
	}
	const anyHost, remedy = "http://0.0.0.0:8000/", "add <accept>http://chat.example.com:8000/</accept> to this service"
	chat := other("echo", "ws://chat.example.com:8000/live", "")
	fallback := func(value string) string { return element("kz:gateway", element("kz:host.fallback", value)) }
	for name, tt := range map[string]struct {
		body     string
		isHidden bool
	}{
		"a WebSocket":            {site(anyHost) + chat, true},
		"a page below the site":  {site(anyHost) + other("http.response", "http://chat.example.com:8000/robots.txt", ""), true},
		"a site of its own":      {site(anyHost) + chat + other("http.response", "http://chat.example.com:8000/", ""), false},
		"another port":           {site("http://0.0.0.0:8001/") + chat, false},
		"the second accept":      {site(anyHost, "http://chat.example.com:8000/") + chat, false},
		"fallback":               {fallback("on") + site(anyHost) + chat, false},
		"deliberately":           {fallback("off") + site(anyHost) + chat, false},
		"a refusal for the rest": {other("http.response", anyHost, "") + chat, false},
	} {
		hints := strings.Join(withVersion(t, "1.5", tt.body).Hints(), "\n")
		if strings.Contains(hints, remedy) != tt.isHidden || !tt.isHidden && hints != "" {
			t.Errorf("%s: got the hints %q, want one: %t", name, hints, tt.isHidden)
		}
	}
}

package conf

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// outerService connects to a name, echoNamed accepts one. Their options are written as tag=value.
// outerService returns a service that connects to a tunnel name. Anyone may bind that, unless options say who may.
func outerService(name string, options ...string) string {
	if all := strings.Join(options, " "); strings.Contains(all, "kz:reverse=") && !strings.Contains(all, "kz:reverse.from=") {
		options = append(options, "kz:reverse.from=*")
	}
	return bareOuterService(name, options...)
}

func bareOuterService(name string, options ...string) string {
	path := strings.NewReplacer(":", "", "/", "").Replace(name)
	return `<service><name>to ` + name + `</name><accept>ws://localhost:8000/` + path + `</accept><connect>` + name +
		`</connect><type>proxy</type><connect-options>` + elements(options) + `</connect-options></service>`
}

func echoNamed(accept string, options ...string) string {
	return `<service><name>at ` + accept + `</name><accept>` + accept + `</accept><type>echo</type><accept-options>` + elements(options) + `</accept-options></service>`
}

func elements(options []string) string {
	var b strings.Builder
	for _, o := range options {
		tag, value, _ := strings.Cut(o, "=")
		fmt.Fprintf(&b, "<%s>%s</%[1]s>", tag, value)
	}
	return b.String()
}

// keysOf is a key file that has a key for each letter, whose id is that of the letter.
func keysOf(letters string) (text string) {
	for _, c := range letters {
		text += fmt.Sprintf("%02x:%s\n", c, base64.StdEncoding.EncodeToString([]byte(strings.Repeat(string(c), 32))))
	}
	return text
}

const (
	keyStore   = `<keystore><file>store</file></keystore>`
	bothStores = `<security>` + keyStore + `<truststore><file>store</file></truststore></security>`
)

// reverseFolder has key files by their letters, and a file that stands for any store.
func reverseFolder(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, letters := range []string{"a", "b", "ab", "abcdefghi", "store"} {
		if err := os.WriteFile(filepath.Join(dir, letters), []byte(keysOf(letters)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func parseIn(dir, name, body, opts string) (*Config, Diagnostics) {
	return Parse(filepath.Join(dir, name), []byte(document(body)), Options{GatewayOpts: opts})
}

func TestReverseName(t *testing.T) {
	for written, want := range map[string]string{
		"pipe://serviceA":              "pipe://servicea",
		"ws://Office":                  "http://office:80",
		"wsn://office./":               "http://office:80",
		"wss://office/chat/?x=1":       "http://office:443/chat",
		"https://office:443//ch%61t":   "http://office:443/chat",
		"httpx+ssl://office/chat":      "http://office:443/chat",
		"sse://office:81/news":         "http://office:81/news",
		"tcp://DB.example.com:5432":    "tcp://db.example.com:5432",
		"udp://[2001:DB8::1]:53":       "udp://[2001:db8::1]:53",
		"no URI":                       "no URI",
		"gopher://office:70/Something": "gopher://office:70/Something",
	} {
		if got := ReverseName(written); got != want || ReverseName(got) != got {
			t.Errorf("ReverseName(%q) = %q, and of that %q; want %q", written, got, ReverseName(got), want)
		}
	}
}

// Both sides come to the same pipe, with TLS in the tunnel only where it ends inside.
func TestBothSidesOfAName(t *testing.T) {
	dir := reverseFolder(t)
	const own, mode = "kz:reverse=ws://localhost:9000/t", "socks.mode=reverse"
	for _, c := range []struct {
		uri, option, written string
		tls                  bool
	}{
		{"ws://office/", own, "http://office:80/", false},
		{"wss://office/a", own, "https://office:443/a", false},
		{"ssl://office:636", own, "tcp://office:636", true},
		{"udp://office:53", own, "udp://office:53", false},
		{"pipe://Office", own, "pipe://Office", false},
		{"wss://office/a", "http.transport=socks://localhost", "https://office:443/a", false},
		{"wss://office/a", "ssl.transport=socks://localhost", "tcp://office:443", true},
		{"wss://office/a", "tcp.transport=socks://localhost", "tcp://office:443", true},
		{"ws://office/a", "tcp.transport=socks://localhost", "tcp://office:80", false},
	} {
		options := []string{c.option, mode}
		if c.option == own {
			options = options[:1]
		}
		outer, ds := parseIn(dir, "outer.xml", outerService(c.uri, options...)+bothStores, "")
		inner, more := parseIn(dir, "inner.xml", echoNamed(c.uri, options...)+bothStores, "")
		if len(ds)+len(more) > 0 {
			t.Fatalf("%s with %s:\n%s%s", c.uri, c.option, ds, more)
		}
		carrier, accept := outer.Services[0].Carrier(outer.Services[0].Connects[0]), inner.Services[0].Accepts[0]
		for _, r := range []*Reversed{outer.Meetings[0].Names[0], inner.Meetings[0].Names[0]} {
			if r.Written != c.written || r.Name != ReverseName(r.Written) || r.Pipe != carrier.URI.Host || r.Pipe != accept.Bind.Pipe || r.Datagrams != carrier.Datagrams {
				t.Errorf("%s with %s: %+v, carrier %+v, bind %v; want %s", c.uri, c.option, r, carrier, accept.Bind, c.written)
			}
		}
		if !carrier.Reversed || !accept.Reversed || carrier.TLS != c.tls || accept.TLS != c.tls {
			t.Errorf("%s with %s: %+v and %+v; want TLS %v", c.uri, c.option, carrier, accept, c.tls)
		}
		if ds := inner.CheckHost(testHost()); len(ds) > 0 {
			t.Errorf("%s is looked up:\n%s", c.uri, ds)
		}
	}
}

func TestSocketOfAMeetingPlace(t *testing.T) {
	dir := reverseFolder(t)
	const edge = "kz:reverse=ws://edge.test:81/t"
	socks := []string{"http.transport=socks://edge.test", "socks.mode=reverse", "socks.transport=ws://edge.test:81/t"}
	for name, c := range map[string]struct{ body, want string }{
		"a name":               {outerService("ws://a/", edge), "0.0.0.0:81"},
		"a name, by socks":     {outerService("ws://a/", socks...), "edge.test:81"},
		"an address":           {outerService("ws://a/", "kz:reverse=tcp://10.0.0.1:81"), "10.0.0.1:81"},
		"localhost":            {outerService("ws://a/", "kz:reverse=ws://localhost:81"), "localhost:81"},
		"bound":                {outerService("ws://a/", edge, "tcp.bind=82") + echoNamed("ws://edge.test:81/e"), "0.0.0.0:82 (tcp.bind)"},
		"bound by the second":  {outerService("ws://a/", edge) + outerService("ws://b/", edge, "tcp.bind=82"), "0.0.0.0:82 (tcp.bind)"},
		"same host":            {outerService("ws://a/", socks...) + echoNamed("ws://edge.test:81/e", "ws.bind=10.0.0.1:82"), "10.0.0.1:82 (ws.bind)"},
		"same port":            {outerService("ws://a/", edge) + echoNamed("ws://localhost:81/e") + echoNamed("ws://app.test:81/e"), "app.test:81"},
		"same port, by socks":  {outerService("ws://a/", socks...) + echoNamed("ws://app.test:81/e"), "edge.test:81"},
		"same port, of a name": {outerService("ws://a/", edge) + echoNamed("ws://app.test:81/e", "kz:reverse=ws://top.test/"), "0.0.0.0:81"},
	} {
		cfg, ds := parseIn(dir, "outer.xml", c.body, "")
		if cfg == nil {
			t.Errorf("%s:\n%s", name, ds)
		} else if got := cfg.Meetings[0].Service.Accepts[0].Bind.String(); got != c.want {
			t.Errorf("%s: bound to %s; want %s", name, got, c.want)
		}
	}
}

func TestReverseFindings(t *testing.T) {
	testkit.Slow(t)
	dir := reverseFolder(t)
	const plain, secure, local = "kz:reverse=ws://edge.test/t", "kz:reverse=wss://edge.test/t", "kz:reverse=ws://localhost/t"
	var more strings.Builder // so many that a check of all pairs would take minutes
	for i := range 30 * maxReversedNames {
		fmt.Fprintf(&more, "<accept>ws://n%d</accept>", i)
	}
	crowd := strings.Replace(echoNamed("ws://a/", local), "<type>", more.String()+"<type>", 1)
	for name, c := range map[string]struct{ body, want, text string }{
		"key and TLS":            {outerService("ws://a/", secure, "kz:reverse.key=a") + bothStores, "", ""},
		"open":                   {bareOuterService("ws://a/", secure) + bothStores, "KZ-24 error", "anybody who reaches"},
		"open on loopback":       {bareOuterService("ws://a/", local), "KZ-24 error", "<kz:reverse.from>*</kz:reverse.from>"},
		"open beside a key":      {bareOuterService("ws://a/", local, "kz:reverse.key=a") + bareOuterService("ws://b/", local), "KZ-24 error", "can bind ws://b"},
		"optional certificate":   {bareOuterService("ws://a/", secure, "ssl.verify-client=optional") + bothStores, "KZ-24 error", "anybody who reaches"},
		"required certificate":   {bareOuterService("ws://a/", secure, "ssl.verify-client=required") + bothStores, "", ""},
		"anyone may bind":        {bareOuterService("ws://a/", plain, "kz:reverse.from=*"), "", ""},
		"anyone in a list":       {bareOuterService("ws://a/", secure, "kz:reverse.from=*, north") + bothStores, "KZ-23 error", "write it alone"},
		"open SOCKS":             {bareOuterService("ws://a/", "http.transport=socks://edge.test:1080", "socks.mode=reverse"), "KZ-24 warning", "anybody who reaches"},
		"open SOCKS on loopback": {bareOuterService("ws://a/", "http.transport=socks://localhost:1080", "socks.mode=reverse"), "", ""},
		"closed by the socket":   {bareOuterService("ws://a/", secure) + echoNamed("wss://edge.test/e", "ssl.verify-client=required") + bothStores, "", ""},
		"readable":               {echoNamed("ws://a/", plain, "kz:reverse.key=a"), "KZ-24 warning", "can be read"},
		"key on loopback":        {echoNamed("ws://a/", local, "kz:reverse.key=a"), "", ""},
		"TLS ends in front":      {outerService("ws://a/", secure, "kz:reverse.key=a", "ssl.encryption=disabled"), "", ""},
		"no key store":           {outerService("ws://a/", secure, "kz:reverse.key=a"), "T-6 error", "no key store"},
		"store is missing":       {echoNamed("ws://a/", secure) + `<security><truststore><file>gone</file></truststore></security>`, "T-2 error", "cannot be read"},
		"from":                   {outerService("ws://a/", local, "kz:reverse.key=ab", "kz:reverse.from=KEY:61, key:62"), "", ""},
		"from, unknown key":      {outerService("ws://a/", local, "kz:reverse.key=ab", "kz:reverse.from=key:63"), "KZ-23 error", "key:61, key:62"},
		"other keys":             {echoNamed("ws://a/", local, "kz:reverse.key=a") + echoNamed("sse://a/", local, "kz:reverse.key=b"), "KZ-23 error", "differ in <kz:reverse.key>"},
		"many keys inside":       {echoNamed("ws://a/", local, "kz:reverse.key=abcdefghi"), "KZ-15 error", "at most 8"},
		"many keys outside":      {outerService("ws://a/", local, "kz:reverse.key=abcdefghi"), "", ""},
		"many names":             {crowd, "KZ-23 error", "at most 1000"},
		"long name":              {echoNamed("ws://a/"+strings.Repeat("x", maxReversedName), local), "KZ-23 error", "the limit is 2048"},
		"its own accept":         {outerService("ws://localhost:8000/", local) + echoNamed("ws://localhost:8000/"), "", ""},
		"requests to udp":        {strings.Replace(outerService("udp://a:9", local), "<accept>ws:", "<accept>http:", 1), "KZ-23 error", "cannot become datagrams"},
		"mode":                   {outerService("ws://a/", local, "socks.mode=reverse"), "KZ-23 error", "cannot be used with <kz:reverse>"},
		"its type":               {`<service><name>r</name><accept>ws://h/</accept><type>reverse</type></service>`, "S-5 error", "Unrecognized"},
	} {
		if _, ds := parseIn(dir, "m.xml", c.body, ""); ruleList(ds) != c.want || !strings.Contains(ds.String(), c.text) {
			t.Errorf("%s: want %q with %q, got:\n%s", name, c.want, c.text, ds)
		}
	}
}

func TestServicesOfOneMeetingPlace(t *testing.T) {
	socks := func(more ...string) []string {
		return append(more, "http.transport=socks://localhost", "socks.mode=reverse")
	}
	cfg := mustParse(t, "m.xml", echoNamed("ws://a/", socks("socks.retry.maximum.interval=5 s", "ws.inactivity.timeout=20 s")...)+
		echoNamed("ws://b/", socks()...)+echoNamed("ws://c/", socks("socks.retry.maximum.interval=9 s", "ws.inactivity.timeout=10 s")...))
	if m := cfg.Meetings[0]; len(cfg.Meetings) != 1 || len(m.Names) != 3 || m.Retry != 5*time.Second || m.Inactivity != 10*time.Second || m.Roams {
		t.Errorf("inside: %+v", m)
	}
	cfg = mustParse(t, "m.xml", outerService("ws://a/", socks("socks.timeout=2 s")...)+outerService("ws://a:80/", socks("socks.timeout=3 s")...))
	if r := cfg.Meetings[0].Names[0]; len(cfg.Meetings[0].Names) != 1 || len(r.Services) != 2 || r.Timeout != 3*time.Second {
		t.Errorf("outside: %+v", r)
	}
}

func TestTimesBesideOurOwnOption(t *testing.T) {
	const own = "kz:reverse=ws://localhost/t"
	cfg := mustParse(t, "m.xml", echoNamed("ws://a/", own, "socks.retry.maximum.interval=5 s")+outerService("ws://b/", own, "socks.timeout=3 s"))
	if retry, wait := cfg.Meetings[0].Retry, cfg.Meetings[1].Names[0].Timeout; retry != 5*time.Second || wait != 3*time.Second {
		t.Errorf("attempts every %v, clients wait for %v; want 5 s and 3 s", retry, wait)
	}
}

func TestAKeyFileIsPartOfTheConfiguration(t *testing.T) {
	dir := reverseFolder(t)
	file := filepath.Join(dir, "inner.xml")
	if err := os.WriteFile(file, []byte(document(echoNamed("ws://a/", "kz:reverse=ws://localhost/t", "kz:reverse.key=a"))), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, ds := Load(file, Options{})
	if cfg == nil || cfg.Changed() {
		t.Fatalf("changed at once: %v", ds)
	}
	if err := os.WriteFile(filepath.Join(dir, "a"), []byte(keysOf("ba")), 0o600); err != nil || !cfg.Changed() {
		t.Errorf("a new key is no change: %v", err)
	}
}

func TestProxyOfAMeetingPlace(t *testing.T) {
	const java = "-Dhttp.proxyHost=plain.test -Dhttp.proxyPort=3128 "
	for _, c := range []struct{ scheme, option, opts, want string }{
		{"wss", "", "", "environment"},
		{"wss", "", java, "http://plain.test:3128"},
		{"wss", "", java + "-Dhttps.proxyHost=secure.test", "http://secure.test:443"},
		{"ws", "", "-Dhttps.proxyHost=secure.test", "environment"},
		{"ws", "", "-Dhttp.proxyHost=::1", "http://[::1]:80"},
		{"ws", "", java + "-Dhttp.proxyUser=gate -Dhttp.proxyPassword=hunter22", "http://gate:hunter22@plain.test:3128"},
		{"ws", "", java + "-Dhttp.nonProxyHosts=localhost|*.example.com", "direct"},
		{"ws", "", "-Dhttp.nonProxyHosts=EDGE.*", "direct"},
		{"ws", "", java + "-Dhttp.nonProxyHosts=example.com", "http://plain.test:3128"},
		{"ws", "", "-Dhttp.proxyHost=plain.test -Dhttp.proxyPort=x", "KZ-21 error"},
		{"ws", "", "-Dhttp.proxyHost=http://plain.test", "KZ-21 error"},
		{"ws", "http://own.test:8080/", java + "-Dhttp.nonProxyHosts=*", "http://own.test:8080"},
		{"ws", "http://gate:a b/@hunter22@own.test", "", "http://gate:a%20b%2F%40hunter22@own.test:80"},
		{"ws", "http://gate:%40hunter22@own.test", "", "http://gate:%40hunter22@own.test:80"},
		{"ws", "socks5://gate:hunter22@own.test", "", "KZ-23 error"},
		{"ws", "gate:hunter22@own.test", "", "KZ-23 error"},
	} {
		options := []string{"kz:reverse=" + c.scheme + "://edge.example.com/t"}
		if c.option != "" {
			options = append(options, "kz:reverse.proxy="+c.option)
		}
		cfg, ds := parseIn(".", "inner.xml", echoNamed("ws://a/", options...), c.opts)
		got, visible := ruleList(ds), ds.String()
		if cfg != nil {
			visible += fmt.Sprint(cfg.Settings)
			switch m := cfg.Meetings[0]; {
			case m.Direct:
				got = "direct"
			case m.Proxy == nil:
				got = "environment"
			default:
				got = m.Proxy.String()
			}
		}
		if got != c.want || strings.Contains(visible, "hunter22") {
			t.Errorf("%s, %q, %s: got %s; want %s, and no password in %s", c.scheme, c.option, c.opts, got, c.want, visible)
		}
	}
}

// An accept is reached by the names above its own, unless they are easier to bind.
func TestPathsBelowAName(t *testing.T) {
	const edge = "kz:reverse=ws://localhost/t"
	c, found := parseIn(reverseFolder(t), "inner.xml", echoNamed("ws://office/", edge)+echoNamed("ws://office/a", edge)+echoNamed("ws://office/a/b", edge)+
		echoNamed("ws://office/ab", edge)+echoNamed("ws://office/a/secret", edge, "kz:reverse.key=a")+echoNamed("wss://office:80/a/c", edge)+
		echoNamed("ws://factory/a", edge, "tcp.maximum.outbound.rate=1kB/s"), "")
	if c == nil || len(found) != 1 || !strings.Contains(found[0].Text, "<tcp.maximum.outbound.rate> has no effect") {
		t.Fatal(found)
	}
	for i, want := range []string{"", "http://office:80", "http://office:80/a http://office:80", "http://office:80", "", "", ""} {
		a := c.Services[i].Accepts[0]
		if got := strings.ReplaceAll(strings.Join(a.Above, " "), " by ws://localhost:80/t", ""); got != want {
			t.Errorf("%s is reached by %q too, want %q", a.URI, got, want)
		}
	}
}

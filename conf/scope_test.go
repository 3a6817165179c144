package conf

import (
	"fmt"
	"strings"
	"testing"
)

// services are one of each kind that the scopes tell apart: a type, an accept, and perhaps a connect.
var services = map[string][3]string{
	"echo":        {"echo", "ws://h:1/"},
	"echo tcp":    {"echo", "tcp://h:1"},
	"echo udp":    {"echo", "udp://h:1"},
	"echo http":   {"echo", "http://h:1/"},
	"proxy":       {"proxy", "ws://h:1/", "ws://b:2/"},
	"proxy tcp":   {"proxy", "tcp://h:1", "tcp://b:2"},
	"proxy udp":   {"proxy", "udp://h:1", "udp://b:2"},
	"proxy pipe":  {"proxy", "ws://h:1/", "pipe://b"},
	"proxy tls":   {"proxy", "ws://h:1/", "wss://b:2/"},
	"feed":        {"broadcast", "ws://h:1/", "udp://b:2"},
	"feed sse":    {"broadcast", "sse://h:1/", "tcp://b:2"},
	"feed tcp":    {"broadcast", "tcp://h:1", "ws://b:2/"},
	"site":        {"http.proxy", "http://h:1/", "http://b:2/"},
	"files":       {"directory", "http://h:1/"},
	"redirection": {"http.redirect", "http://h:1/"},
	"balancer":    {"balancer", "ws://h:1/"},
}

// serviceWith returns a service of that kind with more elements in its blocks.
func serviceWith(kind string, blocks map[string]string) string {
	s := services[kind]
	text := element("name", "s") + element("accept", s[1])
	if s[2] != "" {
		text += element("connect", s[2])
	}
	required := map[string]string{"directory": element("directory", "/"), "http.redirect": element("location", "/a")}
	text += element("type", s[0]) + element("properties", required[s[0]]+blocks["properties"]) + element("accept-options", blocks["accept-options"])
	if s[2] != "" {
		text += element("connect-options", blocks["connect-options"])
	}
	others := map[string]string{
		"balancer":   "<name>behind</name><accept>ws://m:1/</accept><balance>ws://h:1/</balance><type>echo</type>",
		"proxy pipe": "<name>behind</name><accept>pipe://b</accept><type>echo</type>",
	}
	if other, ok := others[kind]; ok {
		return element("service", text) + element("service", other)
	}
	return element("service", text)
}

// withoutEffect returns the warnings that an option has no effect. The configuration must load.
func withoutEffect(t *testing.T, body string) (warnings []string) {
	t.Helper()
	_, found := Parse("a.xml", []byte(document(body)), Options{Strict: true})
	if found.Failed() {
		t.Fatalf("%s is refused:\n%s", body, found)
	}
	for _, d := range found {
		if strings.Contains(d.Text, "has no effect") {
			warnings = append(warnings, d.Text)
		}
	}
	return warnings
}

func TestOptionWithoutEffectIsWarnedOf(t *testing.T) {
	for _, c := range []struct{ block, option, value, effective, idle string }{
		{"accept-options", "ws.maximum.message.size", "1M", "echo,proxy,proxy tcp,feed", "site,files,redirection,balancer,echo tcp,feed sse"},
		{"accept-options", "ws.inactivity.timeout", "9", "echo,echo udp,site,files,balancer", "echo tcp,proxy tcp"},
		{"accept-options", "http.keepalive.timeout", "9", "echo,site,feed sse", "echo tcp,echo udp"},
		{"accept-options", "http.server.header", "off", "echo,files", "proxy tcp"},
		{"accept-options", "tcp.maximum.outbound.rate", "1 MB/s", "echo,echo tcp,site,files", "echo udp,balancer"},
		{"accept-options", "tls.protocols", "TLSv1.3", "", "echo,site"},
		{"accept-options", "ssl.verify-client", "optional", "", "echo,proxy tcp"},
		{"accept-options", "tcp.transport", "tcp://h:7", "echo,echo tcp", "echo udp"},
		{"accept-options", "udp.interface", "lo", "echo udp", "echo,feed"},
		{"accept-options", "kz:bind.optional", "on", "echo,balancer", "echo udp"},
		{"accept-options", "kz:tcp.reuse.port", "on", "echo,balancer", "echo udp"},
		{"accept-options", "kz:trusted.proxies", "10.0.0.0/8", "echo,site", "echo tcp,echo udp"},
		{"accept-options", "kz:http.header.max", "8k", "echo,files", "feed tcp"},
		{"accept-options", "kz:ws.compression", "on", "echo,proxy,feed", "site,files,balancer,echo tcp,echo http,feed sse"},
		{"accept-options", "kz:ws.utf8", "off", "echo", "site,balancer"},
		{"accept-options", "kz:ws.protocols", "a", "echo,balancer", "site,proxy tcp"},
		{"accept-options", "kz:ws.carriers", "native", "echo,balancer", "site,feed sse"},
		{"accept-options", "kz:maximum.pending.bytes", "1M", "echo,echo tcp,feed sse", "site,files,balancer"},
		{"accept-options", "kz:location.query", "drop", "files", "redirection,balancer,site"},
		{"accept-options", "kz:client.message.rate", "9", "echo,echo udp,site", "echo tcp,files,feed sse,balancer"},
		{"accept-options", "kz:client.byte.rate", "9k", "echo,echo tcp,site", "files,redirection,balancer"},
		{"accept-options", "kz:client.ipv6.prefix", "56", "", "echo"},
		{"accept-options", "kz:client.deny", "10.0.0.0/8", "echo,echo udp,files", ""},
		{"connect-options", "http.keepalive", "off", "site", "proxy,feed"},
		{"connect-options", "http.keepalive.connections", "9", "site", "proxy"},
		{"connect-options", "ws.inactivity.timeout", "9", "proxy,feed tcp,site", "proxy tcp,feed"},
		{"connect-options", "ssl.protocols", "TLSv1.3", "proxy tls", "proxy,site"},
		{"connect-options", "ssl.encryption", "off", "proxy tls", "proxy"},
		{"connect-options", "http.maximum.redirects", "1", "proxy,site,feed tcp", "proxy tcp,feed"},
		{"connect-options", "udp.interface", "lo", "feed", "proxy udp,feed sse"},
		{"connect-options", "kz:connect.host", "public", "site", "proxy,feed tcp"},
		{"connect-options", "kz:connect.source", "10.0.0.1", "proxy,proxy udp,site", "feed,proxy pipe"},
		{"connect-options", "kz:connect.via", "off", "site", "proxy"},
		{"connect-options", "kz:proxy.protocol", "on", "proxy tcp", "site,feed sse"},
		{"connect-options", "kz:connect.request", "client", "proxy", "proxy tcp,site,feed tcp"},
		{"properties", "repeat", "2", "echo,echo tcp", "echo http"},
		{"properties", "prepared.connection.count", "2", "proxy tcp,proxy pipe", "proxy,proxy udp"},
		{"properties", "kz:response.header.set", "A: b", "proxy,site", "proxy tcp"},
		{"properties", "kz:handover.memory", "1M", "", "proxy,site"},
		{"properties", "cookie-path-mapping", "<from>/a</from><to>/b</to>", "", "site"},
		{"properties", "on.client.message", "broadcast", "feed,feed tcp", "feed sse"},
		{"properties", "kz:message.end", `\n`, "feed sse", "feed,feed tcp"},
		{"properties", "kz:resume", "1M", "feed", "feed tcp"},
	} {
		for want, kinds := range []string{c.effective, c.idle} {
			for kind := range strings.FieldsFuncSeq(kinds, func(r rune) bool { return r == ',' }) {
				got := withoutEffect(t, serviceWith(kind, map[string]string{c.block: element(c.option, c.value)}))
				if len(got) != want || want == 1 && !strings.Contains(got[0], "<"+c.option+">") {
					t.Errorf("<%s> in %s of %s: got %q, want %d warnings", c.option, c.block, kind, got, want)
				}
			}
		}
	}
}

func TestEffectCanDependOnAnotherOption(t *testing.T) {
	compression, timeouts := element("kz:ws.compression", "on"), element("ws.inactivity.timeout", "9")+element("http.keepalive.timeout", "20")
	for _, c := range []struct {
		kind   string
		blocks map[string]string
		want   int
	}{
		{"site", map[string]string{"accept-options": compression, "properties": element("kz:handover", "resume")}, 0},
		{"proxy", map[string]string{"connect-options": element("kz:connect.host", "public") + element("kz:connect.request", "client")}, 0},
		{"proxy", map[string]string{"connect-options": element("http.maximum.redirects", "1") + element("kz:connect.request", "client")}, 1},
		{"site", map[string]string{"connect-options": element("http.maximum.redirects", "1") + element("ssl.protocols", "TLSv1.3")}, 0},
		{"echo tcp", map[string]string{"accept-options": element("kz:trusted.proxies", "10.0.0.1") + element("kz:proxy.protocol", "on")}, 0},
		{"balancer", map[string]string{"properties": element("kz:balancer.affinity", "none") + element("kz:affinity.ttl", "9")}, 1},
		{"files", map[string]string{"accept-options": timeouts}, 1},
		{"site", map[string]string{"accept-options": timeouts}, 0},
	} {
		if got := withoutEffect(t, serviceWith(c.kind, c.blocks)); len(got) != c.want {
			t.Errorf("%s with %v: got %q, want %d warnings", c.kind, c.blocks, got, c.want)
		}
	}
}

func TestServiceDefaultsNeedAnEffectOnOneServiceOnly(t *testing.T) {
	defaults := element("service-defaults", element("accept-options", element("kz:ws.compression", "on")))
	echo := "<service><name>echo</name><accept>ws://h:3/</accept><type>echo</type></service>"
	if got := withoutEffect(t, serviceWith("files", nil)+defaults); len(got) != 1 {
		t.Errorf("without a service that it applies to: got %q, want a warning", got)
	}
	if got := withoutEffect(t, serviceWith("files", nil)+echo+defaults); len(got) != 0 {
		t.Errorf("with one: got %q", got)
	}
	lifted := serviceWith("files", map[string]string{"accept-options": element("kz:ws.compression", "off")})
	if got := withoutEffect(t, lifted+echo+defaults); len(got) != 0 {
		t.Errorf("where a service turns it off: got %q", got)
	}
}

// Checks of pairs stop when the list of findings is full, so these warnings must not fill it.
func TestManyOptionsWithoutEffectAreSummarized(t *testing.T) {
	var body strings.Builder
	for i := range 2 * maxDiagnostics {
		fmt.Fprintf(&body, "<service><name>s%d</name><accept>ws://h:1/%[1]d</accept><type>echo</type><accept-options><udp.interface>lo</udp.interface></accept-options></service>\n", i)
	}
	if got := withoutEffect(t, body.String()); len(got) >= maxDiagnostics || !strings.Contains(got[len(got)-1], "more places") {
		t.Errorf("%d warnings, of which the last is %q", len(got), got[len(got)-1])
	}
}

func TestHashKeyThatRawClientsLackIsWarnedOf(t *testing.T) {
	hash := element("kz:connect.policy", "hash") + element("kz:connect.hash", "cookie:sid")
	_, found := Parse("a.xml", []byte(document(serviceWith("proxy tcp", map[string]string{"properties": hash}))), Options{})
	if found.Failed() || !strings.Contains(found.String(), "falls back to the address") {
		t.Errorf("got %s", found)
	}
}

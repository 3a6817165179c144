package conf

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/upstream"
)

// cookieService returns a proxy with the given properties on line 2, as pairs of a name and a value.
func cookieService(name, backends string, properties ...string) string {
	text := element("name", name) + element("accept", "ws://chat.example.com:1/"+name)
	for backend := range strings.FieldsSeq(backends) {
		text += element("connect", backend)
	}
	options := "\n"
	for i := 0; i < len(properties); i += 2 {
		options += element(strings.Replace(properties[i], "~", "kz:connect.cookie", 1), properties[i+1])
	}
	return element("service", text+element("type", "proxy")+element("properties", options))
}

func TestBadStickyCookieIsExplained(t *testing.T) {
	for want, properties := range map[string][]string{
		"write only the cookie's name":        {"~", "serverid insert"},
		"write a prefix such as /app":         {"~", "r", "~.path", "/a; Secure"},
		"without *":                           {"~", "r", "~.path", "/app/*"},
		"for no cookie, remove the element":   {"~", "off"},
		"write one such as example.com":       {"~", "r", "~.domain", "example.com; Secure"},
		"at least two labels":                 {"~", "r", "~.domain", "com"},
		"or 0 for a session cookie":           {"~", "r", "~.ttl", "500 ms"},
		"strict":                              {"~", "r", "~.samesite", "loose"},
		"samesite> none unless it is Secure":  {"~", "r", "~.samesite", "none", "~.secure", "off"},
		"partitioned> on unless it is Secure": {"~", "r", "~.partitioned", "on", "~.secure", "off"},
		"the name __Secure-r unless":          {"~", "__Secure-r", "~.secure", "off"},
		"__Http-r unless it is Secure":        {"~", "__Http-r", "~.secure", "off"},
		"__Http-r unless it is HttpOnly":      {"~", "__Http-r", "~.httponly", "off"},
		"__host-http-r unless it is HttpOnly": {"~", "__host-http-r", "~.httponly", "off"},
		"co.uk, which is a public suffix":     {"~", "r", "~.domain", ".co.uk"},
		"github.io, which is a public suffix": {"~", "r", "~.domain", "github.io"},
		"remove those, or the prefix __Host-": {"~", "__Host-r", "~.domain", "example.com"},
		"create it or correct the path":       {"~", "r", "~.key-file", "missing.key"},
		"<connect.strategy> deferred":         {"~", "r", "connect.strategy", "deferred"},
		"<connect.strategy> prepared":         {"~", "r", "prepared.connection.count", "2"},
		"<kz:connect.hash> cookie:sid, which": {"~", "r", "kz:connect.policy", "hash", "kz:connect.hash", "cookie:sid"},
		"or use <kz:connect.cookie>":          {"kz:connect.policy", "hash", "kz:connect.hash", "session-cookie:sid"},
		"remove <kz:connect.rehome>":          {"~", "r", "kz:connect.policy", "hash", "kz:connect.rehome", "on"},
	} {
		_, found := Parse("a.xml", []byte(document(cookieService("s", "tcp://b:1", properties...))), Options{})
		if !found.Failed() || !strings.Contains(found.String(), want) || !strings.Contains(found.String(), "a.xml:2:") {
			t.Errorf("%q gives %q, want an error in line 2 with %q", properties, found, want)
		}
	}
}

func TestStickyCookieFindings(t *testing.T) {
	const two = "tcp://b:1 tcp://b:2"
	first := cookieService("s", two, "~", "r")
	for _, c := range []struct{ body, want string }{
		{cookieService("s", two, "~", "r", "~.domain", ".Example.com", "~.path", "/s", "~.ttl", "8 hours"), ""},
		{cookieService("s", two, "~", "r", "kz:connect.policy", "hash"), ""},
		{cookieService("s", two, "~", "r", "kz:connect.dns.retention", "1 min", "kz:connect.drain.sessions", "keep"), ""},
		{first + cookieService("t", "ws://b:2/t ws://b:1/t", "~", "r"), ""},
		{first + cookieService("t", "tcp://b:3", "~", "r", "~.path", "/t"), ""},
		{first + cookieService("t", "tcp://b:3", "~", "r"), "each would overwrite the other's"},
		{cookieService("s", "ws://b:1/a ws://b:1/b", "~", "r"), "both are reached at b:1"},
		{cookieService("s", two, "~", "r", "~.domain", "example.org"), "browsers refuse a cookie for the domain"},
		{cookieService("s", two, "~", "r", "~.path", "/sx"), "browsers do not send a cookie for the path"},
		{cookieService("s", two, "~.ttl", "1 hour"), "has no effect without <kz:connect.cookie>"},
		{serviceWith("proxy tcp", map[string]string{"properties": element("kz:connect.cookie", "r")}), "has no effect"},
	} {
		_, found := Parse("a.xml", []byte(document(c.body)), Options{})
		if got := found.String(); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s\ngives %q, want %q", c.body, got, c.want)
		}
	}
}

func TestStickyCookieIsCompleted(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"cluster.key", "cookie.key"} {
		if err := os.WriteFile(filepath.Join(dir, name), NewKeyFile(), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cluster := element("cluster", element("name", "c")+element("accept", "tcp://127.0.0.1:5941")+
		element("connect", "tcp://127.0.0.1:5942")+element("kz:key-file", filepath.Join(dir, "cluster.key")))
	body := cluster + cookieService("s", "tcp://b:1", "~", "r", "~.partitioned", "on") +
		cookieService("t", "tcp://b:1", "~", "q", "~.key-file", filepath.Join(dir, "cookie.key"))
	c, found := Parse("a.xml", []byte(document(body)), Options{Kind: KzfastFile})
	if found.Failed() {
		t.Fatal(found)
	}
	s, own := c.Services[0].Upstream(), c.Services[1].Upstream().Cookie.Keys
	if s.Cookie.Secure != upstream.AlwaysSecure || !s.DrainKeepsSessions {
		t.Errorf("a partitioned cookie with the latest defaults gives %+v", s)
	}
	shared := string(c.Cluster.AffinityKeys[0].Key)
	if len(own) != 1 || string(own[0].Key) == shared || string(s.Cookie.Keys[0].Key) != shared {
		t.Error("a cookie does not have the keys of its key file, or else those of the cluster")
	}
}

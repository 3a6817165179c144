package conf

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func faultsOfService(body string) string {
	_, found := Parse("member.xml", []byte("<gateway-config><service><name>a</name>"+body+"</service></gateway-config>"), Options{})
	return found.String()
}

func TestMistypedOptionGetsASuggestion(t *testing.T) {
	for typed, want := range map[string]string{
		"ws.max.message.size":    "ws.maximum.message.size",
		"ws.message.size":        "ws.maximum.message.size",
		"wsMaximumMessageSize":   "ws.maximum.message.size",
		"kz:ws.max.message.size": "ws.maximum.message.size",
		"ws_inactivity_timeout":  "ws.inactivity.timeout",
		"ws.inactivity.timeuot":  "ws.inactivity.timeout",
		"tcp.bnid":               "tcp.bind",
		"kz:client.conn":         "kz:client.connections",
		"client.conections":      "kz:client.connections",
		"udp.bind":               "",
		"colour":                 "",
	} {
		got := faultsOfService("<accept>ws://a:80/</accept><type>echo</type><accept-options><" + typed + ">1</" + typed + "></accept-options>")
		if want == "" && !strings.Contains(got, "expected one of") || want != "" && !strings.Contains(got, "did you mean <"+want+">?") {
			t.Errorf("%s: want %q, got %s", typed, want, got)
		}
	}
}

func TestMisplacedAsterisksAndListeningUnixSocketsAreCalledUnsupported(t *testing.T) {
	const wildcard, unix = "an asterisk can only be the first label", "only a backend can be on a Unix socket"
	for uri, want := range map[string]string{
		"http://*.example.com/": "can have a wildcard host; write one host", "https://*:443/": wildcard, "http://www.example.*": wildcard,
		"unix:/run/a.sock": unix, "unix:///run/a.sock": unix, "unix:a.sock": unix, "unix//run/a.sock": unix,
		"http://unix:/run/a.sock:/": unix, "http+unix://%2Frun%2Fa.sock/": unix,
		"http://unix:8080/": "", "http://a/*/": "", "http://a/?b=*": "",
	} {
		if _, err := ParseURI(uri); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", uri, err, want)
		}
	}
	if got := faultsOfService("<accept>http://www.example.*/</accept><accept>unix:/run/a.sock</accept><connect>http://a/</connect><type>http.proxy</type>"); !strings.Contains(got, wildcard) || !strings.Contains(got, unix) {
		t.Errorf("in a file: %s", got)
	}
}

func TestAsteriskAtTheEndOfAPathIsRefusedForEveryType(t *testing.T) {
	const prefix, exact = "ends in an asterisk, but a path takes its subpaths without one; remove it", "ends in an asterisk, which is no wildcard"
	for service, want := range map[string]string{
		"<accept>ws://a/ws/*</accept><connect>ws://b/ws/</connect><type>proxy</type>":                                  prefix,
		"<accept>ws://a/ws/*</accept><connect>tcp://b:1</connect><type>proxy</type>":                                   exact,
		"<accept>ws://a/ws/</accept><balance>ws://c/ws/*</balance><connect>ws://b/ws/</connect><type>proxy</type>":     "balance ws://c:80/ws/* " + prefix,
		"<accept>ws://a/ws/*</accept><type>balancer</type>":                                                            prefix,
		"<accept>ws://a/ws*</accept><type>echo</type>":                                                                 exact,
		"<accept>ws://a/*</accept><connect>tcp://b:1</connect><type>broadcast</type>":                                  exact,
		"<accept>http://a/*</accept><type>directory</type><properties><directory>/</directory></properties>":           prefix,
		"<accept>http://a/*</accept><type>http.redirect</type><properties><location>http://b/</location></properties>": prefix,
		"<accept>http://a/*</accept><type>http.response</type>":                                                        prefix,
	} {
		if got := faultsOfService(service); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", service, got, want)
		}
	}
}

func TestPrefixWithAnAsteriskIsExplained(t *testing.T) {
	for path, refused := range map[string]bool{"/api*": true, "/api/*": true, "/*": true, "/api": false, "/*/": false} {
		got := faultsOfService("<accept>http://a:80" + path + "</accept><connect>http://b:80/</connect><type>http.proxy</type>")
		if strings.Contains(got, "takes its subpaths without one; remove it") != refused {
			t.Errorf("%s: want refused %v, got %s", path, refused, got)
		}
	}
}

func TestFallbackWithNginxArgumentsOrQuotesIsRefused(t *testing.T) {
	for _, value := range []string{"/index.html =404", `"index.html"`} {
		_, found := parseIn(t.TempDir(), "a.xml", directoryWith(element("directory", "/")+element("kz:fallback", value)), "")
		if !strings.Contains(found.String(), "such as index.html") {
			t.Errorf("%s: got %s", value, found)
		}
	}
}

func TestMistypedFallbackFileGetsAWarning(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "index.html"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, warned := range map[string]bool{"index.html": false, "index.htm": true} {
		c := mustParse(t, "a.xml", directoryWith(element("directory", "file://"+filepath.ToSlash(dir))+element("kz:fallback", name)))
		if got := c.CheckDirectories().String(); strings.Contains(got, "correct its name") != warned {
			t.Errorf("%s: want a warning %v, got %q", name, warned, got)
		}
	}
}

func TestMisplacedRealmNameIsToldWhereToGo(t *testing.T) {
	for _, parent := range []string{"properties", "accept-options", "authorization-constraint"} {
		got := faultsOfService("<accept>ws://a/</accept><type>echo</type>" + element(parent, element("realm-name", "staff")))
		if !strings.Contains(got, "<realm-name> is not known inside <"+parent+">; move it to <service>") {
			t.Errorf("in <%s>: got %s", parent, got)
		}
	}
}

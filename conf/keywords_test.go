package conf

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

func parseBody(body string) (*Config, Diagnostics) {
	return Parse("a.xml", []byte(`<gateway-config kz:defaults="1.5">`+body+"</gateway-config>"), Options{})
}

func siteWith(block, tag, value string) string {
	return proxyTo("http.proxy", "http://h:1/", element(block, element(tag, value)), "http://b:2/")
}

func filesWith(properties string) string {
	return element("service", "<name>files</name><accept>http://h:1/</accept><type>directory</type>"+element("properties", "<directory>/</directory>"+properties))
}

// wantSameConfig checks that two bodies are valid, and mean the same.
func wantSameConfig(t *testing.T, body, reference string) {
	t.Helper()
	want, wantFound := parseBody(reference)
	got, found := parseBody(body)
	if want == nil || got == nil {
		t.Errorf("%s: %v; the reference: %v", body, found, wantFound)
		return
	}
	got.Settings, want.Settings = nil, nil // they show values as written
	if dump(got) != dump(want) || len(found) != len(wantFound) {
		t.Errorf("%s: got %v\n%s\nwant %v\n%s", body, found, dump(got), wantFound, dump(want))
	}
}

func TestKeywordsIgnoreCase(t *testing.T) {
	resumable := func(credentials string) string {
		return proxyTo("proxy", "ws://h:1/", element("properties", "<kz:client.grace>30</kz:client.grace>"+element("kz:client.credentials", credentials)), "ws://b:2/")
	}
	keyword := regexp.MustCompile(`\[.*?]`)
	for _, body := range []string{
		proxyTo("[http.proxy]", "[http]://h:1/", "<connect-options><kz:connect.maximum>1</kz:connect.maximum></connect-options>", "[http]://b:2/"),
		proxyTo("[proxy]", "[ws]://h:1/", "<accept-options><kz:ws.carriers>[native]</kz:ws.carriers></accept-options>", "[tcp]://b:2"),
		proxyTo("http.proxy", "http://h:1/", "<connect-options><tls.protocols>[TLSv1.2], [TLSv1.3]</tls.protocols></connect-options>", "https://b:2/"),
		proxyTo("http.proxy", "http://h:1/", "<cross-site-constraint><allow-origin>[null]</allow-origin><allow-methods>[GET],[PUT]</allow-methods></cross-site-constraint>", "http://b:2/"),
		proxyTo("http.proxy", "http://h:1/", "", "http://[unix]:/run/App.sock"),
		siteWith("accept-options", "kz:forward.auth", "[off]"),
		siteWith("accept-options", "kz:client.deny", "[none]"),
		siteWith("accept-options", "kz:request.body.max", "[unlimited]"),
		siteWith("properties", "kz:client.ip.header", "[none]"),
		siteWith("properties", "kz:prefix.header", "[none]"),
		siteWith("properties", "kz:request.buffer", "[off]"),
		siteWith("properties", "kz:connect.retry.status", "[none]"),
		resumable("[auto]"), resumable("[any]"), resumable("[none]"), resumable("[cookie]:Sid, [query]:Any"),
		"<security><realm><name>r</name><authentication><http-challenge-scheme>[Basic]</http-challenge-scheme><login-modules><login-module>" +
			"<options><url>http://b:2/</url></options><type>[kz:http]</type><success>[required]</success>" +
			"</login-module></login-modules></authentication></realm></security>" + filesWith(""),
	} {
		plain := strings.NewReplacer("[", "", "]", "").Replace
		for _, changeCase := range []func(string) string{strings.ToUpper, strings.ToLower} {
			wantSameConfig(t, plain(keyword.ReplaceAllStringFunc(body, changeCase)), plain(body))
		}
	}
}

func TestCacheLifetimeIgnoresCase(t *testing.T) {
	if got, ok := parseCacheControl("max-age=M+1 DAY"); !ok || !got[0].Modified || got[0].Value.Hours() != 24 {
		t.Errorf("got %+v, want a day from the modification", got)
	}
}

func TestNameThatResemblesAKeywordStaysANameWithAWarning(t *testing.T) {
	log := func(value string) string {
		return element("kz:gateway", element("kz:access.log", value)) + filesWith("")
	}
	for _, c := range []struct{ body, name, advice string }{
		{log("syslog"), "syslog", "to reach syslog"},
		{log("syslog:server=192.0.2.1"), "syslog:server", "to reach syslog"},
		{log("stderr"), "stderr", "write /dev/stderr"},
		{log("STDOUT"), "STDOUT", "write stdout"},
		{log("Off"), "Off", "write off"},
		{log("false"), "false", "write off"},
		{log("./syslog"), "syslog", ""},
		{log("syslog.txt"), "syslog.txt", ""},
		{log("stdout"), "stdout", ""},
		{filesWith("<welcome-file>NONE</welcome-file>"), "NONE", "write none"},
		{siteWith("accept-options", "kz:forward.auth.headers", "None"), "None", "write none"},
	} {
		cfg, found := parseBody(c.body)
		if cfg == nil {
			t.Fatal(found)
		}
		if !strings.Contains(cfg.Gateway.AccessLog+dump(cfg.Services), c.name) {
			t.Errorf("%s: the name %s is not used", c.body, c.name)
		}
		warnings := fmt.Sprint(found.Warnings())
		if isWarned := strings.Contains(warnings, "is taken as"); isWarned != (c.advice != "") || !strings.Contains(warnings, c.advice) {
			t.Errorf("%s: got %s, want the advice %q", c.body, warnings, c.advice)
		}
	}
}

func TestEmptyValueMeansUnset(t *testing.T) {
	for block, tags := range map[string]string{
		"<security><kz:acme>%s</kz:acme></security>":                               "kz:email kz:ca-file kz:account kz:account-key-file kz:dns-command kz:dns-resolver",
		"<cluster><name>c</name><accept>tcp://127.0.0.1:5900</accept>%s</cluster>": "kz:name kz:advertise kz:multicast.interface",
		"<kz:gateway>%s</kz:gateway>":                                              "kz:admin.listen kz:admin.hosts kz:probe.listen",
	} {
		for tag := range strings.FieldsSeq(tags) {
			body := filesWith("") + block
			wantSameConfig(t, fmt.Sprintf(body, element(tag, "${KZFAST_TEST_UNSET:-}")), fmt.Sprintf(body, ""))
		}
	}
}

func TestEmptyValueDoesNotSwitchProtectionOff(t *testing.T) {
	for _, tag := range []string{"kz:client.allow", "kz:forward.auth"} {
		if cfg, _ := parseBody(siteWith("accept-options", tag, "${KZFAST_TEST_UNSET:-}")); cfg != nil {
			t.Errorf("an empty <%s> is accepted", tag)
		}
	}
}

package conf

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
)

func TestSettingsThatDefeatResumptionAreReported(t *testing.T) {
	const (
		site      = "<accept>http://localhost:8000/</accept><connect>http://localhost:9000/</connect><type>http.proxy</type>"
		proxy     = "<accept>ws://localhost:8000/</accept><connect>ws://localhost:9000/</connect><type>proxy</type>"
		grace     = "<kz:client.grace>30 s</kz:client.grace>"
		protected = "<realm-name>r</realm-name><authorization-constraint><require-valid-user/></authorization-constraint>"
		onlyPost  = "<cross-site-constraint><allow-origin>https://example.com</allow-origin><allow-methods>POST</allow-methods></cross-site-constraint>"
	)
	realm := func(timeout, module string) string {
		return "<security><realm><name>r</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme><session-timeout>" + timeout +
			"</session-timeout><login-modules><login-module>" + module + "</login-module></login-modules></authentication></realm></security>"
	}
	byServer := "<type>kz:http</type><success>required</success><options><url>http://localhost:9001/</url></options>"
	cluster := "<cluster><name>c</name><accept>tcp://127.0.0.1:5941</accept><connect>tcp://127.0.0.2:5941</connect></cluster>"
	for name, c := range map[string]struct{ service, before, properties, more, want string }{
		"nothing in the way":  {properties: grace},
		"without the option":  {more: onlyPost},
		"a long login":        {before: realm("1 hour", byServer), properties: grace, more: protected},
		"a short login":       {before: realm("20 s", byServer), properties: grace, more: protected, want: "<session-timeout>"},
		"a short grace":       {properties: "<kz:client.grace>30 ms</kz:client.grace>", want: "may end before a client returns"},
		"a small send queue":  {service: proxy, properties: grace, more: "<accept-options><kz:maximum.pending.bytes>300k</kz:maximum.pending.bytes></accept-options>", want: "raise that to 512k"},
		"pages without GET":   {properties: grace, more: onlyPost, want: "<allow-methods>"},
		"a cluster of no key": {before: cluster + realm("0", "<type>"+byCertificate+"</type><success>required</success>"), properties: grace, more: protected, want: "cluster key"},
	} {
		text := fmt.Sprintf(`<gateway-config>%s<service><name>chat</name>%s<properties>%s</properties>%s</service></gateway-config>`,
			c.before, cmp.Or(c.service, site), c.properties, c.more)
		_, all := Parse("member.xml", []byte(text), Options{})
		var got []string
		for line := range strings.Lines(fmt.Sprint(all)) {
			if strings.Contains(line, "[KZ-16] warning") {
				got = append(got, line)
			}
		}
		if c.want == "" && len(all) > 0 || c.want != "" && (len(got) != 1 || !strings.Contains(got[0], c.want)) {
			t.Errorf("%s: got %v, want %q", name, all, c.want)
		}
	}
}

func TestCredentialsOfAReturn(t *testing.T) {
	for text, want := range map[string]string{
		"any": "{false true [] [] []}", "auto": "{false false [] [] []}", "none": "{true false [] [] []}", "cookie:a, header:B query:c,cookie:d": "{true false [a d] [B] [c]}",
		"sid": "", "cookie:": "", "auto, cookie:a": "", ",": "",
	} {
		properties := blockWith("properties", "kz:client.grace=30", "kz:client.credentials="+text)
		c, faults := Parse("m.xml", []byte(document(serviceOf("http.proxy", "http://a/", "http://b/", properties))), Options{})
		if faults.Failed() != (want == "") {
			t.Fatalf("%q: got the diagnostics %v", text, faults)
		}
		if want == "" {
			continue
		}
		for _, s := range c.Services { // that of the WebSockets too
			if got := fmt.Sprint(s.ResumeOptions().Credentials); got != want {
				t.Errorf("%q at %s: got %s, want %s", text, s.Name, got, want)
			}
		}
	}
}

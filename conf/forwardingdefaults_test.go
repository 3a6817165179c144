package conf

import (
	"strings"
	"testing"
)

func TestNoteSaysWhyABackendLacksQueryOrCookies(t *testing.T) {
	const redirects = "<connect-options><http.maximum.redirects>1</http.maximum.redirects></connect-options>"
	const anyPage = "<cross-site-constraint><allow-origin>*</allow-origin></cross-site-constraint>"
	const own = "<connect-options><kz:connect.request>own</kz:connect.request></connect-options>"
	properties := func(tag, value string) string { return element("properties", element(tag, value)) }
	for _, tt := range []struct{ connect, rest, want string }{
		{"", "", ""},
		{"", redirects, ""},
		{"", anyPage, ""},
		{"", properties("prepared.connection.count", "2"), "because of <prepared.connection.count>"},
		{"", properties("connect.strategy", "deferred"), "because of <connect.strategy> deferred"},
		{"", properties("connect.strategy", "deferred") + own, ""},
		{"<connect>tcp://localhost:9001</connect>", "", "because of <connect> tcp://localhost:9001"},
		{"", redirects + anyPage, "list their origins"},
	} {
		c, faults := Parse("a.xml", []byte(`<gateway-config xmlns:kz="urn:kzfast:config:1"><service><name>s</name><accept>ws://localhost:8000/</accept>`+
			"<connect>ws://localhost:9000/</connect>"+tt.connect+"<type>proxy</type>"+tt.rest+"</service></gateway-config>"), Options{})
		if c == nil {
			t.Fatal(faults)
		}
		if got := strings.Join(c.Notes(), "\n"); !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("%s%s: got the notes %q, want %q", tt.connect, tt.rest, got, tt.want)
		}
	}
}

package conf

import (
	"fmt"
	"strings"
	"testing"
)

const (
	tierTunnel = "<kz:reverse>ws://localhost:8000/tunnel</kz:reverse>"
	tierGrace  = "<kz:client.grace>30 s</kz:client.grace>"
)

func innerTier(kind, scheme, properties string) string {
	return fmt.Sprintf("<service><name>%[2]s</name><accept>%[2]s://office/</accept><connect>%[2]s://localhost:9000/</connect><type>%[1]s</type>"+
		"<properties>%[3]s</properties><accept-options>%[4]s</accept-options></service>", kind, scheme, properties, tierTunnel)
}

func parseTier(t *testing.T, file, services string) (*Config, Diagnostics) {
	t.Helper()
	c, found := Parse(file, []byte("<gateway-config>"+services+"</gateway-config>"), Options{})
	if found.Failed() {
		t.Fatal(found)
	}
	return c, found
}

func TestInnerHTTPProxyTakesItsWebSockets(t *testing.T) {
	for _, option := range []string{tierGrace, "<kz:handover>resume</kz:handover>"} {
		c, found := parseTier(t, "inner.xml", innerTier("http.proxy", "http", option))
		if len(c.Services) != 2 || c.Services[1].Accepts[0].Bind.Pipe != c.Meetings[0].Names[0].Pipe || strings.Contains(fmt.Sprint(found), "KZ-16") {
			t.Errorf("%s: got %d services and %v, want one more for the WebSockets of the tunnel", option, len(c.Services), found)
		}
	}
}

func TestInnerHTTPProxyLeavesWebSocketsToTheirOwnService(t *testing.T) {
	c, found := parseTier(t, "inner.xml", innerTier("http.proxy", "http", tierGrace)+innerTier("proxy", "ws", tierGrace))
	if len(c.Services) != 2 || !strings.Contains(fmt.Sprint(found), "another service accepts them") {
		t.Errorf("got %d services and %v, want the two of the file and a warning", len(c.Services), found)
	}
}

func TestOuterProxyBeforeInnerGraceIsReported(t *testing.T) {
	inner, _ := parseTier(t, "inner.xml", innerTier("http.proxy", "http", tierGrace))
	for kind, scheme := range map[string]string{"proxy": "ws", "http.proxy": "http"} {
		outer, _ := parseTier(t, "outer.xml", fmt.Sprintf("<service><name>edge</name><accept>%[2]s://localhost:8000/</accept><connect>%[2]s://office/</connect>"+
			"<type>%[1]s</type><connect-options>%[3]s<kz:reverse.from>*</kz:reverse.from></connect-options></service>", kind, scheme, tierTunnel))
		found := CheckMembers([]*Config{outer, inner}, nil)
		if got, want := strings.Contains(fmt.Sprint(found), "get no session"), kind == "proxy"; got != want {
			t.Errorf("an outer %s: got %v, want a warning: %t", kind, found, want)
		}
	}
}

package conf

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/upstream"
)

// proxyWith is a service whose properties begin on line 2.
func proxyWith(kind, scheme, properties, more string) string {
	accept := map[string]string{"proxy": "ws", "http.proxy": "http"}[kind]
	return fmt.Sprintf("<service><name>a</name><accept>%s://localhost:8000/</accept><connect>%s://localhost:9000</connect><type>%s</type><properties>\n%s</properties>%s</service>",
		accept, scheme, kind, properties, more)
}

func element(tag, value string) string { return "<" + tag + ">" + value + "</" + tag + ">" }

const forwarding = "<connect-options><kz:connect.request>client</kz:connect.request></connect-options>"

func TestHeaderOptionsAreReadAsPeopleTypeThem(t *testing.T) {
	properties := element(requestSet, " x-a :b: c ") + element(requestSet, "\n  X-Empty:\n") + element(requestRemove, "A,b , C\nD,") + element(requestRemove, "E") +
		element(responseSet, "Link: a") + element(responseSet, "Link: b") + element(responseRemove, "Server") +
		element(clientIPHeader, "\n X-Real-IP ") + element(prefixHeader, "x-forwarded-prefix")
	want := HeaderOptions{
		ClientIP: "X-Real-IP", Prefix: "x-forwarded-prefix",
		Request:  HeaderChanges{[]Header{{"x-a", "b: c"}, {"X-Empty", ""}}, []string{"A", "b", "C", "D", "E"}},
		Response: HeaderChanges{[]Header{{"Link", "a"}, {"Link", "b"}}, []string{"Server"}},
	}
	site := mustParse(t, "a.xml", proxyWith("http.proxy", "http", properties+element("kz:handover", "resume"), "")).Services
	proxy := mustParse(t, "a.xml", proxyWith("proxy", "ws", properties, forwarding)).Services[0]
	for name, got := range map[string]HeaderOptions{"http.proxy": site[0].HTTPProxy.Headers, "its WebSockets": site[1].Proxy.Headers, "proxy": proxy.Proxy.Headers} {
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}

func TestHashKeysAreReadAsPeopleTypeThem(t *testing.T) {
	for text, want := range map[string]upstream.Sticky{
		" Path ": {Path: true}, "USER": {User: true}, "Query : Room": {Query: "Room"}, "query:doc[id]": {Query: "doc[id]"},
		"address": {}, "Cookie:sid": {Cookie: "sid"}, "header: X-Room": {Header: "X-Room"},
		"path:1": {Path: true, Depth: 1}, "Path : 3": {Path: true, Depth: 3},
		"Session-Header : Mcp-Session-Id": {SessionHeader: "Mcp-Session-Id"},
	} {
		s := mustParse(t, "a.xml", proxyWith("proxy", "ws", element("kz:connect.policy", "Hash")+element("kz:connect.hash", text), forwarding)).Services[0]
		if got := s.Proxy.Upstream.Hash; got != want {
			t.Errorf("%q: got %+v, want %+v", text, got, want)
		}
	}
}

func TestWrongProxyOptionNamesPlaceAndRemedy(t *testing.T) {
	const redirects = "<connect-options><http.maximum.redirects>1</http.maximum.redirects></connect-options>"
	for _, c := range []struct{ scheme, tag, values, more, remedy string }{
		{"ws", "kz:connect.hash", "uri|query|query:|query:?room|query:room=1|user:name|session-header|session-header:A B", "", "write address, path, path:DEPTH, user, query:NAME"},
		{"ws", "kz:connect.hash", "path:|path:0|path:-1|path:101|path:two|path:/echo|path:1.5|path:1:2|path:99999999999999999999", forwarding, "such as path:2"},
		{"ws", "kz:connect.hash", "path|path:2", "", "add <kz:connect.request>client"},
		{"ws", "kz:connect.hash", "session-header:Mcp-Session-Id", "", "use http.proxy"},
		{"ws", "kz:connect.hash", "session-header:Content-Length", forwarding, "kzfast handles itself"},
		{"ws", "kz:connect.hash", "user", "", "add a <realm-name>"},
		{"ws", requestSet, "X-A hunter2|X-A=hunter2|: hunter2|X A: hunter2|X-A: hunter2&#127;", "", "such as X-Frame-Options: DENY"},
		{"ws", requestSet, "X-Real-IP: $remote_addr|X-Real-IP: {remote_host}", "", "write a fixed value"},
		{"ws", requestSet, "host: hunter2", "", "use <kz:connect.host>"},
		{"ws", requestSet, "Content-Length: 1|Kz-Resume: hunter2|Sec-WebSocket-Protocol: a", "", "kzfast handles itself; remove it"},
		{"ws", responseRemove, "Transfer_Encoding|A, upgrade", "", "kzfast handles itself; remove it"},
		{"ws", responseRemove, "X-*|X-A: hunter2", "", "write whole names without values"},
		{"ws", userHeader, "Remote User|Sec-WebSocket-Key", "", "such as Remote-User"},
		{"ws", clientIPHeader, "X Real IP|X-Real-IP: $remote_addr|$remote_addr|on|Enabled", "", "such as X-Real-IP"},
		{"ws", prefixHeader, "/app|off", "", "such as X-Forwarded-Prefix"},
		{"ws", prefixHeader, "Content_Length|Kz-Prefix", "", "kzfast handles itself"},
		{"tcp", clientIPHeader, "X-Real-IP", "", "no effect"},
		{"ws", rolesHeader, "Remote-Groups", "", "add a <realm-name>"},
		{"tcp", userHeader, "Remote-User", "", "<kz:proxy.protocol>"},
		{"ws", requestSet, "X-A: hunter2", redirects, "set that to 0"},
	} {
		for value := range strings.SplitSeq(c.values, "|") {
			_, found := parseIn(t.TempDir(), "a.xml", proxyWith("proxy", c.scheme, element("kz:connect.policy", "hash")+element(c.tag, value), c.more), "")
			if text := fmt.Sprint(found); !strings.Contains(text, "a.xml:2") || !strings.Contains(text, c.remedy) || strings.Contains(text, "hunter2") {
				t.Errorf("%s %q: got %s, want line 2 and %q, and no header's value", c.tag, value, text, c.remedy)
			}
		}
	}
}

func TestWrongTokenSubprotocolNamesPlaceAndRemedy(t *testing.T) {
	for _, c := range [][3]string{{"Bearer", "access token", "one word such as access_token"}, {"Basic", "access_token", "to Bearer"}} {
		realm := "<security><realm><name>a</name><authentication>" + element("http-challenge-scheme", c[0]) + "\n" + element("kz:subprotocol", c[1]) + "</authentication></realm></security>"
		_, found := parseIn(t.TempDir(), "a.xml", realm, "")
		if text := fmt.Sprint(found); !strings.Contains(text, "a.xml:2") || !strings.Contains(text, c[2]) {
			t.Errorf("%q: got %s", c, text)
		}
	}
}

func TestCredentialsInFixedHeadersAreNotShown(t *testing.T) {
	properties := element(requestSet, "Authorization: Bearer hunter2") + element(requestSet, "X-Api-Key: hunter2") + element(requestSet, "X-Stage: test") +
		element("kz:connect.probe", "/health") + element(probeHeader, "Authorization: Bearer hunter2")
	shown := fmt.Sprint(mustParse(t, "a.xml", proxyWith("proxy", "ws", properties, "")).Settings)
	if strings.Contains(shown, "hunter2") || !strings.Contains(shown, "X-Stage: test") {
		t.Errorf("the settings are %s", shown)
	}
}

package conf

import (
	"strings"
	"testing"
)

func TestParsePattern(t *testing.T) {
	for text, want := range map[string]string{
		"HTTPS://*.App.Example.com": "https://*.app.example.com:443/",
		"ws://*.äpfel.test:81/a*b":  "ws://*.xn--pfel-koa.test:81/a*b",
		"http://a/*.b":              "http://a:80/*.b",
		"http://*/":                 "can only be the first label",
		"http://*./":                "can only be the first label",
		"http://*..com/":            "can only be the first label",
		"http://*example.com/":      "can only be the first label",
		"http://*.*.example.com/":   "can only be the first label",
		"http://a.*.example.com/":   "can only be the first label",
		"http://*.example.com:*/":   "can only be the first label",
		"http://*.0.0.1/":           "a domain must follow",
		"http://*.[::1]/":           "a domain must follow",
		"http://*.a..com/":          "a domain must follow",
		"*.example.com":             "*.example.com is not a URI with a scheme",
		"tcp://*.example.com:1":     "a tcp client names no host",
		"http://*.example.com:0/":   "http://*.example.com:0/: port",
	} {
		u, err := ParsePattern(text)
		if err == nil && u.String() != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %s, %v; want %s", text, u, err, want)
		}
	}
}

func TestWildcardAcceptListensEverywhereAndNeedsNoName(t *testing.T) {
	c := parseWith(t, KzfastFile, serviceOf("echo", "ws://*.example.com.:81/", "", ""))
	if a := c.Services[0].Accepts[0]; a.URI.Host != "*.example.com" || a.Bind != (Bind{Port: 81}) || len(c.HostNames()) > 0 {
		t.Errorf("got %s at %s, and the names %v", a.URI, a.Bind, c.HostNames())
	}
}

func TestWildcardsThatCannotWorkAreExplained(t *testing.T) {
	const wild, relay = "ws://*.example.com/", "kz:balancer.mode=relay"
	balanced := func(public, own string, properties ...string) string {
		return serviceOf("balancer", public, "", blockWith("properties", properties...)) + serviceOf("echo", own, "", element("balance", public))
	}
	redirect := func(accept, more, location string) string {
		return serviceOf("http.redirect", accept, "", more+blockWith("properties", "location="+location))
	}
	for _, tt := range []struct {
		body, want string
		fails      bool
	}{
		{balanced(wild, "ws://gw1/", relay), "", false},
		{balanced(wild, "ws://gw1/"), "set <kz:balancer.mode> to relay", true},
		{balanced("http://*.example.com/", "http://gw1/", relay), "accept the wildcard on every member", true},
		{balanced("ws://gw/", wild), "accept the member's own name", true},
		{serviceOf("proxy", "ws://a/", wild, ""), "write one host", true},
		{serviceOf("echo", wild, "", blockWith("accept-options", "kz:reverse=ws://127.0.0.1:81/t")), "accept the wildcard on the outer gateway", true},
		{redirect("http://*.a.test/", "", "https://*.b.test/"), "", false},
		{redirect("http://*.a.test/", "", "https://www.*.test/"), "can only be the first label", true},
		{redirect("http://*.a.test/", element("accept", "http://a.test/"), "https://*.a.test/"), "in a service of its own", true},
		{redirect("http://a.test/", "", "https://*.a.test/"), "sends its asterisk literally", false},
	} {
		_, found := Parse("m.xml", []byte(document(tt.body)), Options{})
		if found.Failed() != tt.fails || !strings.Contains(found.String(), tt.want) {
			t.Errorf("%s\ngot %s\nwant %q, failure %v", tt.body, found, tt.want, tt.fails)
		}
	}
}

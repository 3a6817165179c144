package conf

import (
	"fmt"
	"strings"
	"testing"
)

func redirectWith(properties string) string {
	return "<service><name>r</name><accept>http://h:1/</accept><type>http.redirect</type><properties>\n" + properties + "</properties></service>"
}

func TestKeepPathMakes308TheDefault(t *testing.T) {
	for properties, want := range map[string]int{
		"": 302, element("kz:keep.path", " On "): 308, element("kz:keep.path", "on") + element("status-code", "301"): 301,
	} {
		if got := mustParse(t, "a.xml", redirectWith(element("location", "https://h/?$top=1")+properties)).Services[0].Redirect.Status; got != want {
			t.Errorf("%s: status %d, want %d", properties, got, want)
		}
	}
}

func TestWrongRedirectNamesPlaceAndRemedy(t *testing.T) {
	for _, c := range []struct{ locations, keep, remedy string }{
		{"https://$host$request_uri https://h$uri https://h/$1 https://{host}{uri} https://h/{path} https://h%{REQUEST_URI}", "off", "add <kz:keep.path>on"},
		{`next/ https:/ /\ ///`, "on", "write https://host/ or /path/"},
		{"https://h/", "sometimes", "on, off"},
	} {
		for location := range strings.FieldsSeq(c.locations) {
			_, found := parseIn(t.TempDir(), "a.xml", redirectWith(element("location", location)+element("kz:keep.path", c.keep)), "")
			if text := fmt.Sprint(found); !strings.Contains(text, "a.xml:2") || !strings.Contains(text, c.remedy) {
				t.Errorf("%s: got %s, want line 2 and %q", location, text, c.remedy)
			}
		}
	}
}

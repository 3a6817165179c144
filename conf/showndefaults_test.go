package conf

import (
	"path/filepath"
	"testing"
)

func TestDefaultSettingsAreThoseInEffect(t *testing.T) {
	const timeout, via = "service app/properties/kz:response.timeout", "service app/connect-options/kz:connect.via"
	web := func(more string) string { return proxyTo("http.proxy", "http://h:1/", more, "http://b:2/") }
	for _, c := range []struct{ version, body, path, want string }{
		{"1.3", "", "kz:gateway/kz:log.timestamps", "unset"},
		{"1.5", "", "kz:gateway/kz:log.timestamps", "enabled"},
		{"1.3", "", "kz:gateway/kz:drain.timeout", "30 s"},
		{"1.3", web(""), "service app/properties/use-forwarded", "ignore"},
		{"1.5", web(""), "service app/properties/use-forwarded", "inject"},
		{"1.5", web(""), timeout, "60 s"},
		{"1.5", proxyTo("http.proxy", "http://h:1/", "", "grpc://b:2"), timeout, "0s"},
		{"1.5", web(element("accept-options", element("kz:response.timeout", "1 s"))), timeout, ""},
		{"1.5", web(""), via, "enabled"},
		{"1.5", web("") + element("service-defaults", element("connect-options", element("kz:connect.via", "off"))), via, ""},
		{"1.5", proxyTo("proxy", "ws://h:1/", "", "ws://b:2/"), via, ""},
		{"1.5", redirectWith(element("location", "https://*/") + element("kz:keep.path", "on")), "service r/properties/status-code", "308"},
		{"1.5", web(element("cross-site-constraint", element("allow-origin", "*"))), "service app/cross-site-constraint/allow-methods", originBlock.row("allow-methods").shownDefault()},
	} {
		got := ""
		for _, s := range withVersion(t, c.version, c.body).DefaultSettings() {
			if s.Path == c.path {
				got += s.Value
			}
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestDefaultSettingsRepeatNoSetting(t *testing.T) {
	files, _ := filepath.Glob("testdata/good-*.xml")
	for _, file := range files {
		c, _ := Load(file, Options{Kind: KzfastFile})
		if c == nil {
			continue // it needs parameters
		}
		seen := make(map[string]bool)
		for _, s := range c.Settings {
			seen[s.Path] = true
		}
		for _, s := range c.DefaultSettings() {
			if seen[s.Path] {
				t.Errorf("%s: %s is listed twice", file, s.Path)
			}
			seen[s.Path] = true
		}
	}
}

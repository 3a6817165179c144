package setup

import (
	"encoding/json"
	"regexp"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

func TestVersionShortensTheFileAndKeepsItsMeaning(t *testing.T) {
	places := regexp.MustCompile(`"(File|ErrorPages)":"[^"]*"|"(Line|Col)":\d+`)
	meaning := func(cfg *conf.Config) string {
		for _, s := range cfg.Services {
			if cfg.Cluster != nil && s.Proxy != nil { // release 1.3.0 lacks the option, so only a version can turn it on
				s.Proxy.Upstream.Relay = false
			}
			if s.HTTPProxy != nil && len(s.Connects) == 1 { // without a version, the text must stay that of release 1.3.0
				s.HTTPProxy.Upstream.Policy = 0
			}
			if d := s.Directory; d != nil && len(d.Locations) == 1 && d.Locations[0].Text == "no-cache" {
				d.Locations, d.RevalidateHTML = nil, true
			}
		}
		text, err := json.Marshal([]any{cfg.Services, cfg.Gateway.LogTimestamps})
		if err != nil {
			t.Fatal(err)
		}
		return places.ReplaceAllString(string(text), "")
	}
	for _, a := range []answers{
		{behind: "echo"}, {behind: "mqtt"}, {behind: "tcp://b:1 tcp://c:1"},
		{behind: "ws://b/"}, {behind: "wss://b/"}, {behind: "ws://b.test/"}, {behind: "wss://b.test/"},
		{behind: "http://b/"}, {behind: "https://b/"}, {behind: "http://b.test/"}, {behind: "https://b.test/"},
		{behind: "ws://b/", front: "wss://gw.example.com/", hosts: "a.example.com,b.example.com"},
		{behind: "/api=http://b:3000/ /ws=ws://b:4000", files: t.TempDir(), front: "https://example.com/", proxies: "10.0.0.0/8"},
	} {
		old := a.load(t)
		a.Defaults = conf.KzfastFile
		now := a.load(t)
		if got, want := meaning(now), meaning(old); got != want {
			t.Errorf("%s: got\n%s\nwant\n%s", a.behind, got, want)
		}
		if len(now.Settings) >= len(old.Settings) {
			t.Errorf("%s: %d settings with a version, %d without", a.behind, len(now.Settings), len(old.Settings))
		}
	}
}

// Every request reaches an inner gateway through a proxy, the outer one. Its backend's redirects need the prefix all the same.
func TestInnerGatewayMapsRedirectsWithEitherVersion(t *testing.T) {
	for _, version := range []conf.Kind{conf.KaazingFile, conf.KzfastFile} {
		p, err := answers{behind: "http://b:3000/", front: "http://localhost:8000/app/", Plan: Plan{Firewall: true, Defaults: version}}.plan()
		if err != nil {
			t.Fatal(err)
		}
		_, inner, faults := bothSides(t, folderWithKeys(t), p)
		if len(faults) > 0 {
			t.Fatal(faults)
		}
		if got := inner.Services[0].HTTPProxy; conf.Word(got.LocationPaths) != "back-end" || got.InjectsForwarded() || got.Headers.ClientIP != "" {
			t.Errorf("defaults %s: got %+v", version, got)
		}
	}
}

package run

import (
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/bench/load"
)

var forwardingHeaders = []string{"X-Real-IP", "X-Forwarded-For", "X-Forwarded-Proto", "X-Forwarded-Host"}

func TestPeersSetTheForwardingHeaders(t *testing.T) {
	b := &Bench{Out: t.TempDir(), Log: io.Discard}
	var configs []string
	for _, r := range []Role{Proxy, Packed, EchoTLS, Public, Page, PageTLS} {
		configs = append(configs, configOf(nginx(b, r)), configOf(haproxy(b, r)))
	}
	for _, s := range []setup{oneLoop, site, startingOnePool} {
		configs = append(configs, configOf(b.mixedNginx(&entrant{name: "nginx", setup: s})), configOf(b.mixedHAProxy(&entrant{name: "haproxy", setup: s})))
	}
	for _, config := range configs {
		wantAll(t, config, forwardingHeaders...)
		// A location that sets one header inherits none.
		for _, location := range regexp.MustCompile(`location [^}]*proxy_set_header[^}]*`).FindAllString(config, -1) {
			wantAll(t, location, forwardingHeaders...)
		}
	}
}

func TestNewWebSocketsComeFromBrowsers(t *testing.T) {
	loads := map[string]load.Options{}
	for _, c := range contests() {
		loads["row "+c.name] = c.load
	}
	for _, c := range loadCases(20000, 1) {
		loads["load test "+c.name] = c.load
	}
	for _, op := range operations() {
		loads["operation "+op.name] = op.load
	}
	for name, o := range loads {
		isNew := o.Mode == load.Join || o.Mode == load.OpenClose || o.Mode == load.Handshake || o.Mode == load.Overload
		if isNew && (o.Browser == nil || o.Browser.Cookies == 0) {
			t.Errorf("%s sends no browser's handshake", name)
		}
	}
}

func TestPeersHaveAsManyPoolsAsTheRow(t *testing.T) {
	b := &Bench{Out: t.TempDir(), Log: io.Discard}
	for s, want := range map[setup]int{startingOnePool: 1, startingSite: hugeSite} {
		upstreams := strings.Count(configOf(b.mixedNginx(&entrant{name: "nginx", setup: s})), "upstream route")
		backends := strings.Count(configOf(b.mixedHAProxy(&entrant{name: "haproxy", setup: s})), "\nbackend route")
		if upstreams != want || backends != want {
			t.Errorf("nginx has %d pools and HAProxy %d, want %d", upstreams, backends, want)
		}
	}
}

func TestWithoutPoolEachRouteConnectsByItself(t *testing.T) {
	const pooled = "<kz:pool>\n <name>app</name>\n <connect>http://a:1</connect>\n</kz:pool><connect>pool://app/x</connect><connect>pool://app/y</connect>"
	if got, want := withoutPool(pooled), "<connect>http://a:1/x</connect><connect>http://a:1/y</connect>"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

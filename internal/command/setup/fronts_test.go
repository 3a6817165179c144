package setup

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestEveryFrontIsServed(t *testing.T) {
	for _, tt := range []struct{ front, hosts, want string }{
		{":81, :82, :82", "", "echo ws://0.0.0.0:82/@0.0.0.0:82; echo ws://0.0.0.0:81/@0.0.0.0:81"},
		{"localhost:81, :82", "", "echo ws://0.0.0.0:82/@0.0.0.0:82; echo ws://localhost:81/@localhost:81"},
		{":81, localhost:81", "", "echo ws://localhost:81/@0.0.0.0:81; echo ws://0.0.0.0:81/@0.0.0.0:81"},
		{"localhost:81/a, localhost:81/b", "", "echo ws://localhost:81/b@localhost:81; echo ws://localhost:81/a@localhost:81"},
		{"a.example.com, ws://a.example.com", "", "echo ws://a.example.com:80/@0.0.0.0:80; echo wss://a.example.com:443/@0.0.0.0:443"},
		{"*.Bücher.test", "", "echo wss://*.xn--bcher-kva.test:443/@0.0.0.0:443; http.redirect http://*.xn--bcher-kva.test:80/@0.0.0.0:80"},
		{"ws://*.a.test:81", "10.0.0.1,10.0.0.2", "echo ws://*.a.test:81/@10.0.0.1:81"},
		{"a.example.com, localhost:81", "",
			"echo ws://localhost:81/@localhost:81; echo wss://a.example.com:443/@0.0.0.0:443; http.redirect http://a.example.com:80/@0.0.0.0:80"},
		{"ws://a.test:81, ws://a.test:82", "10.0.0.1,10.0.0.2",
			"balancer ws://a.test:82/@10.0.0.1:82; echo ws://10.0.0.1:82/@10.0.0.1:82; balancer ws://a.test:81/@10.0.0.1:81; echo ws://10.0.0.1:81/@10.0.0.1:81"},
	} {
		if got := outline(answers{front: tt.front, hosts: tt.hosts}.load(t)); got != tt.want {
			t.Errorf("%s:\ngot  %s\nwant %s", tt.front, got, tt.want)
		}
	}
}

func TestAcceptedPairsOfFrontsGiveValidConfigurations(t *testing.T) {
	testkit.Slow(t)
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "index.html"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	fronts := []string{":80", ":81", ":81/api", "localhost:81", "localhost:82", "ws://a.test:81", "ws://b.test:81/api", "a.example.com", "b.example.com/x"}
	for _, a := range []answers{{}, {behind: "/api=http://b:1 /2=ws://b:2", files: dir, proxies: "10.0.0.9"}} {
		for _, a.hosts = range []string{"", "members.test", "127.0.0.2,127.0.0.3", "m1.example.com,m2.example.com"} {
			for _, first := range fronts {
				for _, second := range fronts {
					a.front = first + ", " + second
					if _, err := a.plan(); err == nil {
						t.Run(a.front+" at "+a.hosts, func(t *testing.T) { a.load(t) })
					}
				}
			}
		}
	}
}

func TestOverlappingHostsAreMerged(t *testing.T) {
	p, err := answers{front: ":81", hosts: "a.test,b.test,B.test,c.test"}.plan()
	if err != nil || !slices.Equal(p.Members, []string{"a.test", "b.test", "c.test"}) {
		t.Errorf("got %+v, %v; want three members", p, err)
	}
}

func TestRouteWithTrailingSlashMapsBackendPaths(t *testing.T) {
	for behind, want := range map[string]mode.LocationPaths{"/api/=http://b:1/": mode.BackendPaths, "http://b:1/": mode.AutoPaths} {
		if got := (answers{behind: behind, front: ":81/app/"}).load(t).Services[0].HTTPProxy.LocationPaths; got != want {
			t.Errorf("%s: got %v, want %v", behind, got, want)
		}
	}
}

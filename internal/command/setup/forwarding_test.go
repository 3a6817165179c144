package setup

import (
	"fmt"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

// The form of a backend's name decides nothing: only a backend with TLS gets its own name, as in a file.
func TestHostFollowsTheRuleOfAFile(t *testing.T) {
	for scheme, kind := range map[string]string{"http": "http.proxy", "https": "http.proxy", "ws": "proxy", "wss": "proxy"} {
		for _, host := range []string{"app", "app.internal", "10.0.0.9"} {
			backend := scheme + "://" + host + ":3000/"
			p, err := answers{behind: backend, Plan: Plan{Firewall: true}}.plan()
			if err != nil {
				t.Fatal(err)
			}
			_, inner, faults := bothSides(t, folderWithKeys(t), p)
			file, more := conf.Parse("member.xml", fmt.Appendf(nil,
				"<gateway-config><service><name>s</name><accept>%s</accept><connect>%s</connect><type>%s</type></service></gateway-config>",
				p.Address(), backend, kind), conf.Options{})
			if len(faults)+len(more) > 0 {
				t.Fatal(faults, more)
			}
			want := file.Services[0].ConnectOptions.PublicHost
			for name, cfg := range map[string]*conf.Config{"gateway": answers{behind: backend}.load(t), "inner gateway": inner} {
				if got := cfg.Services[0].ConnectOptions.PublicHost; got != want {
					t.Errorf("%s for %s: sends the public host: %v, want %v", name, backend, got, want)
				}
			}
		}
	}
}

// Every request reaches an inner gateway through a proxy, the outer one. Its backend's redirects need the prefix all the same.
func TestInnerGatewayMapsRedirects(t *testing.T) {
	p, err := answers{behind: "http://b:3000/", front: "http://localhost:8000/app/", Plan: Plan{Firewall: true}}.plan()
	if err != nil {
		t.Fatal(err)
	}
	_, inner, faults := bothSides(t, folderWithKeys(t), p)
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	if got := inner.Services[0].HTTPProxy; conf.Word(got.LocationPaths) != "back-end" || got.InjectsForwarded() || got.Headers.ClientIP != "" {
		t.Errorf("got %+v", got)
	}
}

package conf

import (
	"fmt"
	"strings"
	"testing"
)

// dualStackHost has an IPv6 address and a container bridge too.
type dualStackHost struct{ fakeHost }

func (h dualStackHost) Interfaces() ([]Interface, error) {
	list, err := h.fakeHost.Interfaces()
	return append(list, Interface{"eth1", written("fd00::1", "")}, Interface{"docker0", written("172.17.0.1", "")}), err
}

func TestOwnName(t *testing.T) {
	for name, c := range map[string]struct{ option, own, partner, backend, cluster, clients, says string }{
		"Debian":               {"reachable", "127.0.1.1", "10.0.0.2", "81", "0.0.0.0", "0.0.0.0:80 [::]:80", ""},
		"Debian, IPv6 partner": {"reachable", "127.0.1.1", "fd00::2", "81", "::", "0.0.0.0:80 [::]:80", ""},
		"Debian, same port":    {"reachable", "127.0.1.1", "10.0.0.2", "80", "0.0.0.0", "127.0.1.1:80 10.0.0.1:80 10.0.0.7:80 [fd00::1]:80 172.17.0.1:80", ""},
		"Debian, no option":    {"resolved", "127.0.1.1", "10.0.0.2", "81", "127.0.1.1", "127.0.1.1:80", "[C-15] warning: gw1 resolves to the loopback address"},
		"one machine":          {"reachable", "127.0.0.11", "127.0.0.12", "81", "127.0.0.11", "127.0.0.11:80", ""},
		"partner unresolved":   {"reachable", "127.0.0.11", "", "81", "127.0.0.11", "127.0.0.11:80", "gw2"},
		"loopback and network": {"reachable", "127.0.1.1 10.0.0.1", "10.0.0.2", "81", "10.0.0.1", "127.0.1.1:80 10.0.0.1:80", ""},
		"both families":        {"reachable", "fd00::1 10.0.0.1", "fd00::2 10.0.0.2", "81", "10.0.0.1", "10.0.0.1:80 [fd00::1]:80", ""},
		"both, IPv6 partner":   {"reachable", "fd00::1 10.0.0.1", "fd00::2", "81", "fd00::1", "10.0.0.1:80 [fd00::1]:80", ""},
		"both, no option":      {"resolved", "fd00::1 10.0.0.1", "10.0.0.2", "81", "10.0.0.1", "10.0.0.1:80", "does not listen at fd00::1"},
		"bridge first":         {"reachable", "172.17.0.1 10.0.0.1", "10.0.0.2", "81", "10.0.0.1", "172.17.0.1:80 10.0.0.1:80", ""},
		"stale record":         {"reachable", "10.0.0.3 10.0.0.7", "10.0.0.2", "81", "10.0.0.7", "10.0.0.7:80", ""},
		"another host's name":  {"reachable", "10.0.0.3", "10.0.0.2", "81", "10.0.0.3", "10.0.0.3:80", "[C-7] error"},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := mustParse(t, "m.xml", `<cluster><name>c</name><accept>tcp://gw1:5942</accept><connect>tcp://gw1:5942</connect><connect>tcp://gw2:5942</connect>
				<kz:insecure>enabled</kz:insecure><kz:addresses>`+c.option+`</kz:addresses></cluster>
				<service><name>p</name><accept>ws://gw/</accept><connect>tcp://127.0.0.1:`+c.backend+`</connect><type>proxy</type>
				<accept-options><ws.bind>gw1:80</ws.bind></accept-options></service>`)
			h := dualStackHost{fakeHost{map[string]string{"gw1": c.own, "gw2": c.partner}}}
			if got, err := cfg.Cluster.AcceptAddr(cfg.Cluster.Accepts[0], h); got.String() != c.cluster {
				t.Errorf("the cluster listens at %v (%v), want %s", got, err, c.cluster)
			}
			if got, err := cfg.Services[0].Accepts[0].Bind.Resolve(h); fmt.Sprint(got) != "["+c.clients+"]" {
				t.Errorf("clients are accepted at %v (%v), want %s", got, err, c.clients)
			}
			if got := cfg.CheckHost(h).String() + strings.Join(cfg.HostNotes(h), ""); !strings.Contains(got, c.says) || c.says == "" && got != "" {
				t.Errorf("the check says %q, want %q", got, c.says)
			}
		})
	}
}

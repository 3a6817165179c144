package members

import (
	"context"
	"net/netip"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

func TestRoundRobinBalancers(t *testing.T) {
	zone := map[string]string{"one.test": "192.0.2.1", "dual-stack.test": "192.0.2.1 2001:db8::1", "two.test": "192.0.2.1 192.0.2.2"}
	names := &resolver.Resolver{System: func(_ context.Context, _, host string) (addrs []netip.Addr, err error) {
		for ip := range strings.FieldsSeq(zone[host]) {
			addrs = append(addrs, netip.MustParseAddr(ip))
		}
		return addrs, nil
	}}
	defer names.Stop()
	for hosts, want := range map[string]bool{
		"two.test": true, "": false, "one.test": false, "dual-stack.test": false, "two.test one.test": false, "unknown.test": false, "192.0.2.1": false,
	} {
		c := &conf.Config{Services: []*conf.Service{{Type: "echo", Accepts: []*conf.Accept{{URI: conf.URI{Host: "one.test"}}}}}}
		for host := range strings.FieldsSeq(hosts) {
			c.Services = append(c.Services, &conf.Service{Type: "balancer", Accepts: []*conf.Accept{{URI: conf.URI{Host: host}}}})
		}
		if got := HasRoundRobinBalancers(t.Context(), c, names); got != want {
			t.Errorf("balancers at %q: got %v, want %v", hosts, got, want)
		}
	}
}

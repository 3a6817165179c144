package migrate

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

const memberText = `<gateway-config xmlns="http://xmlns.kaazing.com/2012/09/gateway">
  <cluster><name>prices</name><accept>tcp://172.19.19.%[1]d:5942</accept><connect>udp://224.2.2.44:44444</connect></cluster>
  <service><name>balancer</name><accept>ws://example.com:8001/echo</accept><type>balancer</type>
    <accept-options><ws.bind>172.19.19.%[1]d:8001</ws.bind></accept-options></service>
  <service><name>echo</name><accept>ws://member%[1]d.example.com:8001/echo</accept><balance>ws://example.com:8001/echo</balance><type>echo</type></service>
</gateway-config>`

// Each item of the vendor's checklists is open when one member does not fit.
func TestChecklists(t *testing.T) {
	for name, c := range map[string]struct{ old, new, want string }{
		"all fits":           {"", "", "done done, done done done done"},
		"another cluster":    {"<name>prices", "<name>orders", "open done, done done done done"},
		"another group":      {"224.2.2.44", "224.2.2.45", "done open, done done done done"},
		"the same bind":      {"<ws.bind>172.19.19.5", "<ws.bind>172.19.19.4", "done done, open done done done"},
		"no balancer":        {"<name>balancer", "<name>other", "done done, done done open done"},
		"name leads nowhere": {"<ws.bind>172.19.19.5", "<ws.bind>172.19.19.6", "done done, done done done open"},
	} {
		first, second := fmt.Sprintf(memberText, 4), fmt.Sprintf(memberText, 5)
		p := run([]Source{{Name: "a.xml", Text: []byte(first)}, {Name: "b.xml", Text: []byte(strings.Replace(second, c.old, c.new, 1))}}, conf.Options{}, host{})
		var got []string
		for _, l := range p.Checklists {
			var states []string
			for _, x := range l.Items {
				states = append(states, x.State.String())
			}
			got = append(got, strings.Join(states, " "))
		}
		if s := strings.Join(got, ", "); s != c.want {
			t.Errorf("%s: %s, want %s", name, s, c.want)
		}
	}
}

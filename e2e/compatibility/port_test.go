//go:build linux

package compatibility

import (
	"fmt"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A port alone was open for IPv4 in eb2d651, and is for IPv6 as well now. Clients go on in an
// upgrade, and in the return.
func TestReleasesPortAlone(t *testing.T) {
	t.Parallel()
	old, now := harness.Releases[1].Program(t), harness.Kzfast(t)
	r := harness.NewRig(t, 1)
	m, port := r.Members[0], harness.FreePort()
	m.Install(old)
	uri := fmt.Sprintf("ws://gw.example.com:%d/echo", port)
	r.Run(0, fmt.Sprintf("<service><name>echo</name><accept>%s</accept><type>echo</type><accept-options><ws.bind>%d</ws.bind></accept-options></service>", uri, port))
	c, err := harness.Open(harness.Plain, fmt.Sprintf("127.0.0.1:%d", port), uri)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, way := range [][2]string{{old, now}, {now, now}, {now, old}} {
		if way[0] == way[1] {
			m.Operate(now, "reload")
		} else {
			m.Upgrade(way[0], way[1])
		}
		if err := c.Echo("still here"); err != nil {
			t.Errorf("%v: %v", way, err)
		}
		for _, host := range []string{"127.0.0.1", "[::1]"} {
			another, err := harness.Open(harness.Plain, fmt.Sprintf("%s:%d", host, port), uri)
			if err == nil {
				another.Close()
			}
			if served := way[1] == now || host != "[::1]"; served != (err == nil) {
				t.Errorf("%v, %s: %v", way, host, err)
			}
		}
	}
}

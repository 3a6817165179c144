package gateway

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

func TestAlarmBlamesThePathToAFeedThatOthersReceive(t *testing.T) {
	t.Parallel()
	const host = "feed.invalid" // a loopback address in the URI would be another backend on each member
	source := hostPort(host, freeport.New(t))
	g := start(t, serviceXML("prices", "broadcast", "ws://"+localAddr(t)+"/",
		"<connect>tcp://"+source+"</connect><properties><reconnect.delay>20</reconnect.delay></properties>"))
	g.dial.Names.Restore([]resolver.KeptName{{Host: host, Addrs: []netip.Addr{netip.MustParseAddr("127.0.0.1")}}})
	feed := &g.services.byName["prices"].feed // without a cluster, only the test samples it
	const others = "other members have the feed"
	for _, step := range []struct {
		name            string
		othersHaveIt    bool
		remedy, notThis string
	}{
		{"no member has the feed", false, "start it", "firewalls"},
		{"only this member lacks it", true, "check the routes and firewalls", "start it"},
		{"the others lose it too", false, "start it", "firewalls"},
	} {
		for range 10 { // more samples than a broadcast waits before it yields
			feed.Sample(true, step.othersHaveIt, 0)
		}
		alarm := g.wantTrouble(t, "back_end_down", source, "connection refused")
		if !strings.Contains(alarm.Remedy, step.remedy) || strings.Contains(alarm.Remedy, step.notThis) {
			t.Errorf("%s: the remedy is %q, want %q without %q", step.name, alarm.Remedy, step.remedy, step.notThis)
		}
		if got := strings.Contains(alarm.Text, others); got != step.othersHaveIt {
			t.Errorf("%s: %q is in %q: got %v, want %v", step.name, others, alarm.Text, got, step.othersHaveIt)
		}
	}
}

package members

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/cluster/multicast"
	"github.com/kzfast/kzfast/conf"
)

func TestMulticastDiagnosis(t *testing.T) {
	hears := func(kinds ...multicast.Sender) func(multicast.Sender) []netip.AddrPort {
		return func(kind multicast.Sender) []netip.AddrPort {
			if slices.Contains(kinds, kind) {
				return []netip.AddrPort{netip.MustParseAddrPort("10.0.0.2:5942")}
			}
			return nil
		}
	}
	for want, facts := range map[string]multicastFacts{
		"[]":                               {senders: hears(multicast.Self, multicast.Member, multicast.OtherKey), hasKey: true},
		"different cluster key":            {senders: hears(multicast.Self, multicast.OtherKey), hasKey: true, isAlone: true},
		"different cluster name":           {senders: hears(multicast.Self, multicast.OtherName), hasKey: true, isAlone: true},
		"while this member has none":       {senders: hears(multicast.Self, multicast.OtherKey), isAlone: true},
		"its own announcements":            {senders: hears(), hasMet: true, hasHeard: true},
		"IPv6 multicast is not supported":  {senders: hears(multicast.Self), isAlone: true, isIPv6Only: true},
		"warning no other member announce": {senders: hears(multicast.Self), hasMet: true, hasHeard: true},
		"info no other member announce":    {senders: hears(multicast.Self), hasMet: true, hasHeard: true, isAlone: true},
	} {
		if got := fmt.Sprint(facts.findings()); !strings.Contains(got, want) {
			t.Errorf("got %s, want %q", got, want)
		}
	}
}

func TestOnlySeedsThatAreWrittenAsLoopbackMayBeSpare(t *testing.T) {
	for host, want := range map[string]bool{
		"127.0.0.1": true, "127.0.0.5": true, "[::1]": true, "localhost": true,
		"10.0.0.2": false, "[fd00::2]": false, "gw2.example.com": false, "localhost.example.com": false,
	} {
		u, err := conf.ParseURI("tcp://" + host + ":5942")
		if got := isLoopbackSeed(u); err != nil || got != want {
			t.Errorf("%s: got %t, %v; want %t", host, got, err, want)
		}
	}
}

package cluster

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

func TestMissingCountsHostsOnce(t *testing.T) {
	at := netip.MustParseAddrPort
	o := Options{Name: "c", Bind: at("10.0.0.1:1"), Advertise: at("10.0.0.1:1")}
	if _, err := o.complete(); err != nil {
		t.Fatal(err)
	}
	c := newCluster(o, nil)
	c.members.Store(&[]Member{c.self, {Addr: at("10.0.0.2:1")}})
	c.heal.up(at("10.0.0.2:1"))
	c.heal.ended(c.heal.candidate(at("10.1.0.2:1")), joined)
	for seed, want := range map[string]string{
		"10.0.0.1:1 [fd00::1]:1":           "[]",
		"10.0.0.2:1 [fd00::2]:1":           "[]",
		"10.0.0.2:1 10.1.0.2:1":            "[]",
		"10.0.0.3:1 [fd00::3]:1":           "[10.0.0.3:1]",
		"10.0.0.1:1 10.0.0.2:1 10.0.0.3:1": "[10.0.0.3:1]",
		"[fd00::3]:1":                      "[[fd00::3]:1]",
	} {
		var addrs []netip.AddrPort
		for a := range strings.FieldsSeq(seed) {
			addrs = append(addrs, at(a))
		}
		if got := fmt.Sprint(c.Missing(addrs)); got != want {
			t.Errorf("%s: %s are missing, want %s", seed, got, want)
		}
	}

	stranger := c.heal.candidate(at("10.0.0.3:1"))
	c.heal.ended(stranger, otherKey)
	c.heal.ended(stranger, otherCluster)
	if got := c.JoinState(stranger.addr); got != (JoinState{OtherName: true}) || !c.HasNeverMet("10.0.0.3:1") || c.HasNeverMet("10.0.0.2:1") {
		t.Errorf("got %+v, want the latest refusal of the only seed that was never met", got)
	}
	for end, want := range map[result]bool{otherKey: true, otherCluster: true, noListener: false, noAnswer: false} {
		c.heal.ended(stranger, end)
		if got := c.IsRefusedBy("10.0.0.3:1"); got != want {
			t.Errorf("a seed whose join ends with %q refuses: got %v, want %v", end, got, want)
		}
	}
}

func TestOnlyASeedThatRefusesConnectionsIsVacant(t *testing.T) {
	o := Options{Name: "c", Bind: netip.MustParseAddrPort("127.0.0.1:1")}
	if _, err := o.complete(); err != nil {
		t.Fatal(err)
	}
	c := newCluster(o, nil)
	c.members.Store(&[]Member{c.self})
	const seed = "127.0.0.1:2"
	if c.IsVacant(seed) || c.IsVacant("unresolved.test:2") {
		t.Error("a seed is vacant before it has been tried")
	}
	for _, end := range []result{noListener, noAnswer, otherKey, otherCluster, unlisted, otherFault, noListener} {
		c.heal.ended(c.heal.candidate(netip.MustParseAddrPort(seed)), end)
		if got, want := c.IsVacant(seed), end == noListener; got != want {
			t.Errorf("after %q: vacant is %t, want %t", end, got, want)
		}
	}
}

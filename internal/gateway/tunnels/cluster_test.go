package tunnels

import (
	"slices"
	"testing"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/reverse"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestMembersAt(t *testing.T) {
	const ours = "wss://edge.test:443/tunnel"
	got := membersAt(testkit.Must(conf.ParseURI(ours)), map[string][]balance.Meeting{
		"1 the same text":      {{Place: ours, Own: "wss://gw1.test:443/tunnel"}},
		"2 a place of its own": {{Place: "wss://dmz2.test:8443/tunnel", Own: "wss://gw2.test:8443/tunnel"}},
		"3 no way to it alone": {{Place: ours}},
		"4 two ports":          {{Place: "wss://dmz4.test:443/tunnel"}, {Place: "wss://dmz4.test:444/tunnel"}},
		"5 other places":       {{Place: "wss://edge.test:443/other"}, {Place: "ws://edge.test:443/tunnel"}, {Place: "no URI"}},
		"6 none":               nil,
	})
	want := []reverse.Member{
		{ID: "1 the same text", Host: "edge.test:443", Address: "gw1.test:443"},
		{ID: "2 a place of its own", Host: "dmz2.test:8443", Address: "dmz2.test:8443"},
		{ID: "3 no way to it alone", Host: "edge.test:443"},
		{ID: "4 two ports", Host: "dmz4.test:443", Address: "dmz4.test:443"},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %+v\nwant %+v", got, want)
	}
}

package members

import (
	"log/slog"
	"testing"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
)

func TestFailureWithoutLinkDownVerifiesRelays(t *testing.T) {
	self, peer := cluster.Member{ID: "tcp://10.0.0.1:1", Self: true}, cluster.Member{ID: "tcp://10.0.0.2:1"}
	for _, left := range []bool{false, true} {
		verified := false
		m := &Members{
			Options: Options{Log: slog.New(slog.DiscardHandler), Report: new(report.Reporter), Verify: func(id string) { verified = id == peer.ID }},
			State: &State{
				Table: balance.New(balance.Options{}), others: make(map[string]*other),
				banner: []cluster.Member{self}, // without the peer, so that nothing is printed
			},
		}
		m.removeMember(cluster.Event{Kind: cluster.Gone, Member: peer, Members: []cluster.Member{self}, Left: left})
		if verified == left {
			t.Errorf("left: %v, relays verified: %v", left, verified)
		}
	}
}

package members

import (
	"slices"
	"testing"

	"github.com/kzfast/kzfast/internal/gateway/members/rebalance"
)

func TestOnlyAnEmptiedMemberJoinsWithItsReadmission(t *testing.T) {
	healthy := rebalance.MemberLoad{ID: "healthy", Clients: 30}
	for clients, want := range map[int][]rebalance.MemberLoad{
		15: {healthy, {ID: "avoided", Clients: 15, IsFull: true}},
		1:  {healthy},
	} {
		got := allowForVerdicts([]rebalance.MemberLoad{healthy, {ID: "avoided", Clients: clients}}, func(id string) bool { return id == "avoided" })
		if !slices.Equal(got, want) {
			t.Errorf("with %d clients: got %+v, want %+v", clients, got, want)
		}
	}
}

package members

import (
	"slices"
	"testing"
)

func TestOnlyAnEmptiedMemberJoinsWithItsReadmission(t *testing.T) {
	healthy := MemberLoad{ID: "healthy", Clients: 30}
	for clients, want := range map[int][]MemberLoad{
		15: {healthy, {ID: "avoided", Clients: 15, IsFull: true}},
		1:  {healthy},
	} {
		got := allowForVerdicts([]MemberLoad{healthy, {ID: "avoided", Clients: clients}}, func(id string) bool { return id == "avoided" })
		if !slices.Equal(got, want) {
			t.Errorf("with %d clients: got %+v, want %+v", clients, got, want)
		}
	}
}

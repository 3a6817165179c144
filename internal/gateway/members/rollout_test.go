package members

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/balance"
)

func TestIsRollingOut(t *testing.T) {
	const linger = time.Hour
	pod := func(name string, state balance.State, age time.Duration) *other {
		return &other{name: name, state: state, since: time.Now().Add(-age), advert: new(balance.Advert)}
	}
	sibling, successor := pod("gw-old-a", balance.Up, 0), pod("gw-new-a", balance.Up, 0)
	for _, tt := range []struct {
		name, hash string
		a, b       *other
		want       bool
	}{
		{"an old pod is up", "old", sibling, successor, true},
		{"an old pod lingers", "old", pod("gw-old-b", balance.Draining, 0), successor, true},
		{"all old pods drain", "old", pod("gw-old-b", balance.Draining, 2*linger), successor, false},
		{"an old pod has failed", "old", &other{name: "gw-old-b", state: balance.Up}, successor, false},
		{"an eviction", "old", sibling, pod("gw-old-b", balance.Up, 0), false},
		{"no Deployment", "", sibling, successor, false},
	} {
		m := &Members{templateHash: tt.hash, State: &State{others: map[string]*other{"a": tt.a, "b": tt.b}}}
		if got := m.IsRollingOut(linger); got != tt.want {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}

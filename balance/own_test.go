package balance

import (
	"net/netip"
	"testing"
)

func TestPickLocalIgnoresOnlyThatTheMemberIsFull(t *testing.T) {
	self := memberID(0)
	for _, tt := range []struct {
		name  string
		state State
		query Query
		want  bool
	}{
		{"full", Full, Query{Balancer: echo}, true},
		{"about to advertise that it is full", Up, Query{Balancer: echo}, true},
		{"draining", Draining, Query{Balancer: echo}, false},
		{"another balancer", Full, Query{Balancer: echo + "/other"}, false},
		{"no target with TLS", Full, Query{Balancer: echo, Secure: true}, false},
		{"tried already", Full, Query{Balancer: echo, Avoid: []string{self}}, false},
		{"bound to another member", Full, Query{Balancer: echo, Affinity: ByCookieOrAddress, Client: netip.MustParseAddr("192.0.2.1")}, false},
	} {
		d := cluster(Options{SelfID: self}, 3)
		d.Bind(echo, vectorAffinity(t))
		advert := offer(self)
		advert.State = tt.state
		d.Set(self, advert)
		if target, ok := d.PickLocal(&tt.query); ok != tt.want || ok && !target.Local {
			t.Errorf("%s: got %+v, %v; want %v", tt.name, target, ok, tt.want)
		}
	}
}

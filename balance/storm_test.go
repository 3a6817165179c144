package balance

import (
	"testing"
	"time"
)

func TestStormFollowsTheLossOfAMember(t *testing.T) {
	one, two := memberID(1), memberID(2)
	for _, tt := range []struct {
		name   string
		events func(*Directory)
		storm  bool
	}{
		{"no loss", func(*Directory) {}, false},
		{"link down", func(d *Directory) { d.SetLink(one, false) }, true},
		{"dead", func(d *Directory) { d.Drop(one) }, true},
		{"link restored", func(d *Directory) { d.SetLink(one, false); d.SetLink(one, true) }, false},
		{"restarted", func(d *Directory) { d.Drop(one); d.Set(one, offer(one)) }, false},
		{"one of two is back", func(d *Directory) { d.Drop(one); d.Drop(two); d.Set(two, offer(two)) }, true},
		{"member without targets", func(d *Directory) { d.Set("idle", &Advert{State: Up}); d.Drop("idle") }, false},
		{"this member stops", func(d *Directory) { d.Drop(memberID(0)) }, false},
	} {
		d := cluster(Options{SelfID: memberID(0), now: func() time.Time { return vectorNow }}, 3)
		tt.events(d)
		if got := d.IsReconnectStorm(vectorNow.Add(stormTime - time.Second)); got != tt.storm {
			t.Errorf("%s: storm is %v, want %v", tt.name, got, tt.storm)
		}
		if d.IsReconnectStorm(vectorNow.Add(stormTime)) {
			t.Errorf("%s: the storm does not end", tt.name)
		}
	}
}

package balance

import "testing"

var secondDoor = Door{Host: memberID(1), Port: 8081}

func TestDoorFaultStopsOnlyRelays(t *testing.T) {
	d := cluster(Options{SelfID: memberID(0)}, 2)
	q := &Query{Balancer: echo, Policy: RoundRobin}
	d.SetDoorFaults(memberID(1), []DoorFault{{Door: secondDoor}})
	if n := near(t, d, q, 10); n[memberID(1)] != 0 {
		t.Errorf("relays: %v", n)
	}
	if n := spread(t, d, q, 10); n[memberID(1)] != 5 {
		t.Errorf("redirects: %v", n)
	}
	d.Drop(memberID(0))
	if n := near(t, d, q, 10); n[memberID(1)] != 10 {
		t.Errorf("relays when no other member is left: %v", n)
	}
}

func TestDoorFaultIsOneHintForOtherMembers(t *testing.T) {
	reporter, hearer := cluster(Options{SelfID: memberID(0)}, 3), cluster(Options{SelfID: memberID(2)}, 3)
	reporter.SetDoorFaults(memberID(1), []DoorFault{{Door: secondDoor}})
	for range 3 {
		hearer.ApplyHealthReport(memberID(0), reporter.AppendHealthReport(nil, nil, 100))
	}
	if c := hearer.Contacts(); c[0].Hints != 0 || c[1].Hints != 1 {
		t.Errorf("contacts: %+v", c)
	}
	if n := near(t, hearer, &Query{Balancer: echo, Policy: RoundRobin}, 9); n[memberID(1)] != 3 {
		t.Errorf("a hint alone has changed the relays: %v", n)
	}
}

func TestSharedTargetIsServedHere(t *testing.T) {
	for _, self := range []string{"a", "b"} {
		d := New(Options{SelfID: self})
		d.Set("a", offer("shared"))
		d.Set("b", offer("shared"))
		if n := near(t, d, &Query{Balancer: echo, Policy: RoundRobin}, 10); n[self] != 10 {
			t.Errorf("at %s: %v", self, n)
		}
		if _, ok := d.PickLocal(&Query{Balancer: echo}); !ok {
			t.Errorf("%s has no target of its own", self)
		}
		if s := d.SharedTargets(); len(s) != 1 || len(s[0].Members) != 2 || s[0].IsLikelyClone {
			t.Errorf("shared by all: %+v", s)
		}
		d.Set("c", offer("c"))
		if s := d.SharedTargets(); len(s) != 1 || !s[0].IsLikelyClone {
			t.Errorf("shared by some: %+v", s)
		}
	}
}

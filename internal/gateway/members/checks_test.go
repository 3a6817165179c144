package members

import "testing"

func TestDoctorSaysThatMulticastIsUnused(t *testing.T) {
	if list := (Discovery{&Members{State: new(State)}}).CheckMulticast(t.Context()); len(list) != 1 || list[0].Severity != "" || list[0].Text != "multicast is not in use" {
		t.Errorf("%+v", list)
	}
}

package members

import "testing"

func TestDoctorSaysThatMulticastIsUnused(t *testing.T) {
	if list := new(Members).CheckMulticast(t.Context()); len(list) != 1 || list[0].Severity != "" || list[0].Text != "multicast is not in use" {
		t.Errorf("%+v", list)
	}
}

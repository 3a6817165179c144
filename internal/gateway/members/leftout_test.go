package members

import (
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/cluster"
)

func TestLeftOut(t *testing.T) {
	m := &Members{State: &State{ID: "tcp://203.0.113.1:5942"}}
	if list := m.LeftOut(time.Now()); len(list) > 0 {
		t.Errorf("at first: %+v", list)
	}
	for _, id := range []string{"tcp://203.0.113.9", "tcp://203.0.113.9:5942", "tcp://[2001:db8::1]"} {
		m.leftOut.record(cluster.Event{Member: cluster.Member{ID: id}})
	}
	list := m.LeftOut(time.Now())
	if len(list) != 1 || !strings.Contains(list[0].Text, "cluster members: tcp://203.0.113.9:5942, tcp://[2001:db8::1]; ") || !strings.Contains(list[0].Remedy, "kzfast keys --make FILE") {
		t.Errorf("raised: %+v", list)
	}
	if list := m.LeftOut(time.Now().Add(outsiderTTL + time.Second)); len(list) > 0 {
		t.Errorf("not heard any more: %+v", list)
	}
}

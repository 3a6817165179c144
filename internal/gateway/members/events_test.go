package members

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/record"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
)

func TestJournalOfMembers(t *testing.T) {
	const id = "tcp://10.0.0.9:1"
	journal := new(record.Journal)
	m := &Members{Options: Options{Report: &report.Reporter{Journal: journal, Member: id}}, State: &State{others: make(map[string]*other)}}
	one := cluster.Member{ID: "tcp://10.0.0.1:1", Instance: 1}
	for _, e := range []struct {
		cluster.Event
		kind, text string
	}{
		{cluster.Event{Kind: cluster.Gone, Restarted: true}, "cluster.member_down", "was restarted"},
		{cluster.Event{Kind: cluster.Gone}, "cluster.member_down", "has failed"},
		{cluster.Event{Kind: cluster.LinkUp}, "", ""},
		{cluster.Event{Kind: cluster.LinkDown}, "cluster.link_down", "no connection"},
		{cluster.Event{Kind: cluster.LinkUp}, "cluster.link_up", "is restored"},
		{cluster.Event{Kind: cluster.Conflict}, "cluster.conflict", "two processes"},
		{cluster.Event{Kind: cluster.NotJoined, Reason: "wrong key"}, "cluster.join_failed", "wrong key"},
	} {
		before := len(journal.Events(0))
		e.Member = one
		m.chronicle(e.Event)
		switch list := journal.Events(0); {
		case e.kind == "" && len(list) != before:
			t.Errorf("%+v is in the journal", e.Event)
		case e.kind != "" && (len(list) != before+1 || list[before].Kind != e.kind || !strings.Contains(list[before].Text, e.text) || list[before].Member != id):
			t.Errorf("%+v: %+v", e.Event, list[before:])
		}
	}
	before := len(journal.Events(0))
	for range 300 {
		m.chronicle(cluster.Event{Kind: cluster.Online, Member: one})
	}
	n, list := 0, journal.Events(0)[before:]
	for _, e := range list {
		n += max(e.Count, 1)
	}
	if n != 300 || len(list) > 20 {
		t.Errorf("a storm of 300 is told in %d events that count %d", len(list), n)
	}
}

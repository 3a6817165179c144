package record

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func TestJournalCountsStorms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j Journal
		for range 10 {
			for range 100 {
				j.Refused(api.Refusal{Reason: "full"})
				j.Refused(api.Refusal{Reason: "origin"})
				j.Add(api.Event{Kind: "login"})
				time.Sleep(time.Millisecond)
			}
		}
		refused, events := 0, 0
		for _, r := range j.Refusals() {
			refused += r.Count
		}
		for _, e := range j.Events(0) {
			events += e.Count
		}
		if len(j.Refusals()) > 4 || refused != 2000 || events != 1000 {
			t.Errorf("%d refusals in %d entries, %d events", refused, len(j.Refusals()), events)
		}
		j.Add(api.Event{Kind: "login"}) // what was read does not change
		if last := j.Events(0); last[len(last)-1].Count != 0 || len(j.Events(last[len(last)-1].Seq)) != 0 {
			t.Errorf("%+v", last)
		}
	})
}

func TestJournalForgetsTheOldest(t *testing.T) {
	var j Journal
	for i := range kept + 5 {
		j.Add(api.Event{Count: i + 1, Text: time.Duration(i).String()})
	}
	all := j.Events(0)
	if len(all) != kept || all[0].Seq != 6 || all[kept-1].Seq != kept+5 {
		t.Errorf("%d, from %d to %d", len(all), all[0].Seq, all[len(all)-1].Seq)
	}
	if after := j.Events(kept + 3); len(after) != 2 {
		t.Errorf("%d behind a number", len(after))
	}
	if after := j.Events(kept + 50); len(after) != kept {
		t.Errorf("%d for who knows an earlier process", len(after))
	}
}

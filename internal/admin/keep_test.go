package admin

import (
	"bytes"
	"encoding/gob"
	"encoding/json"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/record"
)

// next is the server of f after a reload.
func (f *fake) next(t *testing.T, keys [][]byte) *Server {
	t.Helper()
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(f.server.Keep()); err != nil {
		t.Fatal(err)
	}
	k := new(Kept)
	if err := gob.NewDecoder(&b).Decode(k); err != nil {
		t.Fatal(err)
	}
	journal, events := new(record.Journal), f.journal.Keep()
	journal.Continue(&events)
	return New(Options{Members: f, Services: f, Balancer: f, Sessions: f, Settings: f, Steering: f, Doctor: f, Troubles: f, Journal: journal, Keys: keys, Before: k})
}

// Operators find everything after a reload as it was.
func TestOperatorsNoticeNothing(t *testing.T) {
	g := newRig(t, 2)
	f := g.members[0]
	for _, text := range []string{"one", "two"} {
		f.journal.Add(api.Event{Kind: "test", Text: text, At: time.Now().Add(-time.Minute)})
	}
	f.journal.Refused(api.Refusal{Reason: "full"})
	g.members[1].journal.Add(api.Event{Kind: "test", Text: "of another", At: time.Now()})
	for range 2 { // the first answer may be one to the server itself, from before the event
		f.server.askSome(math.MaxInt, 0)
		f.server.asks.Wait()
	}
	g.stop() // or the old server would clear the alarms and extend its history during the comparison
	f.server.alarms.Judge(time.Now().Add(-time.Hour), []api.Member{f.Self(), {ID: "tcp://10.0.0.9:5942", State: api.Failed}})
	f.server.news.Unsubscribe(f.server.news.Subscribe("", nil)) // this has it read the journal

	s := f.next(t, f.server.o.Keys)
	if was, is := f.journal.Events(0), s.o.Journal.Events(0); len(was) < 3 || !reflect.DeepEqual(texts(was), texts(is)) || is[0].Seq != was[0].Seq {
		t.Errorf("events %+v, were %+v", is, was)
	}
	s.o.Journal.Add(api.Event{Kind: "test", Text: "three"})
	if now := s.o.Journal.Events(last(f.journal.Events(0))); len(now) != 1 || now[0].Text != "three" {
		t.Errorf("behind the old ones are %+v", now)
	}
	if len(s.o.Journal.Refusals()) != 1 {
		t.Error("no refusal")
	}
	if a := s.alarms.Raised(); !reflect.DeepEqual(asJSON(t, a), asJSON(t, f.server.alarms.Raised())) {
		t.Errorf("alarms %+v", a)
	}
	for _, figure := range record.FigureNames() {
		for _, reach := range record.Reaches() {
			_, _, was := f.server.history.Series(figure, reach)
			_, _, is := s.history.Series(figure, reach)
			if len(was) == 0 || asJSON(t, was) != asJSON(t, is) {
				t.Errorf("%s over %v: %s, was %s", figure, reach, asJSON(t, is), asJSON(t, was))
			}
		}
	}
	// A page that comes back gets what it has missed, and nothing twice.
	l := s.news.Subscribe(f.server.news.Keep().Life+"-2", nil) // the event of the other member came first
	if text := string(<-l.Messages); !strings.Contains(text, `"three"`) || strings.Contains(text, `"one"`) || strings.Count(text, `"two"`) != 1 {
		t.Errorf("told %s", text)
	}
	if n := s.neighbours[g.members[1].self.ID]; n == nil || n.events != 1 {
		t.Errorf("known of the other member: %+v", n)
	}
}

func last(list []api.Event) uint64 { return list[len(list)-1].Seq }

func texts(list []api.Event) (texts []string) {
	for _, e := range list {
		texts = append(texts, e.Text)
	}
	return texts
}

func asJSON(t *testing.T, v any) string {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

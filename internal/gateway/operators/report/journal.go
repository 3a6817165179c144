package report

import (
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"

	"github.com/kzfast/kzfast/internal/util/panics"
)

// inOneSecond is how many events of a kind the journal gets one by one in a second. The
// others have one text, and the journal counts them.
const inOneSecond = 5

// Tell puts an event into the journal; in a storm it says more instead, which names none.
func (r *Reporter) Tell(e api.Event, more string) {
	e.Member = r.Member
	if _, ok := r.storms.Allow(e.Kind, inOneSecond, time.Second, time.Now()); !ok {
		e.Text = more
	}
	r.Journal.Add(e)
}

// Panicked puts a fault of ours into the journal.
func (r *Reporter) Panicked(err *panics.Error) {
	r.Journal.Add(api.Event{Member: r.Member, Kind: "internal.error", Severity: api.Warning, Text: err.Error(), Remedy: panics.Remedy})
}

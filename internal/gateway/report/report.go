// Package report tells operators what happens: in lines of the log that they know and grep for, in
// entries of the journal, and in the access log.
package report

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/kzfast/kzfast/internal/admin/record"
	"github.com/kzfast/kzfast/internal/throttle"
)

// A Reporter writes the log and the journal of one member. Safe for any goroutine.
type Reporter struct {
	Log     *slog.Logger
	Journal *record.Journal
	Member  string // the id of this one
	storms  throttle.Throttle
}

// Say writes a line that operators of KAAZING Gateway know. It goes to the logger as it stands, values inside,
// because that is what people look for (management.md §1).
func (r *Reporter) Say(format string, args ...any) { r.Log.Info(fmt.Sprintf(format, args...)) }

// Mark is say for lines that programs wait for: their event, one of docs/monitoring.md, stays
// when the text changes.
func (r *Reporter) Mark(event, format string, args ...any) {
	r.Log.Info(fmt.Sprintf(format, args...), "event", event)
}

// Detail is say for support staff.
func (r *Reporter) Detail(format string, args ...any) {
	if r.Log.Enabled(context.Background(), slog.LevelDebug) {
		r.Log.Debug(fmt.Sprintf(format, args...))
	}
}

// Package report tells operators what happens: in lines of the log that they know and grep for, in
// entries of the journal, and in the access log.
package report

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/record"
	"github.com/kzfast/kzfast/internal/util/throttle"
)

// A Reporter writes the log and the journal of one member. Safe for any goroutine.
type Reporter struct {
	Log     *slog.Logger
	Journal *record.Journal
	Member  string // the id of this one
	// Plain is set for a configuration outside KAAZING's namespaces. Its log has one line for each event, in place of
	// KAAZING Gateway's banners and listings.
	Plain  atomic.Bool
	storms throttle.Throttle

	failedReload atomic.Pointer[api.Alarm]
}

// Say writes a line that operators of KAAZING Gateway know. It goes to the logger as it stands, values inside,
// because that is what people look for (management.md §1). A plain log omits it.
func (r *Reporter) Say(format string, args ...any) {
	if !r.Plain.Load() {
		r.Log.Info(fmt.Sprintf(format, args...))
	}
}

// Mark is say for lines that programs wait for: their event, one of docs/reference/log-events.md, stays
// when the text changes.
func (r *Reporter) Mark(event, format string, args ...any) {
	r.Log.Info(fmt.Sprintf(format, args...), "event", event)
}

// Bound logs that a balanced service of a member is "bound" or "unbound". KAAZING Gateway says so once for each balance URI.
func (r *Reporter) Bound(member string, s *conf.Service, state string) {
	if r.Plain.Load() && len(s.Balances) > 0 {
		r.Log.Info("service "+state, "event", "service."+state, "service", s.Name)
		return
	}
	for range s.Balances {
		r.Mark("service."+state, "Cluster member %s: service %s %s", member, s.Type, state)
	}
}

// Detail is say for support staff.
func (r *Reporter) Detail(format string, args ...any) {
	if !r.Plain.Load() && r.Log.Enabled(context.Background(), slog.LevelDebug) {
		r.Log.Debug(fmt.Sprintf(format, args...))
	}
}

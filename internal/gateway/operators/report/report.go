// Package report writes what operators read: the log lines that they know and grep for, the entries of the event
// journal, and the access log.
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
	Member  string // this member's ID
	// Plain is set for a configuration outside KAAZING's namespaces. Its log has one line for each event, in place of
	// KAAZING Gateway's banners and listings.
	Plain  atomic.Bool
	storms throttle.Throttle

	failedReload atomic.Pointer[api.Alarm]
}

// Infof logs one of the lines that operators of KAAZING Gateway know. The values are formatted into the message,
// because that is what people search for (management.md §1). A Plain log omits the line.
func (r *Reporter) Infof(format string, args ...any) {
	if !r.Plain.Load() {
		r.Log.Info(fmt.Sprintf(format, args...))
	}
}

// Eventf logs a line that programs wait for, even in a Plain log. Its event, one of docs/reference/log-events.md, stays
// the same when the text changes.
func (r *Reporter) Eventf(event, format string, args ...any) {
	r.Log.Info(fmt.Sprintf(format, args...), "event", event)
}

// Bound logs that a balanced service of a member is "bound" or "unbound". Like KAAZING Gateway, it writes one line for
// each balance URI.
func (r *Reporter) Bound(member string, s *conf.Service, state string) {
	if r.Plain.Load() && len(s.Balances) > 0 {
		r.Log.Info("service "+state, "event", "service."+state, "service", s.Name)
		return
	}
	for range s.Balances {
		r.Eventf("service."+state, "Cluster member %s: service %s %s", member, s.Type, state)
	}
}

// Debugf is like [Reporter.Infof], but logs at debug level.
func (r *Reporter) Debugf(format string, args ...any) {
	if !r.Plain.Load() && r.Log.Enabled(context.Background(), slog.LevelDebug) {
		r.Log.Debug(fmt.Sprintf(format, args...))
	}
}

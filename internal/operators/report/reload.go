package report

import (
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

const reloadRemedy = "fix the error and reload again; a restart may fail too"

// Reloaded journals a reload that has succeeded, which clears the alarm of [Reporter.NotReloaded].
func (r *Reporter) Reloaded(text string) {
	r.failedReload.Store(nil)
	r.Tell(api.Event{Kind: "config.reloaded", Severity: api.Info, Text: text}, "reloaded")
}

// NotReloaded journals a reload that was refused, and raises an alarm.
func (r *Reporter) NotReloaded(why string) {
	text := "not reloaded, the old configuration stays active: " + why
	r.failedReload.Store(&api.Alarm{Name: "reload_failed", Severity: api.Warning, Text: text, Remedy: reloadRemedy, Since: time.Now()})
	r.Tell(api.Event{Kind: "config.rejected", Severity: api.Warning, Text: text, Remedy: reloadRemedy}, "not reloaded")
}

// Troubles has the latest reload, if that has failed.
func (r *Reporter) Troubles(time.Time) []api.Trouble {
	if a := r.failedReload.Load(); a != nil {
		return []api.Trouble{{Alarm: *a}}
	}
	return nil
}

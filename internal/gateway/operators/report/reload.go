package report

import (
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

const reloadRemedy = "fix the error and reload again; a restart may fail too"

// Reloaded records a successful reload in the journal, and clears the alarm of [Reporter.NotReloaded].
func (r *Reporter) Reloaded(text string) {
	r.failedReload.Store(nil)
	r.Tell(api.Event{Kind: "config.reloaded", Severity: api.Info, Text: text}, "reloaded")
}

// ConfigWarnings records in the journal what 'kzfast check' says about a configuration that has just been reloaded.
func (r *Reporter) ConfigWarnings(lines []string) {
	for _, line := range lines {
		severity := api.Warning
		if strings.HasPrefix(line, "note: ") {
			severity = api.Info
		}
		r.Tell(api.Event{Kind: "config.warning", Severity: severity, Text: line}, "the configuration has more warnings or notes; run 'kzfast check'")
	}
}

// NotReloaded records a failed reload in the journal, and raises an alarm.
func (r *Reporter) NotReloaded(why string) {
	text := "not reloaded, the old configuration stays active: " + why
	r.failedReload.Store(&api.Alarm{Name: "reload_failed", Severity: api.Warning, Text: text, Remedy: reloadRemedy, Since: time.Now()})
	r.Tell(api.Event{Kind: "config.rejected", Severity: api.Warning, Text: text, Remedy: reloadRemedy}, "not reloaded")
}

// Troubles returns an alarm if the latest reload has failed.
func (r *Reporter) Troubles(time.Time) []api.Trouble {
	if a := r.failedReload.Load(); a != nil {
		return []api.Trouble{{Alarm: *a}}
	}
	return nil
}

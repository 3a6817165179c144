package login

import (
	"fmt"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"

	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// Troubles has an alarm for each realm whose login server cannot be asked. Only logins can tell: nobody
// else has a password to try.
func (l *Logins) Troubles(now time.Time) (list []api.Trouble) {
	for c, r := range l.realms {
		if r.down == nil {
			continue
		}
		condition, since := r.look(now)
		if condition == "" {
			continue
		}
		reason := r.down.Summary().Error
		t := api.Trouble{Lasts: report.MishapTime, Alarm: api.Alarm{
			Name: "login_server_down", Severity: api.Critical, About: c.Name, Since: since,
			Text:   fmt.Sprintf("the authentication server of realm %s is unreachable, so new logins fail: %s", c.Name, reason),
			Remedy: report.RemedyAt(reason, "the realm", c.Pos),
		}}
		if condition != outage.Down {
			t.Name, t.Severity = "login_server_unsteady", api.Warning
			t.Text = fmt.Sprintf("the authentication server of realm %s fails repeatedly: %s", c.Name, reason)
		}
		list = append(list, t)
	}
	return list
}

// look gives the condition of the realm's server, and since when it is so.
func (r *realm) look(now time.Time) (outage.Condition, time.Time) {
	r.course.Lock()
	defer r.course.Unlock()
	var n outage.Totals
	n.Worked, n.Failed, n.Lost = r.down.OutcomeCounts()
	r.course.Update(now, n)
	return r.course.Evaluate(now, false)
}

package trust

import (
	"context"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
)

// stores returns the stores that are open.
func (st *Stores) stores() (list []*certs.Store) {
	if st.Keys != nil {
		list = append(list, st.Keys)
	}
	for _, s := range st.allCAs() {
		list = append(list, s.Store)
	}
	return list
}

// Troubles returns an alarm for each missing certificate, and each file that changed and can no longer be used.
func (st *Stores) Troubles(time.Time) []api.Trouble {
	var reasons []string
	for _, s := range st.stores() {
		reasons = append(reasons, s.Refused()...)
	}
	for _, f := range st.keyFiles {
		if reason := f.current.Load().refusal; reason != "" {
			reasons = append(reasons, reason)
		}
	}
	list := st.missing()
	for _, reason := range reasons {
		list = append(list, api.Trouble{Alarm: api.Alarm{
			Name: "certificate_refused", Severity: api.Warning, About: reason, Text: "a changed file was rejected, and its previous contents stay in use: " + reason,
			Remedy: "fix the file; it is reloaded automatically, but a restart would fail until then",
		}})
	}
	return list
}

// Check reports missing certificates, and the unusable parts of certificate files.
func (st *Stores) Check(context.Context) []api.Finding {
	list := st.checkObtained()
	for _, s := range st.stores() {
		for _, reason := range s.Unused() {
			list = append(list, report.Finding(api.Warning, "replace that part, or remove it", "not used: %s", reason))
		}
	}
	return list
}

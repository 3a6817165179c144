package members

import (
	"context"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/operators/report"
)

// CheckUDP finds members that are reached by TCP only.
func (m *Members) CheckUDP(context.Context) (list []api.Finding) {
	if m.Joined == nil {
		return nil
	}
	for _, o := range m.Joined.Others() {
		if o.NoUDP {
			list = append(list, report.Finding(api.Critical, "open the cluster port for UDP too, in both directions", "%s is reachable over TCP but not UDP, so it may be declared dead", o.ID))
		}
	}
	return list
}

// CheckMemberNames finds members that clients cannot tell apart.
func (m *Members) CheckMemberNames(context.Context) (list []api.Finding) {
	name, _ := m.Own.Told()
	byName := map[string]string{name: m.ID}
	for _, o := range m.Others() {
		if o.State == api.Left || o.State == api.Failed {
			continue
		}
		if other, taken := byName[o.Name]; taken {
			list = append(list, report.Finding(api.Critical, "give each member a unique <kz:name>", "%s and %s have the name %s: returning clients are sent to either", other, o.ID, o.Name))
		}
		byName[o.Name] = o.ID
	}
	if m.Joined != nil && m.Joined.Stats().Events["conflict"] > 0 {
		list = append(list, report.Finding(api.Critical, "give each member a unique cluster <accept>", "two gateways claim the same cluster address"))
	}
	return list
}

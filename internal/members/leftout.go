package members

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// LeftOut returns a single alarm for all members that the allow list excludes.
func (m *Members) LeftOut(now time.Time) []api.Trouble {
	var ids []string
	for _, o := range m.leftOut.active(now) {
		ids = append(ids, o.ID)
	}
	ids = slices.DeleteFunc(ids, func(id string) bool { // drop a bare host that is also listed with a port
		return slices.ContainsFunc(ids, func(other string) bool { return strings.HasPrefix(other, id+":") })
	})
	if len(ids) == 0 {
		return nil
	}
	return []api.Trouble{{Alarm: api.Alarm{
		Name: "member_left_out", Severity: api.Warning,
		Text: fmt.Sprintf("refused as cluster members: %s; there is no cluster key, and no <connect> of %s lists them", strings.Join(ids, ", "), m.ID),
		Remedy: "if they are yours, run 'kzfast keys --make FILE' and set FILE as <kz:key-file> on every member, " +
			"or list all other members in each member's <connect>tcp://host:port</connect>",
	}}}
}

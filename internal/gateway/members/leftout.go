package members

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// Without a key, a member admits only its own host and the peers that it lists. This file tells operators whom that
// leaves out.

// CheckSplit returns an error if the configuration would leave out a member that was online before a binary upgrade.
// Call it before [Members.Join], while the upgrade can still be rolled back.
func (m *Members) CheckSplit() error {
	ids := m.joining.Excluded()
	if ids == nil {
		return nil
	}
	return fmt.Errorf("%s: the cluster would split: it has no key, and no <connect> lists the present members %s; %s; "+
		"to leave them out, stop them first, or restart this member", m.Config.Cluster.Pos, strings.Join(ids, ", "), cluster.AdmissionRemedy)
}

// LeftOut returns one alarm for the members that this one excludes, and one for those that exclude it.
func (m *Members) LeftOut(now time.Time) (list []api.Trouble) {
	raise := func(name, format string, ids []string) {
		if len(ids) > 0 {
			list = append(list, api.Trouble{Alarm: api.Alarm{
				Name: name, Severity: api.Warning, Text: fmt.Sprintf(format, strings.Join(ids, ", "), m.ID), Remedy: "if they are yours, " + cluster.AdmissionRemedy,
			}})
		}
	}
	raise("member_left_out", "refused as cluster members: %s; there is no cluster key, and no <connect> of %s lists them", refusedIDs(m.leftOut.active(now)))
	if m.Joined != nil {
		raise("member_not_admitted", "refused by the cluster members %s; they have no cluster key, and no <connect> there lists %s", m.Joined.ExcludedBy())
	}
	return list
}

// refusedIDs names refused members. A host whose port is unknown is omitted if it also
// appears with a port.
func refusedIDs(refused []outsider) []string {
	var all []string
	for _, o := range refused {
		all = append(all, o.ID)
	}
	return slices.DeleteFunc(slices.Clone(all), func(id string) bool {
		return slices.ContainsFunc(all, func(other string) bool { return strings.HasPrefix(other, id+":") })
	})
}

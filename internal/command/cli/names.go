package cli

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// names are what operators call members, by their ids.
type names map[string]string

// namesOf leaves out names that several members have.
func namesOf(members []api.Member) names {
	n, bearers := make(names), make(map[string]int)
	for _, m := range members {
		bearers[m.Name]++
	}
	for _, m := range members {
		if bearers[m.Name] == 1 {
			n[m.ID] = short(m.Name)
		}
	}
	return n
}

// of is the name of a member, or its id when it has none of its own.
func (n names) of(id string) string { return cmp.Or(n[id], short(id)) }

// short is a member's id without what all of them have.
func short(member string) string { return strings.TrimPrefix(member, "tcp://") }

// called is the name of a member.
func (t *talk) called(id string) string {
	if t.names == nil {
		c, _ := get[api.Cluster](t.gateway, "cluster", nil)
		t.names = namesOf(c.Members)
	}
	return t.names.of(id)
}

// nameMembers puts names where a table has ids of members.
func (t *table) nameMembers(called func(id string) string) {
	if i := slices.Index(t.titles, "MEMBER"); i >= 0 {
		for _, row := range t.rows {
			row[i] = called(row[i])
		}
	}
}

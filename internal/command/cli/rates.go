package cli

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// A look is what top shows: two answers about the cluster, and the sessions on top.
type look struct {
	before, now api.Cluster
	sessions    api.SessionPage
}

// rates has what a member, or all of them, did in a second.
type rates struct {
	opened, in, out, messages, redirects, refused float64
	known                                         bool
}

func (r *rates) add(o rates) {
	r.opened, r.in, r.out, r.messages = r.opened+o.opened, r.in+o.in, r.out+o.out, r.messages+o.messages
	r.redirects, r.refused, r.known = r.redirects+o.redirects, r.refused+o.refused, r.known || o.known
}

// rates compares a member with itself in the answer before. It is not known of one that
// was restarted, or not there.
func (l *look) rates(m *api.Member) (r rates) {
	i := slices.IndexFunc(l.before.Members, func(b api.Member) bool { return b.ID == m.ID && b.Instance == m.Instance })
	seconds := l.now.At.Sub(l.before.At).Seconds()
	if i < 0 || seconds <= 0 || m.Figures == nil || l.before.Members[i].Figures == nil {
		return r
	}
	a, b := l.before.Members[i].Figures, m.Figures
	per := func(before, now uint64) float64 { return float64(max(now, before)-before) / seconds }
	return rates{
		opened: per(a.OpenedTotal, b.OpenedTotal), in: per(a.BytesInTotal, b.BytesInTotal), out: per(a.BytesOutTotal, b.BytesOutTotal),
		messages:  per(a.MessagesIn+a.MessagesOut, b.MessagesIn+b.MessagesOut),
		redirects: per(a.RedirectsTotal, b.RedirectsTotal), refused: per(a.RefusedTotal, b.RefusedTotal), known: true,
	}
}

// members is the upper table of top, with the busiest first.
func (l *look) members() *table {
	out := &table{titles: []string{"MEMBER", "STATE", ">SESSIONS", ">NEW/S", ">IN/S", ">OUT/S", ">MSGS/S", ">CPU", ">MEM"}}
	list := slices.Clone(l.now.Members)
	slices.SortStableFunc(list, func(a, b api.Member) int { return cmp.Compare(b.Sessions, a.Sessions) })
	for i := range list {
		m := &list[i]
		row := []string{m.ID, m.Condition(), fmt.Sprint(m.Sessions), "-", "-", "-", "-", "-", "-"}
		if r := l.rates(m); r.known {
			copy(row[3:], []string{size(r.opened), size(r.in), size(r.out), size(r.messages)})
		}
		if f := m.Figures; f != nil {
			row[7], row[8] = fmt.Sprintf("%.0f%%", 100*f.CPU), size(f.Memory)
		}
		out.add(row...)
	}
	return out
}

// total is the line above the tables.
func (l *look) total() string {
	sessions, all := 0, rates{}
	for i := range l.now.Members {
		sessions += l.now.Members[i].Sessions
		all.add(l.rates(&l.now.Members[i]))
	}
	text := count(sessions, "session")
	if all.known {
		text += fmt.Sprintf("   per second: %s new, %s redirected, %s refused, %sB in, %sB out, %s messages",
			size(all.opened), size(all.redirects), size(all.refused), size(all.in), size(all.out), size(all.messages))
	}
	return text
}

package balance

// A sharedName is two members with one name, the smaller id first.
type sharedName struct{ one, other, name string }

// maxSharedNames bounds how many pairs are remembered as logged.
const maxSharedNames = 4096

// rename gives every member the name affinity knows it by: the configured one
// or, when another member has that name or id too, its own id. Every member of
// the cluster comes to the same names, from the same adverts. Members whose
// name changes get new targets. Held lock: mu.
func (d *Directory) rename() {
	first := make(map[string]string, len(d.order)) // a member by configured name
	shared := make(map[string]bool)
	for _, id := range d.order {
		name := d.members[id].configured()
		if other, taken := first[name]; taken {
			shared[name] = true
			d.reportShared(other, id, name)
			continue
		}
		first[name] = id
		if name != id && d.members[name] != nil {
			shared[name] = true
			d.reportShared(id, name, name)
		}
	}
	for _, id := range d.order {
		m := d.members[id]
		name := m.configured()
		if shared[name] {
			name = id
		}
		if name == m.name {
			continue
		}
		m.name = name
		if m.advert != nil {
			d.offer(m)
		}
	}
}

func (m *member) configured() string {
	if m.advert == nil || m.advert.Name == "" {
		return m.id
	}
	return m.advert.Name
}

// reportShared logs once that two members have one name.
func (d *Directory) reportShared(one, other, name string) {
	r := sharedName{min(one, other), max(one, other), name}
	if d.sharedNames[r] || len(d.sharedNames) >= maxSharedNames {
		return
	}
	d.sharedNames[r] = true
	d.o.Logger.Error("member name taken twice", "component", "balance", "name", name, "member", r.one, "other", r.other,
		"hint", "give each member a unique kz:name; until then, their affinity cookies do not survive a change of address")
}

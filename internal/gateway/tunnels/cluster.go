package tunnels

import (
	"maps"
	"slices"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/reverse"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// watchInterval is how often the adverts of other members are polled for their rendezvous.
const watchInterval = 250 * time.Millisecond

// watch is the goroutine of an outer gateway. It republishes the member's advert when a name gains or loses its
// tunnels, and keeps inner gateways informed of the other members.
func (t *Tunnels) watch() {
	tick := tasks.AfterAligned(watchInterval)
	var advertised []bool
	for {
		changed := false // also set for a change that was reverted, since the interim state may have been published
		select {
		case <-t.Tasks.Ctx.Done():
			return
		case <-t.changed:
			changed = true
		case <-tick:
			tick = tasks.AfterAligned(watchInterval)
			others := t.Members.Table.Meetings()
			delete(others, t.Members.ID)
			for _, o := range t.outers {
				o.SetMembers(membersAt(t.Members.Direct(o.conf.Place), others))
			}
		}
		if now := t.advertisable(); !slices.Equal(now, advertised) || changed {
			advertised = now
			t.Members.Own.Republish()
		}
	}
}

// advertisable reports, for each reverse tunnel name, whether its services should be advertised to the balancers.
func (t *Tunnels) advertisable() (list []bool) {
	for _, o := range t.outers {
		for _, n := range o.names {
			list = append(list, n.ShouldAdvertise())
		}
	}
	return list
}

// Offer returns the rendezvous URIs for this member's advert.
func (t *Tunnels) Offer() (list []balance.Meeting) {
	for _, o := range t.outers[:min(len(t.outers), balance.MaxTargets)] {
		uri := t.Members.Direct(o.conf.Place)
		m := balance.Meeting{Place: uri.String()}
		if uri.Host = t.ownHost(o.conf); uri.Host != "" {
			m.Own = uri.String()
		}
		list = append(list, m)
	}
	return list
}

// ownHost returns a host that reaches only this member, even if all members share one rendezvous URI: the host to which
// balancers redirect its clients, or else its listen address, or else "".
func (t *Tunnels) ownHost(m *conf.Meeting) string {
	for _, r := range m.Names {
		for _, s := range r.Services {
			for _, a := range s.Accepts {
				if len(s.Balances) > 0 && !a.URI.Raw() && !slices.Contains(s.Balances, a.URI) {
					return t.Members.Direct(a.URI).Host
				}
			}
		}
	}
	if b := m.Service.Accepts[0].Bind; !b.Any() {
		return b.Host
	}
	return ""
}

// membersAt returns the members that have a rendezvous with the same scheme and path as ours. If a member has several,
// the one with the same port is preferred.
func membersAt(ours conf.URI, others map[string][]balance.Meeting) (list []reverse.Member) {
	for _, id := range slices.Sorted(maps.Keys(others)) {
		var found reverse.Member
		for _, m := range others[id] {
			theirs, err := conf.ParseURI(m.Place)
			if err != nil || theirs.Scheme != ours.Scheme || theirs.Path != ours.Path || found.ID != "" && theirs.Port != ours.Port {
				continue
			}
			found = reverse.Member{ID: id, Host: theirs.Authority()}
			if theirs.Authority() != ours.Authority() {
				found.Address = found.Host
			} else if own, err := conf.ParseURI(m.Own); err == nil {
				found.Address = own.Authority()
			}
		}
		if found.ID != "" {
			list = append(list, found)
		}
	}
	return list
}

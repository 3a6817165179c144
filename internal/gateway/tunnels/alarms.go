package tunnels

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/reverse"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

const (
	// restartGrace is how long a tunnel may be missing without an alarm. It covers a restart and the dial backoff.
	restartGrace = 10 * time.Second
	// discoveryGrace is how long the tunnel to one particular member of the outer cluster may be missing without an
	// alarm. It exceeds restartGrace, because it may take many attempts until a load balancer picks that member.
	discoveryGrace = 30 * time.Second
	maxListed      = 5 // the most names or members that one alarm lists
)

// A diagnosis is the state of the reverse tunnel for one service name. Unless the tunnel is up, it has a reason and may
// have a remedy.
type diagnosis struct {
	state          api.TunnelState
	reason, remedy string
}

// diagnose returns the state of the reverse tunnel for the service name with index i.
func (p *rendezvous) diagnose(i int) diagnosis {
	if p.isOuter() {
		return p.diagnoseOuter(i)
	}
	return p.diagnoseInner(i)
}

func (p *rendezvous) diagnoseOuter(i int) diagnosis {
	n, d := &p.status.Names[i], diagnosis{state: api.TunnelMissing}
	d.remedy = "start an inner gateway that accepts it; if one is running, run 'kzfast tunnels' there to see the error"
	switch {
	case n.Missing == "":
		return diagnosis{state: api.TunnelUp}
	case slices.ContainsFunc(n.Peers, func(q reverse.PeerStatus) bool { return q.Multiplexed && q.State == reverse.Draining }):
		d.reason = "the connected inner gateways accept no clients"
		d.remedy = "run 'kzfast doctor' there: they may be draining or full, have the service stopped or without a healthy backend, or require a key that this gateway lacks"
	case hasPeer(n, reverse.Silent):
		d.reason, d.remedy = "the inner gateways have stopped responding", "check that they are running, and check the network in between"
	case n.LastPeer.IsValid():
		d.reason = fmt.Sprintf("the last inner gateway, %s, has disconnected", address(n.LastPeer))
	default:
		d.reason = "no inner gateway has bound it since the start or the last reload"
	}
	d.remedy += "; the name is at " + report.Place(p.conf.Names[i].Pos)
	return d
}

func (p *rendezvous) diagnoseInner(i int) diagnosis {
	n := &p.status.Names[i]
	switch refused := cmp.Or(refusalOf(n), p.rejected); {
	case hasPeer(n, reverse.Up):
		return diagnosis{state: api.TunnelUp}
	case refused != "" && !isBound(*n):
		return diagnosis{api.TunnelRefused, refused, refusedRemedy(p.conf.Names[i].Pos)}
	case isBound(*n), n.Closed && p.status.Err == nil: // a closed name has no idle connections
		return diagnosis{state: api.TunnelDraining, reason: "this gateway accepts no clients for it: it is draining or full, or the service is stopped or has no healthy backend"}
	}
	reason := "it has not responded yet"
	if p.status.Err != nil {
		reason = sanitize(outage.Reason(p.status.Err))
	} else if hasPeer(n, reverse.Silent) {
		reason = "the outer gateway has stopped responding"
	}
	const remedy = "check that the outer gateway is running, and that DNS, firewalls and proxies let this gateway reach it"
	return diagnosis{api.TunnelMissing, reason, remedy + "; the tunnel endpoint is at " + report.Place(p.conf.Pos)}
}

// refusalOf returns why an outer gateway refuses to bind the tunnel name n, or "" if none refuses.
func refusalOf(n *reverse.NameStatus) string {
	for _, p := range n.Peers {
		if p.Refused != "" {
			return sanitize(p.Refused)
		}
	}
	return ""
}

func refusedRemedy(at conf.Pos) string {
	return "'kzfast check OUTER.xml INNER.xml' compares the files of both gateways; the name is at " + report.Place(at)
}

// Troubles returns the current alarm conditions, one for each cause.
func (v *View) Troubles(now time.Time) (list []api.Trouble) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.refresh(now)
	for _, p := range v.list {
		if p.isOuter() {
			list = append(list, v.outerTroubles(p, now)...)
		} else {
			list = append(list, v.innerTroubles(p)...)
		}
	}
	return list
}

func trouble(name string, severity api.Severity, about, text, remedy string) api.Trouble {
	return api.Trouble{Alarm: api.Alarm{Name: name, Severity: severity, About: about, Text: text, Remedy: remedy}, Lasts: restartGrace}
}

// outerTroubles returns the alarms of a gateway that accepts reverse tunnels: one for each name without a tunnel, and
// one for all refused bind requests that are unrelated to those names.
func (v *View) outerTroubles(p *rendezvous, now time.Time) (list []api.Trouble) {
	refused := slices.Clone(p.status.ActiveRefusals)
	if last := p.status.LastRefusal; last != nil && p.refusals.isOngoing(now) {
		refused = append(refused, *last)
	}
	others := slices.Clone(refused)
	for i, r := range p.conf.Names {
		d := p.diagnose(i)
		if d.state == api.TunnelUp {
			continue
		}
		// A refusal concerns the name if it is for that name or for a misspelling of it.
		concerns := func(b reverse.RefusedBind) bool { return p.index(b.Name) == i || strings.HasSuffix(b.Text, " "+r.Name) }
		if k := slices.IndexFunc(refused, concerns); k >= 0 {
			d.reason = describeRefusal(&refused[k])
			d.remedy = refusedRemedy(r.Pos)
			others = slices.DeleteFunc(others, concerns)
		}
		n := &p.status.Names[i]
		severity, effect := v.impact(r)
		t := trouble("tunnel_missing", severity, v.alarmSubject(p, i), fmt.Sprintf("%s has no tunnel at %s: %s; %s", n.Name, p.conf.Place, d.reason, effect), d.remedy)
		t.Since = n.LostAt
		list = append(list, t)
	}
	if len(others) > 0 {
		about := fmt.Sprintf("port %d%s", p.conf.Place.Port, p.conf.Place.Path) // omit the host, so that the alarms of all members are merged
		list = append(list, trouble("tunnel_bind_refused", api.Warning, about, fmt.Sprintf("at %s, %s", p.conf.Place, describeRefusal(&others[0])),
			"if that gateway is yours, compare the two files with 'kzfast check OUTER.xml INNER.xml'; if not, block its address in a firewall; the tunnel endpoint is at "+report.Place(p.conf.Pos)))
	}
	return list
}

func describeRefusal(r *reverse.RefusedBind) string {
	return fmt.Sprintf("the bind of %s is refused: %s", address(r.Peer), sanitize(r.Text))
}

// alarmSubject returns the subject of the alarm for the tunnel name with index i. It includes the rendezvous URI only
// if the name is ambiguous, so that the alarms of different members are usually identical and get merged.
func (v *View) alarmSubject(p *rendezvous, i int) string {
	name := p.status.Names[i].Name
	if slices.ContainsFunc(v.list, func(q *rendezvous) bool { return q != p && q.isOuter() && q.index(p.conf.Names[i].Name) >= 0 }) {
		return name + " at " + p.conf.Place.String()
	}
	return name
}

// impact describes how a missing tunnel for r affects the service that suffers most from it.
func (v *View) impact(r *conf.Reversed) (_ api.Severity, effect string) {
	for _, s := range r.Services {
		switch {
		case v.hasBackend(s):
			effect = cmp.Or(effect, fmt.Sprintf("clients of service %s are sent to its other backends", s.Name))
		case v.servedElsewhere(s):
			effect = fmt.Sprintf("balancers send the clients of service %s to other members", s.Name)
		case s.Broadcast != nil:
			return api.Critical, fmt.Sprintf("clients of service %s get no messages", s.Name)
		default:
			return api.Critical, fmt.Sprintf("clients of service %s are rejected", s.Name)
		}
	}
	return api.Warning, effect
}

// servedElsewhere reports whether each balancer of a service has another member that takes clients.
func (t *Tunnels) servedElsewhere(s *conf.Service) bool {
	if len(s.Balances) == 0 {
		return false
	}
	_, targets := t.Members.Table.Survey()
	return !slices.ContainsFunc(s.Balances, func(u conf.URI) bool {
		return !slices.ContainsFunc(targets[u.String()], func(p balance.Prospect) bool { return p.Member != t.Members.ID && p.Standing <= balance.Suspect })
	})
}

// innerTroubles returns an alarm for refused names or an unreachable rendezvous, and one for unreachable members.
func (v *View) innerTroubles(p *rendezvous) (list []api.Trouble) {
	uri := p.conf.Place.String()
	var refused []string
	var unreached *diagnosis
	var at conf.Pos
	severity := map[api.TunnelState]api.Severity{api.TunnelRefused: api.Warning, api.TunnelMissing: api.Warning}
	for i, r := range p.conf.Names {
		n, d := &p.status.Names[i], p.diagnose(i)
		if d.state == api.TunnelMissing {
			unreached = &d
		} else if why := refusalOf(n); why != "" || d.state == api.TunnelRefused {
			refused, at = append(refused, cmp.Or(why, d.reason)), cmp.Or(at, r.Pos)
		}
		if !isBound(*n) && !v.isBoundAnywhere(r.Name) {
			severity[d.state] = api.Critical
		}
	}
	refused = slices.Compact(refused)
	if len(refused) > 0 {
		t := trouble("tunnel_name_refused", severity[api.TunnelRefused], uri, fmt.Sprintf("a name is refused at %s: %s", uri, joinFirst(refused, " | ")), refusedRemedy(at))
		t.Since = p.unboundSince
		list = append(list, t)
	} else if unreached != nil {
		t := trouble("tunnel_place_unreached", severity[api.TunnelMissing], uri, fmt.Sprintf("the tunnel endpoint %s is unreachable: %s", uri, unreached.reason), unreached.remedy)
		t.Since = p.unboundSince
		list = append(list, t)
	}
	if missing := p.missingMembers(); len(missing) > 0 {
		list = append(list, p.missingMembersTrouble(missing))
	}
	return list
}

// isBoundAnywhere reports whether this inner gateway has bound the name at any rendezvous.
func (v *View) isBoundAnywhere(name string) bool {
	return slices.ContainsFunc(v.list, func(p *rendezvous) bool {
		i := p.index(name)
		return !p.isOuter() && i >= 0 && isBound(p.status.Names[i])
	})
}

func (p *rendezvous) missingMembersTrouble(missing []reverse.Member) api.Trouble {
	var which []string
	for _, m := range missing {
		if m.Address != "" && p.conf.Roams {
			which = append(which, fmt.Sprintf("%s (at %s)", sanitizeName(m.ID), sanitizeName(m.Address)))
		} else {
			which = append(which, sanitizeName(m.ID))
		}
	}
	text := fmt.Sprintf("members of the outer cluster at %s have no tunnel to this gateway: %s", p.conf.Place, joinFirst(which, ", "))
	if p.status.Err != nil {
		text += "; last attempt: " + sanitize(outage.Reason(p.status.Err))
	}
	t := trouble("tunnel_member_missing", api.Warning, p.conf.Place.String(), text,
		"let this gateway connect to the tunnel endpoint of each member, or make the endpoint's host resolve to all of them; it is at "+report.Place(p.conf.Pos))
	t.Lasts = discoveryGrace
	return t
}

// joinFirst joins the first maxListed elements, and counts the rest.
func joinFirst(list []string, separator string) string {
	if len(list) > maxListed {
		list = append(list[:maxListed:maxListed], fmt.Sprintf("and %d more", len(list)-maxListed))
	}
	return strings.Join(list, separator)
}

// Check reports to 'kzfast doctor' each rendezvous whose status could not be collected. Other faults are alarms, which
// the doctor lists itself.
func (v *View) Check(context.Context) (list []api.Finding) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.refresh(time.Now())
	for _, p := range v.list {
		if p.err != nil {
			list = append(list, report.Finding(api.Warning, "check the load of this member", "not checked: the event loops did not report the state of %s", p.conf.Place))
		}
	}
	return list
}

// A refusalStreak detects an inner gateway that keeps retrying a refused bind.
type refusalStreak struct {
	last  time.Time
	pause time.Duration // the time between the last two refusals
	count int
}

// Bounds of the pause that ends a streak. The maximum exceeds the default backoff limit of an inner gateway.
const minStreakTimeout, maxStreakTimeout = 6 * time.Second, 45 * time.Second

func (r *refusalStreak) add(at time.Time) {
	switch pause := at.Sub(r.last); {
	case pause > maxStreakTimeout:
		*r = refusalStreak{last: at, count: 1}
	case pause > 0:
		*r = refusalStreak{last: at, pause: pause, count: r.count + 1}
	}
}

// isOngoing reports whether there were three refusals and the next is not overdue, allowing for exponential backoff.
func (r *refusalStreak) isOngoing(now time.Time) bool {
	return r.count >= 3 && now.Sub(r.last) <= min(max(3*r.pause, minStreakTimeout), maxStreakTimeout)
}

package members

import (
	"fmt"
	"slices"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// Verdicts reports to operators which members keep failing their clients ("ill" members), and why.
type Verdicts struct{ *Members }

// Troubles returns one alarm for each member that keeps failing its clients. The alarm's subject is that member, so the
// cluster lists it only once.
func (v Verdicts) Troubles(time.Time) (list []api.Trouble) {
	for _, x := range v.Table.Diagnoses() {
		if x.Condition != balance.Active {
			list = append(list, api.Trouble{Alarm: v.alarm(&x)})
		}
	}
	return list
}

func (v Verdicts) alarm(x *balance.Diagnosis) api.Alarm {
	name := displayName(v.Members, x.Member)
	a := api.Alarm{Severity: api.Warning, About: x.Member}
	switch {
	case x.IsAvoided:
		a.Text = fmt.Sprintf("member %s is avoided: %s", name, x.Reason())
	case v.Config.Gateway.ObservesIllMembers:
		a.Text = fmt.Sprintf("member %s is ill: %s; it still gets clients, because <kz:ill.members> is observe", name, x.Reason())
	default:
		a.Text = fmt.Sprintf("member %s is ill: %s", name, x.Reason())
	}
	if x.Condition == balance.Unreached {
		a.Name, a.Remedy = "member_unreached", v.unreachedRemedy(x.Member)
		return a
	}
	a.Name = "member_failing"
	advice := fmt.Sprintf("check the backend of service %s on member %s, with 'kzfast services' and 'kzfast sessions --closed'",
		x.Service, name)
	if x.Limit != "" {
		advice = fmt.Sprintf("raise <%s> of service %s on member %s, or add a backend or a member", x.Limit, x.Service, name)
	}
	a.Remedy = advice + "; one successful client ends the verdict, and so does 'kzfast balancer enable'"
	return a
}

// ShowOutcomes implements [admin.Members].
func (s *State) ShowOutcomes(list []api.Member) {
	for _, x := range s.Table.Diagnoses() {
		i := slices.IndexFunc(list, func(m api.Member) bool { return m.ID == x.Member })
		if i < 0 {
			continue
		}
		list[i].Success, list[i].Avoided = x.SuccessRate(), ""
		if x.IsAvoided {
			list[i].Avoided = x.Reason()
		}
	}
}

// logVerdicts logs each member that has become avoided, or has been readmitted.
func (p *listing) logVerdicts() {
	p.mu.Lock()
	defer p.mu.Unlock()
	avoided := make(map[string]bool)
	for _, x := range p.table.Diagnoses() {
		avoided[x.Member] = x.IsAvoided
		switch {
		case x.IsAvoided && !p.avoided[x.Member]:
			p.log.Warn("member avoided", "event", "balancer.member_avoided", "member", x.Member, "reason", x.Reason())
		case !x.IsAvoided && p.avoided[x.Member]:
			p.log.Info("member readmitted", "event", "balancer.member_readmitted", "member", x.Member)
		}
	}
	p.avoided = avoided
}

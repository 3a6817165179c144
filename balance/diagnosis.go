package balance

import (
	"fmt"
	"math"
	"slices"

	"github.com/kzfast/kzfast/internal/outcomes"
)

// A Diagnosis tells operators how the recent clients of a member, or of one target, have fared.
type Diagnosis struct {
	Member    string
	Illness   Standing // [Failing] or [Unreached] during a verdict, and otherwise [Active]
	IsAvoided bool     // the verdict keeps new clients away
	Streak    int      // the clients in a row that have failed, during a verdict
	Service   string   // whose clients have failed, if a member is Failing

	total outcomes.Estimate // only its weights
}

// Success returns the share of successful clients, rounded down to a thousandth. It is 0 during a verdict, because a few
// trials would not outweigh the earlier successes. It is nil without clients, and for a release that reports none.
func (x *Diagnosis) Success() *float64 {
	share, ok := x.total.Share()
	switch {
	case x.Illness != Active:
		share = 0
	case !ok:
		return nil
	}
	share = math.Floor(1000*share) / 1000
	return &share
}

// Symptom says why the member or target is ill, and is empty if it is not.
func (x *Diagnosis) Symptom() string {
	switch {
	case x.Illness == Active:
		return ""
	case x.Illness == Unreached:
		return fmt.Sprintf("the last %d clients redirected to it have not arrived", x.Streak)
	case x.Service == "":
		return fmt.Sprintf("its last %d clients have failed", x.Streak)
	}
	return fmt.Sprintf("the last %d clients of its service %s have failed", x.Streak, x.Service)
}

// diagnose returns the diagnosis of t. Held lock: Directory.mu.
func (t *Target) diagnose() Diagnosis {
	x := Diagnosis{Member: t.Member, total: t.sessions.estimate}
	sessions, arrived := &t.sessions.assessment, &t.arrived.assessment
	switch {
	case sessions.IsIll:
		x.Illness, x.Streak = Failing, sessions.Streak()
	case arrived.IsIll:
		x.Illness, x.Streak = Unreached, arrived.Streak()
	}
	x.IsAvoided = sessions.IsAvoided || arrived.IsAvoided
	return x
}

// Diagnoses returns a diagnosis of each member that has targets, in the order of their ids.
func (d *Directory) Diagnoses() (list []Diagnosis) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, id := range d.order {
		if m := d.members[id]; len(m.targets) > 0 {
			list = append(list, m.diagnose())
		}
	}
	return list
}

// diagnose adds up the services of m, and names the first that fails. Held lock: Directory.mu.
func (m *member) diagnose() Diagnosis {
	worst := m.targets[0].diagnose()
	if i := slices.IndexFunc(m.targets, func(t *Target) bool { return t.sessions.assessment.IsIll }); i >= 0 {
		worst = m.targets[i].diagnose()
		worst.Service = m.targets[i].service
	}
	worst.total = m.total()
	return worst
}

// total adds up the weights and attempts of m's services. Held lock: Directory.mu.
func (m *member) total() (sum outcomes.Estimate) {
	counted := make(map[string]bool) // a service may have several targets
	for _, t := range m.targets {
		if e := &t.sessions.estimate; !counted[t.service] {
			counted[t.service] = true
			sum.Successes += e.Successes
			sum.Failures += e.Failures
			sum.Attempts += e.Attempts
		}
	}
	return sum
}

// Avoids reports whether a verdict keeps clients from a member.
func (d *Directory) Avoids(member string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	m := d.members[member]
	return m != nil && slices.ContainsFunc(m.targets, func(t *Target) bool { return t.verdict(false).IsAvoided })
}

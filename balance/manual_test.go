package balance

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"
)

// The predictions are model-labelled: their author had only the section "Ill members" and the scenarios, which -v prints.
func TestManualPredictsScenarios(t *testing.T) {
	text, err := os.ReadFile("testdata/predictions.txt")
	if err != nil {
		t.Fatal(err)
	}
	predictions := strings.Split(strings.TrimSpace(string(text)), "\n")
	for i, prediction := range predictions {
		s := newManualScenario(uint64(i))
		t.Logf("%d. %s", i+1, s)
		if got := s.play(t); got != prediction {
			t.Errorf("scenario %d:\n      got %s\npredicted %s", i+1, got, prediction)
		}
	}
}

var manualIllnesses = []struct {
	text  string
	begin func(*fleetMember)
}{
	{"its backend closes each WebSocket at once with 1011", illnesses["fails at once"]},
	{"its backend closes each WebSocket with 1011 after 3 s", illnesses["fails late"]},
	{"a firewall keeps redirected clients from arriving there", illnesses["firewalled"]},
	{"its backend closes each WebSocket with 1011 after 15 s", func(m *fleetMember) { m.failsAfter = 15 * time.Second }},
	{"its backend closes each WebSocket at once with 4001", func(m *fleetMember) { m.failsAfter, m.closeCode = step, 4001 }},
}

// A manualScenario is a cluster whose first members fall ill, one after the other.
type manualScenario struct {
	seed                  uint64
	size, numIll, illness int
	seconds, repairedFor  int // from the onset to the repair, and from then to the question; 0 if there is no repair
	observes, hasFailed   bool
	isShared              bool // all members fall ill at once instead
}

func newManualScenario(seed uint64) manualScenario {
	r := rand.New(rand.NewPCG(seed, 122))
	draw := func(values ...int) int { return values[r.IntN(len(values))] }
	return manualScenario{
		seed: seed, size: draw(2, 3, 3, 4, 10), numIll: draw(1, 1, 2), illness: draw(0, 0, 0, 1, 1, 2, 3, 4),
		seconds: draw(25, 60, 120), repairedFor: draw(0, 0, 0, 0, 60), observes: draw(0, 0, 0, 0, 1) == 1, hasFailed: draw(0, 1, 1) == 1,
		isShared: draw(0, 0, 0, 1) == 1,
	}
}

func (s manualScenario) String() string {
	text := fmt.Sprintf("%d members get 20 new WebSocket clients a second, which follow redirects.", s.size)
	if s.observes {
		text += " kz:ill.members is observe."
	}
	text += fmt.Sprintf(" At 0 s member A falls ill: %s.", manualIllnesses[s.illness].text)
	if s.isShared {
		text += " So do all other members, in the same instant."
	} else if s.numIll > 1 {
		text += " At 10 s member B falls ill in the same way."
	}
	text += " A client has a cookie for A from before 0 s."
	if s.hasFailed {
		text += " It is sent to A again at 20 s."
	}
	if s.repairedFor > 0 {
		text += fmt.Sprintf(" All is repaired at %d s.", s.seconds)
	}
	return text + fmt.Sprintf(" The client returns at %d s. Which alarm does A have then, how many members are avoided, and is the client sent to A?",
		s.seconds+s.repairedFor)
}

func (s manualScenario) play(t *testing.T) string {
	f := &stickyFleet{fleet: newFleet(s.seed, s.size), t: t, affinity: vectorAffinity(t)}
	f.follows, f.ill = true, f.members[s.size-1]
	for _, m := range f.members {
		m.Configure(false, map[string]*Affinity{echo: f.affinity})
		m.OnlyObserves.Store(s.observes)
	}
	cookie := f.cookie()
	f.run(20*time.Second, 20)
	for i := 0; s.isShared && i < s.size; i++ {
		manualIllnesses[s.illness].begin(f.members[i])
	}
	for i := range 2 {
		if i < s.numIll {
			manualIllnesses[s.illness].begin(f.members[s.size-1-i])
		}
		f.run(10*time.Second, 20)
	}
	if s.hasFailed {
		cookie = f.cookie()
	}
	f.run(time.Duration(s.seconds-20)*time.Second, 20)
	if s.repairedFor > 0 {
		for _, m := range f.members {
			m.failsAfter, m.isFirewalled = 0, false
		}
		f.run(time.Duration(s.repairedFor)*time.Second, 20)
	}
	d, avoided := f.members[0].Directory, 0
	for _, x := range d.Diagnoses() {
		avoided += int(truth(x.IsAvoided))
	}
	alarm := map[Standing]string{Active: "none", Failing: "member_failing", Unreached: "member_unreached"}[d.Diagnoses()[s.size-1].Condition]
	isSentThere := mustPick(t, d, &Query{Balancer: echo, Cookie: cookie, Policy: Local, IsMoving: true}).Member == f.ill.id
	return fmt.Sprintf("alarm=%s avoided=%d sent-to-A=%t", alarm, avoided, isSentThere)
}

package balance

import (
	"math"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/balance/outcomes"
)

const lightURI, heavyURI = "ws://light:8081/echo", "ws://heavy:8081/echo"

// twoServices returns a member whose services have the weights 1 and 3, and every way in which it can pick between them.
func twoServices(t *testing.T) (*Directory, map[string]func() *Target) {
	d, affinity := New(Options{SelfID: "here", rand: seeded(1)}), vectorAffinity(t)
	d.Configure(false, map[string]*Affinity{echo: affinity})
	d.Set("here", &Advert{State: Up, Entries: []Entry{
		{Balance: echo, Service: "light", Type: "proxy", Weight: 1, Targets: []string{lightURI}},
		{Balance: echo, Service: "heavy", Type: "proxy", Weight: 3, Targets: []string{heavyURI}},
	}})
	plain := Query{Balancer: echo, Policy: Weighted}
	sticky := plain
	line, _, _ := strings.Cut(string(affinity.AppendSetCookie(nil, d.LocalTarget(echo, lightURI), false, affinity.Admitted(vectorNow))), ";")
	affinity.Read(&sticky.Cookie, []byte(line), false, vectorNow)
	with := func(pick func(*Query) (*Target, bool), q Query) func() *Target {
		return func() *Target {
			target, _ := pick(&q)
			return target
		}
	}
	return d, map[string]func() *Target{
		"redirected":       with(d.Pick, plain),
		"served":           with(d.PickNear, plain),
		"with a cookie":    with(d.PickNear, sticky),
		"at a full member": with(d.PickLocal, plain),
	}
}

func shareOf(uri string, pick func() *Target) float64 {
	const clients = 4000
	n := 0
	for range clients {
		if pick().URI == uri {
			n++
		}
	}
	return float64(n) / clients
}

func TestWeightsHoldAmongTheTargetsOfOneMember(t *testing.T) {
	_, picks := twoServices(t)
	for name, pick := range picks {
		if got := shareOf(heavyURI, pick); math.Abs(got-0.75) > 0.03 {
			t.Errorf("%s: the heavy target gets %.2f of the clients, want 0.75", name, got)
		}
	}
}

func TestVerdictsHoldAmongTheTargetsOfOneMember(t *testing.T) {
	for _, uri := range []string{lightURI, heavyURI} {
		d, picks := twoServices(t)
		ill := d.LocalTarget(echo, uri)
		ill.sessions.update(outcomes.Assessment{Verdict: outcomes.Verdict{IsAvoided: true, TrialInterval: math.MaxInt64 / 4}}, d.o.now())
		d.swap()
		for name, pick := range picks {
			if got := shareOf(uri, pick); got != 0 {
				t.Errorf("%s: the avoided target %s gets %.2f of the clients", name, uri, got)
			}
		}
	}
}

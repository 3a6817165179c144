//go:build linux

package cluster

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/illness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// An explanation is what kzfast balancer URI says about the ill member.
type explanation struct {
	entrance int // the member that is asked
	isChosen bool
	words    string // of the reason
}

var (
	asTrial    = explanation{illness.Ill, true, "the next client that its policy sends there is a trial"}
	asAvoided  = explanation{illness.Ill, false, "have failed, and other targets are healthy"}
	asKept     = explanation{0, true, "the affinity cookie names it, and the client stays"}
	asReleased = explanation{0, false, "the client has already been sent there"}
)

// Each explanation is followed by a real client, which has to fare as the command has said.
//
//ci:slow
func TestBalancerExplainsAnIllMember(t *testing.T) {
	t.Parallel()
	const stayTime = 30 * time.Second
	c := illness.StartCluster(t, illness.Options{})
	regulars := c.NewRegulars(illness.Ill, 2)
	absent, present := regulars[0].Client, regulars[1].Client
	failAgain := func() {
		if err := c.FailAtIllMember(); err != nil {
			t.Fatal(err)
		}
	}
	c.SetIll(true)
	fellIll, traffic := time.Now(), c.StartTraffic(illRate, illness.Failing.Kinds()...)
	c.AwaitVerdict()
	traffic.Stop()

	wantExplained(t, c, present, asKept, func() {})
	wantExplained(t, c, c.NewClient(illness.Ordinary), asTrial, func() {})
	wantExplained(t, c, c.NewClient(illness.Ordinary), asAvoided, failAgain)
	wantExplained(t, c, present, asReleased, failAgain)
	if age := time.Since(fellIll); age < stayTime {
		t.Errorf("a cookie is released after %v of illness, want at least %v", age, stayTime)
	}
	wantExplained(t, c, absent, asKept, func() {})
}

// wantExplained calls prepare each second until a member gives the explanation for a client, and then sends the client there.
func wantExplained(t *testing.T, c *illness.Cluster, client *illness.Client, want explanation, prepare func()) {
	t.Helper()
	tick := time.NewTicker(time.Second) // each question starts a process
	defer tick.Stop()
	target := c.IllMember().URI()
	hasWords := func(v api.Verdict) bool { return v.Target == target && strings.Contains(v.Reason, want.words) }
	var choice api.Choice
	if !harness.Holds(2*harness.Patience, func() bool {
		prepare()
		<-tick.C
		choice = explain(t, c, want.entrance, client)
		return slices.ContainsFunc(choice.Reasons, hasWords)
	}) {
		t.Fatalf("kzfast balancer says %+v, want %q for the ill member", choice, want.words)
	}
	if (choice.Target == target) != want.isChosen {
		t.Errorf("kzfast balancer chooses %s with the reason %q", choice.Target, want.words)
	}
	if v := client.Visit(want.entrance); v.HasMetIllness() != want.isChosen {
		t.Errorf("the reason is %q, but the client's visit is %+v", want.words, v)
	}
}

func explain(t *testing.T, c *illness.Cluster, member int, client *illness.Client) (choice api.Choice) {
	t.Helper()
	out := c.Fleet.Members[member].Operate(harness.Kzfast(t), "balancer", c.Fleet.URI(), "--cookie", client.Cookie)
	if err := json.Unmarshal([]byte(out), &choice); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return choice
}

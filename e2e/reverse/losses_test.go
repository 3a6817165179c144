//go:build linux

package reverse

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
)

// All connections between the two die in silence, three times. Clients notice a pause and nothing else.
func TestReverseSilentDeath(t *testing.T) {
	t.Parallel()
	for _, scheme := range []string{"wss", "tcp"} {
		t.Run(scheme, func(t *testing.T) {
			t.Parallel()
			d := perimeter.NewDMZ(t, 1, 1)
			outer := d.Members[0]
			box := d.BehindBox(perimeter.MiddleboxSpec{}, scheme)
			u, idle, p := d.Regulars(6, outer), d.Callers(outer, 4), d.Passers(outer, perimeter.Trickle)
			for i := range 3 {
				box.Forget()
				u.GoOn("after death " + harness.Itoa(i+1))
				p.More(3)
			}
			p.EndUnrefused("while connections die")
			u.End()
			for _, c := range idle {
				if err := c.Echo("still here"); err != nil {
					t.Errorf("a client that was silent: %v", err)
				}
			}
			d.Inner[0].WaitFor("tunnel connected again", 0, harness.Patience)
		})
	}
}

// One of two inner gateways is cut off in silence and for good. New clients go to the other one, also those that were
// already on their way, and its own are told to come back.
func TestReverseInnerIsCutOff(t *testing.T) {
	t.Parallel()
	d := perimeter.NewDMZ(t, 1, 2)
	outer, lost, other := d.Members[0], d.Inner[0], d.Inner[1]
	box := d.Middlebox(perimeter.MiddleboxSpec{To: []string{d.MeetAddr(outer)}})
	direct := perimeter.ByKzReverse("tcp://" + d.MeetAddr(outer))
	d.Up(outer, direct.ShopFront())
	d.Up(lost, perimeter.ByKzReverse("tcp://"+box.Addr).BackRooms(d.Offices[lost]))
	d.Up(other, direct.BackRooms(d.Offices[other]))
	d.AllJoined()
	orphans, u := d.Divided(outer, lost)

	box.ForgetForGood()
	p := d.Passers(outer, perimeter.Trickle)
	toldToReturn(t, orphans)
	p.EndUnrefused("without " + lost.Name)
	u.GoOn("without " + lost.Name)
	u.End()
}

// The clients of a killed outer member come back through the balancer, though it is the one that the inner gateway names.
func TestReverseClientsReturn(t *testing.T) {
	t.Parallel()
	const clients = 200
	d := perimeter.NewDMZ(t, 2, 1)
	d.Roaming()
	victim, survivor := d.Members[0], d.Members[1]
	c := harness.NewCrowd(t, d.Fleet, clients)
	orphans, killed := c.By()[victim], time.Now()
	victim.Kill()
	harness.Eventually(t, harness.Patience, func() bool { return c.By()[survivor] == clients }, "not all clients are at %s", survivor.Name)
	c.Speak()
	c.Settle(harness.Patience, "clients")
	if l := c.Since(killed); len(l.Ends) != orphans || orphans == 0 {
		t.Errorf("%d connections ended, %d were at %s", len(l.Ends), orphans, victim.Name)
	}
	o := d.Offices[d.Inner[0]]
	harness.Eventually(t, harness.Patience, func() bool { return o.Present.Load() == clients }, "the back end keeps connections of the dead member's clients")

	d.UpAgain(victim)
	d.AllJoined()
	d.HandsOut(d.Members...)
}

// An inner gateway is drained, comes back, and is ended. Each time its clients move, and nobody is refused.
func TestReverseInnerDrains(t *testing.T) {
	t.Parallel()
	const clients = 60
	d := perimeter.NewDMZ(t, 2, 2)
	d.Roaming()
	c := harness.NewCrowd(t, d.Fleet, clients)
	first, second := d.Inner[0], d.Inner[1]
	// New clients come from the moment at which the leaver has begun: those before may be among the ones that it closes.
	leaves := func(leaver, other *harness.Member, begin, finish func()) {
		t.Helper()
		harness.Eventually(t, harness.Patience, func() bool { return d.Offices[first].Present.Load()+d.Offices[second].Present.Load() == clients }, "the back ends have other clients")
		movers, began := int(d.Offices[leaver].Present.Load()), time.Now()
		begin()
		visits, p := d.Offices[leaver].Visits.Load(), d.Passers(d.Members[0], perimeter.Trickle)
		finish()
		p.EndUnrefused("while " + leaver.Name + " leaves")
		if n := d.Offices[leaver].Visits.Load() - visits; n > 0 {
			t.Errorf("%s has taken %d new clients", leaver.Name, n)
		}
		harness.Eventually(t, harness.Patience, func() bool { return d.Offices[other].Present.Load() == clients }, "not all clients are with %s", other.Name)
		c.Settle(harness.Patience, "clients")
		l := c.Since(began)
		if len(l.Ends) != movers || movers == 0 {
			t.Errorf("%d connections ended, %d were with %s", len(l.Ends), movers, leaver.Name)
		}
		for _, e := range l.Ends {
			if end := new(harness.Closed); !errors.As(e.Err, &end) || end.Code != 1001 && end.Code != 1012 {
				t.Fatalf("a client of %s ended with %v, want 1001 or 1012", leaver.Name, e.Err)
			}
		}
		if len(l.Failed) > 0 {
			t.Errorf("clients that leave %s have failed with %v", leaver.Name, l.Failed)
		}
	}

	// An inner gateway hears of the others a moment later than clients do.
	leaves(first, second, func() { perimeter.Succeeds(t, "drain", func() error { return drainOf(first, "--deadline", "2s") }) }, func() { first.WaitFor("drained", 0, harness.Patience) })
	harness.Eventually(t, harness.Patience, func() bool {
		err := drainOf(second)
		if err == nil {
			second.Command("undrain")
		}
		return err != nil && strings.Contains(err.Error(), "--force")
	}, "the last inner gateway is drained without --force")
	first.Command("undrain")
	d.AllJoined()
	leaves(second, first, func() {
		second.Signal(syscall.SIGTERM)
		second.WaitFor("quiesce begun", 0, harness.Patience)
	}, func() {
		if code := second.Exit(harness.Patience); code != 0 {
			t.Errorf("exit status %d after SIGTERM", code)
		}
	})
}

// drainOf asks a gateway to drain, which it may refuse.
func drainOf(m *harness.Member, args ...string) error {
	out, err := exec.Command(m.Runs(), append([]string{"drain", "--config", filepath.Join(m.F.Dir, m.Name+".xml")}, args...)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

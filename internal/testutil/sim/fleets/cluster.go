//go:build linux

package fleets

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
	"github.com/kzfast/kzfast/internal/testutil/sim/world"
)

const (
	pollInterval = 100 * time.Millisecond
	pollLimit    = time.Minute
)

// A cluster is the members of a scenario of [LargeFamily].
type cluster struct {
	scenario.Scenario
	w            *world.World
	members      []*member
	founder      *member // the only seed, which is not among members; nil unless the scenario ends it
	changed      *member // whose advert is changed at present, or nil
	seeds        []*world.Host
	starvedUntil time.Time
}

func newCluster(w *world.World, s scenario.Scenario) *cluster {
	c := &cluster{Scenario: s, w: w}
	for i := range number(s, "members") {
		name := fmt.Sprint("gw", i+1)
		c.members = append(c.members, &member{index: i, name: name, host: w.Host(name)})
		w.SetName(c.members[i].domain(), w.Host(name))
	}
	if s.Is("seeds", "dead", "gone") {
		c.founder = &member{name: "founder", host: w.Host("founder")}
		w.SetName(c.founder.domain(), c.founder.host)
	}
	c.seeds = c.seedHosts()
	return c
}

// start returns when all the given members run.
func (c *cluster) start(members []*member) {
	var starting sync.WaitGroup
	for _, m := range members {
		starting.Go(func() {
			m.gateway = m.host.StartGateway(c.config(m))
			go c.throttle(m, maxPause)
		})
		if c.Is("start", "in-turn") {
			starting.Wait()
		}
	}
	starting.Wait()
}

func (c *cluster) config(m *member) string {
	balance := "<balance>ws://" + publicName + "/chat</balance>"
	if m == c.changed && c.Is("change", "reload") {
		balance = ""
	}
	return fmt.Sprintf(`<gateway-config xmlns:kz="urn:kzfast:config:1">
  %s
  <service-defaults><accept-options><ws.bind>%s:80</ws.bind></accept-options></service-defaults>
  <service>
    <name>public</name><accept>ws://%s/chat</accept><type>balancer</type>
    <properties><kz:balancer.policy>round-robin</kz:balancer.policy></properties>
  </service>
  <service><name>chat</name><accept>%s</accept>%s<type>echo</type></service>
  <kz:gateway><kz:loops>1</kz:loops></kz:gateway>
</gateway-config>`, clusterConfig(c.w, m.name, c.seeds, c.Get("profile")), m.host.Addr, publicName, targetOf(m), balance)
}

func targetOf(m *member) string { return "ws://" + m.domain() + ":80/chat" }

// await waits until each member of each group has the right view of its group. It reports a symptom if
// that takes longer than limit, and returns false if it does not happen at all.
func (c *cluster) await(symptom, since string, limit time.Duration, groups ...[]*member) bool {
	began := time.Now()
	for _, group := range groups {
		for _, m := range group {
			for err := c.checkView(m, group); err != nil; err = c.checkView(m, group) {
				if time.Since(began) > pollLimit {
					c.w.Failf("no-agreement", "%v after %s, %v", pollLimit, since, err)
					return false
				}
				time.Sleep(pollInterval)
			}
		}
	}
	took := time.Since(began).Round(time.Millisecond)
	c.w.Notef("the members agree %v after %s", took, since)
	if took > limit {
		c.w.Failf(symptom, "the members agree only %v after %s (limit %v)", took, since, limit)
	}
	return true
}

// checkView returns an error unless m's balancer has the true state of each target of the group, and no other active target.
func (c *cluster) checkView(m *member, group []*member) error {
	states := c.targetStates(m)
	for _, other := range group {
		if got, want := states[targetOf(other)], c.stateOf(other); got != want {
			return fmt.Errorf("%s has the state %q for %s instead of %q", m.name, got, other.name, want)
		}
		delete(states, targetOf(other))
	}
	for uri, state := range states {
		if state == "active" {
			return fmt.Errorf("%s still has the active target %s", m.name, uri)
		}
	}
	return nil
}

// targetStates returns the states of the targets of m's balancer, by their URIs.
func (c *cluster) targetStates(m *member) map[string]string {
	var balancers api.List[api.BalancerURI]
	c.get(m, "balancer?member=self", &balancers)
	states := make(map[string]string)
	for _, b := range balancers.Items {
		for _, t := range b.Targets {
			states[t.URI] = t.State
		}
	}
	return states
}

// deaths returns the events in which any member has taken another for dead, apart from the founder.
func (c *cluster) deaths() (deaths []api.Event) {
	for _, m := range c.members {
		var events api.List[api.Event]
		c.get(m, "events?member=self", &events)
		for _, e := range events.Items {
			if e.Kind == "cluster.member_down" && !isAbout(e, c.founder) {
				deaths = append(deaths, e)
			}
		}
	}
	return deaths
}

func isAbout(e api.Event, m *member) bool {
	return m != nil && strings.HasPrefix(e.Text, "member "+m.name+" ")
}

// checkNoDeaths requires that no member has ever taken another for dead.
func (c *cluster) checkNoDeaths() {
	n := 0
	for _, e := range c.deaths() {
		n += max(e.Count, 1)
	}
	if n > 0 {
		c.w.Failf("false-deaths", "members report %d deaths, although none of them was silent for more than %v", n, maxPause)
	}
}

// checkSurvived requires that no member has ever taken one of the healthy ones for dead.
func (c *cluster) checkSurvived(healthy []*member) {
	for _, e := range c.deaths() {
		if slices.ContainsFunc(healthy, func(m *member) bool { return isAbout(e, m) }) {
			c.w.Failf("false-deaths", "%s reports %q, but that member was never starved", e.Member, e.Text)
			return
		}
	}
}

func (c *cluster) get(m *member, path string, response any) {
	if err := m.gateway.Admin(http.MethodGet, "/api/v1/"+path, nil, response); err != nil {
		c.w.Failf("no-admin", "%s: %v", m.name, err)
	}
}

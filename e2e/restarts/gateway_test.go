//go:build linux

package restarts

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// A gateway is one instance of a run's contender. Its methods return when they have taken effect.
type gateway interface {
	start()
	terminate() // gracefully
	kill()
	// observe records the figures that only the gateway knows.
	observe()
}

func (r *run) startGateways() {
	var key string
	if r.deployment.isCluster && r.contender != haproxy {
		key = harness.ClusterKey(r.t)
	}
	for i, m := range r.rig.Members {
		var g gateway
		if r.contender == haproxy {
			g = r.newHAProxyGateway(m)
		} else {
			m.Program = r.contender.program(r.t)
			r.writeFile(m.Name+".xml", r.memberConfig(i, key))
			g = &member{m, r}
		}
		r.gateways = append(r.gateways, g)
		g.start()
	}
}

// timeStop records how long stop takes.
func (r *run) timeStop(stop func()) {
	began := time.Now()
	stop()
	r.record(stopTime, time.Since(began).Seconds())
}

// A member is a kzfast process.
type member struct {
	*harness.Member
	r *run
}

// member returns a gateway of a story that does not run through HAProxy.
func (r *run) member(i int) *member { return r.gateways[i].(*member) }

func (m *member) start() {
	m.r.rig.LaunchAgain(m.Member)
	m.WaitFor(harness.Started, m.Began, harness.Patience)
	if m.r.deployment.isCluster {
		m.r.await("the cluster", m.seesAllMembers)
	}
}

// seesAllMembers reports whether the member has a link to each one that runs.
func (m *member) seesAllMembers() bool {
	var cluster api.Cluster
	m.ask("cluster", &cluster)
	missing := 0
	for _, other := range m.r.rig.Members {
		if other.Process != nil && !other.Ended() {
			missing++
		}
	}
	for _, other := range cluster.Members {
		if other.State == api.Up && other.Linked {
			missing--
		}
	}
	return missing <= 0
}

func (m *member) terminate() {
	m.collectAlarms()
	m.r.timeStop(m.Terminate)
}

func (m *member) kill() {
	m.collectAlarms()
	m.Kill()
}

// command runs the contender's own command line against the member.
func (m *member) command(args ...string) { m.Operate(m.Program, args...) }

func (m *member) observe() {
	m.collectAlarms()
	var sessions api.List[api.Session]
	m.ask("sessions?member=self&limit=1000", &sessions)
	isDirect := func(s api.Session) bool { return s.Transport != "relay" }
	m.r.outcome[relayedClients] += float64(len(slices.DeleteFunc(sessions.Items, isDirect)))
}

// collectAlarms reads the member's journal, which ends with its process.
func (m *member) collectAlarms() {
	var events api.List[api.Event]
	m.ask("events?member=self", &events)
	for _, e := range events.Items {
		if e.Kind == "alarm.raised" {
			m.r.alarms[e.Alarm] = true
		}
	}
	m.r.record(alarms, float64(len(m.r.alarms)))
}

func (m *member) ask(path string, response any) {
	operator := harness.Operator{Client: m.AdminSocket(), T: m.r.t, Base: "http://member/api/v1/"}
	operator.Request("GET "+path, response)
}

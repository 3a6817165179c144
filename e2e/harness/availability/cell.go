//go:build linux

// Package availability measures what clients notice when the members of a cluster are replaced or fail. A [Cell] plays one
// event against one shape of cluster, with every kind of client, in network namespaces of its own.
//
//	clients ──▶ HAProxy or DNS round robin ──▶ three members ──▶ two backends
package availability

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// A Front is how clients find a member.
type Front string

// The fronts.
const (
	HAProxy Front = "haproxy" // a TCP balancer that reads /ready
	DNS     Front = "dns"     // all members under one name, whatever their state
)

// A Cell is one experiment.
type Cell struct {
	Event    *Event
	Shape    *Shape
	Grace    bool // the services have kz:client.grace
	Front    Front
	Clients  int
	Rollouts int // for [Rollout]
	// Slack is added to drain deadlines, for a machine that is busy with other tests.
	Slack time.Duration
}

// String returns a name such as "rollout/run+grace/dns".
func (c Cell) String() string {
	shape := c.Shape.name
	if c.Grace {
		shape += "+grace"
	}
	return strings.Join([]string{c.Event.name, shape, string(c.Front)}, "/")
}

// A Figure is a measured count, or a time in seconds.
type Figure struct {
	What   string
	Value  float64
	Limit  float64 // the highest value that meets the goal, or NoGoal
	IsTime bool
	Detail string // examples that explain the value
}

// NoGoal is the limit of a figure that is only reported.
const NoGoal = -1

// Missed reports whether the figure is above its limit.
func (f Figure) Missed() bool { return f.Limit != NoGoal && f.Value > f.Limit }

// Render writes a value in the figure's unit.
func (f Figure) Render(value float64) string {
	if f.IsTime {
		return fmt.Sprintf("%.1f s", value)
	}
	return fmt.Sprintf("%.0f", value)
}

// A trial is a cell in progress.
type trial struct {
	*cluster
	clients *population
	figures []Figure
}

// Run plays the cell, and returns its figures for the caller to judge. It fails the test if the cluster does not start, or a
// client is not served in the end.
func (c Cell) Run(t *testing.T) []Figure {
	r := &trial{cluster: newCluster(t, c)}
	r.clients = newPopulation(r.cluster)
	serveBackends(r.network, r.clients)
	r.startAll()
	r.clients.start()
	r.clients.awaitServed(allKinds)
	relayed := r.metric(relayedMetric)

	r.notef("the event begins")
	r.clients.startMeasuring()
	c.Event.play(r)
	r.notef("the event is over")
	r.clients.awaitServed(allKinds)
	r.clients.finish()

	c.Event.judge(r)
	r.count("messages and requests duplicated", 0, r.clients.incidents(allKinds, duplicated))
	r.figures = append(r.figures, Figure{What: "connections relayed before the event", Value: relayed})
	return r.figures
}

func (r *trial) count(what string, limit float64, list []incident) {
	f := Figure{What: what, Value: float64(len(list)), Limit: limit}
	for i := 0; i < len(list); i += 1 + len(list)/6 {
		f.Detail += list[i].String() + "\n"
	}
	r.figures = append(r.figures, f)
}

func (r *trial) seconds(what string, limit float64, d time.Duration, detail string) {
	r.figures = append(r.figures, Figure{What: what, Value: d.Seconds(), Limit: limit, IsTime: true, Detail: detail})
}

// Package alarms raises alarms: it judges once a second what its member and the others tell.
//
// To add an alarm for what a member can see in the cluster, add a function to judge.go; for what only
// a gateway sees in itself, see [Options.Troubles]. Its name belongs into the table of docs/reference/api.md.
package alarms

import (
	"maps"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/admin/record"
)

const (
	gossipTime      = 10 * time.Second // between two readings of the cluster's metrics
	certificateTime = time.Minute      // between two looks at the certificates
)

// Options is where an alarm's causes are seen. No two of its functions are called at the same time.
type Options struct {
	Cluster      func() string // its name, "" for a single gateway
	Balancers    func() []api.BalancerURI
	Certificates func() []api.Certificate
	Troubles     func(now time.Time) []api.Trouble // that the gateway sees in itself
	Metrics      []metrics.Source                  // of the gateway
	History      *record.History
	Journal      *record.Journal // gets an event for each alarm that is raised or cleared
}

// New goes on with what a reload has kept.
func New(o Options, k Kept) *Alarms {
	a := &Alarms{o: o, known: make(map[api.Identity]*watched)}
	for _, k := range k.Alarms {
		a.known[k.Alarm.Identity()] = &watched{cause{Alarm: k.Alarm, lasts: k.Lasts}, k.Up, k.Changed, k.Gone}
	}
	a.sight.resume(k.Plenty)
	return a
}

// Judge raises and clears alarms. members are all of the cluster, this one first. Call it once a second.
func (a *Alarms) Judge(now time.Time, members []api.Member) {
	a.judging.Lock()
	defer a.judging.Unlock()
	a.update(now, a.facts(now, members).judge(), a.o.Journal)
}

// Differ tells whether members have different configurations.
func Differ(members []api.Member) bool {
	f := facts{members: members}
	return len(f.judgeConfigurations()) > 0
}

// facts gathers what alarms are judged by.
func (a *Alarms) facts(now time.Time, members []api.Member) *facts {
	v := &a.sight
	if now.Sub(v.gossipAt) >= gossipTime {
		v.gossip, v.gossipAt = gossip{lag: make(map[string]float64)}, now
		for _, source := range a.o.Metrics {
			source(&v.gossip)
		}
	}
	if now.Sub(v.certificatesAt) >= certificateTime {
		v.certificates, v.certificatesAt = a.o.Certificates(), now
	}
	f := &facts{
		now: now, cluster: a.o.Cluster(), members: members, balancers: a.o.Balancers(),
		plenty: v.plenty, certificates: v.certificates, gossip: v.gossip,
		opened: a.o.History.LastMinute("opened"), refused: a.o.History.LastMinute("refused"), troubles: a.o.Troubles(now),
	}
	f.configured = v.changed(now, members)
	for _, b := range f.balancers {
		if b.Usable() > 1 {
			v.writing.Lock()
			v.plenty[b.URI] = now
			v.writing.Unlock()
		}
	}
	return f
}

// A sight has facts that alarms depend on and that are read less often than once a second, or remembered. It
// is guarded by Alarms.judging.
type sight struct {
	writing        sync.Mutex // of plenty, which Keep reads
	plenty         map[string]time.Time
	gossip         gossip
	gossipAt       time.Time
	certificates   []api.Certificate
	certificatesAt time.Time
	hashes         map[string]string // of the members' configurations
	configured     time.Time         // when one of them changed last
}

// keep gives a copy of plenty. It is safe for any goroutine.
func (v *sight) keep() map[string]time.Time {
	v.writing.Lock()
	defer v.writing.Unlock()
	return maps.Clone(v.plenty)
}

func (v *sight) resume(plenty map[string]time.Time) {
	v.plenty, v.hashes = make(map[string]time.Time), make(map[string]string)
	maps.Copy(v.plenty, plenty)
}

// changed is when a member was last seen to have other settings than before, or for the first time.
func (v *sight) changed(now time.Time, members []api.Member) time.Time {
	for _, m := range members {
		if m.Process != nil && m.Process.ConfigHash != v.hashes[m.ID] {
			v.hashes[m.ID], v.configured = m.Process.ConfigHash, now
		}
	}
	return v.configured
}

// A gossip has the metrics of the cluster that alarms go by.
type gossip struct {
	health   float64
	lag      map[string]float64 // by member, in seconds
	readable bool               // there is no key
}

// Value implements [metrics.Emitter].
func (g *gossip) Value(m *metrics.Metric, v float64, labels ...string) {
	switch m {
	case metrics.ClusterHealthScore:
		g.health = v
	case metrics.ClusterRegistryLag:
		g.lag[labels[0]] = v
	case metrics.ClusterEncrypted:
		g.readable = v == 0
	}
}

// Histogram implements [metrics.Emitter].
func (g *gossip) Histogram(*metrics.Metric, []uint64, float64, ...string) {}

package members

import (
	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
)

// Measure is a [metrics.Source]. A single gateway has no cluster to measure.
func (m *Members) Measure(e metrics.Emitter) {
	if m.Joined == nil {
		return
	}
	s, state := m.Joined.Stats(), string(m.Own.Now())
	e.Value(metrics.ClusterInfo, 1, m.Cluster(), m.ID, m.Joined.Self().InstanceKey())
	for _, state := range []api.State{api.Starting, api.Up, api.Full, api.Draining, api.Left, api.Failed} {
		e.Value(metrics.ClusterMembers, 0, string(state))
	}
	e.Value(metrics.ClusterMembers, 1, state)
	for _, o := range m.Others() {
		e.Value(metrics.ClusterMembers, 1, string(o.State))
		e.Value(metrics.ClusterMemberSessions, float64(o.Sessions), o.ID)
	}
	for _, o := range m.Joined.Others() {
		measureOther(e, &o)
	}
	measureMembership(e, &s)
	e.Value(metrics.ClusterHealthScore, float64(s.HealthScore))
	e.Value(metrics.ClusterSuspectSelf, float64(s.Refuted))
	e.Value(metrics.ClusterQueueDepth, float64(s.Queue))
	e.Value(metrics.ClusterKeys, float64(s.Keys))
	e.Value(metrics.ClusterEncrypted, report.Number(s.Keys > 0))
}

// measureOther tells of one other member.
func measureOther(e metrics.Emitter, o *cluster.Other) {
	e.Value(metrics.ClusterMemberUp, report.Number(o.Online), o.ID)
	if !o.Online {
		return
	}
	e.Value(metrics.ClusterLinkUp, report.Number(o.Linked), o.ID)
	e.Value(metrics.ClusterUDPBlocked, report.Number(o.NoUDP), o.ID)
	e.Value(metrics.ClusterClockSkew, o.Skew.Seconds(), o.ID)
	e.Value(metrics.ClusterRegistryLag, o.Lag.Seconds(), o.ID)
	if o.Probes != nil {
		counts, sum := o.Probes.Read()
		e.Histogram(metrics.ClusterProbeRTT, counts, sum, o.ID)
	}
}

// measureMembership tells what the members had to say to each other.
func measureMembership(e metrics.Emitter, s *cluster.Stats) {
	for what, n := range s.Events {
		e.Value(metrics.ClusterEvents, float64(n), what)
	}
	for m, counts := range map[*metrics.Metric]map[[2]string]uint64{
		metrics.ClusterRegistryUpdates: s.Updates, metrics.ClusterJoins: s.Joins, metrics.ClusterBeacons: s.Beacons,
	} {
		for labels, n := range counts {
			e.Value(m, float64(n), labels[0], labels[1])
		}
	}
	e.Value(metrics.ClusterRecords, float64(s.Live), "live")
	e.Value(metrics.ClusterRecords, float64(s.Hidden), "hidden")
	e.Value(metrics.ClusterRecords, float64(s.Tombstones), "tombstone")
	counts, sum := s.Convergence.Read()
	e.Histogram(metrics.ClusterConvergence, counts, sum)
	for labels, t := range map[[2]string]cluster.Traffic{
		{"udp", "in"}: s.UDPIn, {"udp", "out"}: s.UDPOut, {"tcp", "in"}: s.TCPIn, {"tcp", "out"}: s.TCPOut,
	} {
		e.Value(metrics.ClusterMessages, float64(t.Messages), labels[0], labels[1])
		e.Value(metrics.ClusterBytes, float64(t.Bytes), labels[0], labels[1])
	}
}

package backends

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// An address is one resolved endpoint of a backend, with its state for the admin API.
type address struct {
	*upstream.Endpoint
	of            *BackEnd
	state, reason string
}

func (b *BackEnd) addresses() (list []address) {
	current, retired := b.Addresses()
	replicas, whole := b.Replicas(), b.whole()
	replicaSet := upstream.SetOf(replicas)
	for i, e := range slices.Concat(current, retired) {
		a := address{Endpoint: e, of: b}
		switch {
		case e.Drained(), replicaSet.Has(e):
			a.state, a.reason = b.replica(e).state()
		case i >= len(current):
			a.state, a.reason = "retired", "it has left the DNS"
		case replicas != nil, !e.InRotation() && whole.inRotation:
			a.state, a.reason = "unused", e.Summary().Error
		default:
			a.state, a.reason = whole.state()
		}
		list = append(list, a)
	}
	return list
}

// target describes b and its addresses for the API.
func (b *BackEnd) target() api.Target {
	whole := b.whole()
	t := api.Target{URI: whole.name, Transport: b.Transport(), Sessions: int(whole.counted.Connections), Sent: whole.counted.Connects[outage.OK]}
	t.State, t.Reason = whole.state()
	t.Unchecked = t.Reason == uncheckedReason
	var sum upstream.Traffic
	relayed := b.Relayed()
	add := func(row api.Address, addr netip.AddrPort) {
		b.addRelayed(&row, relayed[addr])
		delete(relayed, addr)
		row.Unchecked = row.Reason == uncheckedReason
		if row.Pinned != nil && whole.drained {
			t.Pinned = cmp.Or(t.Pinned, &api.PinnedSessions{Until: row.Pinned.Until})
			t.Pinned.Requests += row.Pinned.Requests
			t.Pinned.Users += row.Pinned.Users
		}
		if row.URI != "" {
			t.Addresses = append(t.Addresses, row)
		}
	}
	for _, a := range b.addresses() {
		f, recent := a.Summary(), a.LastMinute()
		if b.service.isView() { // The parent http.proxy reports all traffic, so show only the connection count here.
			f, recent = outage.Summary{Connections: int64(a.ViewLeases())}, upstream.Traffic{}
		}
		row := api.Address{URI: b.AddressURI(a.Addr), State: a.state, Reason: a.reason, Sessions: int(f.Connections), Sent: f.Connects[outage.OK], LastMinute: trafficOf(recent)}
		if until, ok := a.KeepsSessions(); ok {
			row.Pinned = &api.PinnedSessions{Until: until, Requests: a.PinnedRequests(), Users: a.PinnedUsers()}
		}
		sum = upstream.Traffic{Served: sum.Served + recent.Served, Abandoned: sum.Abandoned + recent.Abandoned, Waited: sum.Waited + recent.Waited, Errors: sum.Errors + recent.Errors}
		add(row, a.Addr)
	}
	for addr, r := range relayed { // These addresses are not in this member's DNS answers.
		if r.InUse {
			add(api.Address{URI: b.AddressURI(addr), State: "down", Reason: "it is reached only through another member"}, addr)
		}
	}
	t.LastMinute = trafficOf(sum)
	slices.SortFunc(t.Addresses, func(a, b api.Address) int { return cmp.Compare(a.URI, b.URI) })
	return t
}

// addRelayed adds the connections that are relayed through other members to the row of an address, so that a drain
// waits for them too.
func (b *BackEnd) addRelayed(row *api.Address, r upstream.RelayedAddress) {
	if b.service.isView() {
		r.Clients = r.ViewClients
	}
	row.Sessions += r.Clients
	if r.Drained {
		row.State, row.Reason = server{drained: true}.state()
	}
	if r.KeepsSessions {
		row.Pinned = cmp.Or(row.Pinned, &api.PinnedSessions{Until: r.PinsEnd})
		row.Pinned.Requests += r.PinnedRequests
	}
}

func trafficOf(t upstream.Traffic) api.BackEndTraffic {
	return api.BackEndTraffic{Served: t.Served, Latency: t.Waited / float64(max(t.Served+t.Abandoned, 1)), Errors: t.Errors}
}

// maxMeasured is how many addresses of one service get their own metric series.
const maxMeasured = 100

// measureAddresses emits the metrics of each backend address. Beyond maxMeasured, healthy addresses are omitted first.
func (s *Service) measureAddresses(e metrics.Emitter) {
	var list []address
	for _, b := range s.List {
		list = append(list, b.addresses()...)
	}
	list = slices.DeleteFunc(list, func(a address) bool { return a.state == "unused" })
	if len(list) == 0 {
		return
	}
	slices.SortStableFunc(list, func(a, b address) int {
		return cmp.Or(cmp.Compare(report.Number(a.state == "active"), report.Number(b.state == "active")), a.Addr.Compare(b.Addr))
	})
	service := s.Config.Name
	e.Value(metrics.AddressesOmitted, float64(max(len(list)-maxMeasured, 0)), service)
	for _, a := range list[:min(len(list), maxMeasured)] {
		f, label := a.Summary(), unixsock.Format(a.Addr)
		if !a.of.isDirect() {
			label = a.of.uri.Authority()
		}
		e.Value(metrics.AddressUp, report.Number(f.Up && a.state != "down"), service, f.URI, label)
		e.Value(metrics.AddressDrained, report.Number(a.Drained()), service, f.URI, label)
		e.Value(metrics.AddressConnections, float64(f.Connections), service, f.URI, label)
		for kind := range upstream.NumErrorKinds {
			e.Value(metrics.AddressErrors, float64(a.Errors(kind)), service, f.URI, label, kind.String())
		}
		counts, sum := a.Latency()
		e.Histogram(metrics.AddressLatency, counts, sum, service, f.URI, label)
	}
}

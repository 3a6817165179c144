package tunnels

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/reverse"
)

// A fakeSource has the status that a test gives it.
type fakeSource struct {
	reverse.NameStatus                // of its one name
	rest               reverse.Status // without names
	hangs              bool
	asked              int
}

func (p *fakeSource) Counters() *reverse.Status {
	s := p.rest
	s.Names = []reverse.NameStatus{p.NameStatus}
	s.Names[0].Name = "pipe://office"
	return &s
}

func (p *fakeSource) Status(context.Context) (*reverse.Status, error) {
	if p.asked++; p.hangs {
		return nil, context.DeadlineExceeded
	}
	return p.Counters(), nil
}

const (
	reverseOption = "<kz:reverse>ws://dmz.example.com:8000/meet</kz:reverse>"
	outerService  = "<accept>ws://dmz.example.com:8000/chat</accept><connect>pipe://office</connect><type>proxy</type><connect-options>" + reverseOption + "<kz:reverse.from>*</kz:reverse.from></connect-options>"
	innerService  = "<accept>pipe://office</accept><type>echo</type><accept-options>" + reverseOption + "</accept-options>"
)

var office = netip.MustParseAddr("192.0.2.4")

func viewOf(t *testing.T, service string, p *fakeSource) *View {
	t.Helper()
	cfg, faults := conf.Parse("gateway.xml", []byte(`<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">`+
		"\n<service><name>chat</name>"+service+"</service></gateway-config>"), conf.Options{})
	if cfg == nil || len(cfg.Meetings) != 1 {
		t.Fatal(faults)
	}
	v := &View{member: "self", servedElsewhere: func(*conf.Service) bool { return false }, isReachable: func(*conf.Service, conf.URI) bool { return p.Missing == "" }}
	v.add(cfg.Meetings[0], p)
	return v
}

func peersIn(states ...reverse.State) (n reverse.NameStatus) {
	for _, s := range states {
		n.Peers = append(n.Peers, reverse.PeerStatus{Addr: office, Multiplexed: true, State: s, Tunnels: 1})
	}
	return n
}

func TestLoopsAreAskedSeldomAndMayHang(t *testing.T) {
	p := &fakeSource{NameStatus: peersIn(reverse.Up)}
	v, now := viewOf(t, innerService, p), time.Now().Add(-time.Hour)
	for range 10 {
		v.Troubles(now)
	}
	if p.asked != 1 {
		t.Errorf("the loops were asked %d times at one moment", p.asked)
	}
	p.hangs = true
	if list := v.Tunnels(); len(list) != 1 || list[0].State != api.TunnelUp {
		t.Errorf("the last answer is not shown: %+v", list)
	}
	if found := v.Check(t.Context()); len(found) != 1 {
		t.Errorf("the doctor finds %+v", found)
	}
}

func TestTextsOfPeersArePlain(t *testing.T) {
	const wild = "a\x1b[2J\nb\xff"
	p := &fakeSource{NameStatus: peersIn(reverse.Up)}
	p.Peers[0].Member, p.Peers[0].Release, p.Peers[0].Certificate = wild+strings.Repeat("x", 500), wild, wild
	p.rest.ActiveRefusals = []reverse.RefusedBind{{Name: wild, Peer: office, Text: wild}}
	v := viewOf(t, outerService, p)
	list := v.Tunnels()
	if len(list) != 2 || list[1].State != api.TunnelRefused || list[1].Lacks() || len(list[0].Peers[0].Member) > 120 {
		t.Fatalf("got %+v", list)
	}
	if all := fmt.Sprint(list, v.Troubles(time.Now())); strings.ContainsAny(all, "\x1b\n") || strings.Contains(all, "\xff") {
		t.Errorf("got %q", all)
	}
}

func TestInnerServiceSaysThatItHasNoTunnel(t *testing.T) {
	list := []api.Service{{Name: "chat", Accepts: []string{"pipe://office"}}, {Name: "other"}}
	viewOf(t, innerService, new(fakeSource)).ShowServices(list)
	if list[0].Health != api.Failing || len(list[0].Troubles) != 1 || list[1].Health != "" {
		t.Errorf("got %+v", list)
	}
}

// tunnelsByPeer is an emitter that keeps [metrics.Tunnels].
type tunnelsByPeer map[string]float64

func (e tunnelsByPeer) Value(m *metrics.Metric, v float64, labels ...string) {
	if m == metrics.Tunnels {
		e[labels[slices.Index(m.Labels, "peer")]] += v
	}
}

func (tunnelsByPeer) Histogram(*metrics.Metric, []uint64, float64, ...string) {}

func TestPeersHaveFewSeries(t *testing.T) {
	p := &fakeSource{NameStatus: peersIn(make([]reverse.State, 100)...)}
	for i := range p.Peers[1:] {
		p.Peers[i+1].Member = fmt.Sprint("inner-", i)
	}
	got := tunnelsByPeer{}
	viewOf(t, outerService, p).Measure(got)
	if len(got) != maxPeerSeries+1 || got["other"] != 100-maxPeerSeries || got[office.String()] != 1 {
		t.Errorf("got %v", got)
	}
}

func TestNewTunnelIsShownAtOnce(t *testing.T) {
	p := &fakeSource{NameStatus: reverse.NameStatus{Missing: "none has bound it"}}
	v, now := viewOf(t, outerService, p), time.Now()
	if got := v.Troubles(now); len(got) != 1 {
		t.Fatalf("without a tunnel: %v", got)
	}
	p.NameStatus = peersIn(reverse.Up)
	if got := v.Troubles(now); len(got) != 0 {
		t.Errorf("with a tunnel: %v", got)
	}
}

package gateway

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/admin/record"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// A scraped has the values of a scrape. A key is the metric's name, without gateway_, and its labels: "service_up chat echo".
type scraped map[string]float64

func (m scraped) key(of *metrics.Metric, labels []string) string {
	if len(labels) != len(of.Labels) {
		panic(fmt.Sprint(of.Name, " has the labels ", of.Labels, ", not ", labels))
	}
	return strings.Join(append([]string{strings.TrimPrefix(of.Name, "gateway_")}, labels...), " ")
}

// Value implements [metrics.Emitter].
func (m scraped) Value(of *metrics.Metric, v float64, labels ...string) { m[m.key(of, labels)] += v }

// Histogram implements [metrics.Emitter]. Besides the sum, "...<=64" is the count of that bucket.
func (m scraped) Histogram(of *metrics.Metric, counts []uint64, _ float64, labels ...string) {
	if len(counts) != len(of.Buckets)+1 {
		panic(of.Name + " has other buckets")
	}
	for i, n := range counts {
		m[m.key(of, labels)] += float64(n)
		if i < len(of.Buckets) {
			m[fmt.Sprint(m.key(of, labels), "<=", of.Buckets[i])] += float64(n)
		}
	}
}

func (g *Gateway) scrape() scraped {
	m := make(scraped)
	for _, source := range g.sources() {
		source(m)
	}
	return m
}

// wants waits until the gateway has scraped all of want.
func (g *Gateway) wants(t *testing.T, want scraped) {
	t.Helper()
	var got scraped
	defer func() {
		for k, v := range want {
			if got[k] != v {
				t.Errorf("%s is %v, want %v", k, got[k], v)
			}
		}
	}()
	eventually(t, "figures", func() bool {
		got = g.scrape()
		for k, v := range want {
			if got[k] != v {
				return false
			}
		}
		return true
	})
}

// A member says of its clients, back ends and itself what is so.
func TestFigures(t *testing.T) {
	ip := freeport.Loopback("127.0.0.61")
	back, err := net.Listen("tcp", freeport.At(t, ip))
	if err != nil {
		t.Fatal(err)
	}
	defer back.Close()
	go func() {
		for {
			c, err := back.Accept()
			if err != nil {
				return
			}
			go func() { _, _ = io.Copy(c, c); c.Close() }()
		}
	}()
	at := freeport.At(t, ip)
	g := start(t, `<service><name>wire</name><accept>tcp://`+at+`</accept><connect>tcp://`+back.Addr().String()+`</connect><type>proxy</type></service>`)
	up := "tcp://" + back.Addr().String()

	client := func() net.Conn {
		t.Helper()
		c, err := net.Dial("tcp", at)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		return c
	}
	c := client()
	if _, err := io.WriteString(c, "12345"); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(c, make([]byte, 5)); err != nil {
		t.Fatal(err)
	}
	g.wants(t, scraped{
		"listener_connections " + at + " tcp": 1, "listener_connections_total " + at + " tcp": 1,
		"wire_bytes_total " + at + " in": 5, "wire_bytes_total " + at + " out": 5,
		"upstream_connections wire " + up: 1, "upstream_connects_total wire " + up + " ok": 1, "upstream_up wire " + up: 1,
		"upstream_connect_duration_seconds wire": 1,
		"service_up wire proxy":                  1, "service_binds_total wire start": 1, "state up": 1,
	})
	f := g.self().Figures
	if f.Connections != 1 || f.Files < 3 || f.FilesLimit < f.Files || f.Memory < 1<<20 || f.Goroutines < 3 || f.LoopLag <= 0 || f.LoopLag > 1 || f.CPU < 0 || f.CPU > 1 {
		t.Errorf("figures %+v", f)
	}

	// The back end dies under its client, and refuses the next.
	back.Close()
	if c, err := net.Dial("tcp", at); err == nil { // The gateway's reset may fail the dial.
		defer c.Close()
	}
	g.wants(t, scraped{"upstream_up wire " + up: 0, "upstream_connects_total wire " + up + " refused": 1})
	s := g.services.Services()[0]
	if len(s.BackEnds) != 1 || s.BackEnds[0].State != "down" || s.BackEnds[0].Sent != 1 || !strings.Contains(s.LastError, "connection refused") || s.LastErrorAt.IsZero() {
		t.Errorf("service %+v", s)
	}

	// A member that drains takes nobody.
	g.services.refuseNew(true)
	if _, err := client().Read(make([]byte, 1)); err == nil {
		t.Error("a client got in")
	}
	g.wants(t, scraped{
		"listener_rejected_total " + at + " draining": 1, "service_up wire proxy": 0, "service_unbinds_total wire drain": 1,
	})
	g.services.refuseNew(false)
	g.wants(t, scraped{"service_up wire proxy": 1, "service_binds_total wire drain": 1})
}

func measuredBy(s metrics.Source) scraped {
	m := make(scraped)
	s(m)
	return m
}

func (m scraped) atLeast(t *testing.T, least float64, names ...string) {
	t.Helper()
	for _, name := range names {
		if v, ok := m[name]; v < least || !ok {
			t.Errorf("%s is %v, want at least %v", name, v, least)
		}
	}
}

func TestBalancerIsSeen(t *testing.T) {
	t.Parallel()
	p := newPair(t, [2]string{"127.0.61.1", "127.0.61.2"}, "")
	uri := "ws://" + p.front + "/echo"
	targets := [2]string{"ws://" + hostPort(p.ips[0], p.port) + "/echo", "ws://" + hostPort(p.ips[1], p.port) + "/echo"}

	var cookies [2]string
	for cookies[0] == "" || cookies[1] == "" {
		_, to, c := p.ask(0, follows)
		cookies[to] = c
	}
	explain := func(q api.Question) api.Choice {
		t.Helper()
		q.Balancer = uri
		c, err := p.gs[0].balancers.Explain(q)
		if err != nil || len(c.Reasons) != 2 {
			t.Fatalf("%+v: %+v, %v", q, c, err)
		}
		return c
	}
	before := measuredBy(p.gs[0].balancers.Measure)
	if c := explain(api.Question{Kind: "http", Client: netip.MustParseAddr("10.1.2.3")}); c.Action != "redirect" ||
		c.Reasons[0].Chance < .3 || c.Reasons[1].Chance < .3 || c.Reasons[0].Chance+c.Reasons[1].Chance != 1 {
		t.Errorf("a new client: %+v", c)
	}
	for i, cookie := range cookies {
		if c := explain(api.Question{Kind: "http", Cookie: cookie}); c.Target != targets[i] && !strings.Contains(c.Reasons[i].Reason, "has just left") {
			t.Errorf("a client of member %d: %+v", i, c)
		}
	}
	if c := explain(api.Question{}); c.Action != map[string]string{targets[0]: "serve", targets[1]: "relay"}[c.Target] {
		t.Errorf("a plain WebSocket: %+v", c)
	}
	if c := explain(api.Question{Kind: "http", Secure: true}); c.Action != "none" || !strings.Contains(c.Reasons[0].Reason, "TLS") {
		t.Errorf("a client that speaks TLS: %+v", c)
	}
	for _, q := range []api.Question{{Balancer: "ws://nobody/"}, {Balancer: uri, Kind: "smtp"}, {Balancer: uri, Cookie: "a\nb"}} {
		if _, err := p.gs[0].balancers.Explain(q); err == nil {
			t.Errorf("%+v was answered", q)
		}
	}
	for name, n := range measuredBy(p.gs[0].balancers.Measure) {
		if n != before[name] {
			t.Errorf("to explain has changed %s from %v to %v", name, before[name], n)
		}
	}

	if err := p.gs[1].steering().Enable(uri, targets[1], false); err != nil {
		t.Fatal(err)
	}
	p.eventuallyOffers(0, 0)
	if c := explain(api.Question{Kind: "http"}); c.Target != targets[0] || c.Reasons[1].Chance != 0 || !strings.Contains(c.Reasons[1].Reason, "operator") {
		t.Errorf("with a disabled target: %+v", c)
	}
	p.ask(0, follows, "Cookie: "+cookies[1])
	p.ask(0, follows, "Cookie: "+cookies[1][:len(cookies[1])-1]+"!")
	mustEcho(t, p.ips[0], uri, plainClient)
	m := measuredBy(p.gs[0].balancers.Measure)
	m.atLeast(t, 1, "balancer_targets "+uri+" active", "balancer_targets "+uri+" disabled", "balancer_table_version",
		"balancer_selection_duration_seconds", "balancer_sticky_total "+uri+" miss", "balancer_sticky_total "+uri+" invalid",
		"balancer_redirects_total "+uri+" "+targets[0]+" handshake", "balancer_redirects_total "+uri+" "+targets[1]+" handshake",
		"balancer_redirects_total "+uri+" "+targets[0]+" here")
	if n := p.gs[0].self().Figures.RedirectsTotal; n == 0 {
		t.Error("no client was sent on")
	}
	b := p.gs[0].balancers.Balancers()
	if len(b) != 1 || b[0].Policy != "auto" || b[0].Affinity != "auto" || len(b[0].Targets) != 2 ||
		b[0].Targets[0].State != "active" || b[0].Targets[0].Sent == 0 || b[0].Targets[1].State != "disabled" || b[0].Targets[1].Reason == "" {
		t.Errorf("balancers: %+v", b)
	}

	if err := p.gs[0].steering().Enable(uri, targets[1], true); err == nil {
		t.Error("a target of another member was enabled here")
	}
	if err := p.gs[1].steering().Enable(uri, targets[1], true); err != nil {
		t.Error(err)
	}
	p.eventuallyOffers(0, 0, 1)
	for _, g := range p.gs {
		g.steering().Enable(uri, targets[0], false)
		g.steering().Enable(uri, targets[1], false)
	}
	p.eventuallyOffers(0)
	if status, _, _ := p.ask(0); status != 503 {
		t.Errorf("status %d without a target", status)
	}
	measuredBy(p.gs[0].balancers.Measure).atLeast(t, 1, "balancer_no_target_total "+uri+" false")
}

func (g *Gateway) told(kind string) []api.Event { return toldIn(g.report.Journal, kind) }

func toldIn(journal *record.Journal, kind string) (list []api.Event) {
	for _, e := range journal.Events(0) {
		if e.Kind == kind {
			list = append(list, e)
		}
	}
	return list
}

func TestMembersAreSeen(t *testing.T) {
	p := newPair(t, [2]string{"127.0.62.1", "127.0.62.2"}, "")
	g, other := p.gs[0], p.gs[1]
	seen := func() api.Member {
		t.Helper()
		list := g.members.Others()
		if len(list) != 1 || list[0].ID != other.members.ID {
			t.Fatalf("others: %+v", list)
		}
		return list[0]
	}
	eventually(t, "the other member is up, linked and answers probes", func() bool {
		m := seen()
		return m.State == api.Up && m.Linked && m.RTT > 0 && m.Skew < 1 && !m.Since.IsZero()
	})
	mustEcho(t, p.ips[1], "ws://"+hostPort(p.ips[1], p.port)+"/echo")
	eventually(t, "its client is told of", func() bool { return seen().Sessions == 1 })

	id := other.members.ID
	m := measuredBy(g.members.Measure)
	m.atLeast(t, 1, "cluster_info "+g.cfg.Cluster.Name+" "+g.members.ID+" "+g.members.Joined.Self().InstanceKey(), "cluster_member_up "+id, "cluster_member_sessions "+id,
		"cluster_mesh_link_up "+id, "cluster_probe_rtt_seconds "+id, "cluster_events_total join", "cluster_events_total update", "cluster_convergence_seconds",
		"cluster_registry_updates_total direct applied", "cluster_messages_total udp in", "cluster_messages_total udp out", "cluster_messages_total tcp in",
		"cluster_bytes_total udp in", "cluster_bytes_total tcp out")
	m.atLeast(t, 2, "cluster_members up", "cluster_registry_records live")
	m.atLeast(t, 0, "cluster_udp_blocked "+id, "cluster_keys", "cluster_encrypted", "cluster_queue_depth", "cluster_health_score",
		"cluster_registry_lag_seconds "+id, "cluster_suspect_self_total")

	other.members.Own.Publish(balance.Draining)
	eventually(t, "the other member drains", func() bool { return seen().State == api.Draining && len(g.told("cluster.member_draining")) == 1 })
	other.members.Own.Publish(balance.Leaving)
	eventually(t, "the other member stops", func() bool { return seen().State == api.Stopping })
	_ = other.Stop(context.Background())
	eventually(t, "the other member has left", func() bool { m := seen(); return m.State == api.Left && !m.Linked })
	if up, down := g.told("cluster.member_up"), g.told("cluster.member_down"); len(up) != 1 || len(down) != 1 || !strings.HasSuffix(down[0].Text, "has left") {
		t.Errorf("journal: %+v, %+v", up, down)
	}
	if err := g.steering().Forget(id); err != nil || len(g.members.Others()) != 0 {
		t.Errorf("%v: %d others after they were forgotten", err, len(g.members.Others()))
	}
}

// An autoscaler does not remove pods while one of them lacks the metric.
func TestClientSessionsAreCountedFromTheStart(t *testing.T) {
	t.Parallel()
	uri, backend := "ws://"+localAddr(t)+"/", localAddr(t)
	serve(t, backend, new(judge))
	g := start(t, serviceXML("chat", "proxy", uri, "<connect>ws://"+backend+"/</connect>"))
	if n, present := g.scrape()["client_sessions"]; !present || n != 0 {
		t.Errorf("before the first client: %v, present: %v", n, present)
	}
	mustEcho(t, "127.0.0.1", uri)
	g.wants(t, scraped{"client_sessions": 1})
}

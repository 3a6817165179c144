package gateway

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"weak"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream"
)

// counters returns the counters that the running generation has itself, without any baseline.
func (r *reloading) counters() map[string]float64 {
	all := make(map[string]float64)
	for _, s := range metrics.Read(r.sources()...) {
		key := fmt.Sprint(s.Metric, s.Labels)
		all[key] = s.Value
		for _, n := range s.Counts {
			all[key] += float64(n)
		}
	}
	return all
}

func TestCountersBelongToTheProcess(t *testing.T) {
	t.Parallel()
	s, at, udp, port, backend := newStage(t), localAddr(t), localAddr(t), freeport.New(t), newChatServer(t, "one")
	config := s.realm("Basic", "") + wsProxyKind.xml("chat", at, "a", properties(handsOver), backend) + httpProxyKind.xml("web", at, "b", "", backend) +
		strings.Replace(serviceXML("secret", "echo", "ws://"+at+"/secret", ""), "</service>",
			"<realm-name>demo</realm-name><authorization-constraint><require-role>NOBODY</require-role></authorization-constraint></service>", 1) +
		serviceXML("feed", "broadcast", "ws://"+at+"/feed", "<connect>"+wsProxyKind.uri(backend)+"</connect>") + serviceXML("udp", "echo", "udp://"+udp, "") +
		balanced("127.0.0.1", port, "balanced")
	g := startReloading(t, config)
	for _, path := range []string{"a", "b"} {
		reply, _ := chat(t, at, path)
		wantReply(t, reply, "one  hi")
	}
	mustEcho(t, "127.0.0.1", fmt.Sprintf("ws://balancer.example.com:%d/balanced", port))
	datagram(t, udpDial(t, udp), "hello")
	get(t, at, "/secret", at, with(upgradeHeaders, "Authorization: Basic "+base64.StdEncoding.EncodeToString([]byte("joe:welcome")))...)
	get(t, at, "/nowhere", at)
	get(t, at, "/", at, "no header")
	if err := cmp.Or(g.steering().StopService("feed"), g.steering().StartService("feed")); err != nil {
		t.Fatal(err)
	}

	before, counted := g.counters(), make(map[string]bool)
	g.reload(config)
	after := g.counters()
	for series, n := range before {
		if after[series] < n {
			t.Errorf("%s has gone from %v to %v", series, n, after[series])
		}
		name, _, _ := strings.Cut(series, "[")
		counted[name] = counted[name] || n > 0
	}
	for _, m := range []*metrics.Metric{
		metrics.Messages, metrics.UpstreamConnects, metrics.HandshakeFailures, metrics.HTTPParseErrors, metrics.AuthAttempts, metrics.AuthorizationDenied,
		metrics.BalancerRedirects, metrics.ServiceUnbinds,
	} {
		if !counted[m.Name] {
			t.Errorf("the test has not raised %s", m.Name)
		}
	}
}

func TestCountersOfARemovedServiceKeepTheirValues(t *testing.T) {
	t.Parallel()
	at, probes := localAddr(t), localAddr(t)
	rest := serviceXML("kept", "echo", "ws://"+at+"/kept", "") +
		"<kz:gateway><kz:probe.listen>" + probes + "</kz:probe.listen><kz:probe.metrics>true</kz:probe.metrics></kz:gateway>"
	g := startReloading(t, serviceXML("gone", "echo", "ws://"+at+"/gone", "")+rest)
	mustEcho(t, "127.0.0.1", "ws://"+at+"/gone")
	mustEcho(t, "127.0.0.1", "ws://"+at+"/kept")
	g.reload(rest)
	g.reload(rest)
	text := body(t, get(t, probes, "/metrics", probes))
	for _, service := range []string{"gone", "kept"} {
		if want := `gateway_sessions_opened_total{service="` + service + `",side="accept",transport="ws"} 1` + "\n"; !strings.Contains(text, want) {
			t.Errorf("the metrics lack %s", want)
		}
	}
}

func TestDiscardedGenerationLeavesTheProcessAsItWas(t *testing.T) {
	t.Parallel()
	at, port, backend := localAddr(t), freeport.New(t), newChatServer(t, "one")
	taken, err := net.Listen("tcp", freeport.At(t, "127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	g := startReloading(t, wsProxyKind.xml("chat", at, "a", properties(maximumOne), backend)+balanced("127.0.0.1", port, "balanced"))
	reply, leave := chat(t, at, "a")
	wantReply(t, reply, "one  hi")
	queued, _ := chat(t, at, "a")
	g.wantWaiting("chat", 1)
	describe := func() string {
		return fmt.Sprint(g.registry.Len(), g.names.Snapshot(), g.members.Table.Tables(), g.members.Table.Snapshot(), g.backEndsOf(), g.services.byName["chat"].pool().Waiting())
	}

	before := describe()
	other := strings.Replace(wsProxyKind.xml("talk", at, "a", "", newChatServer(t, "two")), "<connect>ws://127.0.0.1", "<connect>ws://localhost", 1) +
		balanced("127.0.0.1", port, "other") + serviceXML("late", "echo", "ws://"+taken.Addr().String()+"/", "")
	dryRun := g.prepare(other)
	_, _ = dryRun.DryRun(t.Context())
	dryRun.Discard()
	if _, err := g.prepare(other).Commit(1); err == nil {
		t.Fatal("reloaded")
	}
	if after := describe(); after != before {
		t.Errorf("before: %s\nafter:  %s", before, after)
	}
	leave()
	wantReply(t, queued, "one  hi")
}

// It runs alone, as it measures the heap.
//
//ci:sequential
func TestStateOfRemovedServicesAndBackendsIsFreed(t *testing.T) {
	testkit.Slow(t)
	at, backend := localAddr(t), newChatServer(t, "one")
	config := func(n int) string {
		connect := func(scheme string) string {
			return fmt.Sprintf("<connect>%s://%s/%d/</connect>", scheme, backend.Listener.Addr(), n)
		}
		own := func(kind, scheme, more string) string {
			return serviceXML(fmt.Sprint(kind, n), kind, fmt.Sprintf("%s://%s/%s/%d/", scheme, at, kind, n), more)
		}
		return serviceXML("lasting", "proxy", "ws://"+at+"/a/", connect("ws")) + own("proxy", "ws", connect("ws")) +
			own("http.proxy", "http", connect("http")) + own("broadcast", "ws", connect("ws")) + own("balancer", "ws", "")
	}
	g := startReloading(t, config(0))
	reply, _ := chat(t, at, "a") // its backend is removed by the first reload
	wantReply(t, reply, "one  hi")

	n, file := 0, writeConfig(t, "")
	reloadAndMeasure := func(times int) (heap uint64, objects int) {
		var states []weak.Pointer[upstream.BackendState]
		for range times {
			response, err := http.Get(fmt.Sprintf("http://%s/http.proxy/%d/", at, n))
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()
			for _, b := range g.services.drainable() {
				states = append(states, weak.Make(b.BackendState))
			}
			n++
			if err := os.WriteFile(file, []byte(document(config(n))), 0o600); err != nil {
				t.Fatal(err)
			}
			cfg, faults := check.Load(file, conf.Options{})
			if cfg == nil {
				t.Fatal(faults)
			}
			g.commit(cfg)
		}
		http.DefaultClient.CloseIdleConnections() // an idle connection holds its generation until its next request
		eventually(t, "the collector has freed the removed backends", func() bool {
			runtime.GC()
			return !slices.ContainsFunc(states, func(p weak.Pointer[upstream.BackendState]) bool { return p.Value() != nil })
		})
		states = nil
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.HeapAlloc, g.registry.Len()
	}
	for i := range 2000 { // alarms would fill the journal meanwhile, the more so on a slow machine
		g.report.Journal.Add(api.Event{Text: fmt.Sprintf("%100d", i)})
	}
	const reloads = 1000
	heap, objects := reloadAndMeasure(reloads / 2) // enough to fill the baseline of the metrics
	laterHeap, laterObjects := reloadAndMeasure(reloads)
	if growth := (int64(laterHeap) - int64(heap)) / reloads; laterObjects != objects || growth > 200 {
		t.Errorf("the registry has gone from %d to %d objects, and the heap has grown by %d bytes with each reload", objects, laterObjects, growth)
	}
}

package gateway

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// numbered repeats text n times, with # replaced by the number of each copy.
func numbered(n int, text string) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(strings.ReplaceAll(text, "#", fmt.Sprint(i)))
	}
	return b.String()
}

func bytesAllocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// allocationsByJob returns the bytes that a gateway with these services allocates for each of its jobs.
func allocationsByJob(t *testing.T, services string) map[string]uint64 {
	g, cost := &reloading{t: t}, make(map[string]uint64)
	cost["start"] = bytesAllocatedBy(func() {
		g.Gateway = testkit.Must(New(load(t, services), Options{Logger: slog.New(slog.DiscardHandler)}))
		if err := g.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
	})
	defer func() { stopGateway(t, g.Gateway) }()
	cost["reload"] = bytesAllocatedBy(func() { g.reload(services) })
	cost["status"] = bytesAllocatedBy(func() {
		g.self()
		g.services.Services()
		g.balancers.Balancers()
		g.backends.Troubles(time.Now())
		metrics.Read(g.sources()...)
		testkit.Must(g.DryRun(t.Context(), g.forDryRun().Plan()))
	})
	return cost
}

//ci:sequential
func TestAllocationsAtTenTimesTheSize(t *testing.T) { // not parallel: it counts for the whole process
	testkit.Slow(t)
	const small = 60
	port, backend := freeport.New(t), localAddr(t)
	at, connect := hostPort("127.0.0.1", port), "<connect>http://"+backend+"/</connect>"
	bind := "<service-defaults><accept-options><http.bind>" + at + "</http.bind></accept-options></service-defaults>"
	for name, services := range map[string]func(n int) string{
		"paths": func(n int) string { return numbered(n, serviceXML("s#", "http.proxy", "http://"+at+"/#/", connect)) },
		"a pool": func(n int) string {
			return "<kz:pool><name>app</name>" + connect + "</kz:pool>" + numbered(n, serviceXML("s#", "http.proxy", "http://"+at+"/#/", "<connect>pool://app/#/</connect>"))
		},
		"hosts": func(n int) string {
			return bind + numbered(n, serviceXML("s#", "http.proxy", "http://h#.test/", connect))
		},
		"origins": func(n int) string {
			return numbered(n, "<service><name>s#</name><accept>ws://"+at+"/#</accept><type>echo</type>"+
				"<cross-site-constraint><allow-origin>*</allow-origin></cross-site-constraint></service>")
		},
		"accepts": func(n int) string {
			return bind + serviceXML("s", "http.proxy", "http://h.test/", numbered(n, "<accept>http://h#.test/</accept>")+connect)
		},
		"backends": func(n int) string {
			return serviceXML("s", "http.proxy", "http://"+at+"/", numbered(n, "<connect>http://"+backend+"/#/</connect>"))
		},
		"balancers": func(n int) string { return numbered(n, balanced("127.0.0.1", port, "p#")) },
	} {
		t.Run(name, func(t *testing.T) {
			few := allocationsByJob(t, services(small))
			for job, many := range allocationsByJob(t, services(10*small)) {
				t.Logf("%s: %d and %d bytes", job, few[job], many)
				if many > 20*few[job] { // maps and slices grow in steps, and the samplers allocate too
					t.Errorf("%s allocates %d times as much at ten times the size", job, many/few[job])
				}
			}
		})
	}
}

//ci:sequential
func TestReloadWithTheMostServices(t *testing.T) { // not parallel: it needs the CPUs
	testkit.Slow(t)
	at, backend := localAddr(t), localAddr(t)
	serve(t, backend, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.URL.Path) }))
	services := func(version string) string {
		return numbered(10000, serviceXML("s#", "http.proxy", "http://"+at+"/#/", "<connect>http://"+backend+"/"+version+"/#/</connect>"))
	}
	g := startReloading(t, services("old"))
	g.reload(services("new"))
	client := http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}
	for _, path := range []string{"/0/", "/5000/page", "/9999/"} {
		res := testkit.Must(client.Get("http://" + at + path))
		if body := testkit.Must(io.ReadAll(res.Body)); string(body) != "/new"+path {
			t.Errorf("%s has reached %q", path, body)
		}
		_ = res.Body.Close()
	}
}

func TestWithdrawalOfTenTimesTheServices(t *testing.T) { // not parallel: it counts for the whole process
	cost := func(n int) uint64 {
		services := numbered(n, balanced("127.0.0.1", freeport.New(t), "p#"))
		g := testkit.Must(New(load(t, services), Options{Logger: slog.New(slog.DiscardHandler)}))
		if err := g.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		defer stopGateway(t, g)
		var calls sync.WaitGroup
		unlock := sync.OnceFunc(g.availability.Unlock)
		g.availability.Lock()
		defer unlock()
		for _, s := range g.services.list {
			s.halted.Store(true)
			calls.Go(func() { g.backendsChanged(false, s.serviceState) })
		}
		testkit.Eventually(t, "all calls to wait for the lock", func() bool {
			return !slices.ContainsFunc(g.services.list, func(s *service) bool { return s.pendingUp.Load() == nil })
		})
		bytes := bytesAllocatedBy(func() {
			unlock()
			calls.Wait()
		})
		if slices.ContainsFunc(g.services.list, func(s *service) bool { return !s.withdrawn.Load() }) {
			t.Error("a service has not been withdrawn")
		}
		return bytes
	}
	const samplers = 16 << 20
	if few, many := cost(60), cost(600); many > 20*few+samplers {
		t.Errorf("%d bytes, and %d at ten times the size", few, many)
	}
}

//go:build linux

package reverse

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
)

// While the inner gateway is silent, no outer gateway offers its services. A drain that begins then must not take its
// member for the last one, and requests that were given up meanwhile must leave no backend connection behind.
func TestReverseOuterDrainsAfterInnerWasSilent(t *testing.T) {
	t.Parallel()
	d := perimeter.NewDMZ(t, 2, 1)
	d.Settings = harness.Elements("kz:profile", "wan")
	leaver, other, inner := d.Members[0], d.Members[1], d.Inner[0]
	other.Install(harness.Kzfast(t))
	site := httptest.NewServer(http.HandlerFunc(respondByPath))
	t.Cleanup(site.Close)
	outward, inward := perimeter.ByKzReverse("ws://{ip}:{meet}/tunnel"), perimeter.ByKzReverse("ws://"+d.MeetAddr(leaver)+"/tunnel")
	d.UpCluster(outward.BalancedFront() + harness.Elements("kz:gateway", harness.Elements("kz:drain.linger", "1ms")) +
		harness.Svc("web", "http.proxy", "http", "/web/", harness.Elements("connect", "http://web.invalid/"), harness.Elements("connect-options", outward("http"))))
	d.UpInner(inward, harness.Elements("service", harness.Elements("name", "web", "accept", "http://web.invalid/", "connect", site.URL, "type", "http.proxy",
		"accept-options", inward("http"), "connect-options", harness.Elements("http.keepalive.timeout", "1"))))
	d.AllJoined()
	d.HandsOut(d.Members...)
	clients, stopRequests := d.NewTalkers(24, 200*time.Millisecond), requestImpatiently(t, d.Members)
	before := clients.On(leaver)

	inner.Signal(syscall.SIGSTOP)
	harness.Eventually(t, harness.Patience, func() bool { return sumOf(leaver, "gateway_balancer_targets", `state="active"`) == 0 }, "the services are still offered")
	leaver.Command("drain", "--force", "--deadline", "20s")
	other.ReplaceProgram()
	other.Reload()
	inner.Signal(syscall.SIGCONT)

	harness.Eventually(t, harness.Patience, func() bool { return clients.On(leaver) == 0 }, "clients stay at %s", leaver.Name)
	if l := clients.Look(); l.Moved != before || before == 0 {
		t.Errorf("%s had %d clients: %v", leaver.Name, before, l)
	}
	stopRequests()
	if sumOf(inner, "gateway_upstream_connect", `service="web"`) == 0 {
		t.Error("no request has reached the backend")
	}
	harness.Eventually(t, harness.Patience, func() bool { return sumOf(inner, "gateway_upstream_connections", `service="web"`) == 0 }, "a backend connection is left")
}

// sumOf adds up the series that have a label, of the metrics whose names begin with prefix.
func sumOf(m *harness.Member, prefix, label string) (sum float64) {
	for series, n := range m.Samples() {
		if strings.HasPrefix(series, prefix) && strings.Contains(series, label) {
			sum += n
		}
	}
	return sum
}

func respondByPath(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	switch r.URL.Path {
	case "/large":
		_, _ = w.Write(make([]byte, 1<<20))
	case "/stream":
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	case "/silent":
		<-r.Context().Done()
	}
}

// requestImpatiently sends each member requests of all kinds, and gives them up in any phase, until stop is called.
func requestImpatiently(t *testing.T, members []*harness.Member) (stop func()) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*harness.Patience)
	var running sync.WaitGroup
	for _, m := range members {
		for _, path := range []string{"short", "large", "stream", "silent"} {
			running.Go(func() {
				web := &http.Client{Transport: new(http.Transport)}
				defer web.CloseIdleConnections()
				for i := 0; ctx.Err() == nil; i++ {
					web.Timeout = 100 * time.Millisecond << (i % 4)
					if res, err := web.Post("http://"+m.Addr()+"/web/"+path, "text/plain", strings.NewReader(strings.Repeat("x", i%3*50_000))); err == nil {
						_, _ = io.Copy(io.Discard, res.Body)
						_ = res.Body.Close()
					}
					time.Sleep(50 * time.Millisecond)
				}
			})
		}
	}
	t.Cleanup(running.Wait)
	return func() { cancel(); running.Wait() }
}

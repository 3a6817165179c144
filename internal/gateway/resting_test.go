package gateway

import (
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func TestIdleServiceRaisesItsAlarms(t *testing.T) {
	t.Parallel()
	for _, event := range []string{"client", "drain", "monitor"} {
		t.Run(event, func(t *testing.T) {
			t.Parallel()
			at, backend := localAddr(t), localAddr(t)
			stop := echoServer(t, backend)
			g := startReloading(t, serviceXML("wire", "proxy", "tcp://"+at, "<connect>tcp://"+backend+"</connect>"))
			s, now := g.services.byName["wire"], time.Now()
			if err := s.upstreams()[0].Recheck(t.Context()); err != nil { // Monitoring would begin with a probe otherwise.
				t.Fatal(err)
			}
			raises := func(name string) bool {
				now = now.Add(time.Second)
				return slices.ContainsFunc(g.backends.Troubles(now), func(t api.Trouble) bool { return t.Name == name })
			}
			for range 100 { // The service rests after these.
				if raises("back_end_down") {
					t.Fatal("a working backend is reported down")
				}
			}
			stop()
			switch event {
			case "client":
				visit(t, at)
			case "monitor":
				s.monitorHealth()
			case "drain":
				if err := g.steering().DrainBackEnd("tcp://"+backend, "", 0, true); err != nil || !raises("back_end_drained") {
					t.Errorf("the first evaluation after the drain raises no alarm: %v", err)
				}
				return
			}
			eventually(t, "the backend is reported down", func() bool { return raises("back_end_down") })
		})
	}
}

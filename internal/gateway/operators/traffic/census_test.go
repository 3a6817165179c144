package traffic

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
)

// lateTraffic has one loop, which reports only when the test turns it. Each route has carried one request of 10 bytes.
func lateTraffic(n int) (*Traffic, *looptest.Loop[session.Transport], []*front.Route) {
	loop := &looptest.Loop[session.Transport]{Time: time.Now()}
	w := session.NewWorker(loop, 0, 0)
	t := &Traffic{ServiceOf: map[*session.Route]*conf.Service{nil: nil}}
	routes := make([]*front.Route, n)
	for i := range routes {
		routes[i] = new(front.Route)
		r := &routes[i].Route
		r.State, t.ServiceOf[r] = new(session.RouteState), new(conf.Service)
		c := w.Tally(r, session.Requests)
		c.Opened, c.In.Bytes = 1, 10
		c.Statuses.Count(200, 1)
	}
	t.Run([]*session.Worker{w}, nil)
	return t, loop, routes
}

func TestLateLoopCountsWithItsPreviousReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		traffic, loop, routes := lateTraffic(3)
		traffic.Sum(new(api.Figures))
		loop.Turn()
		var f api.Figures
		if traffic.Sum(&f); f.RequestsTotal != 3 || f.OpenedTotal != 3 || f.ClosedTotal != 0 || f.BytesInTotal != 30 {
			t.Errorf("the sums are %+v", f)
		}
		if n := traffic.Opened(routes[1]); n != 1 {
			t.Errorf("%d conversations have begun at one route", n)
		}
		if s := traffic.ByService()[traffic.ServiceOf[&routes[2].Route]]; s == nil || s.BytesIn != 10 {
			t.Errorf("a service has %+v", s)
		}
	})
}

func TestManyTalliesAreCopiedLessOften(t *testing.T) {
	for routes, want := range map[int]int{10: 20, 500: 4, 5000: 2} {
		synctest.Test(t, func(t *testing.T) {
			traffic, loop, _ := lateTraffic(routes)
			copies := make(map[*countersCopy]bool)
			for range 20 {
				traffic.Sum(new(api.Figures))
				loop.Turn()
				copies[traffic.loopReports.copies[0].Load()] = true
				loop.Advance(time.Second)
			}
			if len(copies) != want {
				t.Errorf("%d routes are copied %d times in 20 s, want %d", routes, len(copies), want)
			}
		})
	}
}

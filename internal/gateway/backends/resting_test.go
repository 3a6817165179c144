package backends

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream"
)

// A restingRig monitors one service with one real server. Its clock advances by a second for each evaluation.
type restingRig struct {
	t       *testing.T
	monitor *Monitor
	pool    *upstream.Pool
	backend *upstream.Backend
	server  net.Listener
	addrs   atomic.Pointer[[]netip.AddrPort]
	lookups atomic.Int64
	now     time.Time
}

func connectTo(ctx context.Context, addr netip.AddrPort) error {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", addr.String())
	if err == nil {
		_ = c.Close()
	}
	return err
}

func newRestingRig(t *testing.T, host string, o upstream.Options) *restingRig {
	r := &restingRig{t: t, server: testkit.Must(net.Listen("tcp", "127.0.0.1:0")), now: time.Now()}
	t.Cleanup(func() { _ = r.server.Close() })
	r.addrs.Store(&[]netip.AddrPort{netip.MustParseAddrPort(r.server.Addr().String())})
	c := &conf.Service{Name: "app", Connects: []conf.URI{testkit.Must(conf.ParseURI("tcp://" + host + ":80"))}}
	r.backend = &upstream.Backend{URI: c.Connects[0].String(), Probe: connectTo, Addrs: func() []netip.AddrPort {
		r.lookups.Add(1)
		return *r.addrs.Load()
	}}
	r.pool = upstream.New([]*upstream.Backend{r.backend}, o, slog.New(slog.DiscardHandler))
	r.pool.Start()
	t.Cleanup(r.pool.Stop)
	r.monitor = &Monitor{Config: new(conf.Config)}
	r.monitor.Watch(&Service{Config: c, Withdrawn: new(atomic.Bool)}, r.pool, r.pool.Backends())
	return r
}

func (r *restingRig) evaluate(times int) (last []api.Trouble) {
	for range times {
		r.now = r.now.Add(time.Second)
		last = r.monitor.Troubles(r.now)
	}
	return last
}

func (r *restingRig) isResting() bool { return r.monitor.roster.entries[0].isResting }

func (r *restingRig) mustRest() {
	r.t.Helper()
	if r.evaluate(3); !r.isResting() {
		r.t.Fatal("a service without clients does not rest")
	}
}

// awaitAlarm evaluates until the backend is reported down. The service may not rest meanwhile.
func (r *restingRig) awaitAlarm() {
	r.t.Helper()
	const name = "back_end_down"
	for range 100 {
		if slices.ContainsFunc(r.evaluate(1), func(t api.Trouble) bool { return t.Name == name }) {
			return
		}
		if r.isResting() {
			r.t.Fatalf("the service rests before it has raised %s", name)
		}
		time.Sleep(50 * time.Millisecond)
	}
	r.t.Fatalf("no alarm %s", name)
}

func TestRestingServiceWakesAtOnce(t *testing.T) {
	t.Parallel()
	for name, event := range map[string]func(*restingRig){
		"a client fails": func(r *restingRig) {
			e := r.pool.Endpoints()[0]
			e.Refused(connectTo(r.t.Context(), e.Addr))
		},
		"the doctor finds it down": func(r *restingRig) { r.monitor.Check(r.t.Context()) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRestingRig(t, "127.0.0.1", upstream.Options{})
			r.mustRest()
			_ = r.server.Close()
			event(r)
			r.awaitAlarm()
		})
	}
}

func TestRestingServiceKeepsItsHealthChecks(t *testing.T) {
	t.Parallel()
	r := newRestingRig(t, "127.0.0.1", upstream.Options{ActiveChecks: true, ProbeInterval: 20 * time.Millisecond})
	await := func(what string, isDone func() bool) {
		for deadline := time.Now().Add(time.Minute); !isDone(); time.Sleep(time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatal("timed out waiting until " + what)
			}
		}
	}
	await("the service rests between two checks", func() bool { r.evaluate(1); return r.isResting() })
	_ = r.server.Close()
	await("a check fails without any evaluation", func() bool { return !r.backend.InRotation() })
	r.awaitAlarm()
}

func TestServiceThatIsProbedWhenIdleNeverRests(t *testing.T) {
	t.Parallel()
	r := newRestingRig(t, "127.0.0.1", upstream.Options{OnAvailability: func(bool) {}})
	for range 30 {
		if r.evaluate(1); r.isResting() {
			t.Fatal("it rests, although its evaluation requests its probes")
		}
	}
}

func TestServiceRestsAMinuteAfterItsLastClient(t *testing.T) {
	t.Parallel()
	r := newRestingRig(t, "127.0.0.1", upstream.Options{})
	r.mustRest()
	lease := r.pool.NewLease(upstream.Request{})
	if err := lease.Acquire(); err != nil {
		t.Fatal(err)
	}
	if r.evaluate(200); r.isResting() {
		t.Fatal("it rests with a client, whose port is then not counted")
	}
	e := r.pool.Endpoints()[0]
	e.RecordResponse(200, time.Millisecond)
	lease.Release()
	if r.evaluate(30); r.isResting() || e.LastMinute().Served != 1 {
		t.Errorf("after 30 s: resting %v, last minute %+v", r.isResting(), e.LastMinute())
	}
	if r.evaluate(35); !r.isResting() || e.LastMinute().Served != 0 {
		t.Errorf("after 65 s: resting %v, last minute %+v", r.isResting(), e.LastMinute())
	}
}

func TestRestingServiceFollowsDNS(t *testing.T) {
	t.Parallel()
	r := newRestingRig(t, "app.test", upstream.Options{})
	r.mustRest()
	before := r.lookups.Load()
	if r.evaluate(5); r.lookups.Load() != before+5 {
		t.Errorf("%d lookups in 5 evaluations, want one in each, or the answer would go stale", r.lookups.Load()-before)
	}
	r.addrs.Store(&[]netip.AddrPort{netip.MustParseAddrPort("127.0.0.2:80")})
	if r.evaluate(1); r.isResting() {
		t.Error("a new DNS answer does not wake the service")
	}
}

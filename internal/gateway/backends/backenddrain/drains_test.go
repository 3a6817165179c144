package backenddrain

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/panics"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

const app = "http://app:80/"

func addrOf(n int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 1, byte(n >> 8), byte(n)}), 80)
}

func uriOf(addr netip.AddrPort) string { return "http://" + addr.String() + "/" }
func replica(n int) string             { return uriOf(addrOf(n)) }
func sameName(service string) string   { return service }

func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// A rig is a member whose services, shop and chat, have the backend app with numbered replicas.
type rig struct {
	*Drains
	t        *testing.T
	services []Backend
	answer   atomic.Pointer[[]netip.AddrPort]
	stopped  atomic.Int64 // a replica
}

func newRig(t *testing.T, group *tasks.Group) *rig {
	log := slog.New(slog.DiscardHandler)
	r := &rig{t: t, Drains: New(Options{Log: log, Tasks: group, Panics: &panics.Catcher{Logger: log}, Workers: func() []*session.Worker { return nil }})}
	r.resolveTo(1, 2, 3, 4)
	for _, name := range []string{"shop", "chat"} {
		b := &upstream.Backend{URI: app, Addrs: func() []netip.AddrPort { return *r.answer.Load() }, Probe: r.probe}
		upstream.New([]*upstream.Backend{b}, upstream.Options{}, log)
		r.services = append(r.services, Backend{Backend: b, Service: name, ListedAs: app, AddressURI: uriOf, CloseIdle: func() {}})
	}
	r.Configure(r.services, sameName)
	return r
}

func standalone(t *testing.T, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		group := tasks.New()
		defer group.End()
		r := newRig(t, group)
		r.Start()
		test(r)
	})
}

func (r *rig) probe(_ context.Context, addr netip.AddrPort) error {
	if addr == addrOf(int(r.stopped.Load())) {
		return syscall.ECONNREFUSED
	}
	return nil
}

func (r *rig) resolveTo(replicas ...int) {
	var addrs []netip.AddrPort
	for _, n := range replicas {
		addrs = append(addrs, addrOf(n))
	}
	r.answer.Store(&addrs)
}

// drained returns the drained replicas of both services, such as "12/1".
func (r *rig) drained() string {
	list := make([]string, len(r.services))
	for i, b := range r.services {
		current, _ := b.Addresses()
		for _, e := range current {
			if e.Drained() {
				list[i] += fmt.Sprint(e.Addr.Addr().As4()[3])
			}
		}
	}
	return strings.Join(list, "/")
}

func (r *rig) want(drained string) {
	r.t.Helper()
	if got := r.drained(); got != drained {
		r.t.Fatalf("drained: %q, want %q", got, drained)
	}
}

func (r *rig) drainHere(uri, service string) {
	r.t.Helper()
	if err := r.DrainBackEnd(uri, service, 0, true); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) undrainHere(uri, service string) {
	r.t.Helper()
	if _, err := r.UndrainBackEnd(uri, service); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) wantError(err error, text string) {
	r.t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		r.t.Errorf("got %v, want %q", err, text)
	}
}

func TestLatestOrderDecides(t *testing.T) {
	standalone(t, func(r *rig) {
		r.drainHere(replica(1), "")
		r.drainHere(replica(2), "shop")
		r.drainHere(replica(3), "shop")
		r.want("123/1")
		r.wantError(r.DrainBackEnd(replica(4), "", 0, false), "service shop has no other working backend")
		r.wantError(r.DrainBackEnd(replica(5), "", 0, true), "no service")
		r.undrainHere(replica(1), "chat")
		r.undrainHere(replica(2), "")
		r.want("13/")
		r.drainHere(app, "shop")
		_, err := r.UndrainBackEnd(replica(1), "")
		r.wantError(err, "all of "+app+" is drained")
		r.undrainHere(app, "")
		r.want("/")
	})
}

func TestForgottenUndrainsReviveNoDrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, tasks.New())
		r.drainHere(replica(1), "")
		r.undrainHere(app, "shop")
		r.drainHere(replica(2), "")
		r.undrainHere(replica(2), "chat")
		r.drainHere(replica(3), "chat")
		r.undrainHere(replica(3), "")
		pass(undrainMemory + time.Hour)
		r.Configure(r.services, sameName)
		r.want("2/1")
		if len(r.local) != 4 {
			t.Errorf("want two drains with their exceptions, got %+v", r.local)
		}
	})
}

func TestDrainEndsWithItsServer(t *testing.T) {
	for name, c := range map[string]struct {
		answer  []int
		stopped int64
		lasts   time.Duration
		want    string
	}{
		"restarted in place":        {[]int{1, 2}, 1, 2 * maxAbsence, "1/1"},
		"omitted by some answers":   {[]int{2}, 0, maxAbsence / 2, "1/1"},
		"removed":                   {[]int{2}, 1, 3 * time.Second, "/"},
		"taken by another's server": {[]int{2}, 0, maxAbsence + time.Minute, "/"},
	} {
		t.Run(name, func(t *testing.T) {
			standalone(t, func(r *rig) {
				r.drainHere(replica(1), "")
				r.resolveTo(c.answer...)
				r.stopped.Store(c.stopped)
				pass(c.lasts)
				r.resolveTo(1, 2)
				r.stopped.Store(0)
				pass(time.Second)
				r.want(c.want)
			})
		})
	}
}

func TestDeadlineCoversConnectionsThatNoAddressCounts(t *testing.T) {
	standalone(t, func(r *rig) {
		var lastWalk atomic.Int64
		r.o.Workers = func() []*session.Worker { lastWalk.Store(time.Now().Unix()); return nil }
		r.services[0].Opened() // as a relayed connection does
		if err := r.DrainBackEnd(replica(1), "shop", time.Minute, false); err != nil {
			r.t.Fatal(err)
		}
		if pass(time.Minute); lastWalk.Load() != time.Now().Unix() {
			r.t.Error("no clients were looked for at the deadline")
		}
	})
}

func TestReloadThatRemovesABackendEndsItsDrain(t *testing.T) {
	standalone(t, func(r *rig) {
		r.drainHere(app, "chat")
		r.Configure(r.services[:1], sameName)
		r.Configure(r.services, sameName)
		r.want("/")
	})
}

func TestUpgradeKeepsOrders(t *testing.T) {
	standalone(t, func(r *rig) {
		r.drainHere(replica(1), "shop")
		if err := r.DrainBackEnd(app, "chat", time.Hour, true); err != nil {
			r.t.Fatal(err)
		}
		next := newRig(r.t, r.o.Tasks)
		next.Restore(r.Snapshot())
		next.want("1/1234")
		if !slices.ContainsFunc(sorted(next.local), func(o order) bool { return time.Until(o.deadline()) == time.Hour }) {
			r.t.Errorf("the deadline is lost: %+v", next.local)
		}
	})
}

func TestOrdersAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, tasks.New())
		r.drainHere(replica(1), "")
		for n := range 2 * maxOrders {
			o := order{subject: subject{URI: replica(10 + n)}, Version: time.Now().UnixNano() + 1}
			if n >= maxDrains {
				o = o.ended()
			}
			r.local.merge(o)
		}
		r.Configure(r.services, sameName)
		r.want("1/1")
		r.wantError(r.DrainBackEnd(replica(2), "", 0, true), "limit")
		if len(r.local) != maxOrders {
			t.Errorf("%d orders, want %d", len(r.local), maxOrders)
		}
	})
}

func TestDrainLooksForASuccessorBeforeItRefuses(t *testing.T) {
	standalone(t, func(r *rig) {
		for i := range r.services {
			b := &r.services[i]
			b.Replacements = func(_ context.Context, isOut func(*upstream.Endpoint) bool, _ bool) (list []api.Replacement, _ []*upstream.Endpoint) {
				if current, _ := b.Addresses(); slices.ContainsFunc(current, func(e *upstream.Endpoint) bool { return !isOut(e) }) {
					list = append(list, api.Replacement{Fitness: api.Fit})
				}
				return list, nil
			}
		}
		r.Configure(r.services, sameName)
		needsForce := func() bool { return r.CheckFallbacks(r.t.Context(), replica(1), "")[0].NeedsForce }
		r.resolveTo(1)
		pass(time.Second)
		if !needsForce() {
			r.t.Error("the drain of the only replica needs no force")
		}
		r.wantError(r.DrainBackEnd(replica(1), "", 0, false), "no other working backend")
		r.resolveTo(1, 2)
		if needsForce() {
			r.t.Error("the check has not found the new replica")
		}
		if err := r.DrainBackEnd(replica(1), "", 0, false); err != nil {
			r.t.Error(err)
		}
	})
}

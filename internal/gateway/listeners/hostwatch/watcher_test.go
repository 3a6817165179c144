package hostwatch

import (
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/conf"
)

// A fakeHost has one interface, and a gateway that listens on it.
type fakeHost struct {
	conf.Resolver
	now, bound       atomic.Value // addresses, separated by spaces
	reloads, rejoins atomic.Int32
}

func addrsOf(v *atomic.Value) (list []netip.Addr) {
	for a := range strings.FieldsSeq(v.Load().(string)) {
		list = append(list, netip.MustParseAddr(a))
	}
	return list
}

func (h *fakeHost) Interfaces() ([]conf.Interface, error) {
	return []conf.Interface{{Name: "eth0", Addrs: addrsOf(&h.now)}}, nil
}

func TestTemporaryAddressNeedsNoReload(t *testing.T) {
	stable, old, next := netip.MustParseAddr("fd00::1"), netip.MustParseAddr("fd00::2"), netip.MustParseAddr("fd00::3")
	now := []netip.Addr{stable, next}
	h := &host{interfaces: []conf.Interface{{Addrs: now}}, canBind: func(netip.Addr) bool { return true }}
	l := Listener{Addrs: []netip.Addr{stable, old}, Resolve: func(conf.Resolver) []netip.Addr { return now }}
	if added := l.newAddrs(h, nil); added != nil {
		t.Errorf("a reload for %v", added)
	}
}

func TestWatcher(t *testing.T) {
	const a, b, slow = "10.0.0.1", "10.0.0.2", 6 * time.Second
	for name, c := range map[string]struct {
		steps                 []string
		each                  time.Duration
		grows, fails, blocked bool
		reloads               int32
		alarm                 string
	}{
		"nothing changes":      {},
		"replaced":             {steps: []string{b}, reloads: 1},
		"removed, then added":  {steps: []string{"", b}, each: slow, reloads: 1},
		"added, then removed":  {steps: []string{a + " " + b, b}, each: slow, reloads: 1},
		"replaced twice":       {steps: []string{b, a}, each: slow, reloads: 2},
		"added":                {steps: []string{a + " " + b}},
		"added to an own name": {steps: []string{a + " " + b}, grows: true, reloads: 1},
		"only IPv6 is left":    {steps: []string{"fd00::1"}, alarm: "no longer has the address " + a},
		"the interface flaps":  {steps: slices.Repeat([]string{"", a}, 20), each: slow},
		"the address flaps":    {steps: slices.Repeat([]string{b, a}, 20), each: 1100 * time.Millisecond},
		"the reload fails":     {steps: []string{b}, fails: true, reloads: 1, alarm: "is now at " + b},
		"the file has changed": {steps: []string{b}, blocked: true, alarm: "is now at " + b},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h, w := new(fakeHost), New(slog.New(slog.DiscardHandler), nil)
				h.now.Store(a)
				h.bound.Store(a)
				w.host = host{Resolver: h, seen: a, fingerprint: func() (string, error) { return h.now.Load().(string), nil }, canBind: func(netip.Addr) bool { return true }}
				w.Configure(&Gateway{
					Elsewhere: func() netip.Addr { return netip.Addr{} },
					Rejoin:    func(bool) error { h.rejoins.Add(1); return nil },
					Listeners: func() []Listener {
						return []Listener{{Addrs: addrsOf(&h.bound), Grows: c.grows, Remedy: "restore it", Resolve: func(conf.Resolver) []netip.Addr { return addrsOf(&h.now) }}}
					},
					Reload: func() error {
						if c.blocked {
							return errors.ErrUnsupported
						}
						if h.reloads.Add(1); !c.fails {
							h.bound.Store(h.now.Load())
						}
						return nil
					},
				})
				go w.Run(t.Context())
				time.Sleep(10 * time.Millisecond)
				for _, addrs := range c.steps {
					time.Sleep(c.each)
					h.now.Store(addrs)
				}
				for _, wait := range []time.Duration{11 * time.Second, time.Hour} {
					if c.fails && wait == time.Hour {
						c.reloads += 6 // with backoff
					}
					if time.Sleep(wait); h.reloads.Load() != c.reloads {
						t.Errorf("%d reloads after %v, want %d", h.reloads.Load(), wait, c.reloads)
					}
				}
				if n := int(h.rejoins.Load()) - 1; n > len(c.steps) || n == 0 && len(c.steps) > 0 {
					t.Errorf("%d rejoins for %d changes", n, len(c.steps))
				}
				if got := w.Troubles(time.Now()); (len(got) == 0) != (c.alarm == "") || len(got) > 0 && !strings.Contains(got[0].Text, c.alarm) {
					t.Errorf("alarms: %v, want %q", got, c.alarm)
				}
			})
		})
	}
}

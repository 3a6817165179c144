// Package hostwatch adapts a gateway to changes of its host's network. It polls the interfaces and addresses, rejoins
// multicast groups when they change, and requests a reload if that would bind or advertise a new address. It never
// rebinds a socket itself.
package hostwatch

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/util/resolver"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

const (
	idlePeriod   = 2 * time.Second
	settlePeriod = 500 * time.Millisecond // the poll interval while a change settles
	settleTime   = 3 * time.Second        // how long a change must last to cause a reload
	reloadGap    = 10 * time.Second       // the minimum time since any previous reload
	retryGap     = 30 * time.Second       // the wait after a failed reload; doubles each time
	alarmAfter   = 10 * time.Second
)

// A Gateway describes the parts of one configuration that depend on the host's network.
type Gateway struct {
	Member    string
	Reloaded  time.Time // when the configuration replaced another; zero for the first
	Listeners func() []Listener
	// Elsewhere returns the address that the member should advertise instead of its current one, or the zero address.
	Elsewhere func() netip.Addr
	// Rejoin renews the multicast group memberships. It is retried until it succeeds. changed is false for retries and
	// at startup.
	Rejoin func(changed bool) error
	// Reload starts a reload, or returns why none can start now.
	Reload func() error
}

// A Watcher watches the network for all configurations of a process. Its methods are safe for any goroutine.
type Watcher struct {
	log        *slog.Logger
	configured chan *Gateway
	troubles   atomic.Pointer[[]api.Trouble]

	// Only the goroutine of Run uses the following fields.
	host       host
	joinError  string    // the error of the latest Rejoin
	drift      string    // describes what a reload would change
	driftSince time.Time // when drift last changed
	reloadedOn string    // the drift for which a reload was started
	reloadedAt time.Time
	obstacle   string // why no reload could be started
}

// New returns a watcher that resolves host names with the given resolver.
func New(log *slog.Logger, names *resolver.Resolver) *Watcher {
	return &Watcher{log: log, configured: make(chan *Gateway, 1), host: newHost(names)}
}

// Configure makes the watcher watch g from now on, or nothing if g is nil. Calls must not overlap.
func (w *Watcher) Configure(g *Gateway) {
	select {
	case <-w.configured:
	default:
	}
	w.configured <- g
}

// Run polls the network until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	var g *Gateway
	var due <-chan time.Time
	for {
		isNew := false
		select {
		case <-ctx.Done():
			return
		case g = <-w.configured:
			isNew = true
		case <-due:
		}
		if due = nil; g == nil {
			w.troubles.Store(nil)
			continue
		}
		if changed := w.host.refresh(); changed || isNew || w.joinError != "" {
			w.rejoin(g, changed || isNew && !g.Reloaded.IsZero())
		}
		w.follow(g)
		period := idlePeriod
		if w.drift != "" && time.Since(w.driftSince) < reloadGap {
			period = settlePeriod
		}
		due = tasks.AfterAligned(period)
	}
}

func (w *Watcher) rejoin(g *Gateway, changed bool) {
	if err := g.Rejoin(changed); err == nil {
		w.joinError = ""
	} else if err.Error() != w.joinError {
		w.joinError = err.Error()
		w.log.Warn("multicast group not joined", "err", err)
	}
}

// follow compares the gateway's addresses with the host's, and reloads once for each difference that lasts.
func (w *Watcher) follow(g *Gateway) {
	var changes []string
	var alarm api.Alarm
	names := conf.Remembered(&w.host)
	for _, l := range g.Listeners() {
		if added := l.newAddrs(&w.host, names); len(added) > 0 {
			changes = append(changes, fmt.Sprintf("%s is now at %s", l.Name, strings.Join(added, ", ")))
		}
		if l.Remedy != "" && !w.host.has(l.Addrs[0]) {
			alarm = api.Alarm{Severity: api.Critical, Text: fmt.Sprintf("%s: this host no longer has the address %s", l.Name, l.Addrs[0]), Remedy: l.Remedy}
		}
	}
	if at := g.Elsewhere(); at.IsValid() {
		changes = append(changes, fmt.Sprintf("the other members reach %s at %s, but it advertises a different address", g.Member, at))
	}
	slices.Sort(changes)
	if drift := strings.Join(changes, "; "); drift != w.drift {
		w.drift, w.driftSince, w.obstacle = drift, time.Now(), ""
	}
	switch {
	case time.Since(w.driftSince) < settleTime || w.drift == w.reloadedOn && !w.isRetryDue(g):
	case w.drift == "":
		w.reloadedOn = ""
	case time.Since(g.Reloaded) >= reloadGap && time.Since(w.reloadedAt) >= reloadGap:
		w.reload(g)
	}
	if w.drift != "" {
		alarm = api.Alarm{Severity: cmp.Or(alarm.Severity, api.Warning), Text: w.drift, Remedy: "run 'kzfast reload' on that member"}
	}
	var list []api.Trouble
	if alarm.Text != "" {
		alarm.Name, alarm.About = "member_address", g.Member
		list = append(list, api.Trouble{Alarm: alarm, Lasts: alarmAfter})
	}
	if w.joinError != "" {
		list = append(list, api.Trouble{Lasts: alarmAfter, Alarm: api.Alarm{
			Name: "multicast_lost", Severity: api.Critical, About: g.Member, Text: "no datagrams are received from " + w.joinError,
			Remedy: "bring that interface back, or name another in <udp.interface> and reload",
		}})
	}
	w.troubles.Store(&list)
}

// isRetryDue reports whether the reload for the current network change has failed, and it is time to retry.
func (w *Watcher) isRetryDue(g *Gateway) bool {
	return g.Reloaded.Before(w.reloadedAt) && time.Since(w.reloadedAt) >= retryGap+w.reloadedAt.Sub(w.driftSince)
}

func (w *Watcher) reload(g *Gateway) {
	if err := g.Reload(); err == nil {
		w.reloadedOn, w.reloadedAt = w.drift, time.Now()
		w.log.Warn("host network changed", "reason", w.drift)
	} else if err.Error() != w.obstacle {
		w.obstacle = err.Error()
		w.log.Warn("not reloaded for a new address", "reason", w.drift, "err", err)
	}
}

// Troubles returns alarms for the remaining differences between the gateway's addresses and the host's network.
func (w *Watcher) Troubles(time.Time) []api.Trouble {
	if list := w.troubles.Load(); list != nil {
		return *list
	}
	return nil
}

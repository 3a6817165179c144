package backenddrain

import (
	"context"
	"errors"
	"time"

	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// The drain of an address must expire once its server is gone, or the next container at that address would get no
// clients. But DNS answers may list only some addresses, and members see them change at different times. So a member
// keeps the drain of an address that has left the DNS until a probe fails, and a cluster-wide drain expires only when
// no member needs it.
const (
	// maxAbsence is how long a drain lasts for an address that has left the DNS but still responds.
	maxAbsence = 10 * time.Minute
	// maxUnused is how long a member keeps a drain that has never applied to it, while no other member needs it.
	maxUnused    = 24 * time.Hour
	probeTimeout = 2 * time.Second
)

// A usage tracks whether this member still needs a drain, so that the drain can expire once its server is gone.
type usage struct {
	needed      bool // This member needs the drain.
	witness     bool // This member can tell when the drain is no longer needed.
	lastNeeded  time.Time
	lastPresent time.Time
	probe       func(context.Context) error // probe checks the drained address. It may be nil.
	probing     bool
}

// lapse ends the drains that later commands have undone, or whose backend is gone. d.mu must be held.
func (d *Drains) lapse() {
	next := make(map[order]*usage)
	for _, o := range d.unneeded(d.local, d.decide(d.local, d.shared), next) {
		d.local.merge(o.ended())
	}
	for _, o := range d.unneeded(d.shared, d.decide(d.shared), next) { // A local undrain must not end a shared drain.
		d.shared.merge(o.ended())
	}
	d.usage = next
}

// unneeded returns the drains in set that no member needs any longer. It stores the updated usage of every drain in
// next.
func (d *Drains) unneeded(set orders, decisions map[target]decision, next map[order]*usage) (list []order) {
	decided := make(map[order][]match)
	for _, c := range decisions {
		for _, o := range append(c.earlier, c.order) {
			decided[o] = append(decided[o], c.match)
		}
	}
	for _, o := range set {
		if !o.isDrain() {
			continue
		}
		u := d.usage[o]
		if u == nil {
			u = &usage{lastNeeded: time.Now()}
		}
		next[o] = u
		d.observe(u, o, decided[o])
		if u.needed || d.exchange.needed[o] {
			u.lastNeeded = time.Now()
		} else if u.witness || time.Since(u.lastNeeded) > maxUnused {
			list = append(list, o)
		}
	}
	return list
}

// observe updates u, the usage of the drain o. decided lists the backends and addresses to which o currently applies.
func (d *Drains) observe(u *usage, o order, decided []match) {
	for _, m := range decided {
		if !m.exists() {
			continue
		}
		u.needed, u.witness, u.lastPresent, u.probe = true, true, time.Now(), nil
		if probe, addr := m.Probe, m.addr; probe != nil && addr.IsValid() {
			u.probe = func(ctx context.Context) error { return probe(ctx, addr) }
		}
		return
	}
	switch {
	case len(decided) == 0: // The drain is undone, or its backend is not configured here.
		u.needed, u.witness, u.probe = false, u.witness || len(d.matches(o.subject)) > 0, nil
	case !u.witness: // The address may have left the DNS before this process started.
		u.witness = time.Since(u.lastNeeded) > maxAbsence
	case time.Since(u.lastPresent) > maxAbsence:
		u.needed = false
	case u.needed && u.probe != nil && !u.probing && d.started:
		u.probing = true
		probe := u.probe
		d.o.Tasks.Go(func() { d.probeAbsent(u, o.URI, probe) })
	}
}

func (d *Drains) probeAbsent(u *usage, uri string, probe func(context.Context) error) {
	ctx, cancel := runclock.WithTimeout(d.o.Tasks.Ctx, probeTimeout)
	defer cancel()
	err := probe(ctx)
	_, hasResponded := errors.AsType[upstream.BadResponse](err)
	isGone := err != nil && !hasResponded && !errors.Is(err, upstream.ErrNoResponse) && !outage.Exhausted(err)
	d.mu.Lock()
	defer d.mu.Unlock()
	u.probing = false
	if isGone && d.o.Tasks.Ctx.Err() == nil {
		u.needed = false
		d.o.Log.Info("drained address is gone", "backend", uri, "reason", outage.Reason(err))
	}
}

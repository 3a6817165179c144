package backenddrain

import (
	"encoding/json"
	"slices"
	"time"
)

// A Drained is a drained backend as releases up to 1.3.0 save it. Until is the deadline of its eviction, or zero.
type Drained struct {
	Service, URI string
	Until        time.Time
}

type savedOrders struct {
	Local  []order `json:"local"`
	Shared []order `json:"shared"`
}

// Snapshot returns the encoded orders for a binary upgrade. It also lists the fully drained backends, for releases up
// to 1.3.0, which cannot read orders.
func (d *Drains) Snapshot() (encoded []byte, drained []Drained) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, b := range d.backends {
		if a := d.active[target{state: b.BackendState}]; a != nil {
			drained = append(drained, Drained{b.Service, b.ListedAs, a.order.deadline()})
		}
	}
	encoded, _ = json.Marshal(savedOrders{sorted(d.local), sorted(d.shared)}) // Encoding strings and numbers cannot fail.
	return encoded, drained
}

// Restore applies the results of [Drains.Snapshot] after a binary upgrade. Call it after Configure. Releases up to
// 1.3.0 save only drained, and those drains apply only to this member.
func (d *Drains) Restore(encoded []byte, drained []Drained) {
	d.mu.Lock()
	defer d.mu.Unlock()
	var saved savedOrders
	if json.Unmarshal(encoded, &saved) != nil {
		// Releases up to 1.3.0 list the drains of an http.proxy and of its WebSockets separately. The last entry wins,
		// so apply those with a deadline last.
		for _, k := range slices.SortedStableFunc(slices.Values(drained), func(a, b Drained) int { return a.Until.Compare(b.Until) }) {
			o := d.newOrder(subject{k.URI, k.Service}, 0)
			if !k.Until.IsZero() {
				o.Until = k.Until.UnixNano()
			}
			d.local.merge(o)
		}
	}
	d.usage = make(map[order]*usage)
	for _, o := range saved.Local {
		d.local.merge(o)
	}
	for _, o := range saved.Shared {
		d.shared.merge(o)
	}
	d.followRenames()
	for _, o := range d.local { // A local drain lapses if the new configuration lacks its backend.
		d.usage[o] = &usage{needed: true, witness: true, lastPresent: time.Now()}
	}
	d.reconcile()
	if len(encoded) == 0 {
		d.warnOfLostDeadlines()
	}
}

// warnOfLostDeadlines logs the inherited drains that may have lost their deadline. Release 1.3.0 forgets the deadline
// once an http.proxy has no connections, not counting WebSockets with a grace period or a handover. d.mu must be held.
func (d *Drains) warnOfLostDeadlines() {
	for _, a := range d.active {
		if a.order.Until == 0 && a.match.ViewStats() != nil {
			d.o.Log.Warn("inherited drain has no deadline; to close its WebSockets, repeat kzfast drain with --deadline", "service", a.match.Service, "backend", a.match.uri())
		}
	}
}

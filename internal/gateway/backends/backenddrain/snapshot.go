package backenddrain

import (
	"encoding/json"
	"time"
)

type savedOrders struct {
	Local  []order `json:"local"`
	Shared []order `json:"shared"`
}

// Snapshot returns the encoded orders for a binary upgrade.
func (d *Drains) Snapshot() []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	encoded, _ := json.Marshal(savedOrders{sorted(d.local), sorted(d.shared)}) // Encoding strings and numbers cannot fail.
	return encoded
}

// Restore applies the result of [Drains.Snapshot] after a binary upgrade. Call it after Configure.
func (d *Drains) Restore(encoded []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	var saved savedOrders
	if json.Unmarshal(encoded, &saved) != nil {
		return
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
}

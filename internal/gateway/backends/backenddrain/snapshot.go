package backenddrain

import (
	"encoding/json"
	"time"
)

type savedOrders struct {
	Local  []order `json:"local"`
	Shared []order `json:"shared"`
	// HostPorts has the local orders for a host and port. Release 1.9.0 would end them in Local, since they match nothing there.
	HostPorts []order `json:"hostPorts,omitempty"`
}

// Snapshot returns the encoded orders for a binary upgrade.
func (d *Drains) Snapshot() []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	saved := savedOrders{Shared: d.expanded(d.shared)}
	for _, o := range d.expanded(d.local) {
		if o.isHostPort() {
			saved.HostPorts = append(saved.HostPorts, o)
		} else {
			saved.Local = append(saved.Local, o)
		}
	}
	encoded, _ := json.Marshal(saved) // Encoding strings and numbers cannot fail.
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
	d.local.mergeExpanded(append(saved.Local, saved.HostPorts...))
	d.shared.mergeExpanded(saved.Shared)
	d.followRenames()
	for _, o := range d.local { // A local drain lapses if the new configuration lacks its backend.
		d.usage[o] = &usage{needed: true, witness: true, lastPresent: time.Now()}
	}
	d.reconcile()
}

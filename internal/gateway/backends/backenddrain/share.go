package backenddrain

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/kzfast/kzfast/cluster"
)

// An exchange is the state for sharing orders with the cluster. Every member attaches all shared orders that it knows
// to its membership record, and merges those of the others. The orders therefore last as long as any member does.
type exchange struct {
	cluster  *cluster.Cluster // cluster is nil if orders are not shared.
	sent     []byte
	received [][]byte
	needed   map[order]bool // needed has the drains that other members still need.
}

// A sharedOrder is an order as it is encoded in a member's attachment.
type sharedOrder struct {
	order
	Needed bool `json:"needed,omitempty"` // The sender still needs the drain; see lapse.go.
}

// Join applies the drains of the members that c already knows, and shares drains from then on. The cluster must have a
// key, or anybody could drain backends.
func (d *Drains) Join(c *cluster.Cluster) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.exchange.cluster = c
	d.reconcile()
}

// receive merges the drain and undrain commands that the other members have published. d.mu must be held.
func (d *Drains) receive() {
	x := &d.exchange
	if x.cluster == nil {
		return
	}
	attachments := x.cluster.Attachments()
	if slices.EqualFunc(attachments, x.received, bytes.Equal) {
		return
	}
	x.received, x.needed = attachments, make(map[order]bool)
	for _, a := range attachments {
		var list []sharedOrder
		if err := json.Unmarshal(a, &list); err != nil {
			d.o.Log.Warn("backend drains of another member not understood", "err", err)
			continue
		}
		all := orders{}
		for _, o := range list {
			all.merge(o.order)
		}
		for _, o := range list {
			origin := all.origin(o.order)
			d.shared.merge(origin)
			x.needed[origin] = x.needed[origin] || o.Needed
		}
	}
}

// publish sends the cluster-wide drain and undrain commands to the other members if they have changed. d.mu must be
// held.
func (d *Drains) publish() {
	x := &d.exchange
	if x.cluster == nil {
		return
	}
	var list []sharedOrder
	for _, o := range d.expanded(d.shared) {
		u := d.usage[d.shared.origin(o)]
		list = append(list, sharedOrder{o, u != nil && u.needed})
	}
	var attachment []byte
	if len(list) > 0 {
		attachment, _ = json.Marshal(list) // Encoding strings and numbers cannot fail.
	}
	if bytes.Equal(attachment, x.sent) {
		return
	}
	x.sent = attachment
	if err := x.cluster.Attach(attachment); err != nil {
		d.o.Log.Error("backend drains are not shared with new members", "err", err)
	}
}

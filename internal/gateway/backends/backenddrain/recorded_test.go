//go:build !race

package backenddrain

import (
	"bytes"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/clustertest"
	"github.com/kzfast/kzfast/internal/testutil/recorded"
)

// sampleOrder has every field set. Its times follow the start of a bubble, which is fixed, so it is never pruned.
func sampleOrder(n int) order {
	at := time.Date(2000, time.January, 1, n, 0, 0, 1, time.UTC)
	return order{subject{replica(n), "shop"}, at.UnixNano(), at.Add(time.Hour).UnixNano(), at.Add(time.Minute).UnixNano()}
}

// valuesOf lists the subjects separately, because [recorded.Dump] skips unexported fields.
func valuesOf(set orders) (list []any) {
	for _, o := range sorted(set) {
		list = append(list, map[string]any{"subject": o.subject, "order": o})
	}
	return list
}

// The orders that members of the latest release share are understood.
func TestRecordedSharedOrders(t *testing.T) {
	clustertest.Run(t, 1, func(c *clustertest.Cluster) {
		c.StartAll(2)
		sender, receiver, o := c.Running()[0], c.Running()[1], sampleOrder(1)
		recorded.Test(c.T, recorded.Format{Name: "backend-drains", Write: func() []byte {
			d := newRig(c.T, sender.Tasks)
			d.exchange.cluster, d.usage = sender.Joined, map[order]*usage{o: {needed: true}}
			d.shared.merge(o)
			d.publish()
			return d.exchange.sent
		}, Read: func(b []byte) (any, error) {
			if err := sender.Joined.Attach(b); err != nil {
				return nil, err
			}
			c.Within(time.Minute, "the sample arrives", func() bool {
				return slices.EqualFunc(receiver.Joined.Attachments(), [][]byte{b}, bytes.Equal)
			})
			d := newRig(c.T, receiver.Tasks)
			d.exchange.cluster = receiver.Joined
			d.receive()
			return map[string]any{"shared": valuesOf(d.shared), "needed": slices.Collect(maps.Values(d.exchange.needed))}, nil
		}})
	})
}

// So are those that they hand to the next process. The sample of the whole state holds them as opaque bytes.
func TestRecordedSavedOrders(t *testing.T) {
	standalone(t, func(r *rig) {
		recorded.Test(r.t, recorded.Format{Name: "state-of-backend-drains", Write: func() []byte {
			d := New(r.o)
			d.local.merge(sampleOrder(1))
			d.shared.merge(sampleOrder(2))
			b := d.Snapshot()
			return b
		}, Read: func(b []byte) (any, error) {
			d := newRig(r.t, r.o.Tasks)
			d.Restore(b)
			return map[string]any{"local": valuesOf(d.local), "shared": valuesOf(d.shared)}, nil
		}})
	})
}

package tunnels

import (
	"math"
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/reverse"
	"github.com/kzfast/kzfast/internal/session"
)

// A snapshotter is the [reverse.Outer] or [reverse.Inner] of a rendezvous.
type snapshotter interface {
	Snapshot(*engine.Loop, session.Passage) *reverse.Snapshot
	Restore(*engine.Loop, *reverse.Snapshot, reverse.Passage)
}

// snapshotters returns every rendezvous by the key under which its snapshot is saved.
func (t *Tunnels) snapshotters() map[string]snapshotter {
	all := make(map[string]snapshotter)
	for _, o := range t.outers {
		all["at "+o.conf.Place.String()] = o
	}
	for _, in := range t.inners {
		all["to "+in.conf.Place.String()] = in
	}
	return all
}

// SnapshotLoopState calls save with the snapshot of each rendezvous that has tunnels on l. It must be called on l.
// Empty snapshots are left out, so that a release without tunnels can still read the state.
func (t *Tunnels) SnapshotLoopState(l *engine.Loop, p session.Passage, save func(key string, snapshot any)) {
	for key, r := range t.snapshotters() {
		if snap := r.Snapshot(l, p); len(snap.Links)+len(snap.Singles) > 0 {
			save(key, snap)
		}
	}
}

// RestoreLoopState restores a snapshot of SnapshotLoopState, and reports false for any other value. If the rendezvous
// is not configured, its connections stay unclaimed, and the caller closes them.
func (t *Tunnels) RestoreLoopState(l *engine.Loop, key string, snapshot any, p reverse.Passage) bool {
	snap, ok := snapshot.(*reverse.Snapshot)
	if r := t.snapshotters()[key]; ok && r != nil {
		r.Restore(l, snap, p)
	}
	return ok
}

// A Plan describes a rendezvous of the new configuration to the running process, for the dry run of a reload. The
// two may be different releases: fields may be added, but not renamed or redefined.
type Plan struct {
	Place string
	Outer bool
	Names []NamePlan // set only for an outer gateway
}

// A NamePlan describes which inner gateways may open reverse tunnels under one name.
type NamePlan struct {
	URI         string
	Keys        []reverse.Key
	From        []string
	Certificate bool
}

// Plan describes every rendezvous.
func (t *Tunnels) Plan() (list []Plan) {
	for _, o := range t.outers {
		at := Plan{Place: o.conf.Place.String(), Outer: true}
		for _, n := range o.names {
			at.Names = append(at.Names, NamePlan{n.URI, n.Keys, n.From, n.Certificate})
		}
		list = append(list, at)
	}
	for _, in := range t.inners {
		list = append(list, Plan{Place: in.conf.Place.String()})
	}
	return list
}

// A Cut counts the clients of one reverse tunnel name that a reload would close on one event loop.
type Cut struct {
	Clients int // an upper bound
	Outer   bool
	Reason  string
}

// Cuts returns the clients on l that a reload to next would close, keyed by the pipe of their name. It must be called
// on l.
func (t *Tunnels) Cuts(l *engine.Loop, next []Plan) map[string]*Cut {
	cuts := make(map[string]*Cut)
	successor := func(m *conf.Meeting, outer bool) *Plan {
		if i := slices.IndexFunc(next, func(o Plan) bool { return o.Place == m.Place.String() && o.Outer == outer }); i >= 0 {
			return &next[i]
		}
		for _, name := range m.Names {
			cuts[name.Pipe] = &Cut{math.MaxInt, outer, "meeting place has changed"}
		}
		return nil
	}
	for _, in := range t.inners {
		successor(in.conf, false)
	}
	for _, o := range t.outers {
		at := successor(o.conf, true)
		if at == nil {
			continue
		}
		var rules []*reverse.OuterName
		for _, n := range at.Names {
			rules = append(rules, &reverse.OuterName{Name: reverse.Name{URI: n.URI, Keys: n.Keys}, From: n.From, Certificate: n.Certificate})
		}
		for uri, clients := range o.CountUnauthorized(l, rules) {
			if i := slices.IndexFunc(o.conf.Names, func(r *conf.Reversed) bool { return r.Name == uri }); i >= 0 {
				cuts[o.conf.Names[i].Pipe] = &Cut{clients, true, "inner gateway not admitted any more"}
			}
		}
	}
	return cuts
}

package tunnels

import (
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/reverse"
)

// Obstacle describes the change from the previous generation that requires a new process. It returns "" if there is
// none.
func (t *Tunnels) Obstacle(old *Tunnels) string {
	for _, before := range old.outers {
		if o := t.outerLike(before); o == nil || differ(before.conf, o.conf) || !slices.EqualFunc(before.names, o.names, sameAlternatives) {
			return "the tunnels at " + before.conf.Place.String() + " have changed"
		}
	}
	for _, before := range old.inners {
		if in := t.innerLike(before); in == nil || differ(before.conf, in.conf) {
			return "the tunnels to " + before.conf.Place.String() + " have changed"
		}
	}
	return ""
}

func (t *Tunnels) outerLike(other *outer) *outer {
	if i := slices.IndexFunc(t.outers, func(o *outer) bool { return o.conf.Place == other.conf.Place }); i >= 0 {
		return t.outers[i]
	}
	return nil
}

func (t *Tunnels) innerLike(other *inner) *inner {
	if i := slices.IndexFunc(t.inners, func(in *inner) bool { return in.conf.Place == other.conf.Place }); i >= 0 {
		return t.inners[i]
	}
	return nil
}

// differ reports whether two configurations of a rendezvous differ in a setting that running tunnels cannot change.
func differ(old, next *conf.Meeting) bool {
	same := func(a, b *conf.Reversed) bool { return conf.Changed(conf.NewProcessForTunnels, a, b) == "" }
	return conf.Changed(conf.NewProcessForTunnels, old, next) != "" || !slices.EqualFunc(old.Names, next.Names, same)
}

func sameAlternatives(old, next *reverse.OuterName) bool {
	return slices.EqualFunc(old.Alternatives, next.Alternatives, func(a, b *reverse.OuterName) bool { return a.Addr == b.Addr })
}

// Activate takes over the running tunnels of the previous generation old, and then calls Run. [Tunnels.Obstacle] must
// have returned "".
func (t *Tunnels) Activate(old *Tunnels) {
	t.changed = old.changed
	running := make(map[*reverse.OuterName]*reverse.OuterName)
	for _, o := range t.outers {
		before := old.outerLike(o)
		if before == nil {
			continue
		}
		for i, n := range before.names {
			running[o.names[i]], t.names[n.Addr] = n, n
		}
		o.Outer, o.names = before.Outer, before.names
	}
	for _, o := range t.outers {
		if o.Outer != nil {
			continue
		}
		for _, n := range o.names {
			for i, other := range n.Alternatives {
				if live := running[other]; live != nil {
					n.Alternatives[i] = live
				}
			}
		}
	}
	for _, in := range t.inners {
		if before := old.innerLike(in); before != nil {
			in.Inner, in.current, in.started = before.Inner, before.current, true
		}
	}
	t.Run(t.Listeners.Engine)
}

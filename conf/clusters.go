package conf

import "slices"

// clustersOf groups files by the cluster that they are meant for. Without tunnel endpoints there is one group. Outer
// and inner gateways share a cluster only if they say so, and neither side needs one.
func clustersOf(rep *report, cfgs []*Config) (groups [][]*Config) {
	if !slices.ContainsFunc(cfgs, func(c *Config) bool { return c.Meetings != nil }) {
		return [][]*Config{cfgs}
	}
	for _, c := range cfgs {
		if c.Meetings == nil && c.Cluster == nil {
			rep.warnf(at(c), "KZ-25", "this file has neither a cluster nor a tunnel endpoint, so nothing joins it to the others; %s", meantFor(c, cfgs))
		}
		joined, apart := []*Config(nil), [][]*Config(nil)
		for _, g := range groups {
			if slices.ContainsFunc(g, c.belongsWith) {
				joined = append(joined, g...)
			} else {
				apart = append(apart, g)
			}
		}
		groups = append(apart, append(joined, c))
	}
	return groups
}

// belongsWith reports whether two files are for one cluster: both name it, or one has it and both share a tunnel name.
func (c *Config) belongsWith(d *Config) bool {
	if c.Cluster == nil && d.Cluster == nil || oneCluster(c, d) {
		return c.Cluster != nil
	}
	for _, m := range c.Meetings {
		for _, n := range d.Meetings {
			outer, inner := m.Service != nil && n.Service != nil, m.Service == nil && n.Service == nil
			if (outer || inner && c.Cluster != nil && d.Cluster != nil) && shareName(m, n) {
				return true
			}
		}
	}
	return c.Cluster != nil && d.Cluster != nil && !c.inner() && !d.inner()
}

func (c *Config) inner() bool {
	return slices.ContainsFunc(c.Meetings, func(m *Meeting) bool { return m.Service == nil })
}

func shareName(m, n *Meeting) bool {
	names := make(map[string]bool)
	for _, r := range m.Names {
		names[r.Name] = true
	}
	return slices.ContainsFunc(n.Names, func(r *Reversed) bool { return names[r.Name] })
}

// meantFor returns the remedy for a file without tunnel endpoints that is checked together with files that have some.
func meantFor(c *Config, cfgs []*Config) string {
	outer, inner := endsOf(cfgs)
	for _, s := range c.Services {
		for _, side := range []struct {
			ends  []*end
			uris  []URI
			block string
		}{{outer, acceptURIs(s), acceptBlock.name}, {inner, s.Connects, connectBlock.name}} {
			for _, e := range side.ends {
				if slices.ContainsFunc(side.uris, func(u URI) bool { return e.names[u.reverseName()] != nil }) {
					return "add <kz:reverse>" + e.Place.String() + "</kz:reverse> to the <" + side.block + `> of service "` + shown(s.Name) + `"`
				}
			}
		}
	}
	return "add <kz:reverse> to a service, or a cluster element"
}

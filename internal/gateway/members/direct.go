package members

import (
	"net/netip"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/conf"
)

// Direct is an accept URI as other members and clients are told. A wildcard address leads everybody
// to himself: this member's own takes its place.
func (m *Members) Direct(u conf.URI) conf.URI {
	if u.Anywhere() {
		u.Host = m.ownHost()
	}
	return u
}

// findHost finds the address at which the members of the cluster reach this one. Without a cluster
// it is that of the usual way to other hosts, or of this host alone if there is none.
func (m *Members) findHost() string {
	id := m.ID
	if m.Config.Cluster == nil {
		alone := cluster.Options{Name: m.ID, Bind: netip.AddrPortFrom(netip.IPv6Unspecified(), 1)}
		id, _ = alone.MemberID()
	}
	if own, err := conf.ParseURI(id); err == nil {
		return own.Host
	}
	return "127.0.0.1"
}

package conf

import (
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// HostNames returns the names that a member needs before it can serve clients: those of its listeners, its backends,
// its cluster and its login servers.
func (c *Config) HostNames() []string {
	var hosts []string
	for s := range c.Started {
		for _, a := range s.Accepts {
			hosts = append(hosts, a.Bind.Host)
		}
		for _, connect := range s.Connects {
			if u := s.Carrier(connect).URI; u.Scheme != "pipe" {
				hosts = append(hosts, u.Host)
			}
		}
	}
	if c.Cluster != nil {
		for _, u := range slices.Concat(c.Cluster.Accepts, c.Cluster.Connects) {
			hosts = append(hosts, u.Host)
		}
	}
	for _, realm := range c.Realms {
		for _, m := range realm.Modules {
			for server := range strings.FieldsSeq(m.Options["keys"] + " " + m.Options["url"] + " " + m.Options["userProvider"]) {
				if u, err := url.Parse(server); err == nil {
					hosts = append(hosts, u.Hostname())
				}
			}
		}
	}
	slices.Sort(hosts)
	return slices.DeleteFunc(slices.Compact(hosts), func(host string) bool {
		_, err := netip.ParseAddr(host)
		return host == "" || err == nil
	})
}

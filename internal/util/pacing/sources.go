package pacing

import (
	"net/netip"
	"slices"
	"time"
)

// maxSources is the number of addresses up to which departures concern only those addresses.
const maxSources = 4

// A sources has the networks of the clients that give up. One more than maxSources stands for all.
type sources []source

type source struct {
	network netip.Prefix
	since   time.Time
}

func (s *sources) add(now time.Time, client netip.Addr) {
	if !s.has(client) {
		*s = append(*s, source{networkOf(client), now})
	}
}

func (s *sources) forgetOld(now time.Time) {
	*s = slices.DeleteFunc(*s, func(s source) bool { return now.Sub(s.since) > departureWindow })
}

// has reports whether client may be one of those that give up and retry. An outsider can thus slow only itself.
func (s sources) has(client netip.Addr) bool {
	return len(s) > maxSources || slices.ContainsFunc(s, func(s source) bool { return s.network == networkOf(client) })
}

func networkOf(client netip.Addr) netip.Prefix {
	client = client.Unmap()
	network, _ := client.Prefix(min(client.BitLen(), 64))
	return network
}

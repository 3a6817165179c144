package pacing

import (
	"net/netip"
	"slices"
	"time"
)

// maxSources is the most client networks that are limited selectively. If clients of more give up, the limit applies to
// everyone.
const maxSources = 4

// A sources lists the networks (IPv4 addresses or IPv6 /64s) whose clients have given up lately.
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

// has reports whether the adaptive limit applies to client. An attacker who fakes an overload from a few addresses thus
// slows only itself.
func (s sources) has(client netip.Addr) bool {
	return len(s) > maxSources || slices.ContainsFunc(s, func(s source) bool { return s.network == networkOf(client) })
}

func networkOf(client netip.Addr) netip.Prefix {
	client = client.Unmap()
	network, _ := client.Prefix(min(client.BitLen(), 64))
	return network
}

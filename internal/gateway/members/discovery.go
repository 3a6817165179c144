package members

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/cluster/multicast"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
)

const (
	sameKey  = "give all members the same key file: kzfast keys"
	sameName = "use the same <name> in <cluster> on all members"
	useSeeds = "list the members with <connect>tcp://host:port</connect>"
)

// Discovery explains why members have not found each other.
type Discovery struct{ *Members }

// seedsToFind returns the tcp:// URIs in <connect>, except those that name this member or an online member.
func (m Discovery) seedsToFind() []conf.URI {
	if m.Joined == nil {
		return nil
	}
	c := m.Config.Cluster
	online := make(map[string]bool)
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, o := range m.others {
		online[o.name] = online[o.name] || o.advert != nil
	}
	return slices.DeleteFunc(slices.Clone(c.Connects), func(u conf.URI) bool {
		return u.Scheme != "tcp" || online[u.String()] || slices.Contains(c.Accepts, u)
	})
}

// CheckSeeds probes every address in <connect> at which no member is online.
func (m Discovery) CheckSeeds(context.Context) (list []api.Finding) {
	for _, u := range m.seedsToFind() {
		addrs, err := u.Resolve(conf.SystemResolver{})
		if err != nil {
			list = append(list, report.Finding(api.Critical, "correct <connect>, or add the host to DNS", "the member address %s does not resolve: %v", u, err))
			continue
		}
		for _, a := range m.Joined.Missing(addrs) {
			list = append(list, m.diagnoseSeed(u, a))
		}
	}
	return slices.Compact(list)
}

// diagnoseSeed connects to the seed address a, to diagnose why no member has joined from there.
func (m Discovery) diagnoseSeed(u conf.URI, a netip.AddrPort) api.Finding {
	c, err := net.DialTimeout("tcp", a.String(), probeTimeout)
	_, literal := u.Addr()
	switch refused := errors.Is(err, syscall.ECONNREFUSED); {
	case refused && isLoopbackSeed(u) && !m.Joined.JoinState(a).Met:
		return report.Finding(api.Info, "start the member there when you need it", "no gateway listens at %s, a spare address on this host", u)
	case refused && !literal && !m.Joined.JoinState(a).Met:
		return report.Finding(api.Critical, "if the member runs, run 'kzfast doctor' on its host; otherwise start the member there, or remove it from <connect>",
			"no gateway listens at %s: it is stopped, or its name resolves to loopback on its own host", u)
	case refused:
		return report.Finding(api.Critical, "start the member there, or remove it from <connect>", "no gateway listens at %s", u)
	case errors.Is(err, syscall.ENETUNREACH):
		return report.Finding(api.Critical, "check the interfaces and routes of this host", "this host has no route to %s: %v", u, err)
	case err != nil:
		return report.Finding(api.Critical, "check that the host is up and still has that address, and open the cluster port for TCP and UDP in its firewall", "%s does not respond: %v", u, err)
	}
	_ = c.Close() // nothing was sent
	switch state := m.Joined.JoinState(a); {
	case state.OtherKey:
		return report.Finding(api.Critical, sameKey, "the gateway at %s has a different cluster key, or only one side has a key", u)
	case state.Unlisted:
		return report.Finding(api.Critical, cluster.AdmissionRemedy, "the gateway at %s has no cluster key, and its <connect> does not list this member", u)
	case state.OtherName && len(m.joining.Keys) > 0:
		return report.Finding(api.Critical, sameName, "the gateway at %s has a different cluster name", u)
	case state.OtherName:
		return report.Finding(api.Critical, sameName+"; without a cluster key, every member must list all others in <connect>",
			"the gateway at %s has a different cluster name, or its <connect> does not list this member", u)
	}
	return report.Finding(api.Critical, "check that a member of this cluster listens there, and read its log", "a process listens at %s but does not join", u)
}

// isLoopbackSeed reports whether u is written as a loopback address or as localhost. Any other name may be meant for
// another host, even if it resolves to loopback here.
func isLoopbackSeed(u conf.URI) bool {
	a, _ := u.Addr()
	return a.IsLoopback() || u.Host == "localhost"
}

// unmetSeeds returns an alarm for each member that <connect> names and that has never been online. The alarm is a
// warning only if a gateway runs there, because a configuration may list standby hosts. A loopback seed at which
// nothing listens raises none: no network can hide a member there, so it has merely not been started.
func (m Discovery) unmetSeeds() (list []api.Trouble) {
	for _, u := range m.seedsToFind() {
		if !m.Joined.HasNeverMet(u.Authority()) || isLoopbackSeed(u) && m.Joined.IsVacant(u.Authority()) {
			continue
		}
		severity := api.Info
		if m.Joined.IsRefusedBy(u.Authority()) {
			severity = api.Warning
		}
		list = append(list, api.Trouble{Lasts: time.Minute, Alarm: api.Alarm{
			Name: api.MemberMissing, Severity: severity, About: u.String(),
			Text: fmt.Sprintf("<connect> names %s, but a member there has never joined", u), Remedy: "run 'kzfast doctor' for the cause",
		}})
	}
	return list
}

// CheckMulticast diagnoses multicast discovery from the announcements of the last few seconds.
func (m Discovery) CheckMulticast(context.Context) []api.Finding {
	if m.Joined == nil || !m.joining.Multicast.IsValid() {
		return []api.Finding{{Text: "multicast is not in use"}}
	}
	own := slices.DeleteFunc(HostAddresses(), func(a netip.Addr) bool { return !a.IsGlobalUnicast() })
	return multicastFacts{
		group: m.joining.Multicast, senders: m.announcers, hasKey: len(m.joining.Keys) > 0, isAlone: m.Alone(), hasMet: len(m.Joined.Others()) > 0,
		hasHeard:   m.Joined.Stats().Beacons[[2]string{"in", "ok"}] > 0,
		isIPv6Only: m.Joined.Self().Addr.Addr().Is6() && !slices.ContainsFunc(own, netip.Addr.Is4),
	}.findings()
}

// announcers returns the gateways of the given kind that recently sent an announcement. Once this member knows other
// members, it ignores gateways with another key or cluster name on unknown hosts: they belong to a different cluster
// that shares the multicast group.
func (m Discovery) announcers(kind multicast.Sender) []netip.AddrPort {
	list, partners := m.Joined.Announcers(kind), m.Joined.Others()
	if len(partners) == 0 || kind == multicast.Self || kind == multicast.Member {
		return list
	}
	return slices.DeleteFunc(list, func(a netip.AddrPort) bool {
		return !slices.ContainsFunc(partners, func(o cluster.Other) bool { return o.Addr.Addr() == a.Addr() })
	})
}

type multicastFacts struct {
	group                       netip.AddrPort
	senders                     func(multicast.Sender) []netip.AddrPort // returns the recent senders of one kind
	hasKey, isAlone, isIPv6Only bool
	hasMet, hasHeard            bool // whether another member has ever joined, or announced itself
}

func (f multicastFacts) findings() []api.Finding {
	found := func(severity api.Severity, remedy, format string, args ...any) []api.Finding {
		return []api.Finding{report.Finding(severity, remedy, format, args...)}
	}
	switch otherKey, otherName := f.senders(multicast.OtherKey), f.senders(multicast.OtherName); {
	case len(f.senders(multicast.Member)) > 0:
		return nil
	case f.isAlone && len(otherName) > 0:
		return found(api.Warning, sameName, "the gateway at %s announces itself at %s with a different cluster name", otherName[0].Addr(), f.group)
	case f.isAlone && len(otherKey) > 0 && f.hasKey:
		return found(api.Warning, "if it belongs to this cluster, "+sameKey, "the gateway at %s announces itself at %s with a different cluster key, or with none", otherKey[0].Addr(), f.group)
	case f.isAlone && len(otherKey) > 0:
		return found(api.Warning, sameName+", and a key file on all or none",
			"the gateway at %s announces itself at %s with a different cluster name, or has a key while this member has none", otherKey[0].Addr(), f.group)
	case f.isAlone && f.isIPv6Only:
		return found(api.Critical, useSeeds, "this host has no IPv4 address for the group %s, and IPv6 multicast is not supported", f.group)
	case len(f.senders(multicast.Self)) == 0:
		return found(api.Critical, "set the interface in <kz:multicast.interface>, or "+useSeeds,
			"this member does not receive its own announcements at %s: multicast does not work on its interface", f.group)
	case f.isAlone && f.hasMet: // alarms already report the missing members
		return found(api.Info, "", "no other member announces itself at %s", f.group)
	case f.isAlone, f.hasHeard:
		return found(api.Warning, "check that the other members use the same group and network (<kz:multicast.interface>); if the network drops multicast, "+useSeeds,
			"no other member announces itself at %s", f.group)
	}
	return nil
}

package members

import (
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/util/resolver"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// Whoever reaches the port of a cluster without a key can join it. There a
// member may only offer targets on its own address, so that it can draw clients
// to itself but cannot send them anywhere else.

const (
	maxClaimedNames = 8  // host names looked up for one member
	maxNamedClaims  = 64 // members for which any are
	claimsEvery     = 250 * time.Millisecond
	foundWithin     = 5 * time.Second // until the log says that a member is not where it claims to be
)

// claims are the adverts of other members as they came. They are guarded like
// the membership that owns them.
type claims struct {
	log    *slog.Logger
	self   netip.Addr
	found  func(netip.AddrPort) bool // whether a member is at the address it claims
	names  resolver.Resolver         // apart from that of the services, since strangers choose what is in it
	others map[string]*other
}

// A claim is what one member offers.
type claim struct {
	member netip.AddrPort
	addr   netip.Addr // its host
	since  time.Time
	found  bool // offers count
	advert *balance.Advert
	hosts  map[string]verdict // of the host names in it
	told   bool               // that a target was refused

	refused []refusedTarget // maxRefusedTargets at most
}

// A refusedTarget is one that gets no clients from this member.
type refusedTarget struct{ balance, uri, reason string }

// maxRefusedTargets bounds what operators are told of one member.
const maxRefusedTargets = 32

// A verdict says whether a host name leads to the member.
type verdict byte

const (
	unknown verdict = iota // the first look-up is under way
	own
	foreign
)

// take gives what counts of a member's advert at present.
func (c *claims) take(m cluster.Member, a *balance.Advert) *balance.Advert {
	o := c.others[m.ID]
	if o == nil {
		o = &other{name: m.ID}
		c.others[m.ID] = o
	}
	k := o.claim
	if k == nil {
		k = &claim{member: m.Addr, addr: m.Addr.Addr(), since: time.Now()}
		o.claim = k
	}
	k.advert = a
	return c.judge(m.ID, k)
}

// judge leaves out of an advert what is not on its member's address. Of one
// scheme a balance URI takes one target: more would only win the member clients.
func (c *claims) judge(id string, k *claim) *balance.Advert {
	k.hosts, k.refused = nil, nil
	kept := *k.advert
	kept.Entries, kept.Management, kept.Meetings = nil, nil, nil
	if !c.isFound(id, k) {
		for _, e := range k.advert.Entries {
			for _, t := range e.Targets {
				k.without(e.Balance, t, notFound)
			}
		}
		return &kept
	}
	for _, uri := range k.advert.Management {
		if u, err := conf.ParseURI(uri); err == nil && c.objection(id, k, u) == "" {
			kept.Management = append(kept.Management, uri)
		}
	}
	for _, m := range k.advert.Meetings {
		if c.owns(k, m.Place) || c.owns(k, m.Own) {
			kept.Meetings = append(kept.Meetings, m)
		}
	}
	full := make(map[string]bool) // by scheme and balance URI
	for _, e := range k.advert.Entries {
		var targets []string
		for _, t := range e.Targets {
			u, err := conf.ParseURI(t)
			if err != nil {
				k.without(e.Balance, t, "it is not a URI")
				continue
			}
			at := u.Scheme + " " + e.Balance
			if full[at] {
				k.without(e.Balance, t, "without a cluster key a member may offer one target for each balancer URI")
				continue
			}
			if why := c.objection(id, k, u); why != "" {
				k.without(e.Balance, t, why)
				continue
			}
			full[at] = true
			targets = append(targets, t)
		}
		if len(targets) > 0 {
			e.Targets = targets
			kept.Entries = append(kept.Entries, e)
		}
	}
	return &kept
}

// notFound is why nothing counts of what a member offers.
const notFound = "no connection has confirmed the member's address"

// without notes a target that does not count.
func (k *claim) without(balance, uri, reason string) {
	if len(k.refused) < maxRefusedTargets {
		k.refused = append(k.refused, refusedTarget{balance, uri, reason})
	}
}

// Refused lists what other members offer and this one refuses, by balancer URI.
func (m *Members) Refused() map[string][]api.Target {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := make(map[string][]api.Target)
	for id, o := range m.others {
		if o.claim == nil {
			continue
		}
		for _, t := range o.claim.refused {
			all[t.balance] = append(all[t.balance], api.Target{URI: t.uri, Member: id, State: "refused", Reason: t.reason})
		}
	}
	return all
}

// isFound reports whether the member was seen at its address, which gossip takes
// on trust.
func (c *claims) isFound(id string, k *claim) bool {
	k.found = k.found || c.found(k.member)
	if !k.found && time.Since(k.since) > foundWithin {
		c.refuse(id, k, "all", notFound)
	}
	return k.found
}

// refuse says once per member why something it offers does not count.
func (c *claims) refuse(id string, k *claim, uri, reason string) {
	if k.told {
		return
	}
	k.told = true
	c.log.Warn("target refused", "member", id, "uri", uri, "reason", reason,
		"remedy", "without a cluster key a member may only offer targets on its own address: run 'kzfast keys --make FILE', or accept the risk with <kz:insecure>")
}

// objection is why the member may not offer a target, "" when it may.
func (c *claims) objection(id string, k *claim, u conf.URI) string {
	switch v, reason := c.verdict(k, u); v {
	case foreign:
		c.refuse(id, k, u.String(), reason)
		return reason
	case unknown:
		return "its host name is being looked up"
	}
	return ""
}

// verdict decides about the host of u, with the reason when it is foreign.
func (c *claims) verdict(k *claim, u conf.URI) (v verdict, reason string) {
	a, literal := u.Addr()
	switch {
	case !literal:
		return c.lookUp(k, u.Host)
	case k.isAt(a, c.self):
		return own, ""
	}
	return foreign, "it is not on the member's address"
}

// owns reports whether a URI is on the member's address. Nothing is wrong with one that is not.
func (c *claims) owns(k *claim, uri string) bool {
	u, err := conf.ParseURI(uri)
	if err != nil {
		return false
	}
	v, _ := c.verdict(k, u)
	return v == own
}

// isAt reports whether a is the member's own address. One of this machine is
// reached at loopback addresses as well.
func (k *claim) isAt(a, self netip.Addr) bool {
	return a.Unmap() == k.addr || a.IsLoopback() && k.addr == self
}

// lookUp decides about a host name, with the reason when it is foreign.
func (c *claims) lookUp(k *claim, host string) (v verdict, reason string) {
	if _, seen := k.hosts[host]; !seen && (len(k.hosts) >= maxClaimedNames || k.hosts == nil && c.named() >= maxNamedClaims) {
		return foreign, "there are too many host names"
	}
	addrs, settled := c.names.Cached(host)
	switch {
	case !settled:
	case slices.ContainsFunc(addrs, func(a netip.Addr) bool { return k.isAt(a, c.self) }):
		v = own
	case len(addrs) == 0:
		v, reason = foreign, host+" cannot be resolved here"
	default:
		v, reason = foreign, fmt.Sprintf("%s is %s here, which is not the member's address", host, addrs[0])
	}
	if k.hosts == nil {
		k.hosts = make(map[string]verdict)
	}
	k.hosts[host] = v
	return v, reason
}

// named counts the members with host names.
func (c *claims) named() (n int) {
	for _, o := range c.others {
		if o.claim != nil && o.claim.hosts != nil {
			n++
		}
	}
	return n
}

// settle follows links and name servers until the generation ends: where a member
// is and what a name leads to is known only after a while, and names may change.
func (m *Members) settle() {
	tick := tasks.AfterAligned(claimsEvery)
	for {
		select {
		case <-m.Tasks.Ctx.Done():
			return
		case <-tick:
			tick = tasks.AfterAligned(claimsEvery)
			m.mu.Lock()
			m.judgeAgain()
			m.mu.Unlock()
		}
	}
}

func (m *Members) judgeAgain() {
	for id, o := range m.others {
		k := o.claim
		if k == nil || k.hosts == nil && k.found {
			continue
		}
		before, found := k.hosts, k.found
		if a := m.claims.judge(id, k); k.found != found || !maps.Equal(before, k.hosts) {
			m.offered(id, a)
		}
	}
}

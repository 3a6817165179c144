// Package members tracks the other members of a gateway's cluster: which are online, which balancer targets they offer,
// and whether clients can reach them. It also advertises this member's own state to them.
package members

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs/acme"
	"github.com/kzfast/kzfast/internal/gateway/backends"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/gateway/registry"
	"github.com/kzfast/kzfast/internal/util/panics"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// StandaloneID is the member id of a gateway without a cluster.
const StandaloneID = "tcp://standalone:0"

// Options holds the configuration and the dependencies of [Members].
type Options struct {
	Offline bool // the member never joins, so its cluster addresses need not exist

	Config   *conf.Config
	Log      *slog.Logger
	Report   *report.Reporter
	Tasks    *tasks.Group // goroutines that end when a reload replaces this configuration
	Lifetime *tasks.Group // goroutines that run until the gateway stops
	Panics   *panics.Catcher
	Dialer   *backends.Dialer
	Verify   func(id string)     // checks the relayed connections to a member that may be dead
	Heard    func(cluster.Event) // called with every cluster event, in order; may be nil
	Scope    *registry.Scope
	Past     *cluster.Past                                               // the membership saved by the old process in a binary upgrade, or nil
	Running  *cluster.Cluster                                            // the cluster that is already joined, during a reload; otherwise nil
	Remedy   func(network string, addr netip.AddrPort, err error) string // returns advice about an address that cannot be bound

	Transport cluster.Transport // a simulated network for the cluster port and for probes; nil selects the real network
}

// Members is this member's view of its cluster under one configuration. It handles cluster events one at a time, in
// order.
type Members struct {
	Options
	*State

	// Offer and ACME must be set before [Members.Activate] is called.
	Offer func(balance.State, map[[2]string]bool) *balance.Advert // see [Advert].Offer
	ACME  *acme.Manager                                           // the manager whose challenges members answer for each other; nil without ACME

	release string          // the release that this member runs
	joining cluster.Options // how the cluster is joined
	ownHost func() string   // see findHost

	templateHash string // see templateHashVariable

	loopbackCause, loopbackRemedy string // see [conf.Cluster.CheckLoopback]
}

// An other holds what is known about another member. Its name and state are remembered after the member has left.
type other struct {
	instance uint64
	name     string        // the member's kz:name, or its ID if it has none
	state    balance.State // Starting until the member's first advert arrives
	since    time.Time     // when state last changed
	unlinked bool
	share    *Share // its load for rebalancing; nil until it has reported any

	advert *balance.Advert // the part of its advert that is accepted; nil if there is none
	claim  *claim          // its full advert, if only a part is accepted
}

// maxOthers is the number of known members at which the records of departed members are dropped.
const maxOthers = 4096

// other returns the record of the member with the given ID, and creates it if necessary. The caller must hold s.mu.
func (s *State) other(id string) *other {
	o := s.others[id]
	if o == nil {
		if len(s.others) >= maxOthers {
			maps.DeleteFunc(s.others, func(_ string, o *other) bool { return o.advert == nil && o.claim == nil })
		}
		o = &other{name: id}
		s.others[id] = o
	}
	return o
}

// New returns the [Members] for the configuration in o. It does not affect the running configuration.
func New(o Options, version string) (m *Members, err error) {
	m = &Members{Options: o, release: version, templateHash: os.Getenv(templateHashVariable)}
	m.ownHost = sync.OnceValue(m.findHost)
	if c := o.Config.Cluster; c != nil && !o.Offline {
		if m.joining, err = clusterOptions(c, o.Config.Resolver(), o.Log, version); err != nil {
			return nil, err
		}
		m.joining.Before, m.joining.Transport = o.Past, o.Transport
		m.joining.Ephemeral = m.templateHash != ""
		m.loopbackCause, m.loopbackRemedy = c.CheckLoopback(o.Config.Resolver())
	}
	if o.Running != nil { // in a reload, keep the member's address for as long as the host still has it
		m.joining.Before = &cluster.Past{Reached: o.Running.Self().Addr.Addr()}
	}
	id := StandaloneID
	if o.Config.Cluster != nil && !o.Offline {
		id, _ = m.joining.MemberID() // Join reports invalid cluster options
	}
	m.State = registry.LookupFunc(o.Scope, nil, func() *State { return newState(id, &o) })
	return m, nil
}

// Join joins the cluster, without waiting for other members. Call it after Activate. restore is nil except after a
// binary upgrade, when it is called before the first cluster event is handled.
func (m *Members) Join(ctx context.Context, restore func()) error {
	c := m.Config.Cluster
	if c == nil {
		return nil
	}
	if !strings.Contains(c.MemberName, m.templateHash) {
		m.Log.Warn("member name lacks the pod template hash, so a rollout may move clients twice",
			"name", c.MemberName, "remedy", "set <kz:name> to ${hostname}, and shorten a Deployment's name to 47 characters")
	}
	m.joining.Events = m.State.deliver
	began := time.Now()
	if restore != nil { // after a binary upgrade, this member does not count as newly joined
		began = began.Add(-time.Hour)
	}
	m.newcomers.recordStart(began)
	var err error
	m.Joined, err = cluster.Start(ctx, m.joining)
	defer close(m.settled)
	if err != nil {
		eventLog{m}.joinFailed(err)
		return m.joinFault(c.Pos, err)
	}
	self := m.Joined.Self()
	m.updateClaims()
	m.Lifetime.Go(m.Reach.watch)
	if restore != nil {
		m.Listing.members(m.Joined.Members())
		restore()
	} else {
		m.greet(m.Joined.Members())
		if m.ACME != nil {
			m.expectChallenges()
		}
	}
	eventLog{m}.started(self)
	return nil
}

// greet logs the list of members at startup, and remembers it so that their joins are not reported again.
func (s *State) greet(list []cluster.Member) {
	s.Listing.members(list)
	if len(list) > 1 {
		s.banner = list
	}
}

// news reports whether the join or departure e is new to the log. It is false until the events have caught up with the
// list of members that was logged at startup.
func (m *Members) news(e cluster.Event) bool {
	if m.banner == nil {
		return true
	}
	same := len(e.Members) == len(m.banner)
	for _, x := range e.Members {
		same = same && slices.ContainsFunc(m.banner, func(y cluster.Member) bool { return x.ID == y.ID && x.Instance == y.Instance })
	}
	if same {
		m.banner = nil
	}
	return false
}

// onEvent handles a cluster event. The caller must hold m.mu.
func (m *Members) onEvent(e cluster.Event) {
	m.chronicle(e)
	if m.Heard != nil {
		m.Heard(e)
	}
	switch id := e.Member.ID; e.Kind {
	case cluster.Online:
		m.online(e)
	case cluster.Gone:
		m.removeMember(e)
	case cluster.Changed:
		m.changed(e)
	case cluster.Load:
		m.onLoad(id, e.Advert)
	case cluster.LinkDown:
		m.Table.SetLink(id, false)
		m.Verify(id)
		m.Log.Debug("member link down", "member", id)
	case cluster.LinkUp:
		m.Table.SetLink(id, true)
		if m.claims != nil {
			m.judgeAgain()
		}
		m.Log.Debug("member link up", "member", id)
	case cluster.Unnamed:
		m.leftOut.record(e)
	case cluster.Refused:
		m.incompatible.record(e)
		m.Log.Warn("member not taken: another release", "member", id, "release", e.Member.Product, "own", m.release, "err", e.Reason)
	case cluster.Conflict:
		m.Log.Error("member conflict", "event", "cluster.conflict", "member", id, "addr", e.Member.Addr.String())
	}
}

func (m *Members) online(e cluster.Event) {
	id := e.Member.ID
	m.incompatible.forget(id)
	before := m.others[id]
	restarted := before != nil && before.instance != 0 && before.instance != e.Member.Instance
	o := m.other(id)
	o.instance, o.state, o.since, o.unlinked = e.Member.Instance, balance.Starting, time.Now(), false
	m.newcomers.recordJoin(id, o.since)
	m.HearChallenges(id, acme.Unheard)
	eventLog{m}.memberUp(e, restarted)
	m.forgetOldAddresses(e.Member.Instance)
}

// changed applies a new advert, in which another member announces its state and its balancer targets.
func (m *Members) changed(e cluster.Event) {
	id := e.Member.ID
	a, err := balance.DecodeAdvert(e.Advert)
	if err != nil {
		m.Log.Warn("advert refused", "member", id, "err", err)
		return
	}
	m.hear(id, a)
	m.HearChallenges(id, a.Challenges)
	if m.claims != nil {
		a = m.claims.take(e.Member, a)
	}
	m.offered(id, a)
}

// offered stores the accepted advert a of a member, and adds its targets to the balancer table. The caller must hold
// m.mu.
func (m *Members) offered(id string, a *balance.Advert) {
	o := m.other(id)
	was := o.advert
	o.advert = a
	m.Table.Set(id, a)
	m.Reach.wake()
	for _, c := range m.Table.Contacts() {
		for _, d := range c.Doors { // resolve the host names now, so that they are cached when the first client is relayed
			m.Dialer.Address(d.Host, d.Port)
		}
	}
	if a.State == balance.Draining && (was == nil || was.State != balance.Draining) {
		m.Report.Eventf("cluster.member_draining", "Cluster member %s is draining", id)
	}
	m.Listing.soon()
}

// Leave takes this member out of the cluster.
func (m *Members) Leave(ctx context.Context) {
	if err := m.Joined.Leave(ctx); err != nil {
		m.Log.Debug("leave not confirmed", "err", err)
	}
	m.Joined.Shutdown()
	if m.claims != nil {
		m.claims.names.Stop()
	}
	m.Table.Drop(m.ID)
	eventLog{m}.left()
}

// advertise sends this member's encoded state and balancer targets to the other members.
func (s *State) advertise(advert []byte) {
	if s.Joined != nil {
		_ = s.Joined.Advertise(advert) // Advertise itself logs an advert that is too long
	}
}

// Alone reports whether there is no other member.
func (m *Members) Alone() bool { return m.Joined == nil || len(m.Joined.Members()) < 2 }

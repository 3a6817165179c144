// Package members is what a member knows of the others in its cluster, and what it tells them: who is there, which
// of their offers count, and whether clients get in at them.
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
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/certs/acme"
	"github.com/kzfast/kzfast/internal/gateway/backends"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/gateway/registry"
	"github.com/kzfast/kzfast/internal/util/panics"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// Options say who this member is and whom its news concern.
type Options struct {
	Offline bool // the member never joins, so its cluster addresses need not exist

	Config   *conf.Config
	Log      *slog.Logger
	Report   *report.Reporter
	Tasks    *tasks.Group // of the generation
	Lifetime *tasks.Group // of the process
	Panics   *panics.Catcher
	Dialer   *backends.Dialer
	Verify   func(id string)     // checks the relayed connections to a member that may be dead
	Heard    func(cluster.Event) // every event, in order
	Scope    *registry.Scope
	Past     *cluster.Past                                               // of an upgrade; nil: none
	Running  *cluster.Cluster                                            // in a reload; nil: none
	Remedy   func(network string, addr netip.AddrPort, err error) string // for an address that cannot be opened

	Transport cluster.Transport // a simulated network, for the cluster port and for probes; nil: the real one
}

// Members are all of a cluster, as this one knows them in one configuration. Events come one at a time and in order.
type Members struct {
	Options
	*State

	// Set before [Members.Activate].
	Offer func(balance.State, map[[2]string]bool) *balance.Advert // see [Advert].Offer
	ACME  *acme.Manager                                           // whose challenges members answer for each other; nil without

	release string          // that it runs
	joining cluster.Options // how the cluster is joined
	ownHost func() string   // see findHost

	templateHash string // see templateHashVariable

	loopbackCause, loopbackRemedy string // see [conf.Cluster.CheckLoopback]
}

// An other is another member, under its id. What it said of itself is remembered when it is gone.
type other struct {
	instance uint64
	name     string        // kz:name, else the id
	state    balance.State // Starting until it has said something
	since    time.Time     // of state
	unlinked bool
	share    *Share // nil until it has reported one

	advert *balance.Advert // what counts of its offers; nil while there is none
	claim  *claim          // all that it offers, if not everything counts
}

// maxOthers bounds the members remembered that are gone.
const maxOthers = 4096

// other finds or makes what is known of a member. mu is held.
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

// New makes those of a configuration. It changes nothing of the running one.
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
	if o.Running != nil { // it keeps its address for as long as the host has that
		m.joining.Before = &cluster.Past{Reached: o.Running.Self().Addr.Addr()}
	}
	id := api.StandaloneID
	if o.Config.Cluster != nil && !o.Offline {
		id, _ = m.joining.MemberID() // the start says what is wrong with them
	}
	m.State = registry.LookupFunc(o.Scope, nil, func() *State { return newState(id, &o) })
	return m, nil
}

// Join starts the membership, after Activate; it does not wait for other members. After an upgrade, restore is called before
// the first event. Otherwise it is nil.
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
	if restore != nil { // the process before has been there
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

// greet prints the first banner. Members in it are no news any more.
func (s *State) greet(list []cluster.Member) {
	s.Listing.members(list)
	if len(list) > 1 {
		s.banner = list
	}
}

// news reports whether a coming or going is not in the first banner already.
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

// onEvent handles an event of the cluster. Held lock: mu.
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
	m.leftOut.forget(id)
	before := m.others[id]
	restarted := before != nil && before.instance != 0 && before.instance != e.Member.Instance
	o := m.other(id)
	o.instance, o.state, o.since, o.unlinked = e.Member.Instance, balance.Starting, time.Now(), false
	m.newcomers.recordJoin(id, o.since)
	m.HearChallenges(id, acme.Unheard)
	eventLog{m}.memberUp(e, restarted)
	m.forgetOldAddresses(e.Member.Instance)
}

// changed takes over what a member says about itself.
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

// offered makes an advert count. mu is held.
func (m *Members) offered(id string, a *balance.Advert) {
	o := m.other(id)
	was := o.advert
	o.advert = a
	m.Table.Set(id, a)
	m.Reach.wake()
	for _, c := range m.Table.Contacts() {
		for _, d := range c.Doors { // so that their names are known when the first client is tunnelled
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

// advertise tells the others what this member offers.
func (s *State) advertise(advert []byte) {
	if s.Joined != nil {
		_ = s.Joined.Advertise(advert) // which logs what is too long
	}
}

// Alone reports whether there is no other member.
func (m *Members) Alone() bool { return m.Joined == nil || len(m.Joined.Members()) < 2 }

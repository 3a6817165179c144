// Package returns connects the resumable sessions of package resume to the configuration and the cluster.
package returns

import (
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/login"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
)

// joinTime is how long after its start a member may still be unaware of the other members.
const joinTime = 5 * time.Second

// silenceTolerance is how long resume requests are still relayed to a session's owner after gossip has declared it
// dead. If the owner is only frozen, the requests time out and the clients retry. If its process is gone, its host
// refuses the connection, which ends the session at once.
const silenceTolerance = 10 * time.Second

// Owners finds the member that owns a resumable session. It implements [front.SessionOwners], and knows no member until
// Start is called.
type Owners struct{ membership atomic.Pointer[membership] }

type membership struct {
	cluster  *cluster.Cluster
	loop     *engine.Loop // the loop that dials other members for queries
	vouchers login.Vouchers
	settled  time.Time // the time by which this member should know all the others
	queries  chan query
}

// pathTo returns the dial path for a relay connection to the cluster port of a member.
func (m *membership) pathTo(member cluster.Member) *dialer.Path {
	return dialer.ToMember(m.cluster.RelaySource(), cluster.RelayByte, m.cluster.RelayClientTLS(member))
}

// Start connects o to the cluster. isNew is false after a binary upgrade, which preserves the list of members.
func (o *Owners) Start(c *cluster.Cluster, l *engine.Loop, vouchers login.Vouchers, isNew bool) {
	m := &membership{cluster: c, loop: l, vouchers: vouchers, queries: make(chan query, maxQueries)}
	if isNew {
		m.settled = time.Now().Add(joinTime)
	}
	o.membership.Store(m)
}

// Find implements [front.SessionOwners].
func (o *Owners) Find(instance uint64) front.OwnerState {
	m := o.membership.Load()
	if m == nil {
		return front.OwnerGone
	}
	if _, ok := m.cluster.FindInstance(instance, silenceTolerance); ok {
		return front.OwnerOnline
	}
	// Shortly after its start, a member without peers may just not have joined the cluster yet. Once it knows one peer,
	// it knows them all.
	if time.Now().Before(m.settled) && len(m.cluster.Members()) == 1 {
		return front.OwnerUnknown
	}
	return front.OwnerGone
}

// Reach implements [front.SessionOwners].
func (o *Owners) Reach(instance uint64, req *session.Request, a *front.Decision) bool {
	m := o.membership.Load()
	owner, ok := m.cluster.FindInstance(instance, silenceTolerance)
	if !ok {
		return false
	}
	a.Member, a.Dial = owner.ID, owner.Addr
	a.DialPath = m.pathTo(owner)
	key, _ := req.Head.Header("Sec-WebSocket-Key")
	client := login.RelayedClient{Addr: req.Client.RemoteAddr(), Chain: accept.CertificateOn(req.Client)}
	a.Client = m.vouchers.Voucher(client, login.RequestTo([]byte(a.Authority), []byte(a.Path), key), time.Now())
	return true
}

package reverse

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

// A Status describes one rendezvous. Its counters start from zero after a reload.
type Status struct {
	Names      []NameStatus
	Reconnects uint64 // how often links have been resumed

	// The following fields are set only at the outer gateway.
	Refusals       map[Refusal]uint64
	LastRefusal    *RefusedBind
	ActiveRefusals []RefusedBind // names refused to peers that remain connected; At is the connection time

	// The following fields are set only at the inner gateway.
	Err      error    // the error of the last failed dial; reset when a name is bound
	Rejected string   // the reason, if Err says that all names were refused
	Missing  []Member // the members of the outer cluster that have no link
}

// A NameStatus describes one name.
type NameStatus struct {
	Name    string
	Peers   []PeerStatus
	Clients int    // clients that are connected now
	Served  uint64 // clients served in total
	Closed  bool   // the name accepts no new clients; set only at the inner gateway

	// The following fields are set only at the outer gateway.
	Waiting     int           // clients that are queued or offered
	LongestWait time.Duration // how long the oldest queued client has waited
	TotalWait   time.Duration // the sum of the served clients' waiting times
	Retries     uint64        // how often a client had to be offered to a tunnel again
	TimedOut    uint64
	TurnedAway  uint64     // clients rejected because the queue was full
	Missing     string     // why the name has no tunnel; empty if it has one
	LastPeer    netip.Addr // the peer of the last tunnel, if the name has none now
	LostAt      time.Time
}

// A PeerStatus summarizes the tunnels between this gateway and one peer gateway for one name. With dedicated tunnels,
// the peer does not identify itself, so Gateway is empty.
type PeerStatus struct {
	Gateway
	Addr        netip.Addr
	Certificate string // the first name in the peer's certificate; set at the outer gateway
	Multiplexed bool   // the tunnels are multiplexed links rather than dedicated tunnels
	State       State  // the best state among the tunnels
	Refused     string // why the name was refused; set at the inner gateway
	Tunnels     int
	Clients     int       // at the inner gateway, only the clients of links are counted
	Since       time.Time // zero for dedicated tunnels
}

// A State says whether a tunnel gets clients for a name.
type State uint8

// The states of a tunnel, from best to worst.
const (
	Up       State = iota
	Draining       // the inner gateway accepts no new clients
	Silent         // the link is waiting to be resumed
	Unbound        // the name is not bound
)

// String returns the metric label of s.
func (s State) String() string { return [...]string{"up", "draining", "silent", "refused"}[s] }

// addPeer merges p into the entry of its gateway.
func (n *NameStatus) addPeer(p PeerStatus) {
	i := slices.IndexFunc(n.Peers, func(q PeerStatus) bool { return q.Instance == p.Instance && (p.Multiplexed || q.Addr == p.Addr) })
	if i < 0 {
		n.Peers = append(n.Peers, p)
		return
	}
	q := &n.Peers[i]
	q.State, q.Tunnels, q.Clients = min(q.State, p.State), q.Tunnels+p.Tunnels, q.Clients+p.Clients
	if p.Since.Before(q.Since) {
		q.Since = p.Since
	}
}

func (s *Status) sort() {
	slices.SortFunc(s.ActiveRefusals, func(a, b RefusedBind) int { return cmp.Or(a.Peer.Compare(b.Peer), cmp.Compare(a.Name, b.Name)) })
	for _, n := range s.Names {
		slices.SortFunc(n.Peers, func(a, b PeerStatus) int {
			return cmp.Or(cmp.Compare(a.Member, b.Member), a.Addr.Compare(b.Addr), cmp.Compare(a.Instance, b.Instance))
		})
	}
}

func (n *Name) status() NameStatus {
	return NameStatus{Name: n.Label, Clients: int(n.clients.Load()), Served: n.served.Load()}
}

// Counters returns the part of the status that is known without waiting for the loops.
func (o *Outer) Counters() *Status {
	s := &Status{Reconnects: o.reconnects.Load(), Refusals: make(map[Refusal]uint64), LastRefusal: o.lastRefusal.Load()}
	for r := authorized + 1; r < numRefusals; r++ {
		s.Refusals[r] = o.refusals[r].Load()
	}
	for _, n := range o.opts.Names {
		ns := n.status()
		ns.Waiting, ns.TotalWait = int(n.waiting.Load()), time.Duration(n.totalWait.Load())
		ns.Retries, ns.TimedOut, ns.TurnedAway = n.retries.Load(), n.timedOut.Load(), n.turnedAway.Load()
		if !n.HasTunnel() {
			ns.Missing = n.noTunnelError().Error()
			if loss := n.lastLoss.Load(); loss != nil {
				ns.LastPeer, ns.LostAt = loss.peer, loss.at
			}
		}
		s.Names = append(s.Names, ns)
	}
	return s
}

// Status collects the full status from every loop.
func (o *Outer) Status(ctx context.Context) (*Status, error) {
	s := o.Counters()
	for _, sh := range o.shards {
		if err := session.OnLoop(ctx, sh.loop, func() { sh.collect(s) }); err != nil {
			return nil, err
		}
	}
	s.sort()
	return s, nil
}

func (p *Peer) status() PeerStatus {
	s := PeerStatus{Addr: p.Addr.Addr(), Tunnels: 1}
	if len(p.Names) > 0 {
		s.Certificate = p.Names[0]
	}
	return s
}

const maxActiveRefusals = 100

func (s *Status) addRefusals(k *outerLink) {
	for _, result := range k.results {
		if result.isBound() || len(s.ActiveRefusals) == maxActiveRefusals {
			continue
		}
		r := RefusedBind{Name: truncate(result.Name), Peer: k.peer.Addr.Addr(), Text: truncate(result.Refused), At: k.created}
		if !slices.ContainsFunc(s.ActiveRefusals, func(o RefusedBind) bool { return o.Name == r.Name && o.Peer == r.Peer }) {
			s.ActiveRefusals = append(s.ActiveRefusals, r)
		}
	}
}

func (sh *outerShard) collect(s *Status) {
	for _, k := range sh.links {
		s.addRefusals(k)
		for n, accepts := range k.bound {
			p := k.peer.status()
			p.Gateway, p.Multiplexed, p.Clients, p.Since = k.inner, true, k.clients[&n.Name], k.created
			if !k.isAlive() {
				p.State = Silent
			} else if !accepts {
				p.State = Draining
			}
			s.Names[n.index].addPeer(p)
		}
	}
	for i := range sh.queues {
		for _, c := range sh.queues[i].idle {
			s.Names[i].addPeer(c.peer.status())
		}
		if first := sh.queues[i].waiters.Front(); first != nil {
			s.Names[i].LongestWait = max(s.Names[i].LongestWait, time.Since(first.Value.(*waiter).started))
		}
	}
	for t := range sh.dedicated {
		if n := sh.outer.names[t.name.URI]; n != nil {
			p := t.peer.status()
			p.Clients, p.State = 1, Draining // a tunnel in use takes no further client
			s.Names[n.index].addPeer(p)
		}
	}
}

// Counters is like [Outer.Counters].
func (in *Inner) Counters() *Status {
	s := &Status{Reconnects: in.reconnects.Load()}
	for _, n := range in.opts.Names {
		s.Names = append(s.Names, n.status())
	}
	return s
}

// Status is like [Outer.Status].
func (in *Inner) Status(ctx context.Context) (*Status, error) {
	s := in.Counters()
	if err := session.OnLoop(ctx, in.connector.loop, func() { in.connector.collect(s) }); err != nil {
		return nil, err
	}
	for _, sh := range in.shards {
		if err := session.OnLoop(ctx, sh.loop, func() { sh.collect(s) }); err != nil {
			return nil, err
		}
	}
	s.sort()
	return s, nil
}

// collect adds client counts to the peers that the connector has listed.
func (sh *innerShard) collect(s *Status) {
	for _, k := range sh.links {
		for i, n := range sh.inner.opts.Names {
			peers := s.Names[i].Peers
			if j := slices.IndexFunc(peers, func(p PeerStatus) bool { return p.Multiplexed && p.Instance == k.outer.Instance }); j >= 0 {
				peers[j].Clients += k.clients[&n.Name]
			}
		}
	}
}

// resultIndex returns the index in ref.results of the bind result for n, or else for a bound parent URI that covers n.
// It returns -1 if there is neither.
func (ref *linkRef) resultIndex(n *InnerName) int {
	if i := slices.IndexFunc(ref.results, func(r bindResult) bool { return r.Name == n.URI }); i >= 0 {
		return i
	}
	return slices.IndexFunc(ref.results, func(r bindResult) bool { return r.isBound() && strings.HasPrefix(n.URI, r.Name+"/") })
}

func (c *connector) collect(s *Status) {
	s.Err, s.Missing = c.lastErr, c.missingMembers()
	if reason, ok := errors.AsType[rejectedError](c.lastErr); ok {
		s.Rejected = string(reason)
	}
	for i, n := range c.inner.opts.Names {
		ns, state := &s.Names[i], Up
		if !c.inner.accepts(n) {
			ns.Closed, state = true, Draining
		}
		for _, g := range c.outers {
			for _, ref := range g.links {
				if j := ref.resultIndex(n); j >= 0 {
					p := PeerStatus{Gateway: g.Gateway, Addr: g.endpoint.At.Addr(), Multiplexed: true, State: state, Refused: ref.results[j].Refused, Tunnels: 1, Since: g.since}
					if p.Refused != "" {
						p.State = Unbound
					} else if ref.needsConn {
						p.State = Silent
					}
					ns.addPeer(p)
				}
			}
		}
		for _, e := range c.endpoints {
			switch pool := e.pools[n]; {
			case !e.dedicated || pool == nil:
			case pool.bound:
				ns.addPeer(PeerStatus{Addr: e.At.Addr(), State: state, Tunnels: pool.size})
			case pool.refused != "":
				ns.addPeer(PeerStatus{Addr: e.At.Addr(), State: Unbound, Refused: pool.refused})
			}
		}
	}
}

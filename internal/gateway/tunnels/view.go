package tunnels

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/reverse"
)

const (
	pollTimeout = 300 * time.Millisecond // the time limit for collecting the status from the loops
	cacheTTL    = 200 * time.Millisecond // how long the collected status is reused
)

// A View presents the status of a member's tunnels to operators. Its methods wait for the loops, so a loop must not
// call them.
type View struct {
	member          string
	servedElsewhere func(*conf.Service) bool // reports whether balancers have other members for a service's clients
	isReachable     func(*conf.Service, conf.URI) bool

	mu       sync.Mutex // guards what follows, and is held while the loops are polled
	list     []*rendezvous
	polledAt time.Time
}

// A source is a [reverse.Outer] or [reverse.Inner].
type source interface {
	Counters() *reverse.Status
	Status(context.Context) (*reverse.Status, error)
}

// A rendezvous caches the status and recent history of the reverse tunnels at one rendezvous URI. Its tunnel names are
// in the order of the configuration.
type rendezvous struct {
	source
	conf    *conf.Meeting
	indexOf map[string]int  // the index in conf.Names, by name
	status  *reverse.Status // from the last successful poll
	err     error           // the error of the last poll

	lastMissing []time.Time   // by name index: when the name was last seen without a tunnel
	refusals    refusalStreak // used only at the outer gateway

	// The following fields are used only at the inner gateway.
	unboundSince time.Time // zero while any name is bound
	rejected     string    // why all names were last refused
	rejectedAt   time.Time
}

// View returns a new view. It must be called after Run.
func (t *Tunnels) View() *View {
	v := &View{member: t.Members.ID, servedElsewhere: t.servedElsewhere, isReachable: t.isReachable}
	for _, o := range t.outers {
		v.add(o.conf, o.Outer)
	}
	for _, in := range t.inners {
		v.add(in.conf, in.Inner)
	}
	return v
}

func (v *View) add(m *conf.Meeting, s source) {
	p := &rendezvous{source: s, conf: m, indexOf: make(map[string]int), status: s.Counters(), lastMissing: make([]time.Time, len(m.Names))}
	for i, r := range m.Names {
		p.indexOf[r.Name] = i
	}
	v.list = append(v.list, p)
}

// isReachable implements [View.Reached].
func (t *Tunnels) isReachable(s *conf.Service, u conf.URI) bool {
	c := s.Carrier(u)
	if !c.Reversed {
		return true
	}
	n, ok := t.names[engine.PipeAddr(c.URI.Host)]
	return !ok || n.HasTunnel()
}

// Reached reports whether a connect of a service has a tunnel, or needs none. It does not wait for the loops.
func (v *View) Reached(s *conf.Service, u conf.URI) bool { return v.isReachable(s, u) }

// refresh polls the loops unless the cache is fresh. The caller holds mu.
func (v *View) refresh(now time.Time) {
	if len(v.list) == 0 || now.Sub(v.polledAt) < cacheTTL && !slices.ContainsFunc(v.list, (*rendezvous).isStale) {
		return
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), pollTimeout)
	defer cancel()
	for _, p := range v.list {
		s, err := p.Status(ctx)
		p.err = err
		if err == nil {
			p.update(now, s)
		}
	}
	v.polledAt = now.Add(time.Since(began))
}

// isStale reports whether a name at an outer gateway has gained its first tunnel or lost its last since a successful
// poll.
func (p *rendezvous) isStale() bool {
	sameState := func(a, b reverse.NameStatus) bool { return (a.Missing == "") == (b.Missing == "") }
	return p.isOuter() && p.err == nil && !slices.EqualFunc(p.status.Names, p.Counters().Names, sameState)
}

// update stores a new status and extends the history.
func (p *rendezvous) update(now time.Time, s *reverse.Status) {
	p.status = s
	if p.isOuter() {
		for i := range s.Names {
			if s.Names[i].Missing != "" {
				p.lastMissing[i] = now
			}
		}
		if s.LastRefusal != nil {
			p.refusals.add(s.LastRefusal.At)
		}
		return
	}
	acceptsClients := slices.ContainsFunc(s.Names, func(n reverse.NameStatus) bool { return !n.Closed })
	switch {
	case slices.ContainsFunc(s.Names, isBound), !acceptsClients && s.Err == nil:
		p.unboundSince, p.rejected = time.Time{}, ""
		return
	case s.Rejected != "":
		p.rejected, p.rejectedAt = sanitize(s.Rejected), now
	case now.Sub(p.rejectedAt) > 2*p.conf.Retry: // a failed dial to another address does not clear the refusal
		p.rejected = ""
	}
	p.unboundSince = cmp.Or(p.unboundSince, now)
}

func (p *rendezvous) isOuter() bool { return p.conf.Service != nil }

func (p *rendezvous) end() api.End {
	if p.isOuter() {
		return api.Outer
	}
	return api.Inner
}

func hasPeer(n *reverse.NameStatus, state reverse.State) bool {
	return slices.ContainsFunc(n.Peers, func(p reverse.PeerStatus) bool { return p.State == state })
}

// isBound reports whether a name has a working tunnel.
func isBound(n reverse.NameStatus) bool {
	return hasPeer(&n, reverse.Up) || hasPeer(&n, reverse.Draining)
}

// Tunnels implements admin.Tunnels.
func (v *View) Tunnels() (list []api.Tunnel) {
	v.mu.Lock()
	defer v.mu.Unlock()
	now := time.Now()
	v.refresh(now)
	for _, p := range v.list {
		list = append(list, p.tunnels(v.member, now)...)
	}
	return list
}

func (p *rendezvous) tunnels(member string, now time.Time) (list []api.Tunnel) {
	uri := p.conf.Place.String()
	for i, r := range p.conf.Names {
		n, d := &p.status.Names[i], p.diagnose(i)
		t := api.Tunnel{
			Member: member, End: p.end(), Place: uri, Name: n.Name, Config: report.Place(r.Pos), State: d.state, Reason: d.reason, Remedy: d.remedy,
			Clients: n.Clients, Waiting: n.Waiting, Longest: n.LongestWait.Seconds(), Served: n.Served, TimedOut: n.TimedOut, TurnedAway: n.TurnedAway,
		}
		for _, s := range r.Services {
			t.Services = append(t.Services, s.Name)
		}
		for k := range n.Peers {
			t.Peers = append(t.Peers, peerOf(&n.Peers[k]))
		}
		for _, m := range p.missingMembers() {
			t.Peers = append(t.Peers, api.TunnelPeer{Member: sanitizeName(m.ID), Address: sanitizeName(m.Address), State: api.TunnelMissing, Reason: "this member of the outer cluster has no tunnel"})
		}
		list = append(list, t)
	}
	for _, r := range p.recentRefusals(now) {
		peer := api.TunnelPeer{Address: address(r.Peer), State: api.TunnelRefused, Reason: sanitize(r.Text), Since: r.At}
		if i := p.index(r.Name); i >= 0 {
			list[i].Peers = append(list[i].Peers, peer)
			if list[i].Lacks() {
				list[i].Reason, list[i].Remedy = describeRefusal(&r), refusedRemedy(p.conf.Names[i].Pos)
			}
			continue
		}
		list = append(list, api.Tunnel{Member: member, End: api.Outer, Place: uri, Name: sanitizeName(r.Name), State: api.TunnelRefused, Reason: peer.Reason, Peers: []api.TunnelPeer{peer}})
	}
	return list
}

// index returns the index of the given tunnel name, which need not be in canonical form, or -1 if it is unknown.
func (p *rendezvous) index(name string) int {
	if i, ok := p.indexOf[conf.ReverseName(name)]; ok {
		return i
	}
	return -1
}

// refusalTTL is how long the last refusal is shown.
const refusalTTL = time.Minute

// recentRefusals returns the active refusals, and the last one unless its peer has opened a tunnel since.
func (p *rendezvous) recentRefusals(now time.Time) []reverse.RefusedBind {
	list, last := p.status.ActiveRefusals, p.status.LastRefusal
	if last == nil || now.Sub(last.At) > refusalTTL || slices.ContainsFunc(list, func(r reverse.RefusedBind) bool { return r.Name == last.Name && r.Peer == last.Peer }) {
		return list
	}
	for _, n := range p.status.Names {
		if slices.ContainsFunc(n.Peers, func(q reverse.PeerStatus) bool { return q.Addr == last.Peer && q.Since.After(last.At) }) {
			return list
		}
	}
	return append(slices.Clone(list), *last)
}

// missingMembers returns the members of the outer cluster that have no tunnel. It returns nil while no name is bound,
// because the list of members is then unknown.
func (p *rendezvous) missingMembers() []reverse.Member {
	if !p.unboundSince.IsZero() {
		return nil
	}
	return p.status.Missing
}

func peerOf(p *reverse.PeerStatus) api.TunnelPeer {
	kind := "single"
	if p.Multiplexed {
		kind = "shared"
	}
	return api.TunnelPeer{
		Member: sanitizeName(p.Member), Address: address(p.Addr), Certificate: sanitizeName(p.Certificate), Release: sanitizeName(p.Release), Kind: kind,
		State: api.TunnelState(p.State.String()), Reason: sanitize(p.Refused), Tunnels: p.Tunnels, Clients: p.Clients, Since: p.Since,
	}
}

// ShowServices marks the inner services that lack a tunnel. An outer service reports that through its backends.
func (v *View) ShowServices(to []api.Service) {
	byName := make(map[string]*api.Service)
	for i := range to {
		byName[to[i].Name] = &to[i]
	}
	for _, t := range v.Tunnels() {
		if t.End != api.Inner || !t.Lacks() {
			continue
		}
		for _, name := range t.Services {
			if s := byName[name]; s != nil {
				s.Troubles = append(s.Troubles, fmt.Sprintf("%s has no tunnel to %s: %s; %s", t.Name, t.Place, t.Reason, t.Remedy))
				s.Health = cmp.Or(s.Health, api.Impaired)
				if len(s.Accepts) == 1 {
					s.Health = api.Failing
				}
			}
		}
	}
}

// advertiseDelay is the time allowed from the opening of a tunnel until its services are advertised to the balancers.
const advertiseDelay = 2 * time.Second

// ShowBalancers adds the reason to balancers that have no targets because a tunnel is missing.
func (v *View) ShowBalancers(to []api.BalancerURI) {
	v.mu.Lock()
	defer v.mu.Unlock()
	lacking := v.unadvertised(time.Now())
	for i := range to {
		if b := &to[i]; b.Reason == "" && b.Usable() == 0 && lacking[b.URI] != nil {
			b.Reason = fmt.Sprintf("service %s has no tunnel to an inner gateway; see 'kzfast tunnels'", lacking[b.URI].Name)
		}
	}
}

// unadvertised returns, by balancer URI, the first service that lacks a tunnel. The caller holds mu.
func (v *View) unadvertised(now time.Time) map[string]*conf.Service {
	lacking := make(map[string]*conf.Service)
	for _, p := range v.list {
		for i, r := range p.conf.Names {
			for _, s := range r.Services {
				for _, u := range s.Balances {
					if p.isOuter() && (!v.hasBackend(s) || now.Sub(p.lastMissing[i]) < advertiseDelay) {
						lacking[u.String()] = cmp.Or(lacking[u.String()], s)
					}
				}
			}
		}
	}
	return lacking
}

// hasBackend reports whether a service has a connect with a tunnel, or one that needs none.
func (v *View) hasBackend(s *conf.Service) bool {
	return slices.ContainsFunc(s.Connects, func(u conf.URI) bool { return v.isReachable(s, u) })
}

func address(a netip.Addr) string {
	if !a.IsValid() {
		return ""
	}
	return a.Unmap().String()
}

// sanitize replaces line breaks and terminal control characters in text from a peer.
func sanitize(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return unicode.ReplacementChar
	}, text)
}

// maxNameBytes is the length to which a peer's name is truncated for a table or a metric label.
const maxNameBytes = 100

// sanitizeName is like sanitize, but also truncates the text to maxNameBytes.
func sanitizeName(text string) string {
	if len(text) > maxNameBytes {
		text = text[:maxNameBytes] + "..."
	}
	return sanitize(text)
}

package cluster

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"os"
	"time"

	"github.com/kzfast/kzfast/internal/snapshot/inherit"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A Past is what a member was before a reload replaced its process. Types with Kept in
// their name may get more fields; none changes its meaning.
type Past struct {
	Instance uint64
	Epoch    uint64
	Record   []byte // its own
	Others   []KeptMember
	Ports    []inherit.Kept
	Named    map[string][]netip.AddrPort // addresses of its seeds, if it took no other member
	Reached  netip.Addr                  // by which the others reach it; zero: the configuration says so
}

// A KeptMember is another member that was online in the last 24 hours.
type KeptMember struct {
	Name      string
	Meta      []byte
	Record    []byte // nil: none has come
	Online    bool
	Left      bool // when not online
	Since     time.Time
	Link      int // open file of the connection to it; 0: there is none
	RTT, Skew time.Duration
}

// Files are those that the new process has to get.
func (p *Past) Files() (list []int) {
	for _, k := range p.Ports {
		list = append(list, k.FD)
	}
	for _, m := range p.Others {
		if m.Link > 0 {
			list = append(list, m.Link)
		}
	}
	return list
}

// Close gives the files back. The member that has them has its own by then.
func (p *Past) Close() {
	inherit.Close(p.Files()...)
}

// Past is what [Options].Before of the new process has to be. It is closed if there will be none.
func (c *Cluster) Past() *Past {
	rec, _, self := c.reg.current()
	p := &Past{Instance: self.Instance, Epoch: self.Epoch, Record: rec.raw, Others: c.reg.keep(), Named: c.allowed.snapshot()}
	p.Reached = c.o.found
	if at := c.elsewhere.Load(); at != nil {
		p.Reached = cmp.Or(*at, p.Reached)
	}
	for i := range p.Others {
		p.Others[i].Link = c.links.keptFile(p.Others[i].Name)
	}
	if c.sockets != nil {
		p.Ports = c.sockets.keep()
	}
	return p
}

// Hold leaves what other members send to the kernel until goOn is called, and waits a moment for
// what they are saying. It tells them that this member may be silent for the length of pause.
func (c *Cluster) Hold(ctx context.Context, pause time.Duration) (goOn func()) {
	if c.sockets == nil {
		return func() {}
	}
	end, release := c.announcePause(pause), c.sockets.hold()
	c.sockets.flush()
	c.mux.awaitNone(ctx, holdCallTime, func(s *stream) bool { return s.opening.Load() })
	c.mux.awaitNone(ctx, holdGossipTime, func(s *stream) bool { return s.gossip })
	return func() {
		release()
		end()
	}
}

// These bound how long Hold waits for streams that are open.
const (
	// A call carries an operator's command, which is not repeated. The admin server waits for it only after the TLS handshake.
	// New clients wait meanwhile, and anyone who reaches the port can open a stream.
	holdCallTime = 500 * time.Millisecond
	// Another member repeats gossip that is lost.
	holdGossipTime = 100 * time.Millisecond
)

// awaitNone waits until no open stream matches, or for timeout. It calls match with the lock of m.
func (m *mux) awaitNone(ctx context.Context, timeout time.Duration, match func(*stream) bool) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for ctx.Err() == nil && m.hasStream(match) {
		tasks.Pause(ctx, time.Millisecond)
	}
}

func (m *mux) hasStream(match func(*stream) bool) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for s := range m.open {
		if match(s) {
			return true
		}
	}
	return false
}

// keep describes the other members.
func (r *registry) keep() (list []KeptMember) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.slots {
		if s.since.IsZero() {
			continue
		}
		k := KeptMember{Name: s.name, Meta: s.meta.encode(), Online: s.online, Left: s.left, Since: s.since, RTT: s.rtt, Skew: s.skew}
		if s.rec != nil {
			k.Record = s.rec.raw
		}
		list = append(list, k)
	}
	return list
}

// keptFile is a copy of the link's open file, 0 when there is no link.
func (l *links) keptFile(name string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if k := l.byName[name]; k != nil && k.conn != nil {
		return inherit.Copy(k.conn.Conn)
	}
	return 0
}

// keep describes the sockets.
func (s *sockets) keep() (list []inherit.Kept) {
	for _, ln := range s.tcp {
		list = append(list, inherit.Kept{Network: "tcp", Addr: ln.Addr().String(), FD: inherit.Copy(ln)})
	}
	for _, uc := range s.udp {
		list = append(list, inherit.Kept{Network: "udp", Addr: uc.LocalAddr().String(), FD: inherit.Copy(uc)})
	}
	return list
}

// port finds a socket that the old process has opened, nil when it had none there.
func (p *Past) port(network, addr string) *os.File {
	if p == nil {
		return nil
	}
	for _, k := range p.Ports {
		if k.Network == network && k.Addr == addr {
			return inherit.File(k.FD)
		}
	}
	return nil
}

// provingTime is how long a member that the old process knew has to answer this one.
const provingTime = 5 * time.Second

// resume takes up what the old process knew. Nobody is told of it: nothing has happened.
func (r *registry) resume(p *Past) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch rec, err := parseRecord(p.Record); {
	case err != nil:
	case rec.name != r.name():
		r.retire(rec, time.Now())
	default:
		r.set(rec.stamp, rec.state, rec.advert)
		r.set(rec.stamp.next(), rec.state, rec.advert) // what is said last counts
	}
	for i := range p.Others {
		r.resumeSlot(&p.Others[i], time.Now())
	}
}

// retire says of the address that this member had before that it has left it. Others hear of it
// when they are visited; here it was never another member. The caller holds mu.
func (r *registry) retire(old *record, now time.Time) {
	s := r.slotOf(old.name, now)
	if s == nil {
		return
	}
	s.meta = meta{instance: old.instance, product: r.ownMeta.product, stamp: old.stamp.next(), flags: metaLeaving}
	s.rec = newRecord(old.name, old.instance, s.meta.stamp, stateLeaving, nil)
	r.bytes += len(s.rec.raw)
}

// reunite goes on with the other members where the old process was.
func (c *Cluster) reunite(p *Past) {
	rec, err := parseRecord(p.Record)
	moved := err == nil && rec.name != c.name
	for _, k := range p.Others {
		addr, ok := parseName(k.Name)
		switch {
		case !ok || k.Name == c.name: // we are there now
		case k.Online:
			m, _ := parseMeta(k.Meta)
			link := c.mux.adopt(inherit.File(k.Link))
			if moved && link != nil { // it is that of the old address, which the other one will end
				c.wg.Go(link.outlive)
				link = nil
			}
			c.pub.add(k.Name)
			c.links.add(life{k.Name, m.instance}, link)
			c.heal.meetAgain(addr)
		case !k.Left:
			c.heal.down(addr, false)
		}
	}
}

// meetAgain has a member visited at once that the old process knew.
func (h *healer) meetAgain(a netip.AddrPort) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.candidate(a).member = true
}

// resumeSlot makes the slot of k. The caller holds mu.
func (r *registry) resumeSlot(k *KeptMember, now time.Time) {
	m, err := parseMeta(k.Meta)
	addr, ok := parseName(k.Name)
	if err != nil || !ok || k.Name == r.name() {
		return
	}
	s := r.slotOf(k.Name, now)
	if s == nil {
		return
	}
	s.meta, s.member = m, m.member(addr)
	s.online, s.alive, s.left, s.since, s.rtt, s.skew = k.Online, k.Online, k.Left, k.Since, k.RTT, k.Skew
	if k.Online {
		s.linkAt, s.proveBy = now, now.Add(provingTime)
	}
	if rec, err := parseRecord(k.Record); err == nil {
		s.rec = rec
		r.bytes += len(rec.raw)
		if k.Online && rec.instance == m.instance {
			s.shown = rec.advert
		}
	}
}

// unproven names the members that the old process knew and that have not been met since.
func (r *registry) unproven(now time.Time) (names []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, s := range r.slots {
		if s.online && !s.proveBy.IsZero() && now.After(s.proveBy) {
			names = append(names, name)
		}
	}
	return names
}

// Adverts gives the latest one of each member that is online, as events of [Changed].
func (c *Cluster) Adverts() (list []Event) {
	c.reg.mu.Lock()
	defer c.reg.mu.Unlock()
	for _, s := range c.reg.slots {
		if s.online && s.shown != nil {
			list = append(list, Event{Kind: Changed, Member: s.member, Advert: s.shown})
		}
	}
	return list
}

// adopt takes a connection over that the old process has had; nil when there is none.
func (m *mux) adopt(f *os.File) *stream {
	if f == nil {
		return nil
	}
	defer f.Close()
	c, err := net.FileConn(f)
	if err != nil {
		return nil
	}
	s := &stream{Conn: c, mux: m}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.open[s] = struct{}{}
	return s
}

package cluster

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"log"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/kzfast/kzfast/cluster/multicast"
	"github.com/kzfast/kzfast/internal/snapshot/formats"
	"github.com/kzfast/kzfast/internal/util/throttle"
)

// A Cluster is this process's membership. Its methods are safe for any
// goroutine.
type Cluster struct {
	// Set by Start, never written again.
	o       Options
	self    Member // as started; the registry has the current epoch
	name    string // memberlist name
	log     *slog.Logger
	reg     *registry
	box     *mailbox
	deliver *delivery
	pub     *publisher
	links   *links
	calls   *calls
	relays  relays
	heal    *healer
	allowed *allowlist // nil: everybody can join
	sockets *sockets   // nil in some tests
	mux     *mux
	ml      *memberlist.Memberlist
	beacon  *multicast.Beacon

	backendRelays relays

	foundOn   string                     // the interface of the address that a wildcard accept advertises
	elsewhere atomic.Pointer[netip.Addr] // the latest result of Elsewhere

	members   atomic.Pointer[[]Member]
	instances atomic.Pointer[instances]
	leaving   atomic.Bool
	sends     chan struct{} // one entry for each that is under way
	answering sync.Map      // [2]string{to, name} being answered
	told      throttle.Throttle
	leftOut   throttle.Throttle // reports of members that are not allowed

	revisiting atomic.Int32 // visits under way

	happened tally // events
	beacons  tally
	refuted  atomic.Uint64

	// Owned by the loop.
	outranked time.Time
	outranks  int
	hasMet    bool

	state  sync.Mutex // orders Leave and Shutdown
	closed bool
	remeta chan struct{}
	met    chan struct{} // closed when the members that another one told of are known
	done   chan struct{}
	wg     sync.WaitGroup
}

// Start binds the cluster address and becomes a member. It waits for a first
// other member, for 1.5 s at most, and never fails because nobody answers: only
// when an option is wrong or the address cannot be had, which the error names.
func Start(ctx context.Context, o Options) (*Cluster, error) {
	seeds, err := o.complete()
	if err != nil {
		return nil, err
	}
	below, err := o.listen()
	if err != nil {
		return nil, err
	}
	c := newCluster(o, seeds)
	c.sockets, _ = below.(*sockets)
	if c.allowed != nil {
		below = c.newFirewall(below)
	}
	c.mux = newMux(below, len(o.Keys) > 0, map[byte]func(*stream){
		linkByte: c.links.accept(linkByte), helloByte: c.links.accept(helloByte), callByte: c.calls.take, RelayByte: c.relays.take,
		secretByte: c.calls.secrets.take, BackendRelayByte: c.backendRelays.take,
	})
	c.links.dial = c.mux.dial
	if err := c.begin(); err != nil {
		return nil, err
	}
	c.settle(ctx)
	return c, nil
}

// newCluster makes the parts that need no goroutine.
func newCluster(o Options, seeds []seed) *Cluster {
	instance := o.instance
	for instance == 0 {
		var b [8]byte
		rand.Read(b[:])
		instance = binary.BigEndian.Uint64(b[:])
	}
	epoch := uint64(max(1, o.now.UnixMilli()))
	name := nameOf(o.Advertise)
	self := Member{
		ID: idOf(name), Addr: o.Advertise, Instance: instance, Epoch: epoch,
		Started: time.UnixMilli(int64(epoch)), Product: o.Product, Self: true,
	}
	c := &Cluster{
		o: o, self: self, name: name, log: o.Logger, foundOn: interfaceWith(o.found),
		reg: newRegistry(self, meta{instance: instance, product: o.Product, writes: string(formats.Written())}),
		box: newMailbox(), deliver: newDelivery(o.Events), heal: newHealer(seeds),
		sends: make(chan struct{}, maxSends), remeta: make(chan struct{}, 1), met: make(chan struct{}), done: make(chan struct{}),
	}
	if o.Before != nil {
		c.reg.resume(o.Before)
	}
	c.publishMembers()
	c.links = &links{
		self: life{name, instance}, keys: derive("ha-link-1", o.Name, o.Keys), log: o.Logger, byName: make(map[string]*link), begun: time.Now(),
		report: func(of life, up bool) { c.box.put(func() { c.dispatch(c.reg.report(of, up)) }) },
		loaded: func(of life, load []byte) { c.box.put(func() { c.dispatch(c.reg.loaded(of, load)) }) },
		paused: c.reg.excuse,
	}
	c.calls = newCalls(&o)
	c.relays.init("ha-relay-1", &o)
	c.backendRelays.init("ha-backend-relay-1", &o)
	if o.OnlySeeds {
		c.allowed = newAllowlist(seeds, &o)
	}
	c.heal.own, c.heal.join, c.heal.find, c.heal.log, c.heal.told = o.own, c.pushPull, o.lookup, o.Logger, &c.told
	c.heal.allowed, c.heal.bound, c.heal.check = c.allowed, o.Bind.Addr(), c.checkPort
	if o.Ephemeral {
		c.heal.looked = c.forgetUnlisted
	}
	c.heal.missed = func(a netip.AddrPort, reason string) {
		c.box.put(func() {
			c.dispatch([]Event{{Kind: NotJoined, Member: Member{ID: idOf(nameOf(a)), Addr: a}, Reason: reason}})
		})
	}
	c.pub = &publisher{
		self: func() *record { rec, _, _ := c.reg.current(); return rec },
		send: c.sendTo, try: c.try, readers: make(map[string]*reader), moved: make(chan struct{}),
	}
	return c
}

// begin starts memberlist and our goroutines over a bound transport.
func (c *Cluster) begin() error {
	conf := c.o.Profile.config()
	d := delegate{c}
	conf.Name, conf.Label, conf.Transport = c.name, label(c.o.Name), c.mux
	conf.AdvertiseAddr, conf.AdvertisePort = c.o.Advertise.Addr().String(), int(c.o.Advertise.Port())
	conf.Delegate, conf.Events, conf.Alive, conf.Conflict = d, d, d, d
	conf.Ping = d
	conf.Logger = log.New(&gossipLog{log: c.log, refuted: &c.refuted, replaced: c.o.Before != nil}, "", 0)
	var err error
	if len(c.o.Keys) > 0 {
		conf.Keyring, err = memberlist.NewKeyring(c.o.Keys, c.o.Keys[0])
	}
	if err == nil {
		c.ml, err = memberlist.Create(conf)
	}
	if err != nil {
		c.mux.Shutdown()
		return fmt.Errorf("cluster accept %s: %w", c.self.ID, err)
	}
	if c.o.Before != nil {
		c.reunite(c.o.Before)
	}
	c.wg.Go(c.loop)
	c.wg.Go(c.updateMeta)
	c.wg.Go(func() { c.deliver.run(c.done) })
	c.heal.wg.Go(c.heal.run)
	return c.announce()
}

// announce starts the multicast beacon when a group is configured.
func (c *Cluster) announce() (err error) {
	if !c.o.Multicast.IsValid() {
		return nil
	}
	c.beacon, err = multicast.Start(multicast.Options{
		Group: c.o.Multicast, Interface: c.o.Interface, Local: c.o.Bind.Addr(), TTL: c.o.TTL,
		Cluster: c.o.Name, Keys: derive("ha-beacon-1", c.o.Name, c.o.Keys),
		Self: c.self.Addr, Instance: c.self.Instance, Found: c.handleBeacon, Count: c.beacons.add, Logger: c.log,
	})
	if err != nil {
		c.Shutdown()
	}
	return err
}

const (
	settleDefault   = 1500 * time.Millisecond
	settleMulticast = 600 * time.Millisecond // time for the first queries to be answered
	introduction    = 200 * time.Millisecond // for the others that a first member tells of
)

// settle waits until a first member answered and told of all it knows, or nobody
// can answer: Start returns with those that were there before.
func (c *Cluster) settle(ctx context.Context) {
	wait := c.o.settle
	if len(c.o.Seeds) == 0 {
		if c.beacon == nil {
			return
		}
		wait = min(wait, settleMulticast)
	}
	c.heal.awaited.Store(true)
	defer c.heal.awaited.Store(false)
	begun, limit := time.Now(), time.After(wait)
	poll := time.NewTicker(20 * time.Millisecond)
	defer poll.Stop()
	for {
		select {
		case <-c.heal.first:
			select {
			case <-c.met:
			case <-ctx.Done():
			case <-time.After(introduction):
			}
			return
		case <-ctx.Done():
			return
		case <-limit:
			return
		case <-poll.C:
			if c.heal.exhausted() && (c.beacon == nil || time.Since(begun) > settleMulticast) {
				return
			}
		}
	}
}

// introduced runs on the loop behind the changes that a push/pull brought.
func (c *Cluster) introduced() {
	if !c.hasMet {
		c.hasMet = true
		close(c.met)
	}
}

// Self is this member.
func (c *Cluster) Self() Member {
	_, _, self := c.reg.current()
	return self
}

// Members lists the members alive, this one included, oldest first. The slice
// is shared: read-only.
func (c *Cluster) Members() []Member { return *c.members.Load() }

// Open reports whether strangers can join: there is no key, and not only this
// machine reaches the member. With [Options].OnlySeeds they need the address of a seed, or of this host.
func (c *Cluster) Open() bool { return len(c.o.Keys) == 0 && !c.o.private() }

// Found reports whether the member at addr has been linked from or to that very
// address. Until then it may be somebody else's: gossip believes what it is told.
func (c *Cluster) Found(addr netip.AddrPort) bool { return c.links.found(nameOf(addr)) }

// Advertise makes payload, which is copied, this member's advert. It returns
// at once; others see it within milliseconds. The error says that payload is
// longer than [MaxAdvert] and the former advert stays.
func (c *Cluster) Advertise(payload []byte) error {
	if len(payload) > MaxAdvert {
		err := fmt.Errorf("advert of %d bytes, limit %d", len(payload), MaxAdvert)
		c.log.Error("advert refused", "err", err)
		return err
	}
	c.reg.advertise(payload)
	c.changed()
	return nil
}

// Tell brings b, of at most 1 MB, to the member with an id, whose release has to know of it: see [Member].Writes. It
// returns when that is sent, and the other one gets an event of the kind [Told].
func (c *Cluster) Tell(id string, b []byte) error {
	return c.sendTo(strings.TrimPrefix(id, idOf("")), appendTold(nil, c.name, b))
}

// MaxLoad is the most bytes of a load sample.
const MaxLoad = maxLoad

// Load sends a load sample of at most [MaxLoad] bytes, which is copied, with the next heartbeat to
// every member whose link stands. Longer ones are dropped.
func (c *Cluster) Load(payload []byte) {
	if len(payload) <= maxLoad {
		sample := bytes.Clone(payload)
		c.links.load.Store(&sample)
	}
}

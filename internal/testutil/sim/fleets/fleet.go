//go:build linux

package fleets

import (
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
	"github.com/kzfast/kzfast/internal/testutil/sim/world"
)

const (
	quietPeriod = 3 * time.Second // between the last client's departure and the search for leaks
	maxTCPTime  = 5 * time.Minute
)

// A fleet is one world's members, backends and clients, while they play a plan.
type fleet struct {
	*plan
	isCluster bool // false for the control

	w       *world.World
	epoch   time.Time // time 0 of the plan
	members []*member
	byAddr  map[netip.Addr]*member
	byName  map[string]*member
	records map[string][]netip.Addr // DNS

	clients    []*client // that have arrived, by ID
	present    sync.WaitGroup
	dials      []time.Duration // when clients have opened connections
	isComplete bool            // the plan was played to its end
}

// A member is one gateway of a fleet, across its restarts.
type member struct {
	index    int
	name     string
	host     *world.Host
	gateway  *world.Gateway // nil while it does not run
	backend  *backend
	isIll    bool
	sessions int // that it serves, as their clients see it
}

func (m *member) domain() string { return m.name + ".gw.test" }

func (f *fleet) play(w *world.World) {
	f.setUp(w)
	go f.playIllness()
	go f.reportProgress()
	go f.watchVerdicts()
	f.startMonitor()
	isLooping := f.watchRelays()
	for _, v := range f.visits {
		if f.sleepUntil(v.arrival); *isLooping {
			return
		}
		f.admit(v)
	}
	f.sleepUntil(f.end)
	f.checkAlarms()
	f.present.Wait()
	f.isComplete = !*isLooping
	f.checkIdle()
}

func (f *fleet) setUp(w *world.World) {
	f.w, f.byAddr, f.byName, f.records = w, map[netip.Addr]*member{}, map[string]*member{}, map[string][]netip.Addr{}
	for i := range f.size {
		m := &member{index: i, name: fmt.Sprint("gw", i+1)}
		m.host = w.Host(m.name)
		f.members, f.byAddr[m.host.Addr], f.byName[m.name] = append(f.members, m), m, m
		f.setRecord(m.domain(), m)
	}
	f.startBackends()
	founders := f.members
	if f.Is("who", "newcomer") {
		founders = founders[:f.size-1]
	}
	for _, m := range founders {
		f.start(m)
	}
	f.publish(founders)
	f.epoch = time.Now()
}

func (f *fleet) start(m *member) { m.gateway = m.host.StartGateway(f.config(m)) }

// publish points the public name at members, as far as the scenario lets clients enter there.
func (f *fleet) publish(members []*member) {
	if f.Is("entry", "first") {
		members = members[:1]
	}
	f.setRecord(publicName, members...)
}

func (f *fleet) setRecord(name string, members ...*member) {
	var hosts []*world.Host
	var addrs []netip.Addr
	for _, m := range members {
		hosts, addrs = append(hosts, m.host), append(addrs, m.host.Addr)
	}
	f.records[name] = addrs
	f.w.SetName(name, hosts...)
}

// admit starts a client on a host of its own, because the balancer tells clients apart by their addresses.
func (f *fleet) admit(v visit) {
	c := newClient(f, v)
	f.clients = append(f.clients, c)
	f.present.Add(1)
	f.w.Host(c.name).Start(c.name, func() {
		defer f.present.Done()
		c.run()
	})
}

// checkIdle ends the illness, and looks for leaks once the members have noticed that all clients are gone.
func (f *fleet) checkIdle() {
	f.cure()
	time.Sleep(quietPeriod)
	if f.Is("illness", "unplugged", "backend-silent") {
		f.awaitTCP()
	}
	for _, m := range f.members {
		m.gateway.CheckIdle()
	}
}

// awaitTCP leaves time for the retransmissions and keepalive probes that end connections after packets were lost.
func (f *fleet) awaitTCP() {
	isEnding := func(s kernel.Socket) bool { return s.Abandoned || s.Remote.Port() == backendPort }
	deadline := f.now() + maxTCPTime
	for _, m := range f.members {
		for f.now() < deadline && slices.ContainsFunc(m.gateway.Process().Sockets(), isEnding) {
			time.Sleep(quietPeriod)
		}
	}
}

// hasRoom reports whether m serves no more than the mean. The manual lets it keep its clients up to an eighth above that.
func (f *fleet) hasRoom(m *member) bool {
	total := 0
	for _, other := range f.members {
		total += f.loadOf(other)
	}
	return f.loadOf(m)*f.size <= total && !f.wasBusy(m)
}

// wasBusy reports whether m was an eighth above the mean a second ago. Its samples of the others can be that old.
func (f *fleet) wasBusy(m *member) bool {
	earlier := func(m *member) int {
		return m.sessions - count(f.clients, func(c *client) bool { return c.server == m && f.now()-c.arrival < time.Second })
	}
	total := 0
	for _, other := range f.members {
		total += earlier(other)
	}
	return 8*f.size*earlier(m) > 9*total
}

// loadOf returns the sessions of m, and those that have begun and ended since its load may have been sampled.
func (f *fleet) loadOf(m *member) int {
	return m.sessions + count(f.clients, func(c *client) bool {
		return c.firstServer == m && c.server == nil && f.now()-c.arrival < time.Second
	})
}

func (f *fleet) now() time.Duration { return time.Since(f.epoch) }

func (f *fleet) sleepUntil(t time.Duration) { time.Sleep(t - f.now()) }

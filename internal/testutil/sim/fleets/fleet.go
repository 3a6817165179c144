//go:build linux

package fleets

import (
	"fmt"
	"net/netip"
	"slices"
	"sort"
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
	isControl bool // its members only observe

	w       *world.World
	epoch   time.Time // time 0 of the plan
	members []*member
	byAddr  map[netip.Addr]*member
	byName  map[string]*member
	records map[string][]netip.Addr // DNS

	pace     pace
	clients  []*client // in the order of arrival
	visitors int       // that have arrived, and that the application wants
	present  sync.WaitGroup
	dials    []time.Duration // when clients have opened connections

	handshakes handshakeLog

	verdictAt  time.Duration // when the first member was seen to avoid the ill one; 0 if it never was
	curedAt    time.Duration // when the illness ended
	settledAt  time.Duration // when the cluster has had its time to adapt to the last change
	end        time.Duration // when the residents left; 0 until then
	loads      [][]int       // the sessions of each member, in each second of the final period
	isLooping  bool          // members relay clients in a circle
	isComplete bool          // the plan was played to its end

	hasRejectedTrial bool   // see checkNotAvoided
	extendedGrace    period // see watchRejections
	withoutVerdict   period // likewise
}

// A member is one gateway of a fleet, across its restarts.
type member struct {
	index    int
	name     string
	host     *world.Host
	gateway  *world.Gateway // nil while it does not run
	backend  *backend
	isIll    bool
	isDown   bool // its backend answers 503, in an incident
	sessions int  // that it serves, as their clients see it

	admissions []admission   // of its backend, in order
	repairedAt time.Duration // 0 if it never was
	rejectedAt time.Duration // when its backend last closed a client that the application does not want

	// rejectedTrials holds the times of the rejections between its repair and the first client that it has served since.
	rejectedTrials []time.Duration
}

func (m *member) domain() string { return m.name + ".gw.test" }

func (f *fleet) play(w *world.World) {
	f.setUp(w)
	f.w.Filter(f.filter)
	f.watchRelays()
	f.startMonitor()
	f.startTraffic()
	go f.reportProgress()
	go f.watchFalseVerdicts()
	f.playStory()
	f.checkAlarms()
	f.endTraffic()
	f.isComplete = !f.isLooping
	f.checkIdle()
}

func (f *fleet) setUp(w *world.World) {
	f.w, f.byAddr, f.byName, f.records = w, map[netip.Addr]*member{}, map[string]*member{}, map[string][]netip.Addr{}
	for i := range f.size {
		m := &member{index: i, name: fmt.Sprint("gw", i+1)}
		m.host = w.Host(m.name)
		f.members, f.byAddr[m.host.Addr], f.byName[m.name] = append(f.members, m), m, m
		f.setRecord(m.domain(), m)
		f.setRecord(aliasPrefix+m.domain(), m)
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
		return m.sessions - count(f.latestClients(), func(c *client) bool { return c.server == m })
	}
	total := 0
	for _, other := range f.members {
		total += earlier(other)
	}
	return 8*f.size*earlier(m) > 9*total
}

// loadOf returns the sessions of m, and those that have begun and ended since its load may have been sampled.
func (f *fleet) loadOf(m *member) int {
	return m.sessions + count(f.latestClients(), func(c *client) bool { return c.firstServer == m && c.server == nil })
}

// latestClients returns those that have arrived within the last second.
func (f *fleet) latestClients() []*client {
	since := f.now() - time.Second
	return f.clients[sort.Search(len(f.clients), func(i int) bool { return f.clients[i].arrival > since }):]
}

// last returns the member that falls ill, joins or restarts if only one does.
func (f *fleet) last() *member { return f.members[f.size-1] }

func (f *fleet) isOver() bool { return f.end > 0 }

func (f *fleet) now() time.Duration { return time.Since(f.epoch) }

func (f *fleet) sleepUntil(t time.Duration) { time.Sleep(t - f.now()) }

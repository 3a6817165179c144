//go:build linux

package fleets

import (
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
	"github.com/kzfast/kzfast/internal/testutil/sim/world"
)

const tooSlow = "the real time grows with the square of the members, so large clusters must be rare and short-lived"

// LargeFamily holds clusters of up to 50 members to the times that clustering.md promises.
var LargeFamily = scenario.Family{
	Name: "membership",
	Dimensions: []scenario.Dimension{
		{Name: "members", Values: []string{"2", "3", "5", "10", "20", "50"}},
		{Name: "event", Values: []string{
			"none",
			"crash",       // of one member, which is restarted later
			"unplug",      // one member's host vanishes for a while
			"half-crash",  // half of the members crash, and are restarted later
			"partition",   // into halves, for long enough that gossip forgets the other side
			"starvation",  // half of the members get the CPU only now and then
			"slow-launch", // all members do so while they start
			"stalls",      // half of the members are starved for so long that they may count as dead
			"long-unplug", // for long enough that gossip forgets the member
			"tcp-loss",    // one member's TCP packets to and from the others are lost for a moment, while gossip goes on
			"tcp-reset",   // the same, but a firewall answers them with resets
			"blip",        // the firewall rejects gossip too, but too briefly for a death
		}},
		{Name: "change", Values: []string{ // of the last member's advert during the event; it is undone afterwards
			"none",
			"drain",
			"reload", // takes its service out of the balancer
		}},
		{Name: "start", Values: []string{"in-turn", "at-once"}},
		{Name: "seeds", Values: []string{
			"three",
			"all",
			"refusing", // all members, and further hosts without a gateway, 50 in all
			"silent",   // the same, but those hosts are switched off
			"dead",     // one further member, which crashes for good before the event
			"gone",     // the same, but it shuts down
		}},
		{Name: "profile", Values: []string{"fast", "lan"}},
	},
	Exclusions: []scenario.Exclusion{
		{When: "event=slow-launch start=in-turn", Reason: "it is the crowd that starves a machine"},
		{When: "members=20,50 event=partition,long-unplug,tcp-loss,tcp-reset,blip", Reason: tooSlow},
		{When: "members=20,50 change!=none", Reason: tooSlow},
		{When: "members=50 event=none,unplug,half-crash", Reason: tooSlow},
		{When: "members=50 start=in-turn", Reason: tooSlow},
		{When: "members=50 seeds!=three", Reason: tooSlow},
		{When: "members=50 profile=lan", Reason: tooSlow},
	},
	Run: func(s scenario.Scenario) scenario.Outcome {
		return world.Run(s.Seed, func(w *world.World) { newCluster(w, s).play() })
	},
}

// The limits: what clustering.md promises, and a tolerance.
const (
	maxStartTime  = 5 * time.Second
	maxCrashTime  = 500 * time.Millisecond // "within milliseconds"
	maxSilence    = 2 * time.Second        // "after 1.25 s"
	maxMergeTime  = 5 * time.Second        // "about 4 s"
	maxAdvertTime = time.Second            // once TCP works; a failed send is repeated within 0.75 s
)

// The longest pauses of a starved member. It owes a heartbeat every 0.5 s, and 1.25 s without one cannot be told from a death.
const (
	maxPause = 700 * time.Millisecond // nobody may be declared dead
	maxStall = 3 * time.Second        // the starved members may be, but no others, not even by a starved one
)

const (
	seedsInAll     = 50
	outageTime     = 10 * time.Second
	partitionTime  = 70 * time.Second
	starvationTime = 10 * time.Second
	maxBreakTime   = 3 * time.Second // TCP's next retransmission then comes within maxMergeTime
)

func (c *cluster) play() {
	if !c.launch() {
		return
	}
	time.Sleep(scenario.Between(c.w.Rand, time.Second, 3*time.Second))
	half := len(c.members) / 2
	switch c.Get("event") {
	case "slow-launch":
		c.changeAndAwait()
	case "none":
		c.changeAndAwait()
		time.Sleep(outageTime)
	case "crash":
		c.crash(c.members[:1], c.members[1:])
	case "half-crash":
		c.crash(c.members[:half], c.members[half:])
	case "unplug":
		c.unplug(c.members[0], c.members[1:], 0)
	case "long-unplug":
		c.unplug(c.members[0], c.members[1:], partitionTime)
	case "tcp-loss":
		c.breakLinks(kernel.Verdict{Drop: true})
	case "tcp-reset", "blip":
		c.breakLinks(kernel.Verdict{Reject: true})
	case "partition":
		c.partition(c.members[:half], c.members[half:])
	case "starvation":
		c.starve(c.members[:half], maxPause)
	case "stalls":
		c.starve(c.members[:half], maxStall)
		c.checkSurvived(c.members[half:])
	}
	if c.Is("event", "none", "starvation", "slow-launch") {
		c.checkNoDeaths()
	}
	c.checkClients()
	if c.changed != nil {
		c.undoChange()
		c.await("stale-advert", "the change was undone", maxAdvertTime, c.members)
		c.checkClients()
	}
}

// launch starts the cluster and ends its founder, if it has one. It reports whether the members agree.
func (c *cluster) launch() bool {
	if c.Is("event", "slow-launch") {
		c.starvedUntil = time.Now().Add(starvationTime)
	}
	all := c.members
	if c.founder != nil {
		all = append([]*member{c.founder}, all...)
	}
	c.start(all)
	time.Sleep(time.Until(c.starvedUntil))
	if !c.await("slow-start", "the start", maxStartTime, all) {
		return false
	}
	if c.founder == nil {
		return true
	}
	time.Sleep(scenario.Between(c.w.Rand, time.Second, 3*time.Second))
	if c.Is("seeds", "dead") {
		c.founder.gateway.Kill()
	} else {
		c.founder.gateway.Terminate()
	}
	return c.await("slow-failover", "the seed has ended", maxCrashTime, c.members)
}

// breakLinks applies a verdict to one member's cluster traffic for a short time. That is the member that changes, if any does.
func (c *cluster) breakLinks(verdict kernel.Verdict) {
	victim := c.members[c.w.Rand.IntN(len(c.members))]
	if !c.Is("change", "none") {
		victim = c.members[len(c.members)-1]
	}
	longest := maxBreakTime
	if c.Is("event", "blip") {
		longest = maxPause
	}
	c.w.Notef("the links of %s break", victim.name)
	heal := c.w.Filter(func(p kernel.Packet) kernel.Verdict {
		isOfVictim := p.From.Addr() == victim.host.Addr || p.To.Addr() == victim.host.Addr
		isOfCluster := p.From.Port() == clusterPort || p.To.Port() == clusterPort
		isSpared := p.UDP && !c.Is("event", "blip")
		if isOfVictim && isOfCluster && !isSpared {
			return verdict
		}
		return kernel.Verdict{}
	})
	c.change()
	time.Sleep(scenario.Between(c.w.Rand, longest/2, longest))
	heal()
	var checking sync.WaitGroup
	if verdict.Reject { // After a loss, the advert also waits for TCP's next retransmission.
		checking.Go(c.checkAdvertArrives)
	}
	c.await("slow-relink", "TCP has recovered", maxMergeTime, c.members)
	checking.Wait()
}

func (c *cluster) crash(victims, survivors []*member) {
	for _, m := range victims {
		m.gateway.Kill()
	}
	c.await("slow-failover", "the crash", maxCrashTime, survivors)
	c.change()
	time.Sleep(scenario.Between(c.w.Rand, 0, outageTime))
	c.start(victims)
	c.await("slow-rejoin", "the restart", maxStartTime, c.members)
}

func (c *cluster) unplug(victim *member, survivors []*member, atLeast time.Duration) {
	victim.host.Unplug()
	c.await("slow-failover", "the host has vanished", maxSilence, survivors)
	c.change()
	time.Sleep(atLeast + scenario.Between(c.w.Rand, 0, outageTime))
	victim.host.Plug()
	c.await("slow-merge", "the host has returned", maxMergeTime, c.members)
}

func (c *cluster) partition(left, right []*member) {
	isLeft := make(map[netip.Addr]bool)
	for _, m := range left {
		isLeft[m.host.Addr] = true
	}
	heal := c.w.Filter(func(p kernel.Packet) kernel.Verdict {
		return kernel.Verdict{Drop: isLeft[p.From.Addr()] != isLeft[p.To.Addr()]}
	})
	c.await("slow-failover", "the split", maxSilence, left, right)
	c.change()
	time.Sleep(partitionTime + scenario.Between(c.w.Rand, 0, outageTime))
	heal()
	c.await("slow-merge", "the network has recovered", maxMergeTime, c.members)
}

func (c *cluster) starve(victims []*member, pause time.Duration) {
	c.starvedUntil = time.Now().Add(starvationTime)
	for _, m := range victims {
		go c.throttle(m, pause)
	}
	c.change()
	time.Sleep(time.Until(c.starvedUntil))
	c.await("slow-merge", "the starvation has ended", maxMergeTime, c.members)
}

// throttle lets m run in short slices until the starvation ends.
func (c *cluster) throttle(m *member, pause time.Duration) {
	for time.Now().Before(c.starvedUntil) {
		m.gateway.Pause()
		time.Sleep(min(scenario.Between(c.w.Rand, 0, pause), time.Until(c.starvedUntil)))
		m.gateway.Resume()
		time.Sleep(scenario.Between(c.w.Rand, time.Millisecond, 20*time.Millisecond))
	}
}

// seedHosts returns the hosts that every member's configuration names.
func (c *cluster) seedHosts() (hosts []*world.Host) {
	if c.founder != nil {
		return []*world.Host{c.founder.host}
	}
	for _, m := range c.members {
		hosts = append(hosts, m.host)
	}
	if c.Is("seeds", "three") {
		return slices.Clone(hosts[:min(maxSeeds, len(hosts))])
	}
	for !c.Is("seeds", "all") && len(hosts) < seedsInAll {
		spare := c.w.Host(fmt.Sprint("spare", len(hosts)+1))
		if c.Is("seeds", "silent") {
			spare.Unplug()
		}
		hosts = append(hosts, spare)
	}
	c.w.Rand.Shuffle(len(hosts), func(i, j int) { hosts[i], hosts[j] = hosts[j], hosts[i] })
	return hosts
}

//go:build linux

package backends

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

const (
	// The rates are in clients a second. Backends with a limited number of workers serve capacity in all.
	sparseRate, capacity = 0.7, 15

	// A surge, an illness and an event all begin at about troubleStart, so that they overlap.
	troubleStart, illnessTime = 5 * time.Second, 6 * time.Second
	// A surge has numWaves of waveSize clients that arrive within waveTime, as after a failover.
	numWaves, waveSize, waveInterval = 8, 11, 300 * time.Millisecond
	waveTime                         = 5 * time.Millisecond

	// Clients arrive for shortRun, or for longRun if their retries can keep an overload going.
	shortRun, longRun = 18 * time.Second, 80 * time.Second
	// upgradeDelay prolongs a long run with an upgrade, after which the limit "needs new evidence" (backend-connections.md).
	upgradeDelay = 20 * time.Second

	patientTimeout = 25 * time.Second
	maxAttempts    = 4

	// holdTime is kz:connect.retry.duration. It outlasts an illness and the outage of a deploy.
	holdTime = 15 * time.Second
)

// A protocol is what a client speaks.
type protocol uint8

const (
	webSocket protocol = iota
	get
	post
	tcp
)

// A quirk is how a client breaks off. Only clients without one count in the comparison.
type quirk uint8

const (
	noQuirk       quirk = iota
	resetsEarly         // resets its connection while it waits
	resetsLate          // resets it once the response has begun
	closesStalled       // lets a long response fill its window, and then closes in order
	writesStalled       // the same, but the backend leaves meanwhile, and the client goes on writing
)

// A client is the script of one user.
type client struct {
	id        int
	host      int // the index of its address
	arrival   time.Duration
	protocol  protocol
	quirk     quirk
	timeout   time.Duration // of each attempt
	attempts  int
	pause     time.Duration // before a retry or a reset, and for which a session stays open
	resumable bool
	chunked   bool
	redirect  bool // a backend that redirects does so for this client
	isHeld    bool // see heldClient
	returns   bool // it shares the cookies of its host

	paddingBytes, requestBytes, responseBytes int

	work [maxAttempts]float64 // for each attempt, in units of the mean latency
}

func (c *client) isPatient() bool { return c.quirk == noQuirk && c.timeout == patientTimeout }

func (c *client) stalls() bool { return c.quirk == closesStalled || c.quirk == writesStalled }

// A plan is all that the seed decides. It is the same in the run under test and in its control.
type plan struct {
	scenario.Scenario
	clients     []*client // by id, in order of arrival
	duration    time.Duration
	illnessAt   time.Duration
	eventAt     time.Duration
	meanLatency time.Duration
	impatience  time.Duration // the timeout of clients that are not patient
}

func newPlan(s scenario.Scenario) *plan {
	r := rand.New(rand.NewPCG(s.Seed, 0))
	p := &plan{Scenario: s, duration: shortRun, illnessAt: troubleStart + scenario.Between(r, -time.Second, time.Second)}
	p.eventAt = troubleStart + time.Duration(1+r.IntN(numWaves-1))*waveInterval
	if p.Is("event", "drain-all") {
		p.eventAt = troubleStart + firstDrainedWave*waveInterval
	} else if r.IntN(3) == 0 {
		p.eventAt = troubleStart + scenario.Between(r, 0, illnessTime)
	}
	p.chooseTimes(r)
	if p.mayStayOverloaded() && p.promisesRecovery() {
		if p.duration = longRun; p.Is("event", "upgrade") {
			p.duration += upgradeDelay
		}
	}
	for id, arrival := range p.arrivals(r) {
		c := p.newClient(r, id)
		c.arrival, c.returns = arrival, !p.Is("cookie", "off") && id%returningEvery == 0
		p.chooseBehavior(r, c)
		p.clients = append(p.clients, c)
	}
	return p
}

// steadyRate returns the clients in a second, which are well below the capacity.
func (p *plan) steadyRate() int {
	if p.workers() == 0 {
		return 10
	}
	return 6
}

func (p *plan) arrivals(r *rand.Rand) (times []time.Duration) {
	rate := float64(p.steadyRate())
	if p.Is("traffic", "sparse") {
		rate = sparseRate
	}
	for at := time.Duration(0); at < p.duration; at += seconds(r.ExpFloat64() / rate) {
		times = append(times, at)
	}
	if p.Is("traffic", "surge") {
		for i := range numWaves * waveSize {
			times = append(times, troubleStart+time.Duration(i/waveSize)*waveInterval+scenario.Between(r, 0, waveTime))
		}
	}
	slices.Sort(times)
	return times
}

// newClient returns a patient client.
func (p *plan) newClient(r *rand.Rand, id int) *client {
	c := &client{
		id: id, host: id % numHosts, protocol: p.chooseProtocol(r), timeout: patientTimeout, attempts: 1,
		pause:        scenario.Between(r, 0, 300*time.Millisecond),
		resumable:    p.Is("session", "grace") && r.IntN(4) > 0,
		chunked:      r.IntN(3) == 0,
		redirect:     r.IntN(3) == 0,
		paddingBytes: 1 + r.IntN(600), requestBytes: chooseSize(r), responseBytes: chooseSize(r),
	}
	if c.protocol == post && id%8 == 1 { // Without a body, nothing but its method keeps a request from being sent again.
		c.requestBytes, c.chunked = 0, false
	}
	for i := range c.work {
		c.work[i] = p.chooseWork(r)
	}
	return c
}

func (p *plan) chooseProtocol(r *rand.Rand) protocol {
	switch p.Get("client") {
	case "get":
		return get
	case "post":
		return post
	case "tcp":
		return tcp
	case "mixed":
		return []protocol{webSocket, get, post}[r.IntN(3)]
	}
	return webSocket
}

func (p *plan) chooseBehavior(r *rand.Rand, c *client) {
	stallEvery := 16
	if p.Is("traffic", "sparse") {
		stallEvery = 2
	}
	switch {
	case p.Is("behavior", "some-leave") && r.IntN(5) < 2:
		c.timeout = p.impatience
	case p.Is("behavior", "all-retry"):
		c.timeout, c.attempts = p.impatience, maxAttempts
	case p.Is("behavior", "some-reset") && r.IntN(3) == 0:
		c.quirk = []quirk{resetsEarly, resetsLate}[r.IntN(2)]
		c.pause *= time.Duration(r.IntN(4))
	case p.Is("behavior", "some-stall") && r.IntN(stallEvery) == 0:
		c.quirk, c.responseBytes = []quirk{closesStalled, writesStalled}[r.IntN(2)], floodBytes
	}
}

// chooseSize returns the size of a body or a message. A few span several reads.
func chooseSize(r *rand.Rand) int {
	if r.IntN(32) == 0 {
		return 1 + r.IntN(80<<10)
	}
	return 1 + r.IntN(2<<10)
}

func (p *plan) replicas() int {
	if p.Is("replicas", "one") {
		return 1
	}
	return 3
}

// activeReplicas returns how many backends share the clients while all are healthy.
func (p *plan) activeReplicas() int {
	if p.Is("replicas", "in-order") {
		return 1
	}
	return p.replicas()
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

//go:build linux

package sessions

import (
	"cmp"
	"math/rand/v2"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

const (
	tickInterval = 250 * time.Millisecond
	pingInterval = 100 * time.Millisecond
	smallBytes   = 100 // a tick or a reply
	// laterDelay is how long a closer waits with closes=later: beyond every event, and within the limit on a stalled request body.
	laterDelay = 15 * time.Second
	// maxReadSeconds limits what is sent to a slow reader, since each simulated second costs real time.
	maxReadSeconds = 70
	crawlRate      = 1000 // bytes per second

	// A steady sender writes 200 kB/s, unless its reader is slower.
	steadyBytes    = 20_000
	steadyInterval = 100 * time.Millisecond
	steadyTime     = 5 * time.Second // which outlasts the beginning of every event
)

// A plan is a scenario with all that its seed decides. The control and the subject play the same plan.
type plan struct {
	scenario.Scenario
	client, backend script
	eventDelay      time.Duration // from the start of the traffic
}

// A script is what one end does.
type script struct {
	name     string
	stream   []byte        // its messages are consecutive parts of this
	sizes    []int         // of the messages that it sends first
	interval time.Duration // between those messages
	pings    int           // follow those messages
	ticks    int           // small messages at intervals; negative for no end

	dialect dialect

	pace          pace
	replies       bool   // to each message, before it reads on
	response      string // the value of that dimension for an HTTP backend, and otherwise empty
	restartsAfter []int  // for each restart, the messages that it has handled by then in all

	isCloser   bool
	closeDelay time.Duration
	code       verdict
	manner     string        // the value of "other" or of "failure"; "answers" or "leaves" for the closer
	faultAfter int           // bytes that it handles before a fault
	faultDelay time.Duration // from then until the fault
}

// A pace says how an end reads.
type pace struct {
	bytesPerSecond int // 0 is no limit
	perMessage     time.Duration
	pause          time.Duration // once
	pauseAfter     int           // bytes
}

func newPlan(s scenario.Scenario) *plan {
	r := rand.New(rand.NewPCG(s.Seed, 0))
	p := &plan{Scenario: s, eventDelay: scenario.Between(r, 10*time.Millisecond, 3*time.Second)}
	p.client, p.backend = newScript(r, s, "client"), newScript(r, s, "backend")
	p.client.planTraffic(r, s, s.Get("up"), p.backend.pace)
	p.backend.planTraffic(r, s, s.Get("down"), p.client.pace)
	p.backend.replies = s.Is("replies", "on")
	p.client.stream, p.backend.stream = streamsOf(s.Get("payload"))
	p.client.planReading(r, &p.backend)
	p.backend.planReading(r, &p.client)
	if s.Is("path", "handover") {
		p.planRestart(r)
	}
	p.planDialects(r)
	if s.Is("backend", "http") {
		p.planExchange()
	}
	return p
}

// planRestart has the backend handle some messages before each handover, if it can count them and no reply can block it.
// The gateway forms the messages of a TCP client itself, and replays none that has waited for long.
func (p *plan) planRestart(r *rand.Rand) {
	messages := 0
	mayBlock := p.backend.replies && p.Is("down", "large", "pings", "steady")
	if p.Is("up", "few", "many") && !p.Is("client", "tcp") && !mayBlock {
		messages = r.IntN(3) // never all, or the restart would confirm the client's close
	}
	p.backend.restartsAfter = []int{messages}
	if p.Is("handovers", "two") {
		p.backend.restartsAfter = []int{messages / 2, messages}
	}
}

func newScript(r *rand.Rand, s scenario.Scenario, name string) script {
	sc := script{name: name, isCloser: s.Is("closer", name), manner: mannerOf(s, name), code: normal}
	if s.Is("closes", "later") {
		sc.closeDelay = laterDelay
	}
	if r.IntN(2) == 0 || s.Is("event", "kick") { // which closes with 1000 itself
		sc.code = ownCode
	}
	sc.pace = newPace(r, s.Get(name+"-pace"))
	return sc
}

// mannerOf returns how the named end behaves at the end of its session.
func mannerOf(s scenario.Scenario, name string) string {
	isCloser := s.Is("closer", name)
	switch {
	case isCloser && s.Is("failure", "writes-on"):
		return "leaves"
	case isCloser:
		return "answers"
	case s.Is("response", "rejects"):
		return "leaves"
	case s.Is("failure", "writes-on"):
		return "only-writes"
	case s.Is("other", "fails"):
		return s.Get("failure")
	default:
		return s.Get("other")
	}
}

func newPace(r *rand.Rand, name string) pace {
	switch name {
	case "slow":
		return pace{bytesPerSecond: []int{5000, 20_000, 60_000}[r.IntN(3)]}
	case "crawls":
		return pace{bytesPerSecond: crawlRate}
	case "busy":
		return pace{perMessage: 150 * time.Millisecond}
	case "pauses":
		return pace{pause: 8 * time.Second}
	case "stalls":
		return pace{pause: 32 * time.Second}
	default:
		return pace{}
	}
}

func (sc *script) planTraffic(r *rand.Rand, s scenario.Scenario, traffic string, reader pace) {
	limit := cmp.Or(reader.bytesPerSecond*maxReadSeconds, maxStreamBytes)
	add := func(count, least, most int) {
		for range count {
			sc.sizes = append(sc.sizes, min(scenario.Between(r, least, most), limit/count))
		}
	}
	switch traffic {
	case "few":
		add(3, 1, 200)
	case "many":
		add([]int{20, 100, 300}[r.IntN(3)], 1, []int{200, 4000}[r.IntN(2)])
	case "large":
		add(1, 300_000, 900_000)
		add(1, 1, 200)
	case "pings":
		add(10, 50_000, 50_000)
		sc.pings = 300
	case "steady":
		limit = cmp.Or(reader.bytesPerSecond*maxReadSeconds, maxSteadyBytes)
		add(int(steadyDuration(r, s)/steadyInterval), steadyBytes, steadyBytes)
		sc.interval = steadyInterval
	case "ticker":
		if sc.ticks = -1; sc.isCloser {
			sc.ticks = 20
		}
	}
	if sc.manner == "only-writes" {
		sc.ticks = -1
	}
}

// steadyDuration returns how long a steady transfer lasts. Half of those in a drain outlast its deadline.
func steadyDuration(r *rand.Rand, s scenario.Scenario) time.Duration {
	if !s.Is("event", "drain") {
		return steadyTime
	}
	return []time.Duration{steadyTime, steadyTime + drainDeadline}[r.IntN(2)]
}

func (sc *script) planReading(r *rand.Rand, sender *script) {
	total := sender.firstBytes()
	share := func() int { return r.IntN(total/2 + 1) }
	sc.faultAfter, sc.faultDelay = share(), scenario.Between(r, 100*time.Millisecond, 2*time.Second)
	if sc.pace.pause > 0 {
		sc.pace.pauseAfter = share() / 4
	}
}

// hasFault reports whether the end stops working before it has read everything.
func (sc *script) hasFault() bool {
	return sc.manner != "answers" && sc.manner != "other-code" && sc.manner != "mute"
}

// firstBytes returns the length of the messages that come before any ticks.
func (sc *script) firstBytes() (total int) {
	for _, size := range sc.sizes {
		total += size
	}
	return total
}

// size returns the length of message i.
func (sc *script) size(i int) int {
	if i < len(sc.sizes) {
		return sc.sizes[i]
	}
	return smallBytes
}

//go:build linux

package congestion

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/gobwas/ws"
)

const (
	batchSize       = 16 // scripts
	maxMessageBytes = 1_000_000
	maxMessages     = 400 // of one endpoint, without its replies
	maxLead         = 1500 * time.Millisecond
)

// Batches cycle through both lists. Their lengths are coprime, so 40 consecutive batches have every pair.
var (
	topologyCycle = []topology{oneGateway, oneGateway, relayed, oneGateway, tunneled}
	actionCycle   = []action{noAction, sigterm, drain, noAction, reload, upgrade, kick, revoke}
)

// A generator draws the parts of a script.
type generator struct{ *rand.Rand }

// generate returns the script with that number.
func generate(seed uint64, number int) *script {
	batch := number / batchSize
	s := &script{number: number, deployment: generator{rand.New(rand.NewPCG(seed, ^uint64(batch)))}.deployment(batch)}
	g := generator{rand.New(rand.NewPCG(seed, uint64(number)))}
	s.path = pick(g, slices.DeleteFunc(slices.Clone(paths), func(p path) bool { return p.topology != s.topology })...)
	g.fill(s)
	return s
}

// generateDirect returns a script without a gateway.
func generateDirect(seed uint64, number int) *script {
	s := &script{number: number, deployment: deployment{action: noAction}, path: direct}
	generator{rand.New(rand.NewPCG(seed, uint64(number)))}.fill(s)
	return s
}

func (g generator) deployment(batch int) deployment {
	d := deployment{topology: topologyCycle[batch%len(topologyCycle)], action: actionCycle[batch%len(actionCycle)]}
	d.smallBuffers = g.chance(0.7)
	d.isAbrupt = d.action.isGraceful() && g.chance(0.3)
	switch {
	case d.topology == oneGateway || d.action == noAction:
	case d.action.isRevocation():
		d.actsOnBack = d.topology == relayed // which has the session and the login
	default:
		d.actsOnBack = g.chance(0.5)
	}
	return d
}

func (g generator) fill(s *script) {
	if s.action != noAction {
		s.lead = g.duration(0, maxLead)
	}
	isOneWay := g.chance(0.3)
	if isOneWay {
		g.transfer(s)
	} else {
		g.traffic(s)
	}
	g.ending(s, isOneWay)
	g.options(s, isOneWay)
}

// transfer draws a download or an upload that outlasts the gateway's timeouts, to a reader that has nothing to say.
func (g generator) transfer(s *script) {
	sender, receiver := &s.backend, &s.client
	switch {
	case s.path.backend == noBackend:
		sender = receiver
	case s.path.backend != feedBackend && g.chance(0.3):
		sender, receiver = receiver, sender
	}
	receiver.readRate = pick(g, 60_000, 120_000, 280_000)
	size := int(float64(receiver.readRate) * g.duration(2500*time.Millisecond, 3500*time.Millisecond).Seconds())
	if g.chance(0.5) {
		receiver.steps = []step{{kind: sleep, pause: g.duration(0, time.Second)}, {kind: sendPing}}
	}
	sender.steps = []step{{kind: sendMessage, message: message{size, g.chance(0.5)}, fragments: 1}}
	if g.chance(0.3) {
		sender.steps = g.messages(size)
	}
	if s.path.backend == feedBackend {
		sender.steps = append(sender.steps, step{kind: sendPing})
	}
}

// traffic draws what both endpoints send, and how they read.
func (g generator) traffic(s *script) {
	s.client, s.backend = g.reader(), g.reader()
	switch s.path.backend {
	case noBackend:
		s.client.steps, s.backend = g.steps(s.client.readRate), role{}
		return
	case feedBackend:
		s.client.steps = g.pings(g.messages(100))
		s.backend = role{steps: append(g.steps(s.client.readRate), step{kind: sendPing})}
	default:
		s.client.steps, s.backend.steps = g.steps(s.backend.readRate), g.steps(s.client.readRate)
	}
	replier, sender := &s.client, &s.backend
	if s.path.backend != feedBackend && g.chance(0.5) {
		replier, sender = sender, replier
	}
	if count, _ := sender.volume(); count > 0 && g.chance(0.5) {
		replier.replies = count
		if s.path.backend != tcpBackend && g.chance(0.5) { // TCP does not keep the number of messages
			replier.readRate, replier.work = 0, min(g.duration(time.Second, 3*time.Second)/time.Duration(count), 70*time.Millisecond)
		}
	}
	if s.path.backend == restartingBackend && !s.action.closes() {
		s.backend.steps = slices.Insert(s.backend.steps, g.IntN(len(s.backend.steps)+1), step{kind: restart})
	}
}

func (g generator) reader() role {
	r := role{readRate: pick(g, 0, 0, 60_000, 60_000, 120_000, 300_000, 1_000_000)}
	if g.chance(0.25) {
		r.pauseAfter = g.logUniform(1, 50)
	}
	return r
}

// steps returns what keeps a reader with that rate busy for up to 3.5 s.
func (g generator) steps(readRate int) []step {
	size := int(float64(readRate) * g.duration(time.Second, 3500*time.Millisecond).Seconds())
	switch {
	case g.chance(0.25):
		size = g.logUniform(1, 2000)
	case readRate == 0:
		size = g.logUniform(10_000, 1_500_000)
	}
	steps := g.messages(size)
	for range g.IntN(3) {
		steps = slices.Insert(steps, g.IntN(len(steps)+1), step{kind: sleep, pause: g.duration(0, 400*time.Millisecond)})
	}
	return g.pings(steps)
}

// messages returns messages of at most size bytes in total.
func (g generator) messages(size int) (steps []step) {
	largeShare := pick(g, 0, 0.02, 0.1, 0.7)
	small := max(size/50, 100)
	for size > 0 && len(steps) < maxMessages {
		n := g.logUniform(1, small)
		if g.chance(largeShare) {
			n = size/2 + g.IntN(size) + 1
		}
		s := step{kind: sendMessage, message: message{min(n, size, maxMessageBytes), g.chance(0.5)}, fragments: 1}
		if g.chance(0.15) {
			s.fragments = 2 + g.IntN(4)
		}
		steps, size = append(steps, s), size-s.message.size
	}
	return steps
}

func (g generator) pings(steps []step) []step {
	for range g.IntN(4) {
		steps = slices.Insert(steps, g.IntN(len(steps)+1), step{kind: sendPing})
	}
	if g.chance(0.3) { // by then the peer's messages are queued
		steps = append(steps, step{kind: sleep, pause: g.duration(0, 500*time.Millisecond)}, step{kind: sendPing})
	}
	return steps
}

// ending draws who closes, and when.
func (g generator) ending(s *script, isOneWay bool) {
	closer, other := &s.client, &s.backend
	if s.path.backend != noBackend && s.path.backend != feedBackend && g.chance(0.5) {
		closer, other = other, closer
	}
	other.steps = append(other.steps, step{kind: awaitPong})
	switch {
	case s.action.closes() && g.chance(0.7):
		closer.steps = append(closer.steps, step{kind: awaitPong})
	case g.chance(0.35) || isOneWay && g.chance(0.6):
		closer.steps = append(closer.steps, step{kind: awaitPong}, step{kind: awaitPeer}, g.close())
	case s.path.hasWebSocketPeer() && g.chance(0.15):
		closer.steps = append(closer.steps, g.close())
		other.steps[len(other.steps)-1] = g.close()
	case g.chance(0.3):
		closer.steps = append(closer.steps[:g.IntN(len(closer.steps)+1)], g.close())
	default:
		closer.steps = append(closer.steps, g.close())
	}
}

func (g generator) close() step {
	return step{kind: sendClose, code: pick(g, ws.StatusNormalClosure, ws.StatusCode(4000+g.IntN(1000)))}
}

func (g generator) options(s *script, isOneWay bool) {
	p := s.path
	s.tls = g.chance(0.4)
	switch {
	case p.client == emulatedClient || !g.chance(0.35):
	case p.service == "http.proxy" || p == direct:
		s.compression = "back-end"
	case p.hasWebSocketPeer() && p.topology != tunneled:
		s.compression = pick(g, "back-end", "enabled")
	default:
		s.compression = "enabled"
	}
	if p == direct {
		return
	}
	decodes := p.service == "proxy" && p.hasWebSocketPeer()
	s.localControl = decodes && g.chance(0.4)
	s.clientInactivity = g.chance(0.4) || isOneWay && g.chance(0.5)
	s.backendInactivity = decodes && g.chance(0.25)

	// A limit allows a burst of one second, so these delay the last message by up to 2 s.
	count, size := s.client.volume()
	switch periods := 2 + g.IntN(2); g.IntN(8) {
	case 0:
		s.messageRate = max((count+s.client.replies)/periods, 10)
	case 1:
		s.byteRate = max((size+s.client.replies*replyBytes)/periods, 20_000)
	}
}

func (g generator) chance(p float64) bool { return g.Float64() < p }

func (g generator) duration(from, to time.Duration) time.Duration {
	return from + time.Duration(g.Int64N(int64(to-from)))
}

func (g generator) logUniform(from, to int) int {
	return int(float64(from) * math.Pow(float64(to)/float64(from), g.Float64()))
}

func pick[T any](g generator, choices ...T) T { return choices[g.IntN(len(choices))] }

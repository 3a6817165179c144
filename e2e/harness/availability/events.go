//go:build linux

package availability

import (
	"syscall"
	"time"
)

// An Event is something that happens to a cluster, with the goals for its clients.
type Event struct {
	Title string

	name       string
	callLength time.Duration             // of streams and WebSocket calls
	isRelease  func(generation int) bool // which members run the latest release; nil: none
	play       func(*trial)
	judge      func(*trial)
}

const shortCall = 5 * time.Second

// The events.
var (
	Rollout = &Event{Title: "all members are replaced in turn", name: "rollout", callLength: shortCall, play: rollOut, judge: judgeRollout}
	// LongCalls outlast the 30 s that SIGTERM alone would give them.
	LongCalls   = &Event{Title: "a member is replaced under calls of 40 s", name: "long-calls", callLength: 40 * time.Second, play: replaceOne, judge: judgeRollout}
	Refused     = &Event{Title: "the backends refuse one member", name: "refused", callLength: shortCall, play: cutOff(rejected, 5*time.Second), judge: judgeCutOff(2)}
	Dropped     = &Event{Title: "the backends go silent for one member", name: "dropped", callLength: shortCall, play: cutOff(dropped, 14*time.Second), judge: judgeCutOff(10)}
	AllRefused  = &Event{Title: "the backends refuse all members", name: "all-refused", callLength: shortCall, play: cutOffAll(rejected, 3*time.Second), judge: judgeAllRefused}
	AllDropped  = &Event{Title: "the backends go silent for all members", name: "all-dropped", callLength: shortCall, play: cutOffAll(dropped, 12*time.Second), judge: judgeRequestsFailed}
	Frozen      = &Event{Title: "a member is frozen for 8 s", name: "frozen", callLength: shortCall, play: freeze, judge: judgeFrozen}
	Killed      = &Event{Title: "a member is killed", name: "killed", callLength: shortCall, play: killOne, judge: judgeKilled}
	Silent      = &Event{Title: "a member's host goes silent", name: "silent", callLength: shortCall, play: silence, judge: judgeSilent}
	EdgesKilled = &Event{Title: "two tiers, and each edge member is killed", name: "edges-killed", callLength: shortCall, play: killEach, judge: judgeEdgesKilled}

	// Mixed alternates between the latest release and the working tree, and Released is its baseline.
	Mixed = &Event{
		Title: "rollouts from the latest release and back", name: "mixed", callLength: shortCall,
		isRelease: func(generation int) bool { return generation%2 == 0 }, play: rollOut, judge: judgeMixed,
	}
	Released = &Event{
		Title: "rollouts of the latest release alone", name: "released", callLength: shortCall,
		isRelease: func(int) bool { return true }, play: rollOut, judge: judgeMixed,
	}
)

// rollOut replaces all members, again and again. The CA is down for the second half.
func rollOut(r *trial) {
	steps := r.Rollouts * memberCount
	for step := range steps {
		if r.ca != nil && step == steps/2 {
			r.notef("the CA goes down")
			r.ca.Kill()
		}
		r.stop(r.members[step%memberCount])
		r.replace(step % memberCount)
	}
}

func replaceOne(r *trial) {
	r.stop(r.members[0])
	r.replace(0)
}

// cutOff blocks the way from one member to the backends, for at least d and until its clients are served in spite of that.
func cutOff(how blockage, d time.Duration) func(*trial) {
	return func(r *trial) {
		r.blockBackends(how, r.members[0].host)
		r.clients.began = time.Now()
		time.Sleep(d)
		r.clients.awaitServed(sockets | requests)
		if r.members[0].metric(relayedMetric) == 0 {
			r.T.Error("the member has relayed nothing")
		}
		r.unblockBackends()
	}
}

// cutOffAll blocks the way from all members to the backends. They have the time d to notice that no peer can help.
func cutOffAll(how blockage, d time.Duration) func(*trial) {
	return func(r *trial) {
		r.blockBackends(how, r.hosts()...)
		time.Sleep(d)
		before := r.metric(relayedMetric)
		time.Sleep(3 * time.Second)
		r.figures = append(r.figures, Figure{What: "connections relayed once all have noticed", Value: r.metric(relayedMetric) - before})
		r.unblockBackends()
		unblocked := time.Now()
		r.clients.awaitServed(requests | plainSocket)
		r.seconds("recovery after the backends' return", 15, time.Since(unblocked), "")
	}
}

func freeze(r *trial) {
	r.members[0].Signal(syscall.SIGSTOP)
	time.Sleep(8 * time.Second)
	r.members[0].Signal(syscall.SIGCONT)
	time.Sleep(3 * time.Second) // in which it may deliver what is stale
}

func killOne(r *trial) { r.kill(0) }

func killEach(r *trial) {
	for i := range memberCount {
		r.kill(i)
	}
}

// kill replaces a killed member only when the others serve all clients.
func (r *trial) kill(i int) {
	r.notef("%s is killed", r.members[i].Name)
	r.members[i].Kill()
	time.Sleep(3 * time.Second)
	r.clients.awaitServed(allKinds)
	r.replace(i)
}

// silence unplugs a host until our clients have left it. Clients without a heartbeat hang for that long.
func silence(r *trial) {
	r.Pull(r.members[0].host)
	time.Sleep(3 * time.Second)
	r.clients.awaitServed(ownSockets | request1)
	r.Plug(r.members[0].host)
}

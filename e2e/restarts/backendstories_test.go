//go:build linux

package restarts

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"time"
)

// unusedTime is the longest time in seconds from a backend's start to its first client.
var unusedTime = measure{"until in use (s)", 0.5, 0}

// A backendOperation is something that happens to the backends of a deployment.
type backendOperation struct {
	name    string
	sockets int // the number of WebSockets that are open meanwhile
	operate func(*run)
	prepare func(*upstream)
}

var (
	jointRestart   = backendOperation{"all", 60, restartAllBackends, nil}
	rollingRestart = backendOperation{"rolling", 30, restartBackendsInTurn, nil}
	drainedRestart = backendOperation{"drained", 30, restartDrainedBackends, nil}
	lateStart      = backendOperation{"late", 30, startAllBackends, startLate}
	joiningName    = backendOperation{"dns", 30, joinName, joinNameLate}
)

func startLate(u *upstream)    { u.startsLate = true }
func joinNameLate(u *upstream) { u.startsLate, u.isNamed = true, true }

func restartAllBackends(r *run) {
	for _, b := range r.backends {
		b.stop()
	}
	// HAProxy is at its best in an outage that its checks do not notice. The random part keeps its end from always
	// meeting the same attempt of the clients.
	r.pause(downtime + rand.N(time.Second))
	startAllBackends(r)
}

func startAllBackends(r *run) {
	for _, b := range r.backends {
		b.start()
		r.pause(startGap)
	}
	r.recordUnusedTimes()
}

// joinName starts the replicas of a name 1.5 s apart. The measures of the crowd begin with the second, because chance decides
// how many clients fail before the next lookup finds the first.
func joinName(r *run) {
	for i, b := range r.backends {
		if i == 1 {
			r.ledger.begin()
		}
		b.start()
		r.pause(1500 * time.Millisecond)
	}
	r.recordUnusedTimes()
}

// deployGap is the time between the return of one backend and the stop of the next.
const deployGap = 3 * time.Second

func restartBackendsInTurn(r *run) {
	for _, b := range r.backends {
		b.stop()
		r.pause(10 * time.Second)
		b.start()
		r.pause(deployGap)
	}
	r.recordUnusedTimes()
}

// restartDrainedBackends follows the manual.
func restartDrainedBackends(r *run) {
	for _, b := range r.backends {
		r.steer(b, "drain", "--deadline", "1s", "--wait")
		b.stop()
		r.pause(downtime)
		b.start()
		r.steer(b, "undrain")
		r.pause(deployGap)
	}
}

// steer runs a command for the backend of the WebSockets. HAProxy has no such command line, and just sees it stop.
func (r *run) steer(b *backend, args ...string) {
	uri := "ws://" + hostPort(b.ip, r.suite.ports.pages) + socketPath
	if r.deployment.socketsVia == httpProxy {
		uri = "http://" + hostPort(b.ip, r.suite.ports.pages) + "/"
	}
	if r.contender != haproxy {
		r.member(0).command(append(args, "--backend", uri)...)
	}
}

// recordUnusedTimes waits until each backend but a backup has served a client since its start, for returnTime at most.
func (r *run) recordUnusedTimes() {
	for i, b := range r.backends {
		if !r.deployment.upstream.isBackup(i) {
			r.recordWait(unusedTime, b.startedAt, returnTime, b.hasServed)
		}
	}
}

// backendStories has each operation for both service types, with and without a health check, and two operations in
// further variants.
func backendStories() (stories []story) {
	for _, d := range serviceVariants() {
		for _, o := range []backendOperation{jointRestart, rollingRestart, drainedRestart, lateStart, joiningName} {
			stories = append(stories, spreadStory(d, o))
		}
		stories = append(stories, shortOutageStory(d))
	}
	cluster := behindDNS
	cluster.name = "cluster"
	for _, d := range []deployment{
		{name: "weights", gateways: 1, upstream: upstream{weights: []int{2, 1, 1}}},
		{name: "backup", gateways: 1, upstream: upstream{weights: []int{1, 1, 0}}},
		{name: "tls", gateways: 1, upstream: upstream{isTLS: true}},
		{name: "handover", gateways: 1, upstream: upstream{hasHandover: true}},
		cluster,
	} {
		stories = append(stories, spreadStory(d, jointRestart), spreadStory(d, rollingRestart))
	}
	for _, d := range []deployment{{name: "proxy", gateways: 1}, {name: "http-proxy", gateways: 1, socketsVia: httpProxy}} {
		for _, policy := range []string{"round-robin", "least-connections", "in-order"} {
			d.upstream.policy = []string{"kz:connect.policy", policy}
			stories = append(stories, notReadyStory(d, policy), crashLoopStory(d, policy))
		}
	}
	return append(stories, failedCheckStory())
}

func serviceVariants() []deployment {
	return []deployment{
		{name: "proxy", gateways: 1},
		{name: "proxy-probe", gateways: 1, upstream: upstream{hasProbe: true}},
		{name: "http-proxy", gateways: 1, socketsVia: httpProxy},
		{name: "http-proxy-probe", gateways: 1, socketsVia: httpProxy, upstream: upstream{hasProbe: true}},
	}
}

// spreadStory asks where the WebSockets are after an operation.
func spreadStory(d deployment, o backendOperation) story {
	if o.prepare != nil {
		o.prepare(&d.upstream)
	}
	inUse := atMost(unusedTime, 1)
	if d.upstream.isNamed {
		inUse.constant += unusedTime.noise // The next lookup alone can take a second.
	}
	s := story{
		name: "backend." + d.name + "." + o.name, deployment: d, operate: o.operate,
		crowd: []group{residents("socket", o.sockets, reconnectAfterASecond), newcomers("new-socket", 10, (*user).openSocket)},
		goals: []goal{atMostTimes(1.25, haproxy, fullestBackend), inUse},
	}
	s.inGate = s.name == "backend.proxy.rolling"
	return s
}

// reconnectAfterASecond doubles a resident's pause, to the 0.5 to 1.5 s of Socket.IO's first attempt.
func reconnectAfterASecond(u *user) {
	u.keepSocketOpen()
	u.r.think()
}

// shortOutageStory stops the only backend for two seconds, which HAProxy's retries bridge.
func shortOutageStory(d deployment) story {
	d.upstream.count, d.upstream.holdsClients = 1, true
	return story{
		name: "backend." + d.name + ".short-outage", deployment: d,
		crowd: []group{
			newcomers("request", 10, (*user).getPage),
			newcomers("new-socket", 5, (*user).openSocket),
			newcomers("tcp", 5, (*user).askOverTCP),
		},
		operate: func(r *run) {
			r.backends[0].stop()
			r.pause(2 * time.Second)
			r.backends[0].start()
		},
		goals: []goal{atMostTimes(1, haproxy, failedClients)},
	}
}

// notReadyStory restarts a backend that then listens for 5 s before it is ready. No health check is configured.
func notReadyStory(d deployment, policy string) story {
	return story{
		name: "backend." + d.name + ".not-ready." + policy, deployment: d,
		crowd: []group{residents("socket", 30, reconnectAfterASecond), newcomers("new-socket", 20, (*user).openSocket)},
		operate: func(r *run) {
			b := r.backends[0]
			b.stop()
			r.pause(4 * time.Second)
			b.fault.Store(&fault{http.StatusServiceUnavailable, 100})
			b.start()
			r.pause(5 * time.Second)
			b.fault.Store(nil)
		},
	}
}

// crashingClients counts the clients that a backend has served between its second crash and its last.
var crashingClients = measure{"clients of a crash loop", 5, 0.25}

// crashLoopStory lets a backend crash again and again. Its first return cannot be told from a deploy.
func crashLoopStory(d deployment, policy string) story {
	return story{
		name: "backend." + d.name + ".crash-loop." + policy, deployment: d,
		crowd: []group{residents("socket", 30, reconnectAfterASecond), newcomers("new-socket", 10, (*user).openSocket)},
		operate: func(r *run) {
			b := r.backends[0]
			crash := func() {
				b.stop()
				r.pause(2 * time.Second)
				b.start()
				r.pause(3 * time.Second)
			}
			crash()
			secondCrash := time.Now()
			for range 4 {
				crash()
			}
			isElsewhere := func(e event) bool { return e.Kind != served || e.Detail != b.name }
			r.record(crashingClients, float64(len(slices.DeleteFunc(r.ledger.since(secondCrash), isElsewhere))))
		},
	}
}

// failedCheckStory lets a working backend fail one health check.
func failedCheckStory() story {
	d := deployment{gateways: 1, socketsVia: httpProxy}
	d.upstream = upstream{hasProbe: true, isSticky: true, options: []string{"kz:connect.probe.failures", "3"}}
	return story{
		name: "backend.failed-check", deployment: d, crowd: []group{residents("session", 30, (*user).keepSession)},
		operate: func(r *run) {
			b := r.backends[0]
			before := b.checks.Load()
			b.checksToFail.Store(1)
			r.await("a health check after the failed one", func() bool { return b.checks.Load() >= before+2 })
		},
		goals:  []goal{atMostTimes(1, haproxy, lostSessions)},
		inGate: true,
	}
}

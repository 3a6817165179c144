//go:build linux

package restarts

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// observe is the working tree with balancers that send no client elsewhere.
var observe = contender{name: "observe", settings: harness.Elements("kz:ill.members", "observe")}

var (
	// movedUsers counts the regulars whom another backend has served than at their first visit.
	movedUsers = measure{"users who lose their backend", 0, 0}
	// lateFailures is the share of the new clients that fail from learningTime on, besides the trials.
	lateFailures = measure{"late failures (%)", 3, 0}
	// failedTrials counts the clients that fail in the first 30 s of a verdict.
	failedTrials = measure{"failed trials", 1, 0}
	// pageWait is the time in seconds for which a page in Chromium has no WebSocket.
	pageWait = measure{"page's wait (s)", 5, 0.1}
	// readmissionTime is the time in seconds from the repair of a backend to its first client. Its noise is a trial's interval.
	readmissionTime = measure{"until it serves again (s)", 5, 0}
)

// illStories has healthy clusters that must be left alone, and clusters with a member that must be avoided.
func illStories() []story {
	stories := slices.Concat(healthyFleetStories(), illMemberStories())
	for i := range stories {
		stories[i].name = "ill." + stories[i].name
		stories[i].controls = append(stories[i].controls, observe)
	}
	return stories
}

func healthyFleetStories() []story {
	const maxControls = 5 // one a second, from the repair until the first success is known
	sockets := []group{residents("socket", 60, reconnectWithBackoff)}
	// Without affinity, only a verdict or a control relays a client, and no cookie keeps it from that.
	floating, shedding := behindFloating, behindDNS
	floating.affinity, shedding.affinity = "none", "none"
	floating.upstream.count, shedding.upstream.count = 1, 1
	return []story{{
		name: "one-failing-user", deployment: withOwnBackends(behindDNS), operate: failBesideRegulars(1, 2),
		goals: []goal{atMostTimes(1, observe, movedUsers)},
	}, {
		// These failures bring a verdict, which must release only the clients that it has met.
		name: "broken-page", deployment: withOwnBackends(behindDNS), operate: failBesideRegulars(3, 1),
		goals: []goal{atMostTimes(1, observe, movedUsers)},
	}, {
		name: "slow-deploy", deployment: withOwnBackends(behindDNS), operate: deploySlowly,
		crowd: []group{newcomers("new-socket", 5, (*user).openSocket), residents("socket", 20, reconnectToFirstMember)},
		goals: []goal{atMost(movedUsers, 0)},
	}, {
		// Without new clients, only one with a cookie could be the control.
		name: "slow-deploy-quiet", deployment: withOwnBackends(behindFloating), crowd: sockets, operate: deploySlowly,
		goals: []goal{atMost(movedUsers, 0)},
	}, {
		name: "short-shared-outage", deployment: floating, crowd: sockets, operate: failAllBackendsFor(3 * time.Second),
		goals:  []goal{{relayedClients, observe, 1, maxControls}},
		inGate: true,
	}, {
		name: "long-shared-outage", deployment: floating, crowd: sockets, operate: failAllBackendsFor(55 * time.Second),
		goals: []goal{{relayedClients, observe, 1, maxControls}},
	}, {
		name: "shedding-backend", deployment: shedding, crowd: sockets, operate: shedMostClients,
		goals: []goal{{relayedClients, observe, 1, maxControls}},
	}}
}

func illMemberStories() []story {
	const maxLateFailures, maxPageWait, maxReadmissionTime = 3, 50, 10
	crowd := []group{newcomers("new-socket", 20, (*user).openSocket)}
	oneAddress := deployment{name: "tcp-checks", gateways: 3, entrance: tcpChecks, isCluster: true, hasBalancer: true}
	stories := []story{{
		name: "one-of-three", deployment: behindDNS, crowd: crowd, operate: failBackends(1),
		goals: []goal{atMost(lateFailures, maxLateFailures)},
	}, {
		name: "two-of-three", deployment: behindDNS, crowd: crowd, operate: failBackends(2),
		goals: []goal{atMost(lateFailures, maxLateFailures)},
	}, {
		name: "one-client-address", deployment: oneAddress, crowd: crowd, operate: failBackends(1),
		goals: []goal{atMost(lateFailures, maxLateFailures)},
	}, {
		name: "only-entry", deployment: behindFloating, crowd: crowd, operate: failBackends(1),
		goals: []goal{atMost(lateFailures, maxLateFailures)},
	}, {
		name: "chromium", deployment: behindDNS, crowd: append([]group{chromiumUser}, crowd...), operate: failBackendOfPage,
		goals: []goal{atMost(pageWait, maxPageWait)},
	}, {
		name: "deploy", deployment: behindDNS, crowd: crowd, operate: deployToFirstBackend,
		goals: []goal{atMost(readmissionTime, maxReadmissionTime)},
	}, {
		name: "sparse", deployment: behindDNS, operate: failBackendUntilTrials,
		crowd: []group{newcomers("new-socket", 1, (*user).openSocket)},
	}}
	for i := range stories {
		stories[i].deployment = withOwnBackends(stories[i].deployment)
	}
	return stories
}

// withOwnBackends gives each member a backend of its own for its WebSockets, to which the affinity cookie leads.
func withOwnBackends(d deployment) deployment {
	d.upstream.isPerGateway, d.upstream.isSticky, d.affinity = true, true, "cookie"
	return d
}

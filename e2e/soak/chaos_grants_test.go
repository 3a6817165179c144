//go:build linux

package soak

import (
	"slices"
	"time"
)

// A chaosGrant is the right of an operation to end some flows in some ways.
type chaosGrant struct {
	during []chaosEventKind
	whom   chaosTraits // flows that have all of these at the operation's target
	ends   chaosEnd    // any of these
	after  time.Duration
	linger time.Duration // the right also covers flows that begin this long after the operation
}

var (
	inUpgrade    = []chaosEventKind{eventUpgrade}
	inRemoval    = []chaosEventKind{eventServiceRemoved}
	inWithdrawal = []chaosEventKind{eventWithdrawal, eventLateWithdrawal}
	inShutdown   = []chaosEventKind{eventDrainDeadline, eventTerminate}
	inDrain      = []chaosEventKind{eventDrain, eventDrainDeadline}
	inKill       = []chaosEventKind{eventKill}
	inCrash      = []chaosEventKind{eventBackendCrash, eventBackendMove, eventCutOff}
	inMove       = []chaosEventKind{eventBackendMove, eventStaleAddress}
	inOutage     = []chaosEventKind{eventLineOutage}
	inAbsence    = []chaosEventKind{eventDrain, eventDrainDeadline, eventTerminate, eventKill}
)

const (
	// chaosDeadline is kz:drain.timeout and the --deadline of a drain.
	chaosDeadline = 3 * time.Second
	// chaosDeadlineGrace is the least time that a shutdown gives to requests.
	chaosDeadlineGrace = chaosDeadline - 100*time.Millisecond
	// chaosTunnelWait is the two seconds that a tunnel waits for a new connection, less the time to make one.
	chaosTunnelWait = 1700 * time.Millisecond
	// chaosRejoin bounds the time until other gateways use one that is back.
	chaosRejoin = 10 * time.Second
)

// chaosGrants is all that the manual allows; every other end is a fault. A reload as such, a backend's handover, a
// mere cut of the tunnel's line, failing health checks, slow DNS and a new memory limit have no row: they may end nothing. No row allows corruption or a hang.
var chaosGrants = []chaosGrant{
	// An upgrade cannot carry HTTP/2. Its requests have until the deadline, and the gateway's own event streams come back.
	{during: inUpgrade, whom: isHTTP2, ends: endRefused},
	{during: inUpgrade, whom: isHTTP2, ends: endAborted, after: chaosDeadlineGrace},
	{during: inUpgrade, whom: isHTTP2 | isFeedEvents, ends: endAborted},
	// Other members send no new clients to a member whose pause has lasted a second.
	{during: inUpgrade, whom: isIndirect, ends: endRefused, after: 900 * time.Millisecond},

	// A reload ends only what the new file withdraws.
	{during: inRemoval, whom: isSpare, ends: endRefused | endNotFound | endCode1001},
	{during: []chaosEventKind{eventBalancerRemoved}, whom: isBalanced, ends: endRefused | endNotFound | endCode1001 | endAborted, linger: time.Second},
	{during: inWithdrawal, whom: isGuest, ends: endForbidden | endRefused},
	// A shutdown ends the clients that hold the backends, so a queued request may have been forwarded by then.
	{during: []chaosEventKind{eventLateWithdrawal}, whom: isGuest | isRequest, ends: endAborted},

	// A gateway that drains or is down takes no new clients, and closes idle connections.
	{during: inAbsence, whom: isAny, ends: endRefused},
	{during: inAbsence, whom: isIndirect, ends: endRefused | endUpstreamError, linger: chaosRejoin},

	// A graceful shutdown sends away what has no end of its own. Requests have until the deadline.
	{during: inShutdown, whom: isWebSocket, ends: endCode1001},
	{during: inShutdown, whom: isTCP, ends: endTruncated | endAborted},
	{during: inShutdown, whom: isFeedEvents, ends: endTruncated},
	{during: inShutdown, whom: isRequest, ends: endAborted, after: chaosDeadlineGrace},
	{during: inShutdown, whom: isBacklogged, ends: endAborted, after: chaosDeadlineGrace},
	{during: inShutdown, whom: isBacklogged | isIndirect, ends: endCode1012, after: chaosDeadlineGrace},

	// The kernel closes the sockets of a killed process with a FIN. A gateway in front of it knows better.
	{during: inKill, whom: isDirect, ends: endAborted | endTruncated},
	{during: inKill, whom: isIndirect, ends: endAborted | endCode1012},
	{during: inKill, whom: isIndirect | isTCP, ends: endTruncated},

	// A member that carries a peer's backend connections closes them at its deadline, which looks like a lost backend.
	{during: inShutdown, whom: isViaPeer | isIndirect, ends: endAborted, after: chaosDeadlineGrace},

	// A tunnel that gets no new connection in time is given up.
	{during: inOutage, whom: isAny, ends: endRefused | endUpstreamError | endAborted | endCode1012},
	{during: inOutage, whom: isTCP, ends: endTruncated},

	// What a crashed backend has served is lost, and a response never looks complete.
	{during: inCrash, whom: isAny, ends: endRefused | endUpstreamError},
	{during: inCrash, whom: isRequest, ends: endAborted},
	{during: inCrash, whom: isWebSocket, ends: endCode1012},
	{during: inCrash, whom: isWebSocket | isHTTPProxied, ends: endAborted},
	{during: inCrash, whom: isTCP, ends: endAborted | endTruncated},

	// New clients fail until the gateway knows a backend's new address.
	{during: inMove, whom: isAny, ends: endRefused | endUpstreamError, linger: chaosFollowTime},
}

// chaosTraits are what grants tell flows apart by.
type chaosTraits uint

const (
	isAny chaosTraits = 1 << iota
	isWebSocket
	isRequest
	isTCP
	isFeedEvents  // an event stream of the broadcast service
	isHTTPProxied // a WebSocket through http.proxy
	isSpare       // on the service that a reload removes
	isGuest       // of an identity that loses its access
	isBacklogged  // more data waits than the client reads at once, and a Close frame would wait behind it
	isBalanced    // it has come through the balancer
	isViaPeer     // its member may reach the backend through another
	isHTTP2
	isDirect   // the client is connected to the target
	isIndirect // the target is behind the gateway that the client is connected to
)

// traitsAt returns the traits of f as the named gateway or backend sees it, or 0 if that is not on its path.
func (f *chaosFlow) traitsAt(target string) chaosTraits {
	switch {
	case target == f.entry.Name:
		return f.traits | isAny | isDirect
	case slices.Contains(f.behind, target):
		return f.traits&^isHTTP2 | isAny | isIndirect
	}
	return 0
}

// overlaps reports whether f was open at some time in a period. The client of a flow may notice its end much later.
func (f *chaosFlow) overlaps(from, to time.Time) bool {
	return f.began.Before(to) && f.ended.After(from)
}

// mayBeEndedBy reports whether e had the right to end f as it has ended.
func (f *chaosFlow) mayBeEndedBy(e *chaosEvent) bool {
	traits := f.traitsAt(e.target)
	return slices.ContainsFunc(chaosGrants, func(g chaosGrant) bool {
		return slices.Contains(g.during, e.kind) && traits&g.whom == g.whom && f.end&g.ends != 0 &&
			f.overlaps(e.began.Add(g.after), e.ended.Add(g.linger))
	})
}

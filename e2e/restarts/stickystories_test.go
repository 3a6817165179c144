//go:build linux

package restarts

import (
	"slices"
	"time"
)

// lateLostSessions counts the sessions that end although all backends have been back for settleTime.
var lateLostSessions = measure{"sessions lost late", 0, 0}

// settleTime is a second for the gateway to use a backend again, and a second for its clients to notice.
const settleTime = 2 * time.Second

var (
	ownCookie     = []string{"kz:connect.cookie", "serverid"}
	haproxyCookie = []string{"cookie serverid insert dynamic", "dynamic-cookie-key restarts"}
)

func stickyStories() []story {
	byAddress := upstream{
		isSocketIO: true, policy: []string{"kz:connect.policy", "hash"}, haproxyPolicy: []string{"balance source"},
	}
	byCookie := byAddress
	byCookie.options, byCookie.haproxyPolicy = ownCookie, slices.Concat(byAddress.haproxyPolicy, haproxyCookie)
	return append([]story{
		handshakeSessionStory(),
		socketIOExampleStory(),
		pollingRestartStory("address", byAddress),
		pollingRestartStory("cookie", byCookie),
	}, moveStories()...)
}

// handshakeSessionStory has users return to a proxy whose backends start a session in their 101.
func handshakeSessionStory() story {
	d := deployment{gateways: 1, upstream: upstream{
		hasSocketSessions: true,
		policy:            []string{"kz:connect.policy", "hash", "kz:connect.hash", "session-cookie:" + sessionCookie},
		haproxyPolicy:     haproxyCookie,
	}}
	return story{
		name: "sticky.session-in-101", deployment: d,
		operate: func(r *run) {
			for i := range 30 {
				u := r.newUser("socket", i)
				u.openSocket()
				u.openSocket()
			}
		},
		goals:  []goal{atMostTimes(1, haproxy, lostSessions), atMost(failedClients, 0)},
		inGate: true,
	}
}

// socketIOExampleStory is Socket.IO's example for HAProxy: four servers in a round robin, with a health check and a
// cookie that the proxy inserts. Forty clients poll first, and then upgrade.
func socketIOExampleStory() story {
	const clients = 40
	d := deployment{gateways: 1, socketsVia: httpProxy, upstream: upstream{
		count: 4, isSocketIO: true, hasProbe: true,
		policy: []string{"kz:connect.policy", "round-robin"}, options: ownCookie,
		haproxyPolicy: append([]string{"balance roundrobin"}, haproxyCookie...),
	}}
	return story{
		name: "sticky.socketio-example", deployment: d,
		operate: func(r *run) {
			began := time.Now()
			r.startSocketIOClients("upgrade", clients)
			r.await("the result of each client", func() bool {
				return len(r.eventsOf(served, began))+len(r.eventsOf(failed, began)) == clients
			})
			shares := make(map[string]float64)
			for _, e := range r.eventsOf(served, began) {
				shares[e.Detail]++
				r.record(fullestBackend, shares[e.Detail])
			}
		},
		goals: []goal{atMost(failedClients, 0), atMostTimes(1, haproxy, fullestBackend)},
	}
}

// pollingRestartStory restarts all backends under Socket.IO's polling. That ends every session once, but no new one.
func pollingRestartStory(name string, u upstream) story {
	return story{
		name: "sticky.polling." + name, deployment: deployment{gateways: 1, socketsVia: httpProxy, upstream: u},
		crowd: []group{pollingClients(30)},
		operate: func(r *run) {
			r.socketIO.tellAll("stop", 0)
			r.pause(10 * time.Second)
			r.clients.Go(r.visitDuringStart)
			r.socketIO.tellAll("start", 300*time.Millisecond)
			settled := time.Now().Add(settleTime)
			r.pause(18 * time.Second) // longer than any backoff
			r.record(lateLostSessions, float64(len(r.eventsOf(lostSession, settled))))
		},
		goals: []goal{atMost(lateLostSessions, 0), noWorseThan(haproxy, lostSessions)},
	}
}

// visitDuringStart sends requests while only some backends are back. The first success must not make the gateway probe the others too
// early, and then back off. Socket.IO's clients arrive in that interval only by chance.
func (r *run) visitDuringStart() {
	for i := range 10 {
		r.pause(25 * time.Millisecond)
		u := r.newUser("visitor", i)
		_, _ = u.get("socket.io/") // The response does not matter.
		u.http.CloseIdleConnections()
	}
}

func (r *run) eventsOf(kind eventKind, since time.Time) []event {
	return slices.DeleteFunc(r.ledger.since(since), func(e event) bool { return e.Kind != kind })
}

//go:build linux

package restarts

import (
	"net/http"
	"slices"
	"time"

	"github.com/gobwas/ws"
)

// standbyClients counts the clients that a standby has served although its primary works.
var standbyClients = measure{"clients of a needless standby", 0, 0}

// startGap is the time between backends that return one after another.
const startGap = 300 * time.Millisecond

// recoveryStories asks which clients a backend gets when it returns, for both service types.
func recoveryStories() (stories []story) {
	for _, d := range []deployment{{name: "proxy", gateways: 1}, {name: "http-proxy", gateways: 1, socketsVia: httpProxy}} {
		stories = append(stories, earlyCloseStory(d, "least-connections", "leastconn"), earlyCloseStory(d, "round-robin", "roundrobin"))
		stories = append(stories, missingIconStory(d), frozenPrimaryStory(d))
		for name, gap := range map[string]time.Duration{"at-once": 0, "in-turn": startGap} {
			stories = append(stories, allUnavailableStory(d, name, gap), heldClientsStory(d, name, gap), handoverStory(d, name, gap))
		}
	}
	for i, s := range stories {
		stories[i].name = "backend." + s.deployment.name + ".recovery." + s.name
		stories[i].controls = append(s.controls, haproxy)
	}
	return stories
}

// earlyCloseStory restarts a backend that then accepts WebSockets for 5 s, only to close them with 1011.
func earlyCloseStory(d deployment, policy, haproxyPolicy string) story {
	d.upstream.policy, d.upstream.haproxyPolicy = []string{"kz:connect.policy", policy}, []string{"balance " + haproxyPolicy}
	return story{
		name: "early-close." + policy, deployment: d,
		crowd: []group{residents("socket", 30, reconnectAfterASecond), newcomers("new-socket", 10, (*user).openSocket)},
		operate: func(r *run) {
			b := r.backends[0]
			b.stop()
			r.pause(4 * time.Second)
			b.closesEarly.Store(true)
			b.start()
			ready := time.Now().Add(5 * time.Second)
			if r.pause(2 * time.Second); r.contender == workingTree {
				r.member(0).WantSaid("services --backends", "avoided", "closed its latest WebSockets")
			}
			r.pause(time.Until(ready))
			b.closesEarly.Store(false)
		},
		// Release 1.9.0 fails each client that the policy gives the backend: all 50, or 17 in a round robin.
		goals: []goal{atMost(failedClients, map[string]float64{"least-connections": 50, "round-robin": 17}[policy]/3)},
	}
}

// missingIconStory restarts a primary as the manual says. Its first client then asks for something that does not exist.
func missingIconStory(d deployment) story {
	d.upstream = upstream{count: 2, weights: []int{1, 0}, hasProbe: true, policy: []string{"kz:connect.policy", "in-order"}}
	return story{
		name: "missing-icon", deployment: d, crowd: []group{residents("socket", 5, reconnectAfterASecond)},
		operate: func(r *run) {
			primary := r.backends[0]
			r.steer(primary, "drain", "--deadline", "1s", "--wait")
			primary.stop()
			r.pause(21 * time.Second)
			primary.start()
			r.pause(4500 * time.Millisecond) // for HAProxy's checks
			r.steer(primary, "undrain")

			attempt, first := (*user).openSocket, r.newUser("lost", 0)
			defer first.http.CloseIdleConnections()
			if d.socketsVia == httpProxy {
				attempt = (*user).getPage
				_, _ = first.get(iconPath[1:])
			} else {
				primary.fault.Store(&fault{http.StatusNotFound, 100})
				_, _ = first.handshake()
				primary.fault.Store(nil)
			}
			asked := time.Now()
			newcomers("new", 10, attempt)(r)
			r.pause(5 * time.Second)
			isElsewhere := func(e event) bool { return e.Kind != served || e.Detail == primary.name }
			r.record(standbyClients, float64(len(slices.DeleteFunc(r.ledger.since(asked), isElsewhere))))
		},
		goals: []goal{atMostTimes(1, haproxy, standbyClients)},
	}
}

// allUnavailableStory has all backends close their WebSockets, and answer 503 for 3 s.
func allUnavailableStory(d deployment, name string, gap time.Duration) story {
	return returnStory(d, "all-503."+name, func(r *run) {
		for _, b := range r.backends {
			b.fault.Store(&fault{http.StatusServiceUnavailable, 100})
		}
		for _, b := range r.backends {
			b.mu.Lock()
			b.closeSockets(ws.StatusGoingAway)
			b.mu.Unlock()
		}
		r.pause(3 * time.Second)
		for _, b := range r.backends {
			b.fault.Store(nil)
			r.pause(gap)
		}
	})
}

func heldClientsStory(d deployment, name string, gap time.Duration) story {
	d.upstream.holdsClients = true
	return returnStory(d, "held."+name, restartAllWithGap(gap))
}

func handoverStory(d deployment, name string, gap time.Duration) story {
	d.upstream.hasHandover = true
	return returnStory(d, "handover."+name, restartAllWithGap(gap))
}

func restartAllWithGap(gap time.Duration) func(*run) {
	return func(r *run) {
		for _, b := range r.backends {
			b.stop()
		}
		r.pause(downtime)
		for _, b := range r.backends {
			b.start()
			r.pause(gap)
		}
	}
}

// returnStory asks where 60 WebSockets are after an outage of all backends.
func returnStory(d deployment, name string, operate func(*run)) story {
	return story{
		name: name, deployment: d, crowd: []group{residents("socket", 60, reconnectAfterASecond)}, operate: operate,
		goals: []goal{atMostTimes(1.25, haproxy, fullestBackend)},
	}
}

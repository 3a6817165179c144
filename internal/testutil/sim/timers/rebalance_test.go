//go:build linux

package timers

import (
	"slices"
	"testing"
	"time"

	"github.com/gobwas/ws"
)

const publicURI = "ws://balancer.test/chat/"

// publicService is a service at the address that all members share.
func publicService(kind, scheme string, more ...string) string {
	return service(kind, scheme+"://balancer.test/chat/", kind, append(more, "accept-options", elements(scheme+".bind", "{ip}:80"))...)
}

func balancedProxy(more ...string) string {
	return service("chat", "ws://{ip}/own", "proxy", append(more, "connect", "ws://chat.test/", "balance", publicURI)...)
}

// The balancer is the Helm chart's: a load balancer in front chooses the member, here twice the crowded one.
func TestRebalancingSparesSessionsAndMovesNobodyInVain(t *testing.T) {
	simulate(t, func(r *rig) {
		const stateless, resumable = 3, 9
		r.serve("chat", echoMessages)
		xml := settings("kz:rebalance.rate", "50", "kz:balance.port-mapping", "allowed") + balancedProxy("properties", clientGrace) +
			publicService("balancer", "ws", "properties", elements("kz:balancer.mode", "relay", "kz:balancer.policy", "local", "kz:balancer.affinity", "none"))
		crowded := r.start("gw1", r.cluster("gw1", 1)+xml)
		r.SetName("balancer.test", crowded.host)
		var clients []*mover
		for i := range stateless + resumable {
			clients = append(clients, r.startMover(publicURI, i >= stateless, inTurn(crowded.ip, crowded.ip, crowded.ip, r.Host("gw2").Addr.String())))
		}
		added := r.start("gw2", r.cluster("gw2", 1)+xml)
		sessions := func(m *member) int { return m.sum("gateway_sessions", `service="chat"`, `side="accept"`) }
		r.eventually("clients move", func() bool { return sessions(added) >= stateless && sessions(crowded) <= resumable })
		for i, c := range clients {
			if c.moves > 1 || (c.moves == 1) != (i < stateless) || c.losses > 0 {
				r.errorf("client %d: %d moves and %d disconnects; want one move for each of the first %d", i, c.moves, c.losses, stateless)
			}
		}
	})
}

func TestOrdinaryClientsEvenOut(t *testing.T) {
	t.Run("fourth host, http.proxy, least connections", func(t *testing.T) {
		simulate(t, func(r *rig) {
			r.evenOut(4, publicService("http.proxy", "http", "connect", "http://chat.test/"), 1, func(a *audience) *member {
				return slices.MinFunc(a.members, func(x, y *member) int { return a.at[x.ip] - a.at[y.ip] })
			})
		})
	})
	t.Run("third host, balancer and proxy, round robin", func(t *testing.T) {
		simulate(t, func(r *rig) {
			turn := 0
			r.evenOut(3, publicService("balancer", "ws")+balancedProxy(), 3, func(a *audience) *member {
				turn++
				return a.members[turn%len(a.members)]
			})
		})
	})
}

// An audience is a group of ordinary WebSocket clients that only listen, and reconnect when their connections end.
type audience struct {
	members   []*member // those that the load balancer knows
	connected int
	at        map[string]int        // connections by the address that they have dialed
	codes     map[ws.StatusCode]int // ended connections by close code
	closes    map[int]int           // the same by client
}

// listen is the life of one client. pick is the load balancer.
func (a *audience) listen(client int, pick func(*audience) *member) {
	for ; ; time.Sleep(200 * time.Millisecond) {
		ip := pick(a).ip
		a.at[ip]++
		if s, err := dial(ip+":80", publicURI, nil); err == nil {
			a.connected++
			code := s.awaitEnd(time.Time{})
			a.connected--
			a.codes[code]++
			a.closes[client]++
		}
		a.at[ip]--
	}
}

// evenOut connects 300 clients while the last member is down, starts it, and reloads another in the middle of the rebalancing.
func (r *rig) evenOut(n int, services string, closesPerMove int, pick func(*audience) *member) {
	const clients = 300
	r.serve("chat", echoMessages)
	members := r.startCluster(n, settings("kz:rebalance.rate", "50", "kz:rebalance.clients", "all", "kz:balance.port-mapping", "allowed")+services)
	first, last, share := members[0], members[n-1], clients/n
	last.Terminate()
	a := &audience{members: members[:n-1], at: map[string]int{}, codes: map[ws.StatusCode]int{}, closes: map[int]int{}}
	for client := range clients {
		go a.listen(client, pick)
	}
	r.eventually("all clients are connected", func() bool { return a.connected == clients })
	last.start()
	a.members = members
	r.eventually("a first client moves", func() bool { return a.at[last.ip] > 0 })
	r.must(first.Reload(first.config))

	time.Sleep(2 * patience)
	r.Notef("%v after %d closes of %d clients; %d had to move", a.at, a.codes[closeServiceRestart], len(a.closes), share)
	if a.connected != clients || slices.ContainsFunc(members, func(m *member) bool { return max(a.at[m.ip]-share, share-a.at[m.ip]) > share*15/100 }) {
		r.errorf("%d clients are connected to %v; want each member within 15%% of the mean", a.connected, a.at)
	}
	if limit := share * 13 / 10; len(a.closes) > limit || a.codes[closeServiceRestart] > closesPerMove*limit || len(a.codes) != 1 {
		r.errorf("close codes %v; want only 1012, at most %d times and for %d clients", a.codes, closesPerMove*limit, limit)
	}
	r.wantLogged = []string{first.host.Name + " rebalancing finished"}
}

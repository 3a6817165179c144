//go:build linux

package storm

import (
	"fmt"
	"slices"
	"time"
)

const (
	poolClients  = 2000
	libraryGoal  = 1.2 // of our clients, as a ratio to patient ones
	harmlessGoal = 1.1 // as a ratio to the same storm without pacing
)

// impatient has the plain clients that give up, with their goals as ratios to patient ones.
var impatient = map[clientKind]float64{waits(10 * time.Second): 2, waits(5 * time.Second): 3}

// A plan is the overload cells of the drill.
type plan []*trial

func newPlan() (pl plan) {
	pl.addPool("fifo", true)
	pl.addPool("random", false)
	pl.addPages()
	pl.addSlowPool()
	pl.addRefusals()
	for _, p := range serviceTypes {
		pl.addHarmless(p)
		pl.addListenQueue(p)
	}
	return pl
}

func (pl *plan) add(o overload, g goal, format string, args ...any) *trial {
	tr := &trial{name: fmt.Sprintf(format, args...), overload: o, goal: g}
	*pl = append(*pl, tr)
	return tr
}

func (pl *plan) addPool(order string, fifo bool) {
	pool := poolSpec{Size: 10, Query: 100 * time.Millisecond, FIFO: fifo}
	limits := make(map[proxy]*trial)
	for _, p := range slices.Concat([]proxy{nginx, haproxy}, serviceTypes) {
		_, isPeer := peers[p]
		for members := 1; members == 1 || members == 2 && !isPeer; members++ {
			add := func(kind clientKind, g goal) *trial {
				o := onPool(p, poolClients, kind, pool)
				o.survivors = members
				if isPeer {
					g = goal{base: g.base}
				}
				return pl.add(o, g, "pool/%s/%s/members=%d/%s", order, p, members, kind.Name)
			}
			// The limit has a goal too, because a slow one would flatter the other cells.
			limit := add(patient, goal{base: limits[nginx], ratio: limitGoal})
			if members == 1 {
				limits[p] = limit
			}
			for kind, ratio := range impatient {
				add(kind, goal{base: limit, ratio: ratio})
			}
			if !isPeer {
				add(jsClient, goal{base: limit, ratio: libraryGoal})
				add(goClient, goal{base: limit, ratio: libraryGoal})
			}
		}
	}
	for _, p := range serviceTypes {
		kind := waits(5 * time.Second)
		g := goal{base: limits[p], ratio: impatient[kind]}
		pl.add(onPool(p, poolClients, kind, pool, "kz:connect.handshakes", "16"), g, "configured/%s/%s", order, p)
		if fifo {
			o := onPool(p, poolClients, kind, pool)
			o.oneAddress = true
			pl.add(o, g, "one-address/%s", p)
		}
	}
}

func (pl *plan) addPages() {
	beside := func(p proxy, properties ...string) overload {
		o := overload{cell: serialCell(p, 511), kind: patient, page: "/", pageFor: time.Duration(*drillClients) * *drillLogin}
		o.properties = properties
		return o
	}
	o := beside(nginx)
	o.peerEdits = []string{"least_conn;", "least_conn; keepalive 32;", "Connection upgrade;", "Connection $http_connection;"}
	base := pl.add(o, goal{}, "pages/nginx")
	pl.add(beside(haproxy), goal{base: base}, "pages/haproxy")
	g := goal{base: base, pageRatio: 1}
	pl.add(beside(httpProxy), g, "pages/http.proxy/paced")
	rate := fmt.Sprintf("%.0f", 0.8/drillLogin.Seconds())
	pl.add(beside(httpProxy, "kz:connect.rate", rate), g, "pages/http.proxy/rate")
}

// addHarmless adds storms on a backend that has room for everyone, so that any limit does harm.
func (pl *plan) addHarmless(p proxy) {
	add := func(name string, q quitter) {
		o := onPool(p, poolClients/4, patient, poolSpec{Query: 5 * time.Second})
		o.quitter = q
		g := goal{ratio: harmlessGoal, maxRetried: new(0)}
		if q.polls {
			o.page, o.pageFor, g.pageRatio = q.target, 5*time.Second, harmlessGoal
		}
		off := o
		off.properties = []string{"kz:connect.pacing", "off"}
		g.base = pl.add(off, goal{}, "harmless/%s/%s/pacing=off", name, p)
		pl.add(o, g, "harmless/%s/%s/pacing=on", name, p)
	}
	add("slow-logins", quitter{})
	add("outsider-late", quitter{target: "/"})
	add("outsider-hung", quitter{target: "/?hold=1h"})
	if p == httpProxy {
		add("long-polls", quitter{target: "/?hold=5s", polls: true})
	}
}

func (pl *plan) addListenQueue(p proxy) {
	add := func(kind clientKind, g goal) *trial {
		return pl.add(overload{cell: serialCell(p, 511), kind: kind}, g, "listen-queue/%s/%s", p, kind.Name)
	}
	g := goal{base: add(patient, goal{}), ratio: libraryGoal}
	add(jsClient, g)
	add(goClient, g)
}

func (pl *plan) addSlowPool() {
	add := func(p proxy, g goal) *trial {
		return pl.add(onPool(p, 100, patient, poolSpec{Size: 10, Queries: 3, Query: time.Second}), g, "slow-queries/%s", p)
	}
	base := add(nginx, goal{})
	add(haproxy, goal{base: base})
	for _, p := range serviceTypes {
		add(p, goal{base: base, ratio: limitGoal, maxRetried: new(0)})
	}
}

func (pl *plan) addRefusals() {
	for p, edits := range map[proxy][]string{
		nginx:   {"location / {", "location / { proxy_next_upstream error timeout http_503;"},
		haproxy: {"balance leastconn", "balance leastconn\n\tretry-on conn-failure 503"},
	} {
		o := withRefusingReplica(p)
		o.peerEdits = edits
		pl.add(o, goal{}, "refusing/%s/retry", p)
	}
	for _, p := range serviceTypes {
		o := withRefusingReplica(p)
		pl.add(o, goal{maxRetried: new(o.clients * 2 / 5)}, "refusing/%s/default", p) // little more than the replica's share
		pl.add(withRefusingReplica(p, retryStatus...), goal{maxRetried: new(0)}, "refusing/%s/retry", p)
	}
}

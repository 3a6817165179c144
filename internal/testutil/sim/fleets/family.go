//go:build linux

package fleets

import (
	"regexp"
	"slices"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
	"github.com/kzfast/kzfast/internal/testutil/sim/world"
)

const (
	keepsRare = "ten members take five times the real time of three, and must be rare"
	takesLong = "an illness without a verdict needs a long scenario, which would take too much real time"
)

// Family compares a cluster and its balancer with DNS round robin.
var Family = scenario.Family{
	Name: "fleets",
	Dimensions: []scenario.Dimension{
		{Name: "members", Values: []string{"3", "2", "5", "10"}},
		{Name: "illness", Values: []string{
			"none",
			"backend-fails",   // the backend accepts the member's WebSockets, and closes them with 1011
			"backend-refuses", // it refuses the member's connections
			"backend-silent",  // the route to it is lost
			"firewall",        // clients cannot connect to the member, but other members can
			"closed-port",     // nobody can
			"expired",         // the member's certificate
			"wrong-dns",       // the member's name leads to the first member
			"clone",           // the member has the URL of the first member
			"crash", "freeze", "unplugged",
			"drops-soon", "drops-late", // the backend closes each of the member's WebSockets with 1011, after 6 or 15 s
			"monitored", // as backend-fails, but it still serves a monitor
		}},
		{Name: "who", Values: []string{"one", "newcomer", "restarted", "all"}},
		{Name: "course", Values: []string{"lasting", "passing"}},
		{Name: "client", Values: []string{
			"ordinary", // follows no redirect, and keeps no cookie
			"browser",  // keeps cookies
			"follower", // follows redirects
			"library",  // package client
			"in-band",  // package client, redirected inside the WebSocket like kzfast.js
			"download", // a plain HTTP request that follows redirects
		}},
		{Name: "policy", Values: []string{"auto", "least-connections", "random", "round-robin", "weighted", "local"}},
		{Name: "mode", Values: []string{"auto", "relay", "redirect"}},
		{Name: "affinity", Values: []string{"none", "auto", "cookie", "cookie-ip"}},
		{Name: "rebalance", Values: []string{"off", "redirected", "all"}},
		{Name: "traffic", Values: []string{"sparse", "steady", "bursty"}},
		{Name: "visits", Values: []string{
			"long",
			"short",    // a visitor leaves after its first response
			"rejected", // the application closes every fifth visitor with 1011, at any member
		}},
		{Name: "entry", Values: []string{"all", "first"}}, // the members to which the public name leads
		{Name: "service", Values: []string{"proxy", "http.proxy"}},
		{Name: "backend", Values: []string{"shared", "sidecar"}},
		{Name: "accept", Values: []string{"name", "wildcard"}}, // of the balancer
		{Name: "defaults", Values: []string{"1.5", "none"}},
	},
	Exclusions: []scenario.Exclusion{
		{When: "mode=redirect client=ordinary,browser", Reason: "clients that follow no redirect cannot connect in this mode (reference/balancer.md)"},
		{When: "service=http.proxy mode!=redirect", Reason: "a balancer for HTTP always redirects"},
		{When: "service=http.proxy client=in-band", Reason: "it does not redirect inside a WebSocket"},
		{When: "accept=wildcard mode!=relay", Reason: "the configuration is refused, because a redirect would lose the client's host name"},
		{When: "entry=first rebalance=all", Reason: "this kind of rebalancing does not work behind a floating address (reference/draining.md)"},
		{When: "entry=first rebalance=redirected policy=local", Reason: "clients move without effect there (reference/draining.md)"},
		{When: "who=all course=lasting", Reason: "no client gets in, with or without a cluster"},
		{When: "illness=none course=passing", Reason: "there is nothing to recover from"},
		{When: "illness=crash,freeze,unplugged who=newcomer,restarted", Reason: "the member could not start"},
		{When: "illness=wrong-dns,clone who=all", Reason: "these illnesses point at a healthy member"},
		{When: "illness=backend-silent backend=sidecar", Reason: "loopback loses no packets"},
		{When: "illness=expired members!=2", Reason: "only this illness has TLS, and the handshakes of more members take too much real time"},
		{When: "illness=expired course=passing", Reason: "so do those of a long scenario"},
		{When: "members=5,10 course=passing", Reason: "large fleets take too much real time for a long scenario"},
		{When: "client=download service=proxy", Reason: "a proxy takes only WebSockets"},
		{When: "client=download illness!=none,firewall,crash", Reason: "the other illnesses would repeat what WebSockets show"},
		{When: "client=download visits=rejected", Reason: "the application rejects only WebSockets"},
		{When: "client=download rebalance!=off", Reason: "rebalancing does not move requests"},
		{When: "client=download illness=firewall members=5,10", Reason: takesLong},
		{When: "client=download illness=firewall course=passing", Reason: takesLong},
		{When: "illness=drops-soon,drops-late,monitored members=5,10", Reason: takesLong},
		{When: "illness=drops-soon,drops-late,monitored course=passing", Reason: takesLong},
		{When: "illness=drops-soon,drops-late,monitored entry=first", Reason: "the control would never use the ill member"},
		{When: "members=10 visits!=long", Reason: keepsRare},
		{When: "members=10 entry=first", Reason: keepsRare},
		{When: "members=10 accept=wildcard", Reason: keepsRare},
		{When: "members=10 defaults=none", Reason: keepsRare},
	},
	Run: run,
}

// clientAddressLine matches the timeline's hundreds of lines about the hosts of clients.
var clientAddressLine = regexp.MustCompile(`^ *[0-9.]+  operator +host (resident|visitor|rejected)`)

func run(s scenario.Scenario) scenario.Outcome {
	p := newPlan(s)
	var out scenario.Outcome
	control, subject := &fleet{plan: p}, &fleet{plan: p, isCluster: true}
	out.Add("control: DNS round robin without a cluster", world.Run(s.Seed, control.play))
	out.Add("subject: the cluster", world.Run(s.Seed, subject.play))
	out.Timeline = slices.DeleteFunc(out.Timeline, clientAddressLine.MatchString)
	if control.isComplete && subject.isComplete {
		out.Add("comparison", compare(control, subject))
	}
	return out
}

//go:build linux

package fleets

import (
	"regexp"
	"slices"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
	"github.com/kzfast/kzfast/internal/testutil/sim/world"
)

const (
	keepsRare    = "ten members take five times the real time of three, and must be rare"
	hasNoVerdict = "the rule misses this illness, so there is no verdict to end"
	takesLong    = "a long scenario with many members takes too much real time"

	needsTwoVerdicts = "each service has its own verdict, but the goals count the clients of a member; timers tests that case"
)

// Family holds a cluster and its balancer to the goals for ill members, and compares a healthy one with one that only observes.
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
		{Name: "incident", Values: []string{
			"none",
			"deploy",                        // each member's backend drops its connections and answers 503 for 8 s, in turn
			"outage",                        // all do so at once, and they recover one after the other
			"error-page-9", "error-page-40", // the 12 pictures of a page return 500, and its member is left alone for that many seconds
			"short-outage", // all backends are down for the same 3 s
			"failing-user", // one user keeps failing with 1011 or 500 at a member that has no other clients
		}},
		{Name: "who", Values: []string{"one", "newcomer", "restarted", "all"}},
		{Name: "course", Values: []string{
			"lasting",
			"passing", // the illness ends after 10 s
			"long",    // it ends once trials have become as rare as they get
		}},
		{Name: "client", Values: []string{
			"ordinary", // follows no redirect, and keeps no cookie
			"browser",  // keeps cookies
			"follower", // follows redirects
			"keeper",   // follows redirects, and keeps its cookie even after a failure
			"library",  // package client
			"in-band",  // package client, redirected inside the WebSocket like kzfast.js
			"download", // a plain HTTP request that follows redirects
			"shopper",  // the same with cookies: a user whose cart is on one member
		}},
		{Name: "users", Values: []string{"new", "returning"}},  // whether regulars come back, with their cookies if they keep any
		{Name: "addresses", Values: []string{"own", "shared"}}, // of the clients
		{Name: "policy", Values: []string{"auto", "least-connections", "random", "round-robin", "weighted", "local"}},
		{Name: "mode", Values: []string{"auto", "relay", "redirect"}},
		{Name: "affinity", Values: []string{"none", "auto", "cookie", "cookie-ip"}},
		{Name: "rebalance", Values: []string{"off", "redirected", "all"}},
		{Name: "traffic", Values: []string{
			"sparse", // a visitor a second
			"steady", // eight
			"bursty",
			"rare", // a visitor a minute, while a member waits to be taken back
		}},
		{Name: "visits", Values: []string{
			"long",
			"short",    // a visitor leaves after its first response
			"rejected", // the application closes every fifth visitor with 1011, at any member
		}},
		{Name: "entry", Values: []string{"all", "first"}}, // the members to which the public name leads
		{Name: "service", Values: []string{"proxy", "http.proxy"}},
		{Name: "backend", Values: []string{"shared", "sidecar"}},
		{Name: "accept", Values: []string{"name", "wildcard"}}, // of the balancer
		{Name: "targets", Values: []string{ // on each member
			"one",
			"two-accepts",  // of one service
			"two-services", // with the weights 1 and 3
		}},
		{Name: "file", Values: []string{"kzfast", "kaazing"}},
	},
	Exclusions: []scenario.Exclusion{
		{When: "mode=redirect client=ordinary,browser", Reason: "clients that follow no redirect cannot connect in this mode (reference/balancer.md)"},
		{When: "service=http.proxy mode!=redirect", Reason: "a balancer for HTTP always redirects"},
		{When: "service=http.proxy client=in-band", Reason: "it does not redirect inside a WebSocket"},
		{When: "accept=wildcard mode!=relay", Reason: "the configuration is refused, because a redirect would lose the client's host name"},
		{When: "entry=first rebalance=all", Reason: "this kind of rebalancing does not work behind a floating address (reference/draining.md)"},
		{When: "entry=first rebalance=redirected policy=local", Reason: "clients move without effect there (reference/draining.md)"},
		{When: "who=all course!=passing", Reason: "no client gets in"},
		{When: "illness=none course!=lasting", Reason: "there is nothing to recover from"},
		{When: "illness=crash,freeze,unplugged who=newcomer,restarted", Reason: "the member could not start"},
		{When: "illness=wrong-dns,clone who=all", Reason: "these illnesses point at a healthy member"},
		{When: "illness=backend-silent backend=sidecar", Reason: "loopback loses no packets"},
		{When: "illness=expired members!=2", Reason: "only this illness has TLS, and the handshakes of more members take too much real time"},
		{When: "illness=expired course!=lasting", Reason: "so do those of a long scenario"},
		{When: "members=5,10 course!=lasting", Reason: takesLong},
		{When: "course=long illness!=backend-fails,backend-refuses,backend-silent,firewall", Reason: "only a verdict depends on the length of an illness"},
		{When: "incident!=none illness!=none", Reason: "incidents happen to healthy fleets"},
		{When: "incident!=none who!=one", Reason: "an incident says itself which members it concerns"},
		{When: "incident!=none members=10", Reason: takesLong},
		{When: "incident=error-page-9,error-page-40 service=proxy", Reason: "a proxy serves no pages"},
		{When: "traffic=rare course=lasting incident=none", Reason: "no member waits to be taken back"},
		{When: "traffic=rare members=5,10", Reason: takesLong},
		{When: "client=download,shopper service=proxy", Reason: "a proxy takes only WebSockets"},
		{When: "client=download,shopper illness!=none,backend-fails,firewall,crash", Reason: "the other illnesses would repeat what WebSockets show"},
		{When: "client=download,shopper visits=rejected", Reason: "the application rejects only WebSockets"},
		{When: "client=download,shopper rebalance!=off", Reason: "rebalancing does not move requests"},
		{When: "client=download,shopper illness=firewall members=10", Reason: takesLong},
		{When: "client=download,shopper illness=firewall course!=lasting", Reason: hasNoVerdict},
		{When: "illness=drops-soon,drops-late,monitored members=10", Reason: takesLong},
		{When: "illness=drops-soon,drops-late,monitored course!=lasting", Reason: hasNoVerdict},
		{When: "targets!=one illness=wrong-dns,clone", Reason: "these illnesses concern one URL"},
		{When: "targets=two-services illness!=none", Reason: needsTwoVerdicts},
		{When: "targets=two-services incident!=none", Reason: needsTwoVerdicts},
		{When: "members=10 targets!=one", Reason: keepsRare},
		{When: "members=10 visits!=long", Reason: keepsRare},
		{When: "members=10 entry=first", Reason: keepsRare},
		{When: "members=10 accept=wildcard", Reason: keepsRare},
		{When: "members=10 file=kaazing", Reason: keepsRare},
	},
	Run: run,
}

// clientAddressLine matches the timeline's hundreds of lines about the hosts of clients.
var clientAddressLine = regexp.MustCompile(`^ *[0-9.]+  operator +host (resident|regular|visitor|rejected)`)

func run(s scenario.Scenario) scenario.Outcome { return newPlan(s).run() }

func (p *plan) run() (out scenario.Outcome) {
	var control *fleet
	if p.Is("illness", "none") {
		control = &fleet{plan: p, isControl: true}
		out.Add("control: the members only observe", world.Run(p.Seed, control.play))
	}
	subject := &fleet{plan: p}
	out.Add("subject: the members avoid ill ones", world.Run(p.Seed, subject.play))
	out.Timeline = slices.DeleteFunc(out.Timeline, clientAddressLine.MatchString)
	if subject.isComplete && (control == nil || control.isComplete) {
		out.Add("oracles", judge(subject, control))
	}
	return out
}

package run

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/bench/conf"
	"github.com/kzfast/kzfast/bench/load"
)

// A contest is a workload of the headline table: one load, played against kzfast and its peers in turn.
type contest struct {
	name   string
	partOf string // the row for users that shows the worst ratio of its parts; empty if this is that row
	setup  setup
	load   load.Options // Page is the name of a file in [Bench.pages]; a Duration is the least time of a server in a round
	pacing pacing
	turn   time.Duration // the shortest that will do
	peers  []string
	second load.Options // for the peer secondLoad
	rounds int          // at most; 0 is no limit
	lines  []headlineLine
}

// A headlineLine is a figure of a contest, with kzfast's goal.
type headlineLine struct {
	title  string
	figure gauge
	goal   goal
}

// A goal limits kzfast's figure or, with a peer, the ratio to that peer's. The zero value is none.
type goal struct {
	limit float64
	peer  string
}

// The servers of contests.
const (
	own          = "kzfast"
	twin         = "kzfast-twin"   // the control, an identical process: the ratio of the two is the method's own error
	secondLoad   = "kzfast-second" // the process of own, under the contest's second load
	fewerRoutes  = "kzfast-small"  // with 1,000 routes in place of 5,000
	betterPeer   = "better"        // in a goal: the peer against which kzfast does worst
	tunedNginx   = "nginx-tuned"
	tunedHAProxy = "haproxy-tuned"
	gnetServer   = "gnet-tuned" // an echo on gnet's own loop, with gobwas/ws
)

// The Locations of the redirects in mixed.xml.
const (
	redirectTarget = "http://" + conf.Balancee + "/member"
	secureTarget   = "https://" + conf.BalanceeTLS + "/member"
)

func messages(url string, conns, size int) load.Options {
	return load.Options{Mode: load.Echo, URL: url, Conns: conns, Size: size}
}

func requests(addr, folder, name string, conns int) load.Options {
	return load.Options{Mode: load.Page, URL: "http://" + addr + "/" + folder + "/" + name, Page: name, Conns: conns}
}

// URLs of WebSockets that are proxied, and that the server echoes itself.
const (
	proxiedWS  = "ws://" + conf.Front + "/echo"
	proxiedWSS = "wss://" + conf.FrontTLS + "/echo"
	appWS      = "ws://" + conf.Front + "/app" // by an http.proxy
	appWSS     = "wss://" + conf.FrontTLS + "/app"
	echoedWS   = "ws://" + conf.Front + "/self"
	echoedWSS  = "wss://" + conf.FrontTLS + "/self"
)

var (
	defaultPeers = []string{"nginx", "haproxy"}
	allPeers     = []string{"nginx", tunedNginx, "haproxy", tunedHAProxy}
	nginxPeers   = []string{"nginx", tunedNginx}
)

func cpuLine(title string, limit float64, peer string) []headlineLine {
	return []headlineLine{{title, cpuTime, goal{limit, peer}}}
}

// contests lists all, in the order of the table.
func contests() []contest {
	return withH2load(slices.Concat(newClientContests(), proxiedSiteContests(), grpcContests(), staticSiteContests(), siteSizeContests(),
		broadcastContests(), messageContests(), datagramContests(), calmContests(), httpContests(), fleetContests(), idleContests(), gnetContests(), checkContests()))
}

func messageContests() []contest {
	busy := messages(proxiedWS, 1000, 125)
	compressed := func(size int) load.Options {
		o := fromBrowsers(messages(proxiedWS, 20, size))
		o.Deflate = true
		return o
	}
	return []contest{
		{name: "busy", load: busy, peers: allPeers, lines: cpuLine("message under load", 0.9, betterPeer)},
		{name: "busy-no-ring", setup: withoutRing, load: busy, peers: defaultPeers, lines: cpuLine("message under load, without io_uring", 0.95, "nginx")},
		{name: "busy-tls", load: messages(proxiedWSS, 1000, 125), peers: allPeers, lines: cpuLine("message under load, over TLS", 0.75, "nginx")},
		{name: "message-64k", load: messages(proxiedWS, 20, 64<<10), peers: allPeers, lines: cpuLine("message of 64 KiB", 1, betterPeer)},
		{name: "message-64k-tls", load: messages(proxiedWSS, 20, 64<<10), peers: allPeers, lines: cpuLine("message of 64 KiB, over TLS", 0.9, betterPeer)},
		{name: "compressed-100k", load: compressed(100000), peers: allPeers, lines: cpuLine("compressed text of 100 kB, passed through", 1.5, betterPeer)},
		{name: "compressed-10k", load: compressed(10000), peers: allPeers, lines: cpuLine("compressed text of 10 kB, passed through", 0, "")},
		{name: "echo", load: messages(echoedWS, 1000, 125), peers: []string{"uwebsockets"}, lines: cpuLine("message echoed without a backend", 0.95, "uwebsockets")},
	}
}

func calmContests() (list []contest) {
	for _, loops := range []struct {
		setup         setup
		suffix, title string
	}{{oneLoop, "", "one loop"}, {twoLoops, "-two", "two loops"}} {
		for _, rate := range []struct {
			perSecond int
			limit     float64
		}{{200, 1.3}, {1000, 1.2}, {5000, 1.1}} {
			o := messages(proxiedWS, 200, 125)
			o.Rate, o.Touch = rate.perSecond, true
			title := fmt.Sprintf("message at %s a second, %s", twoDigits(float64(o.Rate)), loops.title)
			c := contest{name: fmt.Sprint("calm-", o.Rate, loops.suffix), setup: loops.setup, load: o, peers: defaultPeers, lines: cpuLine(title, rate.limit, "nginx")}
			if o.Rate <= 1000 { // At a higher rate, the servers would get in each other's way.
				c.pacing, c.load.Duration = together, time.Second
			}
			if c.name == "calm-5000" {
				c.load.Duration = 600 * time.Millisecond
				c.lines = append(c.lines, headlineLine{"p99 latency of a " + title, p99Ratio, goal{1.05, "nginx"}})
			}
			list = append(list, c)
		}
	}
	return list
}

func httpContests() []contest {
	page, cached := requests(conf.Front, "page", smallPage, 50), requests(conf.Front, "file", smallPage, 50)
	compressed := requests(conf.Front, "origin", textPage, 50)
	compressed.Gzip = true
	moved := requests(conf.Front, "moved", smallPage, 50)
	moved.Location = redirectTarget
	return []contest{
		{name: "page", load: page, peers: allPeers, lines: cpuLine("page of 2 kB", 0.95, betterPeer)},
		{name: "page-log", setup: accessLog, load: page, peers: allPeers, lines: cpuLine("page of 2 kB, with an access log", 1, "nginx")},
		{name: "page-gzip", setup: compression, load: compressed, peers: nginxPeers, lines: cpuLine("page of 50 kB, compressed by the proxy", 1, "nginx")},
		{name: "download-http", load: requests(conf.Front, "origin", largeFile, 4), peers: allPeers, lines: cpuLine("download of 10 MB by HTTP", 0.9, betterPeer)},
		{name: "download-tcp", load: requests(conf.FrontTCP, "origin", largeFile, 4), peers: []string{"haproxy", tunedHAProxy}, lines: cpuLine("download of 10 MB by TCP", 0.9, betterPeer)},
		{name: "file", load: cached, peers: nginxPeers, lines: cpuLine("static file of 2 kB", 0, "")},
		{name: "file-300k", load: requests(conf.Front, "file", mediumFile, 20), peers: nginxPeers, lines: cpuLine("static file of 300 kB", 1.1, betterPeer)},
		{name: "file-10m", load: requests(conf.Front, "file", largeFile, 4), peers: nginxPeers, lines: cpuLine("static file of 10 MB", 1.1, betterPeer)},
		{name: "http-redirect", load: moved, second: cached, peers: []string{"nginx", secondLoad}, lines: cpuLine("response of `http.redirect`", 1, secondLoad)},
	}
}

func fleetContests() []contest {
	plain, secure := requests(conf.Front, "fleet-http", smallPage, 50), requests(conf.Front, "fleet-https", smallPage, 50)
	title := fmt.Sprintf("page of 2 kB, %d loops and %d", fleetLoops, fleetSize)
	return []contest{
		{name: "backends-plain", setup: manyBackends, load: plain, peers: []string{"nginx"}, lines: cpuLine(title+" backends", 1.1, "nginx")},
		{name: "backends-tls", setup: manyBackends, load: secure, peers: []string{"nginx"}, lines: cpuLine(title+" TLS backends", 1.1, "nginx")},
	}
}

// waiting turns a load of new clients into a failover: 500 of them are in the listen queue when the server gets to run.
func waiting(o load.Options) load.Options {
	o.Conns, o.Queued = 500, true
	if o.Mode == load.Join {
		o.Extra = max(o.Extra, o.Conns)
	}
	return o
}

func newClientContests() []contest {
	plain := fromBrowsers(load.Options{Mode: load.Join, URL: proxiedWS, Conns: 64, Extra: 1000})
	full := fromBrowsers(load.Options{Mode: load.Join, URL: proxiedWSS, Conns: 32, Extra: 250})
	app, secureApp := plain, full
	app.URL, secureApp.URL = appWS, appWSS
	resumed := full
	resumed.Resume = true
	// No browser follows the redirect of a WebSocket, so these are the handshakes of a client library.
	redirect := load.Options{Mode: load.Redirect, URL: "ws://" + conf.Front + "/member", Conns: 64, Location: redirectTarget, Cookie: true}
	secure := redirect
	secure.URL, secure.Location, secure.Resume = "wss://"+conf.FrontTLS+"/member", secureTarget, true
	openClose := fromBrowsers(load.Options{Mode: load.OpenClose, URL: proxiedWS, Conns: 64})
	balancers := append([]string{"nginx", tunedNginx, "haproxy"}, variantNames()...)
	// With multi_accept, established clients would wait for all the new ones.
	stormPeers := []string{"nginx", deferredNginx, "haproxy", deferredHAProxy}
	storm := messages(proxiedWSS, 100, 125)
	storm.Rate, storm.Flood, storm.Duration = 5000, 3000, time.Second // the strangers of a flood arrive within a second
	// A generator that shares its core with a loop gets half of it. If it needed more, the row would measure its own backlog.
	sharedStorm := storm
	sharedStorm.Rate = 1000
	return []contest{
		{name: "new-websocket", setup: fastDials, load: plain, peers: balancers, lines: cpuLine("a browser's new WebSocket at a `proxy`", 1.1, betterPeer)},
		{name: "new-websocket-http", setup: fastDials, load: app, peers: balancers, lines: cpuLine("a browser's new WebSocket at an `http.proxy`", 1, betterPeer)},
		{name: "new-websocket-queued", setup: fastDials, load: waiting(plain), turn: 50 * time.Millisecond, peers: balancers,
			lines: cpuLine("new WebSocket at a `proxy`, with 500 clients waiting", 0.9, betterPeer)},
		{name: "new-websocket-http-queued", setup: fastDials, load: waiting(app), turn: 50 * time.Millisecond, peers: balancers,
			lines: cpuLine("new WebSocket at an `http.proxy`, with 500 clients waiting", 0.9, betterPeer)},
		{name: "new-websocket-queued-tls", setup: handshakes, load: waiting(full), turn: 100 * time.Millisecond, peers: balancers,
			lines: cpuLine("new WebSocket over TLS, with 500 clients waiting", 0.9, betterPeer)},
		{name: "open-close", setup: fastDials, load: openClose, peers: balancers, lines: cpuLine("proxied WebSocket, from open to close", 1.12, betterPeer)},
		{name: "redirect", load: redirect, peers: balancers, lines: cpuLine("new client, redirected to a member", 0.9, betterPeer)},
		{name: "redirect-queued", load: waiting(redirect), peers: balancers, lines: cpuLine("redirect, with 500 clients waiting", 0.9, betterPeer)},
		{name: "redirect-resumed", setup: handshakes, load: secure, peers: balancers, lines: cpuLine("redirect over TLS, resumed session", 1, betterPeer)},
		{name: "tls-full", setup: handshakes, load: full, peers: balancers, lines: cpuLine("new WebSocket at a `proxy`, full TLS handshake", 0.95, otherCheckout)},
		{name: "tls-full-http", setup: handshakes, load: secureApp, peers: balancers, lines: cpuLine("new WebSocket at an `http.proxy`, full TLS handshake", 0.95, otherCheckout)},
		{name: "tls-resumed", setup: handshakes, load: resumed, peers: balancers, lines: cpuLine("new WebSocket at a `proxy`, resumed TLS session", 1, betterPeer)},
		{name: "storm", pacing: oneByOne, load: storm, peers: stormPeers, lines: []headlineLine{{"p99 latency of established clients in a storm of handshakes", p99Ratio, goal{1, "nginx"}}}},
		{name: "storm-two", pacing: oneByOne, setup: twoLoops, load: sharedStorm, peers: stormPeers, lines: []headlineLine{{"p99 latency in that storm, two loops", p99Ratio, goal{1.1, betterPeer}}}},
		{name: "overload", pacing: oneByOne, setup: overloaded, load: fromBrowsers(load.Options{Mode: load.Overload, URL: proxiedWSS, Conns: 16}), peers: defaultPeers, rounds: 2,
			lines: []headlineLine{{"clients admitted under overload, as a share of capacity", goodput, goal{limit: 80}}}},
	}
}

func idleContests() []contest {
	idle := func(url string, conns int) load.Options {
		return load.Options{Mode: load.Idle, URL: url, Conns: conns, Touch: true, Brief: true}
	}
	held := load.Options{Mode: load.Hold, URL: proxiedWS, Conns: 200, Touch: true, Warmup: 5 * time.Second, Duration: 2 * time.Second}
	upgrade := load.Options{Mode: load.Stays, URL: echoedWS, Conns: 10, Extra: 14990, Rate: 1000}
	return []contest{
		{name: "wakeups", setup: twoLoops, load: held, peers: defaultPeers, rounds: 2, pacing: together, lines: []headlineLine{{"wake-ups a second while idle, two loops", wakeups, goal{limit: 30}}}},
		{name: "idle", setup: fresh, rounds: 6, load: idle(echoedWS, 15000), peers: []string{"uwebsockets"}, lines: []headlineLine{{"memory per idle client, no backend", memory, goal{1, "uwebsockets"}}}},
		{name: "idle-tls", setup: fresh, rounds: 1, load: idle(echoedWSS, 10000), lines: []headlineLine{{"memory per idle TLS client, no backend", memory, goal{limit: 550}}}},
		{name: "idle-proxy", setup: fresh, load: fromBrowsers(idle(proxiedWS, maxPairs)), peers: defaultPeers, rounds: 1, lines: []headlineLine{{"memory per idle client, with its backend connection", memory, goal{}}}},
		{name: "upgrade", setup: upgrading, load: upgrade, rounds: 3, pacing: oneByOne, lines: []headlineLine{{"stall in an upgrade, per connection", stall, goal{limit: 14}}}},
	}
}

// gnetContests compare kzfast's echo service with one on gnet's server. They have no goal.
func gnetContests() []contest {
	calm := messages(echoedWS, 200, 125)
	calm.Rate, calm.Touch, calm.Duration = 1000, true, time.Second
	idle := load.Options{Mode: load.Idle, URL: echoedWS, Conns: 15000, Touch: true, Brief: true}
	peers := []string{gnetServer}
	return []contest{
		{name: "gnet-busy", load: messages(echoedWS, 1000, 125), peers: peers, lines: cpuLine("echo under load", 0, "")},
		{name: "gnet-64k", load: messages(echoedWS, 20, 64<<10), peers: peers, lines: cpuLine("echo of 64 KiB", 0, "")},
		{name: "gnet-calm", pacing: together, load: calm, peers: peers, lines: cpuLine("echo at 1,000 a second", 0, "")},
		{name: "gnet-idle", setup: fresh, load: idle, peers: peers, rounds: 1, lines: []headlineLine{{"memory per idle client of an echo", memory, goal{}}}},
	}
}

// checkContests have a true ratio of 1.
func checkContests() []contest {
	public, direct := messages("ws://"+conf.Public+"/echo", 1000, 125), messages("ws://"+conf.Direct+"/echo", 1000, 125)
	public.Doors, direct.Doors = conf.Front, conf.Front
	return []contest{
		{name: "public", setup: cluster, load: public, second: direct, peers: []string{secondLoad}, lines: []headlineLine{{"echo at a cluster's public address", sameCPUTime, goal{1, secondLoad}}}},
	}
}

// isNamed reports whether name is that of c, or of a family such as "calm" that is no contest itself. The name of a row
// also selects its parts.
func (c contest) isNamed(name string) bool {
	if name == "control" { // Earlier releases had a control only for this load.
		name = "busy"
	}
	isContest := func(c contest) bool { return c.name == name }
	return isContest(c) || c.partOf == name || c.name == name+byH2load || strings.HasPrefix(c.name, name+"-") && !slices.ContainsFunc(contests(), isContest)
}

// contestNamed returns a contest that must exist.
func contestNamed(name string) contest {
	return contests()[contestIndex(name)]
}

// contestIndex returns the place of a contest in the table, or -1.
func contestIndex(name string) int {
	return slices.IndexFunc(contests(), func(c contest) bool { return c.name == name })
}

// products lists the peers that are not kzfast.
func (c contest) products() []string { return slices.DeleteFunc(slices.Clone(c.peers), isKzfast) }

// inFamily reports whether row has one of the names, with or without a suffix.
func inFamily(row string, names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return row == name || strings.HasPrefix(row, name+"-") })
}

// contests lists those that were asked for.
func (b *Bench) contests() []contest {
	return slices.DeleteFunc(contests(), func(c contest) bool {
		return len(b.Workloads) > 0 && !slices.ContainsFunc(b.Workloads, c.isNamed)
	})
}

// HeadlineRows lists the names that [Bench.Workloads] may have for [Bench.RunHeadline], each with its title.
func HeadlineRows() (rows [][2]string) {
	for _, c := range contests() {
		rows = append(rows, [2]string{c.name, c.lines[0].title})
	}
	return rows
}

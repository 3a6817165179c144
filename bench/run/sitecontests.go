package run

import (
	"time"

	"github.com/kzfast/kzfast/bench/conf"
	"github.com/kzfast/kzfast/bench/load"
)

// The sizes of the site.
const (
	usualCookies = 300 // bytes
	siteUsers    = 50
	siteImages   = 30000
	siteScripts  = 120
	largeSite    = 1000 // routes or backends
	hugeSite     = 5000 // routes
)

// visits are requests for path, whose response is the file page.
func visits(path, page string, browser load.Browser) load.Options {
	browser.Cookies = max(browser.Cookies, usualCookies)
	return load.Options{Mode: load.Browse, Kind: "h2", URL: "https://" + conf.Front + path, Page: page, Conns: siteUsers, Browser: &browser}
}

// pageVisits are visits that a backend answers.
func pageVisits(path string, browser load.Browser) load.Options {
	browser.Paths, browser.Prime = largeSite, 5000
	return visits(path, smallPage, browser)
}

// assets are visits with six requests at a time on each connection.
func assets(path, page string, conns int, browser load.Browser) load.Options {
	o := visits(path, page, browser)
	o.Conns, o.Depth = conns, 6
	return o
}

func browserMessages(conns int) load.Options {
	return fromBrowsers(messages("wss://"+conf.Front+"/echo", conns, 125))
}

// fromBrowsers gives the WebSockets of a load Chrome's handshake, with cookies and an offer of compression.
func fromBrowsers(o load.Options) load.Options {
	o.Browser = &load.Browser{Cookies: usualCookies}
	return o
}

func proxiedSiteContests() []contest {
	const path = "/app/items/*?tab=reviews"
	document := load.Browser{Dest: "document"}
	events := visits("/events", "", load.Browser{})
	events.Mode, events.Conns = load.Events, 500
	row := func(name string, s setup, o load.Options, title string, limit float64) contest {
		return contest{name: name, setup: s, load: o, peers: defaultPeers, lines: cpuLine(title, limit, betterPeer)}
	}
	brief := row("browser-post-brief", site, pageVisits("/submit/items/*", load.Browser{Body: 2000}), "POST of 2 kB, brief response", 0.9)
	brief.partOf, brief.load.Page = "browser-post", briefFile
	return []contest{
		row("browser-page", site, pageVisits(path, document), "page over HTTP/2", 0.8),
		row("browser-cookies", site, pageVisits(path, load.Browser{Dest: "document", Cookies: 4000}), "page with 4 kB of cookies", 1.2),
		row("browser-post", site, pageVisits(path, load.Browser{Body: 2000}), "POST of 2 kB", 0.9),
		brief,
		row("browser-event", site, events, "event over HTTP/2", 0.75),
		row("browser-message", site, browserMessages(500), "WebSocket message over TLS", 0.72),
		{name: "browser-jwt", setup: site, load: pageVisits("/private/items/*", load.Browser{Tokens: tokensFile}), peers: []string{"haproxy"},
			lines: cpuLine("request with a JWT of 3 kB", 0.9, "haproxy")},
		row("browser-routes", siteOfRoutes, pageVisits("/route*/items", document), "request among 1,000 routes", 0.9),
		row("browser-backends", siteOfBackends, pageVisits(path, document), "request among 1,000 backends", 0.9),
		{name: "forward-auth", setup: signOnSite, load: pageVisits(path, document), peers: []string{"nginx"},
			lines: cpuLine("request with forward authentication", 0.9, "nginx")},
	}
}

// grpcKind is the Kind of a load of gRPC calls, which only h2load makes.
const grpcKind = "grpc"

func grpcContests() []contest {
	calls := func(conns, streams, messages int) load.Options {
		return load.Options{Mode: h2loadMode, Kind: grpcKind, URL: "https://" + conf.Front + "/" + grpcService + "/Call", Conns: conns, Depth: streams, Burst: messages}
	}
	return []contest{
		{name: "grpc-call", setup: grpcSite, load: calls(h2loadConns, h2loadStreams, 1), peers: []string{"nginx"}, lines: cpuLine("unary gRPC call", 0.9, "nginx")},
		{name: "grpc-message", turn: 60 * time.Millisecond, setup: grpcSite, load: calls(50, 4, 100), peers: []string{"nginx"}, lines: cpuLine("streamed gRPC message", 0.9, "nginx")},
	}
}

func staticSiteContests() []contest {
	images := func(n int) load.Options {
		return assets("/images/*.png", siteImage, 10, load.Browser{Dest: "image", Paths: n, Prime: max(n, 2000)})
	}
	bundle := func(path string) load.Options {
		return assets(path, siteBundle, 2, load.Browser{Dest: "script", Compressed: true, Prime: 24})
	}
	deepLink := visits("/orders/*/details", siteIndex, load.Browser{Dest: "document", Paths: 1e6, Prime: 2000})
	burst := assets("/scripts/*.js", siteScript, siteScripts/6, load.Browser{Dest: "script", Paths: siteScripts, Compressed: true, Prime: 5 * siteScripts, Probe: "/echo"})
	return []contest{
		{name: "browser-file", setup: site, load: images(20), peers: nginxPeers, lines: cpuLine("static file over HTTP/2", 0.75, "nginx")},
		{name: "browser-deep-link", setup: site, load: deepLink, peers: nginxPeers, lines: cpuLine("deep link of a single-page app", 0.8, "nginx")},
		{name: "browser-script", setup: site, load: bundle("/bundle.js"), second: bundle("/precompressed.js"), peers: []string{secondLoad},
			lines: cpuLine("compressed script of 900 kB", 1.2, secondLoad)},
		{name: "browser-latency", setup: site, load: burst, peers: []string{"nginx"},
			lines: []headlineLine{{"WebSocket round trip beside 120 compressed scripts", roundTrip, goal{0.05, "nginx"}}}},
		{name: "browser-many-files", setup: site, load: images(siteImages), peers: nginxPeers, lines: cpuLine("one of 30,000 files", 1.3, "nginx")},
	}
}

func siteSizeContests() []contest {
	idle := func(name string, o load.Options, title string, limit float64) contest {
		o.Mode, o.Conns, o.Touch, o.Brief = load.Idle, 3000, true, true
		return contest{name: name, setup: freshSite, load: o, peers: defaultPeers, rounds: 1, lines: []headlineLine{{title, memory, goal{limit: limit}}}}
	}
	growth := func(name string, s setup, routes string, memory goal) contest {
		return contest{name: name, pacing: oneByOne, setup: s, peers: []string{"nginx", "haproxy", fewerRoutes}, rounds: 3, lines: []headlineLine{
			{"time to start with " + routes, startTime, goal{4, "nginx"}},
			{"time to reload " + routes, reloadTime, goal{5.5, fewerRoutes}},
			{"memory with " + routes, startMemory, memory}}}
	}
	resting := browserMessages(1)
	resting.Mode, resting.Warmup, resting.Duration = load.Hold, 16*time.Second, 5*time.Second // kzfast first returns the memory that its start took
	probe := browserMessages(10)
	probe.Rate, probe.Duration = 1000, 10*time.Second // a scrape can take 4 s on a slow core
	return []contest{
		idle("browser-idle-h2", pageVisits("/app/items/*", load.Browser{Dest: "document"}), "memory per idle HTTP/2 client", 6900),
		idle("browser-idle-ws", browserMessages(0), "memory per idle WebSocket over TLS", 3000),
		growth("growth-shared", startingOnePool, "5,000 routes on one pool", goal{1.5, "nginx"}),
		growth("growth-separate", startingSite, "5,000 routes with a pool each", goal{}),
		{name: "growth-idle", rounds: 2, pacing: together, setup: siteAtRest, load: resting, lines: []headlineLine{{"share of a core for 5,000 idle routes", coreShare, goal{0.25, otherCheckout}}}},
		{name: "scrape", rounds: 2, pacing: oneByOne, setup: siteAtRest, load: probe, lines: []headlineLine{{"longest wait of a client during a scrape with 5,000 routes", longestWait, goal{limit: 10}}}},
	}
}

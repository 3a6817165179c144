package run

import (
	"github.com/kzfast/kzfast/bench/conf"
	"github.com/kzfast/kzfast/bench/load"
)

// A Metric says which figure of a sample a workload is about.
type Metric string

// The metrics.
const (
	CPU    Metric = "cpu-s/M"     // server CPU seconds per million messages, deliveries or connections
	Memory Metric = "B/conn"      // resident memory of the server per held connection
	GC     Metric = "gc %"        // share of the server's CPU that the collector takes
	Flood  Metric = "x p99"       // latency under a flood over that before it
	Share  Metric = "% of a core" // that the server takes while its clients are at rest
)

// A Target is what kzfast must reach. Limit is a ratio to the workload's base
// for CPU, an absolute figure otherwise; zero is none. Ahead names servers
// whose figure must be higher; "go" stands for every Go peer.
type Target struct {
	Limit float64
	Ahead []string
}

// A Workload is one row group of the table.
type Workload struct {
	Name   string
	Title  string
	Role   Role
	Load   load.Options
	Metric Metric
	Base   string // ratios are to this server; empty: none
	Once   bool   // a few rounds say enough
	Target Target
}

// Workloads lists all, in the order of the table.
func Workloads() []Workload {
	echo := func(conns, depth, size int) load.Options {
		return load.Options{Mode: load.Echo, Conns: conns, Depth: depth, Size: size}
	}
	idle := func(conns, churn int) load.Options {
		return load.Options{Mode: load.Idle, Conns: conns, Churn: churn, Touch: true}
	}
	fan := func(conns int, publish string) load.Options {
		return load.Options{Mode: load.Broadcast, Conns: conns, Burst: 8, Publish: publish}
	}
	stream := func(o load.Options) load.Options { o.Stream = true; return o }
	ahead := []string{gnetServer}
	proxies := []string{"nginx", "haproxy"}
	webServers := []string{"nginx", "haproxy", "caddy"}
	gc := echo(100, 1, 125)
	gc.Extra = 15000
	watched := echo(1000, 1, 125)
	watched.Extra = 14000
	paced := echo(1000, 1, 125)
	paced.Rate = 20000
	cyrillic := echo(10, 1, 60008)
	cyrillic.Text, cyrillic.Letter = true, 2
	packed := echo(20, 1, 10000)
	packed.Deflate = true
	packedFan := load.Options{Mode: load.Broadcast, Conns: 10000, Burst: 1, Publish: "ws", Size: 1000, Deflate: true}
	sse, wse := idle(7000, 0), idle(7000, 0)
	sse.Kind, sse.URL = "sse", "http://"+conf.Front+"/sse"
	wse.Kind = "wse"
	emulated := echo(100, 1, 125)
	emulated.Kind, emulated.URL = "wse", "ws://"+conf.Front+"/talk"
	page := func(folder string) load.Options {
		return load.Options{Mode: load.Page, Conns: 50, URL: "http://" + conf.Front + "/" + folder + "/small.html"}
	}
	overHTTP2 := func(o load.Options) load.Options { o.Kind = "h2"; return o }
	visit := load.Options{Mode: load.Redirect, Conns: 64, Location: RedirectTLS.location()}
	flood := echo(100, 1, 125)
	flood.Rate, flood.Flood = 5000, 3000
	again := visit
	again.Resume = true

	return []Workload{
		{Name: "echo", Title: "echo, 125 B, 1,000 connections, one in flight", Role: Echo, Load: echo(1000, 1, 125), Metric: CPU, Base: "floor-c", Target: Target{1.10, ahead}},
		{Name: "echo-depth16", Title: "echo, 125 B, 1,000 connections, 16 in flight", Role: Echo, Load: echo(1000, 16, 125), Metric: CPU, Base: "floor-c", Target: Target{1.12, ahead}},
		{Name: "echo-100", Title: "echo, 125 B, 100 connections, one in flight", Role: Echo, Load: echo(100, 1, 125), Metric: CPU, Base: "floor-c", Target: Target{1.05, ahead}},
		{Name: "echo-16k", Title: "echo, 16 KiB, 100 connections, one in flight", Role: Echo, Load: echo(100, 1, 16<<10), Metric: CPU, Base: "floor-c", Target: Target{1.15, ahead}},
		{Name: "echo-paced", Title: "echo, 125 B, 1,000 connections, 20,000 messages a second, open loop", Role: Echo, Load: paced, Metric: CPU, Base: "floor-c"},
		{Name: "redirect", Title: "new connection, upgrade request, 302, close; 64 at once", Role: Redirect, Load: load.Options{Mode: load.Redirect, Conns: 64, Location: Redirect.location()}, Metric: CPU, Base: "floor-c", Target: Target{1.7, []string{"nginx"}}},
		{Name: "handshake", Title: "new connection, upgrade request, 101, close; 64 at once", Role: Echo, Load: load.Options{Mode: load.Handshake, Conns: 64}, Metric: CPU, Base: "floor-c", Target: Target{1.14, nil}},
		{Name: "idle", Title: "15,000 idle connections after one echo each; then 100,000 opened and closed beside them", Role: Echo, Load: idle(15000, 100000), Metric: Memory, Once: true, Target: Target{300, nil}},
		{Name: "gc", Title: "garbage collection with 15,000 idle connections and echo, 125 B, on 100 more", Role: Echo, Load: gc, Metric: GC, Once: true},
		{Name: "watched", Title: "echo, 125 B, 1,000 connections, one in flight, and 14,000 idle ones; kzfast is scraped every 5 s, has the Command Center's stream open and lists all sessions every second", Role: Watched, Load: watched, Metric: CPU, Base: "kzfast-plain", Target: Target{1.02, nil}},
		{Name: "watching", Title: "15,000 idle connections; kzfast is watched in the same way", Role: Watched, Load: load.Options{Mode: load.Hold, Conns: 15000, Touch: true}, Metric: Share, Base: "kzfast-plain", Once: true, Target: Target{2, nil}},
		{Name: "proxy", Title: "proxy, 125 B, 1,000 connections, one in flight, to an echo back end", Role: Proxy, Load: stream(echo(1000, 1, 125)), Metric: CPU, Base: "nginx", Target: Target{0, proxies}},
		{Name: "proxy-text", Title: "proxy, 60 kB of Cyrillic text, 10 connections, one in flight, to an echo back end", Role: Proxy, Load: stream(cyrillic), Metric: CPU, Base: "nginx", Target: Target{0, proxies}},
		{Name: "proxy-packed", Title: "proxy, 10 kB of JSON in compressed messages, 20 connections, one in flight, to an echo back end", Role: Packed, Load: packed, Metric: CPU, Base: "nginx", Target: Target{1.5, nil}},
		{Name: "idle-proxy", Title: "7,000 idle proxied connections after one echo each (process memory per pair)", Role: Proxy, Load: stream(idle(7000, 0)), Metric: Memory, Once: true, Target: Target{900, proxies}},
		{Name: "public-echo", Title: "echo, 125 B, 1,000 ordinary clients of each of three members, one in flight, at their public address; kzfast-direct has them ask the members themselves, and kzfast-copy does that once more", Role: PublicEcho, Load: echo(1000, 1, 125), Metric: CPU, Base: "kzfast-direct"},
		{Name: "public", Title: "proxy, 125 B, 1,000 ordinary clients of each of three members, one in flight, at their public address; nginx and HAProxy have 1,000 in all, before three back ends", Role: Public, Load: echo(1000, 1, 125), Metric: CPU, Base: "nginx"},
		{Name: "idle-public", Title: "7,000 idle clients there after one echo each (process memory per pair)", Role: Public, Load: idle(7000, 0), Metric: Memory, Once: true},
		{Name: "page", Title: "page of 2 kB from a web server behind, 50 connections that stay", Role: Page, Load: page("page"), Metric: CPU, Base: "nginx", Target: Target{0, webServers}},
		{Name: "page-tls", Title: "the same over TLS 1.3", Role: PageTLS, Load: page("page"), Metric: CPU, Base: "nginx", Target: Target{0, webServers}},
		{Name: "page-h2", Title: "the same over HTTP/2, one request of a connection under way", Role: PageTLS, Load: overHTTP2(page("page")), Metric: CPU, Base: "nginx", Target: Target{1.5, []string{"caddy"}}},
		{Name: "file", Title: "the same page out of a folder", Role: File, Load: page("file"), Metric: CPU, Base: "nginx", Target: Target{0, webServers}},
		{Name: "file-tls", Title: "the same over TLS 1.3", Role: FileTLS, Load: page("file"), Metric: CPU, Base: "nginx", Target: Target{0, webServers}},
		{Name: "file-h2", Title: "the same over HTTP/2", Role: FileTLS, Load: overHTTP2(page("file")), Metric: CPU, Base: "nginx", Target: Target{2, []string{"caddy"}}},
		{Name: "broadcast", Title: "fan-out, 125 B, 1 to 1,000, bursts of 8 messages from a WebSocket client", Role: Broadcast, Load: fan(1000, "ws"), Metric: CPU, Base: "floor-c", Target: Target{1.10, nil}},
		{Name: "broadcast-10k", Title: "fan-out, 125 B, 1 to 10,000, bursts of 8 messages from a WebSocket client", Role: Broadcast, Load: fan(10000, "ws"), Metric: CPU, Base: "floor-c", Target: Target{1.10, nil}},
		{Name: "broadcast-tcp", Title: "fan-out, 125 B, 1 to 1,000, bursts of 8 in one write from a tcp back end", Role: Broadcast, Load: fan(1000, conf.Source), Metric: CPU, Base: "floor-c", Target: Target{1.10, nil}},
		{Name: "broadcast-tcp-10k", Title: "fan-out, 125 B, 1 to 10,000, bursts of 8 in one write from a tcp back end", Role: Broadcast, Load: fan(10000, conf.Source), Metric: CPU, Base: "floor-c", Target: Target{1.10, nil}},
		{Name: "broadcast-packed", Title: "fan-out, 1 kB of JSON, 1 to 10,000 that compress, from a WebSocket client; kzfast-plain does not compress", Role: PackedFan, Load: packedFan, Metric: CPU, Base: "kzfast-plain", Target: Target{1.10, []string{"uwebsockets"}}},
		{Name: "idle-sse", Title: "7,000 idle SSE clients", Role: Poll, Load: sse, Metric: Memory, Once: true, Target: Target{1024, nil}},
		{Name: "idle-wse", Title: "7,000 idle WSE clients", Role: Poll, Load: wse, Metric: Memory, Once: true, Target: Target{1024, nil}},
		{Name: "echo-wse", Title: "echo, 125 B, 100 WSE clients: each message in a request, and back in a response that lasts", Role: Poll, Load: emulated, Metric: CPU},
		{Name: "echo-tls", Title: "echo over TLS 1.3, 125 B, 1,000 connections, one in flight; nginx and HAProxy in front of an echo", Role: EchoTLS, Load: echo(1000, 1, 125), Metric: CPU, Base: "kzfast-plain", Target: Target{1.12, proxies}},
		{Name: "echo-tls-16k", Title: "echo over TLS 1.3, 16 KiB, 100 connections, one in flight; nginx and HAProxy in front of an echo", Role: EchoTLS, Load: echo(100, 1, 16<<10), Metric: CPU, Base: "kzfast-plain", Target: Target{1.9, proxies}},
		{Name: "redirect-tls", Title: "new TLS 1.3 connection, full handshake, upgrade request, 302, close; 64 at once", Role: RedirectTLS, Load: visit, Metric: CPU, Base: "nginx", Target: Target{1.2, nil}},
		{Name: "redirect-resumed", Title: "the same with a resumed session", Role: RedirectTLS, Load: again, Metric: CPU, Base: "nginx", Target: Target{1.2, nil}},
		{Name: "idle-tls", Title: "10,000 idle TLS 1.3 connections after one echo each; nginx and HAProxy 7,000 in front of an echo", Role: EchoTLS, Load: idle(10000, 0), Metric: Memory, Once: true, Target: Target{450, proxies}},
		{Name: "flood", Title: "echo over TLS 1.3, 125 B, 100 connections, 5,000 messages a second, while 2,000 others begin a handshake and fall silent and 1,000 send garbage or nothing: 99th percentile of the latency over that before", Role: EchoTLS, Load: flood, Metric: Flood, Once: true, Target: Target{2, nil}},
	}
}

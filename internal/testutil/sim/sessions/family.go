//go:build linux

package sessions

import "github.com/kzfast/kzfast/internal/testutil/sim/scenario"

// Family has the scenarios of sessions and their peers.
var Family = scenario.Family{Name: "sessions", Dimensions: dimensions, Exclusions: exclusions, Run: run}

var paces = []string{"fast", "slow", "crawls", "busy", "pauses", "stalls"}

var dimensions = []scenario.Dimension{
	// The carriers. A resumable client is the Go client at a service with kz:client.grace.
	{Name: "client", Values: []string{"websocket", "tcp", "resumable", "emulated", "events", "request"}},
	{Name: "backend", Values: []string{"websocket", "tcp", "http"}},
	{Name: "tls", Values: []string{"off", "on"}},
	{Name: "path", Values: []string{"proxy", "http.proxy", "relay", "tunnel", "tiers", "handover"}},
	{Name: "option", Values: []string{"none", "local-pings", "small-buffers", "two-loops", "gradual"}},

	// What the operator does during the first seconds of the traffic, and to which of two gateways.
	{Name: "event", Values: []string{"none", "reload", "upgrade", "drain", "stop", "kick", "revocation", "pause"}},
	{Name: "target", Values: []string{"front", "back"}},

	// What the client and the backend send, and how fast they read.
	{Name: "up", Values: []string{"none", "few", "many", "large", "pings", "ticker", "steady"}},
	{Name: "down", Values: []string{"none", "few", "many", "large", "pings", "ticker", "steady"}},
	{Name: "replies", Values: []string{"off", "on"}}, // by the backend, to each message
	{Name: "client-pace", Values: paces},
	{Name: "backend-pace", Values: paces},

	// Which end closes after its last message, and how the other end behaves. A failure comes in the middle of its input,
	// except that an end has "vanished" before the traffic. An end that "writes-on" only writes, and the closer leaves
	// without waiting for its answer.
	{Name: "closer", Values: []string{"client", "backend"}},
	{Name: "closes", Values: []string{"at-once", "later"}},
	{Name: "other", Values: []string{"answers", "other-code", "mute", "fails"}},
	{Name: "failure", Values: []string{"none", "error-code", "only-writes", "half-closes", "resets", "vanishes", "vanished", "writes-on"}},

	// In a retry, the client has just given up another connection in the middle of an upload.
	{Name: "attempt", Values: []string{"first", "retry"}},
}

var exclusions = []scenario.Exclusion{
	{When: "client=request backend!=http", Reason: "a request needs an HTTP backend"},
	{When: "client!=request backend=http", Reason: "an HTTP backend takes only requests; an event stream is a response like any other"},
	{When: "client=request path=proxy,handover", Reason: "requests pass through http.proxy"},
	{When: "client=request closer=backend", Reason: "a request ends before its response"},
	{When: "client=request replies=on", Reason: "the response begins when the request has ended"},
	{When: "client=request failure=half-closes", Reason: "a response that ends early is covered by resets"},
	{When: "path=http.proxy client=tcp,emulated,events", Reason: "http.proxy does not translate between carriers"},
	{When: "path=http.proxy backend=tcp", Reason: "http.proxy does not translate between carriers"},
	{When: "path=relay client=tcp,emulated,events,request", Reason: "a balancer relays only native WebSockets"},
	{When: "path=handover backend!=websocket", Reason: "the protocol of a handover needs Close frames"},
	{When: "path=proxy,http.proxy,handover target=back", Reason: "the path has one gateway"},
	{When: "event=none,revocation target=back", Reason: "the event has no target"},
	{When: "event=revocation client=tcp", Reason: "a TCP client has no login"},
	{When: "client=events up!=none", Reason: "the client of an event stream sends nothing"},
	{When: "client=events attempt=retry", Reason: "the client of an event stream has no upload to give up"},
	{When: "client!=websocket up=pings", Reason: "the carrier or its library has no pings for the application"},
	{When: "backend!=websocket up=pings", Reason: "the direct connection has no pings"},
	{When: "backend!=websocket down=pings", Reason: "the carrier has no pings"},
	{When: "other=fails failure=none", Reason: "an end that fails has a failure"},
	{When: "other!=fails failure!=none", Reason: "only an end that fails has a failure"},
	{When: "backend!=websocket other=other-code", Reason: "the direct connection has no close codes"},
	{When: "backend!=websocket failure=error-code", Reason: "the direct connection has no close codes"},
	{When: "closer=backend client!=websocket other=other-code", Reason: "the carrier has no close codes, or its library answers by itself"},
	{When: "closer=backend client!=websocket failure=error-code", Reason: "the carrier has no close codes, or its library answers by itself"},
	{When: "closer=backend client=resumable,emulated,events other=mute", Reason: "the library answers by itself"},
	{When: "closer=backend client=resumable,emulated,events failure=only-writes,half-closes", Reason: "the library reads by itself, and never half-closes"},
	{When: "failure=writes-on client=resumable,emulated", Reason: "the library reads by itself, and waits for the answer to its close"},
	{When: "failure=writes-on client=events closer=backend", Reason: "the client of an event stream sends nothing"},
	{When: "failure=writes-on client=request", Reason: "a backend that never reads does not respond"},
}

func run(s scenario.Scenario) scenario.Outcome {
	var outcome scenario.Outcome
	plan := newPlan(s)
	control, direct := play(plan, false)
	outcome.Add("direct connection", direct)
	subject, proxied := play(plan, true)
	outcome.Add("through the gateway", proxied)
	if control.isComplete && subject.isComplete {
		c := &comparison{plan, control, subject}
		judge(&outcome, c)
		c.checkWriters(&outcome)
	}
	return outcome
}

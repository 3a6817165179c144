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
	{Name: "path", Values: []string{"proxy", "http.proxy", "relay", "tunnel", "tiers", "handover", "hop"}},
	{Name: "handovers", Values: []string{"one", "two"}},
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

	// The traffic begins when the backend is connected, or right after the client's handshake. The last two values also delay the backend.
	{Name: "begins", Values: []string{"connected", "at-once", "lost-syn", "slow-handshake"}},

	// How the WebSockets send. With the slow values, the first message stops halfway until the event has begun.
	{Name: "frames", Values: []string{"whole", "fragments", "slow-frame", "slow-fragments"}},
	// Who agrees to the client's offer of permessage-deflate, and whether the messages get smaller by it.
	{Name: "compression", Values: []string{"off", "backend", "gateway", "both"}},
	{Name: "payload", Values: []string{"text", "random", "mixed"}},
	{Name: "heartbeats", Values: []string{"off", "on"}},
	// The reason in the Close frames of both ends.
	{Name: "reason", Values: []string{"none", "short", "longest"}},

	// A long response outlasts kz:response.timeout. An early one begins during the upload, and the last two also end during it.
	{Name: "response", Values: []string{"prompt", "long", "early", "ends-early", "rejects"}},
	{Name: "framing", Values: []string{"chunked", "length", "until-close"}},
	// A slow response head stops partway, for as long as a slow frame.
	{Name: "head", Values: []string{"whole", "slow"}},
	// Over HTTP/2, the client has a second stream on the same connection.
	{Name: "http", Values: []string{"1.1", "2"}},
	// A small window runs out often: kz:client.window, the size of an emulated downstream, or that of a connection over HTTP/2.
	{Name: "window", Values: []string{"default", "small"}},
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
	{When: "path=hop client!=tcp", Reason: "a hop is a WebSocket between two gateways with TCP ends"},
	{When: "path=hop backend!=tcp", Reason: "a hop is a WebSocket between two gateways with TCP ends"},
	{When: "path=handover backend!=websocket", Reason: "the protocol of a handover needs Close frames"},
	{When: "path!=handover handovers=two", Reason: "the backend never restarts"},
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
	{When: "begins!=connected failure=vanished", Reason: "there is no time to vanish between the handshake and the traffic"},
	{When: "begins=lost-syn,slow-handshake backend=tcp path=tunnel event=upgrade target=back", Reason: "the backend cannot tell the probe of the new process from its session"},
	{When: "frames!=whole client!=websocket backend!=websocket", Reason: "the carriers have no frames, or a library forms them"},
	{When: "compression!=off client!=websocket,resumable", Reason: "the client offers no compression"},
	{When: "compression=backend,both backend!=websocket", Reason: "the carrier has no compression"},
	{When: "compression=gateway,both path=http.proxy client=websocket", Reason: "http.proxy forwards the bytes of such a client"},
	{When: "compression=off payload!=text", Reason: "only compression tells payloads apart"},
	{When: "heartbeats=on client!=websocket", Reason: "the carrier has no heartbeats, or its library pings"},
	{When: "reason!=none client!=websocket,resumable backend!=websocket", Reason: "the carriers have no Close frames"},
	{When: "head=slow client!=request", Reason: "only a request has a response"},
	{When: "response!=prompt client!=request", Reason: "only a request has a response"},
	{When: "response=rejects other!=answers", Reason: "a backend that rejects a request leaves at once"},
	{When: "response=rejects down!=none,few", Reason: "the reset that follows a rejection would cut a long one at the backend"},
	{When: "framing!=chunked client!=request", Reason: "only a request has a response"},
	{When: "http=2 client!=request,events", Reason: "the client speaks only HTTP/1.1"},
	{When: "http=2 response=ends-early", Reason: "Go's client gives up its upload when the response ends"},
	{When: "window=small client!=resumable,emulated http=1.1", Reason: "the carrier has no window but that of TCP"},
	{When: "window=small http=2 client-pace=busy,pauses,stalls", Reason: "the client's unread bytes would hold up its own second stream"},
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
		c.checkEffects(&outcome)
	}
	return outcome
}

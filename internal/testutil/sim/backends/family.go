//go:build linux

package backends

import "github.com/kzfast/kzfast/internal/testutil/sim/scenario"

// Family has the scenarios of clients, backends and the options between them.
var Family = scenario.Family{
	Name: "backends",
	Dimensions: []scenario.Dimension{
		// The clients. websocket and tcp go through a proxy, and the others through an http.proxy.
		{Name: "client", Values: []string{"websocket", "forwarded-websocket", "get", "post", "mixed", "tcp"}},
		{Name: "behavior", Values: []string{"patient", "some-leave", "all-retry", "some-reset", "some-stall"}},
		{Name: "traffic", Values: []string{"sparse", "steady", "surge"}},

		// The backends. Any value of replicas but the first is the policy for three of them, of which one has the illness.
		{Name: "replicas", Values: []string{"one", "round-robin", "least-connections", "in-order", "hash"}},
		// The replicas have a connect each, or are the addresses of one name. A backup is a fourth backend, with the weight 0.
		{Name: "pool", Values: []string{"listed", "one-name", "backup"}},
		{Name: "workers", Values: []string{"parallel", "serial", "pooled"}},
		{Name: "latency", Values: []string{"constant", "random", "bimodal", "drifting"}},
		{Name: "listen-queue", Values: []string{"long", "short"}},
		{Name: "illness", Values: []string{"none", "freezes", "fails-fast", "resets", "restarts", "redirects", "closes-idle"}},

		// The gateway.
		{Name: "limit", Values: []string{"none", "maximum", "rate", "handshakes"}},
		{Name: "resend", Values: []string{"default", "status", "redirects"}},
		{Name: "option", Values: []string{"none", "headers", "probe", "tls", "buffer"}},
		{Name: "session", Values: []string{"plain", "grace", "handover"}},
		{Name: "event", Values: []string{"none", "reload", "upgrade", "drain", "drain-all"}},
		// tuned sets all options of kz:connect.probe, and connect-only sets just an interval. hold is kz:connect.retry.duration.
		{Name: "checks", Values: []string{"default", "tuned", "connect-only"}},
		{Name: "hold", Values: []string{"off", "on"}},
		// The gateway's own sticky cookie, with which some clients return, and kz:connect.drain.sessions.
		{Name: "cookie", Values: []string{"off", "kept-by-drains", "moved-by-drains"}},

		// How the backends restart after the traffic.
		{Name: "deploy", Values: []string{"none", "together", "rolling"}},
	},
	Exclusions: []scenario.Exclusion{
		{When: "replicas=one pool!=listed", Reason: "one backend is no pool"},
		{When: "replicas=in-order pool=backup", Reason: "the standbys are the backups of this policy"},
		{When: "client=get,post,tcp limit=handshakes", Reason: "only WebSockets have handshakes"},
		{When: "client=get,post,tcp session!=plain", Reason: "only WebSockets are resumed or handed over"},
		{When: "client=tcp cookie!=off", Reason: "TCP has no cookies"},
		{When: "client=tcp resend!=default", Reason: "TCP has no statuses"},
		{When: "client=tcp option=headers,probe", Reason: "these options need HTTP"},
		{When: "client=websocket resend=redirects", Reason: "a proxy follows no redirects for a forwarded handshake"},
		{When: "client!=get,mixed illness=redirects", Reason: "the backends redirect only GET requests"},
		{When: "client!=get,post,mixed illness=closes-idle", Reason: "only requests leave idle connections"},
		{When: "client!=post,mixed option=buffer", Reason: "only request bodies are buffered"},
		{When: "checks=tuned option!=probe", Reason: "these options need a path to check"},
		{When: "checks=connect-only option=probe", Reason: "a check with a path sends a request"},
		{When: "client=websocket session=handover hold=on", Reason: "a handover has a wait of its own"},
		{When: "replicas=one deploy=rolling", Reason: "one backend cannot restart in turns"},
	},
	Run: run,
}

func run(s scenario.Scenario) (o scenario.Outcome) {
	p := newPlan(s)
	subject := playInto(&o, p, automatic)
	for _, check := range []func(*scenario.Outcome, *plan, results){checkServed, checkFailover, checkRecovery, checkNeverWorse} {
		if len(o.Findings) == 0 {
			check(&o, p, subject)
		}
	}
	return o
}

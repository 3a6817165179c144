//go:build linux

package compatibility

import (
	"slices"

	"github.com/kzfast/kzfast/e2e/harness/webapp"
)

// corrections lists the wrong results of the latest release that this tree corrects, by the name of the deployment or
// under [optionDefaults]. A better default is no correction: it needs a version of kz:defaults.
// The list starts empty whenever harness.Latest moves.
var corrections = map[string][]correction{}

// scenarioCorrections is the same list for the scenarios of [applications].
var scenarioCorrections = slices.Concat(forwardingCorrections(), queueCorrections(), mcpCorrections(), sumCorrections(), slowPathCorrections())

func forwardingCorrections() []scenarioCorrection {
	const reason = "the backend of a resumable WebSocket was not told the client's address, or only a forged one"
	applies := func(o observation) bool {
		return o.gateway == tree && o.app.program != nil && o.hasGrace() &&
			o.defaults == webapp.Unversioned && o.setup.file != nil && !o.setup.file.SocketProxy
	}
	const handshake = `backend \| GET /api/rooms/\S+ \| `
	return []scenarioCorrection{
		{applies, handshake + "X-Forwarded-For", func(was, is string) bool { return was != "" && is == was+", 127.0.0.1" }, reason},
		{applies, handshake + "X-Forwarded-For", adds("127.0.0.1"), reason},
		{applies, handshake + "X-Forwarded-Host", adds("app.example.test:PORT"), reason},
		{applies, handshake + "X-Forwarded-Proto", adds("http"), reason},
	}
}

func queueCorrections() []scenarioCorrection {
	const reason = "kzfast.js dropped the messages of an interrupted session beyond the first 1,000"
	applies := func(o observation) bool { return o.library == tree && o.app.name == "kzfast.js" && o.hasGrace() }
	return []scenarioCorrection{
		{applies, `backend \| room \S+ \| keystrokes before last`, changes("1000", "1500"), reason},
		{applies, `client \| room \S+ \| events`, replaces("accepted 1000", "accepted 1500"), reason},
	}
}

func mcpCorrections() []scenarioCorrection {
	const reason = "with IDs for all readers, the GET stream of an MCP session of revision 2025-06-18 did not resume"
	applies := func(o observation) bool {
		return o.app.name == "mcp" && (o.defaults == webapp.Unversioned || o.setup.name == "all-ids+grace")
	}
	const session, anySession, sum = `session-2025-06-18`, `session(-without-id)?-2025-06-18`, `metrics \| at the end \| gateway_`
	return []scenarioCorrection{
		{applies, `client \| ` + anySession + ` \w+ \| body`, replaces("\n\n", "\nid: *\n\n"), reason},
		{applies, `backend \| ` + anySession + ` \w+ \| noticed`, changes("true", "false"), reason},

		// The gateway responds to the return, and the backend gets no second request.
		{applies, `client \| ` + session + ` return \| body`, changes("data: hello 2\n\ndata: after\n\n", "data: during\nid: *\n\ndata: after\nid: *\n\n"), reason},
		{applies, `client \| ` + session + ` return \| Cache-Control`, changes("", "no-store"), reason},
		{applies, `client \| ` + session + ` return \| Date`, changes("*", ""), reason},
		{applies, `backend \| GET /api/feeds/` + session + ` \| .*`, func(was, is string) bool { return was == is+" and again "+is }, reason},
		{applies, sum + `(sessions_opened_total|balancer_arrivals_total|upstream_connects_total|upstream_address_latency_seconds_count)`, movesBy(-1), reason},
		{applies, sum + `resumable_(returns_total|gap_seconds_count)`, movesBy(1), reason},

		// Two more sessions are kept at the end. One fewer of revision 2025-11-25 is, because a new stream has displaced it.
		{applies, sum + `(sessions|client_sessions|http_requests_in_flight|resumable_absent|upstream_(address_)?connections)`, movesBy(1), reason},
		{applies, sum + `(sessions_closed_total|session_duration_seconds_count)`, movesBy(-2), reason},
		{applies, sum + `unresumable_streams_total`, movesBy(-4), reason},
		{applies, sum + `(bytes_total|resumable_kept_bytes)`, sums(func(was, is int) bool { return is > was }), reason},
	}
}

func sumCorrections() []scenarioCorrection {
	const reason = "with grace or handover, backend connections were counted under both NAME and NAME-websockets"
	applies := func(o observation) bool {
		countsConnections := o.app.program != nil || slices.Contains([]string{"sockets", "returns", "mcp"}, o.app.name)
		return o.gateway == tree && countsConnections && (o.hasGrace() || o.setup.name == "handover")
	}
	// Some or all connections were counted twice, and in "mcp" there is one fewer.
	return []scenarioCorrection{{
		applies, `metrics \| .* \| gateway_upstream_(connections|connects_total|connect_duration_seconds_count)`,
		sums(func(was, is int) bool { return is < was && was <= 2*(is+1) }), reason,
	}}
}

func slowPathCorrections() []scenarioCorrection {
	getsEventIDs := func(o observation) bool {
		return slices.Contains([]string{"http", "forwarding", "returns", "mcp"}, o.app.name) && o.hasGrace() && o.setup.name != "no-ids+grace"
	}
	tunnelsGoClient := func(o observation) bool { return o.library == tree && o.app.name == "go-client" && !o.hasGrace() }
	return []scenarioCorrection{
		{getsEventIDs, `client \| .* \| Cache-Control`, adds("no-store"), "a cache could give the event IDs of a stream, with its secret, to other clients"},
		{tunnelsGoClient, `backend \| GET /api/rooms/\S+ \| Kz-Progress`, adds("Y"), "the Go client had no reports of progress, and gave up a slow upload"},
	}
}

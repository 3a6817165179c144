package rulestest

import (
	"flag"
	stdpath "path"
	"strings"
	"testing"
)

var runsKnownFaults = flag.Bool("known-faults", false, "also run the tests that knownFaults lists")

// knownFaults are the tests that fail because the product is wrong. A name is a pattern of path.Match for a test, or for a
// cell as RULE/PATH.
var knownFaults = []struct{ name, fault string }{
	{"full/*-httpproxy*", "http.proxy admits clients"},
	{"full/*stream-proxy*", "a proxy with an http accept admits clients"},
	{"full/download*", "directory admits clients"},
	{"full/udp-proxy", "a udp accept admits clients"},

	{"ca-removed*/*", "open connections are not verified again"},
	{"*-removed/queued-*", "a withdrawn client reaches the backend"},
	{"*-removed/dialing-*", "a withdrawn client reaches the backend"},
	{"*-removed/handover-*", "a withdrawn client reaches the backend"},
	{"*-removed/login-extended-proxy", "admitted by the old rules"},
	{"*-removed/ws-httpproxy", "messages pass after the Close frame; a removed origin closes nothing"},
	{"origin-removed/upgrade-httpproxy", "not closed"},
	{"user-removed/ws-relayed", "the relaying member closes the other users too, with 1012"},
	{"address-denied/queued-*", "a withdrawn client reaches the backend"},
	{"address-denied/dialing-*", "a withdrawn client reaches the backend"},
	{"address-denied/handover-*", "a withdrawn client reaches the backend"},
	{"address-denied/login-extended-proxy", "admitted by the old rules"},
	{"address-denied/ws-httpproxy", "messages pass after the Close frame"},

	{"token-expired/queued-*", "an expired client reaches the backend"},
	{"token-expired/dialing-*", "an expired client reaches the backend"},
	{"token-expired/handover-*", "an expired client reaches the backend"},
	{"token-expired/stream-proxy*", "the stream goes on"},
	{"token-expired/ws-httpproxy", "messages pass after the Close frame"},
	{"session-timeout/dialing-*", "an expired client reaches the backend"},
	{"session-timeout/handover-*", "an expired client reaches the backend"},
	{"session-timeout/stream-proxy*", "the stream goes on"},
	{"session-timeout/ws-httpproxy", "messages pass after the Close frame"},

	{"handshake-rate/login-ws-proxy", "after a reload, the waiting client pays again and gets 429"},
	{"handshake-rate/login-stream-httpproxy", "after a reload, the waiting client pays again and gets 429"},
	{"drain/idle-echo", "a connection that net/http is giving back is not closed"},
	{"drain/idle-redirect", "a connection that net/http is giving back is not closed"},
	{"access-log/events-*", "the record of a client that has left has neither its address nor its user"},
	{"access-log/dialing-ws-forward", "no record of a client that leaves while it waits"},
	{"access-log/queued-ws-forward", "no record of a client that leaves while it waits"},

	{"TestTypeChangeInMidFrameCloses1012/102400-bytes", "the connection is cut"},
	{"TestInactivityTimeoutThroughHTTPProxy", "the option has no effect"},
}

func skipKnownFault(t *testing.T) {
	name := strings.TrimPrefix(t.Name(), "TestEveryRuleOnEveryPath/")
	for _, known := range knownFaults {
		if matches, _ := stdpath.Match(known.name, name); matches && !*runsKnownFaults {
			t.Skip("known fault: ", known.fault)
		}
	}
}

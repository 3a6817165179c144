//go:build linux

package compatibility

import (
	"regexp"
	"strings"

	"github.com/kzfast/kzfast/e2e/harness/webapp"
)

// corrections lists the wrong results of the latest release that this tree corrects, by the name of the deployment or
// under [optionDefaults]. The list starts empty whenever harness.Latest moves.
var corrections = map[string][]correction{
	optionDefaults: {
		{"accept-options/kz:kaazing.conventions", "on", "KAAZING file: on | off", "they changed method and path behind a proxy that had checked them"},
		{"connect-options/kz:connect.request", "client", "no-origin instead of `client`", "the text begins with the value for a gateway as backend"},
		{"options of module jwt/audience", "", "tokens must have none", "it was mandatory, and is optional with a key file"},
		{"options of module jwt/issuer", "", "any", "it was mandatory, and is optional with a key file"},
		{"security/truststore", "the system's CAs", "the system's CAs, but none for client certificates", "any public certificate got in"},
		{"connect-options/http.keepalive.connections", "200", "as many as recent requests needed", "the text now says what defaults 1.5 did"},
		{"http.redirect properties/status-code", "302", "302; 308 with `kz:keep.path`", "the release shows the same exception in another place"},
		{"kz:gateway/kz:log.timestamps", "KAAZING file: enabled with `kzfast run`, disabled with `kzfast -config`", "KAAZING file: unset", "both mean that the command decides"},
	},
}

// commonCorrections apply to many deployments.
var commonCorrections = []commonCorrection{{
	shownBy: "reverse proxy",
	was:     `backend Sec-Websocket-Extensions: permessage-deflate; server_no_context_takeover; client_no_context_takeover`,
	is:      `backend Sec-Websocket-Extensions: permessage-deflate`,
	reason:  "a backend that keeps its compression context got two handshakes",
}, {
	shownBy: "untrusted proxies", isForUntrusted: true,
	was:    `backend X-Forwarded-For: (192.0.2.1, )?198.51.100.7, [\d.]+( \| backend X-Forwarded-Port: 443)?`,
	is:     `backend X-Forwarded-For: (127.0.0.1|10.0.0.9|10.0.0.100|203.0.113.9)`,
	reason: "a forged address stayed the first entry, and a forged port passed",
}, {
	shownBy: "untrusted proxies", isForUntrusted: true, was: `backend X-Real-Ip: 198.51.100.8`,
	reason: "a forged address passed with use-forwarded exclude",
}, {
	shownBy: "single sign-on with a certificate", is: `Cache-Control: private`,
	reason: "a shared cache could store a response behind a login",
}, {
	shownBy: "single-page app",
	was:     `service site-api/connect = http://localhost:3000/api \| service site-ws/connect = http://localhost:3000/ws`,
	is:      `kz:pool app/connect = http://localhost:3000 \| service site-api/connect = pool://app/api \| service site-ws/connect = pool://app/ws`,
	reason:  "paths with the same servers had separate health states, drains and cookies",
}}

// scenarioCorrections is the same list for the scenarios of [applications].
var scenarioCorrections = []scenarioCorrection{{
	appliesTo: injectsForUntrusted, input: `backend .* X-Forwarded-(For|Server)`,
	change: func(was, is string) bool {
		return strings.ReplaceAll(forgedEntries.ReplaceAllString(was, ""), "forged", "") == is
	},
	reason: "a forged value stayed the first entry",
}, {
	appliesTo: injectsForUntrusted, input: `backend .* X-Forwarded-Port`, change: func(_, is string) bool { return is == "" },
	reason: "a forged port passed",
}, {
	appliesTo: func(o observation) bool { return o.app.name == "forwarding" && o.setup.name == "exclude+grace" },
	input:     `backend .* X-Real-Ip`, change: changes("203.0.113.8", ""),
	reason: "a forged address passed with use-forwarded exclude",
}}

var forgedEntries = regexp.MustCompile(`(192\.0\.2\.1|203\.0\.113\.9|forged), `)

// injectsForUntrusted reports whether a client forges headers at a gateway that writes its own, and trusts no proxy.
func injectsForUntrusted(o observation) bool {
	forges := o.app.name == "forwarding" || o.app.program != nil
	return forges && o.gateway == tree && o.route != webapp.TLSProxy && o.setup.name != "ignore+grace" && o.setup.name != "exclude+grace"
}

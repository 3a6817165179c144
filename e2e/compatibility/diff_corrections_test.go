//go:build linux

package compatibility

// corrections lists the wrong results of the latest release that this tree corrects, by the name of the deployment or
// under [optionDefaults]. The list starts empty whenever harness.Latest moves.
var corrections = map[string][]correction{
	optionDefaults: {
		{"connect-options/http.keepalive.connections", "200", "as many as recent requests needed", "the text now says what defaults 1.5 did"},
		{"http.redirect properties/status-code", "302", "302; 308 with `kz:keep.path`", "the release shows the same exception in another place"},
		{"kz:gateway/kz:log.timestamps", "KAAZING file: enabled with `kzfast run`, disabled with `kzfast -config`", "KAAZING file: unset", "both mean that the command decides"},
	},
}

// scenarioCorrections is the same list for the scenarios of [applications].
var scenarioCorrections []scenarioCorrection

//go:build linux

package compatibility

// corrections lists the wrong results of the latest release that this tree corrects, by the name of the deployment or
// under [optionDefaults]. A better default is no correction: the defaults are frozen.
// The list starts empty whenever harness.Latest moves.
var corrections map[string][]correction

// scenarioCorrections is the same list for the scenarios of [applications].
var scenarioCorrections []scenarioCorrection

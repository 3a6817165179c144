//go:build linux

package compatibility

// corrections lists the wrong results of the latest release that this tree corrects, by the name of the deployment or
// under [optionDefaults]. A better default is no correction: it needs a version of kz:defaults.
// The list starts empty whenever harness.Latest moves.
var corrections = map[string][]correction{}

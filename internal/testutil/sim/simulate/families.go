//go:build linux

package main

import (
	"github.com/kzfast/kzfast/internal/testutil/sim/backends"
	"github.com/kzfast/kzfast/internal/testutil/sim/fleets"
	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
	"github.com/kzfast/kzfast/internal/testutil/sim/sessions"
)

// families lists all families of scenarios, one on each line.
func families() []scenario.Family {
	return []scenario.Family{
		sessions.Family,
		backends.Family,
		fleets.Family,
		fleets.LargeFamily,
	}
}

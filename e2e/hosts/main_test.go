//go:build linux

// Package hosts checks that a cluster forms and heals on hosts whose names, addresses, interfaces and clocks are not
// simple, and that doctor names the cause where it cannot. Each host is a network namespace with its own /etc/hosts and
// /etc/resolv.conf, and the tests use only what an operator has. See docs/dev/testing.md.
package hosts

import (
	"flag"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

var (
	fullMatrix = flag.Bool("matrix", false, "run every cell, and require the cluster to heal within 15 s")
	width      = flag.Int("width", 12, "how many cells of a test run at a time")
)

func TestMain(m *testing.M) { harness.Main(m.Run) }

//go:build linux

// Package storm shows what a failover storm does to ordinary backends: servers in Node and Python whose logins take
// time and whose listen queues overflow, and one in Go whose logins wait for a database pool.
// It has the drill of make storm, the row of make bench, and small storms as tests.
package storm

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestMain(m *testing.M) {
	runIfChild()
	harness.MainWithPlainBuild(func() int {
		defer overloadResults.print()
		defer results.print()
		return m.Run()
	})
}

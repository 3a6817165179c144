//go:build linux

// Package restarts watches a whole service while a part of it restarts. A story is a deployment, an operation and a
// steady crowd of ordinary clients. It runs through the working tree, the latest release and further controls, and fails
// where the working tree does worse.
package restarts

import (
	"flag"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

var (
	sample  = flag.Bool("sample", false, "run only the stories of the gate")
	width   = flag.Int("width", 12, "the `number` of runs at a time; twice the default saturates two cores")
	minRuns = flag.Int("runs", 1, "judge the medians of at least this `number` of runs")
	maxRuns = flag.Int("max-runs", 5, "the `number` of runs whose medians have to confirm a finding")
)

func TestMain(m *testing.M) { harness.Main(m.Run) }

// A suite has what all runs share.
type suite struct {
	ports   ports
	brokers *brokers
	slots   chan struct{}    // has an element for each run in progress
	turns   <-chan time.Time // spaces the starts of the runs, which would otherwise stall each other
	stalls  *atomic.Int64
}

// ports are the same in all runs, each of which has its own loopback network.
type ports struct{ pages, sockets, tcp, stream, probe int }

func newSuite(t *testing.T) *suite {
	harness.Installed(t, "haproxy", "haproxy")
	harness.Installed(t, "node", "nodejs")
	harness.Need(t, harness.NodeModules)

	// The builds come first, so that no story competes with the compiler.
	for _, c := range []contender{workingTree, latestRelease} {
		c.program(t)
	}
	free := harness.FreePort
	return &suite{
		ports:   ports{free(), free(), free(), free(), free()},
		brokers: startBrokers(t),
		slots:   make(chan struct{}, *width),
		turns:   time.Tick(250 * time.Millisecond),
		stalls:  harness.CountStalls(t.Context(), thinkTime),
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

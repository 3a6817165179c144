//go:build linux

package e2e

import (
	"context"
	"os/exec"
	"sync"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestServersStartAndRestartWhileOtherTestsStartProcesses(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	var starters sync.WaitGroup
	defer starters.Wait()
	defer stop()
	for range 2 {
		starters.Go(func() {
			for ctx.Err() == nil {
				_ = exec.CommandContext(ctx, "true").Run()
			}
		})
	}
	ip := harness.FreeNetwork(t) + ".1"
	for range 300 {
		s := &harness.Server{T: t, Addr: ip + ":" + harness.Itoa(harness.FreePort()), Handle: harness.TCPEcho}
		s.Start() // fails the test if the port is taken
		s.Stop()
		s.Start()
		s.Stop()
	}
}

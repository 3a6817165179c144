package freeport

import (
	"context"
	"net"
	"os"
	"os/exec"
	"sync"
	"testing"
)

func TestPortIsFreeWhileOtherTestsStartProcesses(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	var starters sync.WaitGroup
	defer starters.Wait()
	defer stop()
	for range 2 {
		starters.Go(func() {
			for ctx.Err() == nil {
				_ = exec.CommandContext(ctx, os.Args[0], "-test.list=^$").Run()
			}
		})
	}
	for range 500 {
		l, err := net.Listen("tcp", At(t, "127.0.0.1"))
		if err != nil {
			t.Fatal(err)
		}
		_ = l.Close()
	}
}

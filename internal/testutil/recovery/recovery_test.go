package recovery

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/pacing"
)

func unprotected(_ *testing.T, server *Server) Attempt {
	return func(context.Context) bool {
		server.Work()
		return true
	}
}

func oldestFirst(_ *testing.T, server *Server) Attempt {
	slots := make(chan bool, 2)
	slots <- true
	slots <- true
	return func(ctx context.Context) bool {
		if !Await(ctx, slots) {
			return false
		}
		server.Work()
		slots <- true
		return true
	}
}

func newestFirst(_ *testing.T, server *Server) Attempt {
	slots := pacing.NewSemaphore(2)
	return func(ctx context.Context) bool {
		if !slots.AcquireUnless(ctx.Done(), nil) {
			return false
		}
		defer slots.Release()
		server.Work()
		return true
	}
}

func TestVerdicts(t *testing.T) {
	for name, c := range map[string]struct {
		setup    Setup
		capacity int
		timeout  time.Duration
		want     string
	}{
		"no queue":             {unprotected, 20, time.Second, "no recovery"},
		"oldest first":         {oldestFirst, 20, time.Second, "no recovery"},
		"newest first":         {newestFirst, 20, time.Second, "<nil>"},
		"always overloaded":    {newestFirst, 40, time.Second, "bad scenario"},
		"nobody ever gives up": {newestFirst, 20, time.Hour, "bad scenario"},
	} {
		s := Scenario{Capacity: c.capacity, Timeout: c.timeout, ServiceTime: 100 * time.Millisecond, Workers: 2}
		for _, d := range []Disturbance{Freeze, Surge} {
			if got := fmt.Sprint(s.measure(t, d, c.setup).verdict()); !strings.HasPrefix(got, c.want) {
				t.Errorf("%s, %s: got %s, want %s", name, d, got, c.want)
			}
		}
	}
}

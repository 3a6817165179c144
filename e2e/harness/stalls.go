//go:build linux

package harness

import (
	"context"
	"sync/atomic"
	"time"
)

// CountStalls counts the times that this process is kept from running for longer than limit, until ctx ends. A test that
// depends on timing compares the count before and after, and tries again if it has changed.
func CountStalls(ctx context.Context, limit time.Duration) *atomic.Int64 {
	const interval = 20 * time.Millisecond
	stalls := new(atomic.Int64)
	go func() {
		for ctx.Err() == nil {
			began := time.Now()
			time.Sleep(interval)
			if time.Since(began) > limit {
				stalls.Add(1)
			}
		}
	}()
	return stalls
}

// Package tasks has the helpers of background work: backoff, merged wake-ups, time slices, and a [Group] of goroutines that
// end with their owner.
//
//	t := tasks.New()
//	t.Go(func() { t.Pause(time.Second); ... })
//	t.End() // Pause returns, and all goroutines have ended
package tasks

import (
	"context"
	"sync"
	"time"
)

// A Group is the goroutines that work for one thing. Its methods are safe for any goroutine.
type Group struct {
	Ctx context.Context // ends with the group

	cancel context.CancelFunc
	all    sync.WaitGroup
}

// New makes a group that lasts until End.
func New() *Group {
	g := new(Group)
	g.Ctx, g.cancel = context.WithCancel(context.Background())
	return g
}

// Go runs fn in a goroutine of the group. fn must end soon after Ctx.
func (g *Group) Go(fn func()) { g.all.Go(fn) }

// Cancel ends Ctx and does not wait.
func (g *Group) Cancel() { g.cancel() }

// End ends Ctx and waits for all goroutines.
func (g *Group) End() {
	g.cancel()
	g.all.Wait()
}

// Pause waits for d, or until the group ends.
func (g *Group) Pause(d time.Duration) { Pause(g.Ctx, d) }

// Pause waits for d, or until ctx ends. It reports false if ctx has cut the wait short.
func Pause(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}

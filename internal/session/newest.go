package session

import (
	"context"
	"slices"
)

// SendBackNewest is [SendBack] for the n newest clients, except resumable sessions. A client that has come straight back
// is thus the next to go, and no other is disturbed in its place.
func SendBackNewest(ctx context.Context, workers []*Worker, n int, which func(Session) bool) error {
	last := LastID()
	rank := func(c Session) uint32 { return (last - c.entry().id) & (1<<31 - 1) } // IDs wrap around
	byLoop := make([][]uint32, len(workers))
	err := WalkAll(ctx, workers, func(w *Worker, c Session) bool {
		if canLeave(c) && c.Kind() != KindResumable && which(c) {
			i := slices.Index(workers, w)
			byLoop[i] = append(byLoop[i], rank(c))
		}
		return true
	})
	if err != nil {
		return err
	}
	newest := slices.Concat(byLoop...)
	slices.Sort(newest)
	newest = newest[:min(n, len(newest))]
	_, err = SendBack(ctx, workers, n, func(c Session) bool {
		_, found := slices.BinarySearch(newest, rank(c))
		return found
	})
	return err
}

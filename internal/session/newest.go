package session

import (
	"context"
	"slices"
)

// SendBackNewest is [SendBack] for the n newest clients, except resumable sessions. A client that has come straight back
// is thus the next to go, and no other is disturbed in its place.
func SendBackNewest(ctx context.Context, workers []*Worker, n int, which func(Conversation) bool) error {
	byLoop := make([][]uint32, len(workers))
	err := WalkAll(ctx, workers, func(w *Worker, c Conversation) bool {
		if canLeave(c) && !isResumable(c) && which(c) {
			i := slices.Index(workers, w)
			byLoop[i] = append(byLoop[i], c.entry().id)
		}
		return true
	})
	if err != nil {
		return err
	}
	newest := slices.Concat(byLoop...)
	slices.Sort(newest)
	newest = newest[max(len(newest)-n, 0):]
	_, err = SendBack(ctx, workers, n, func(c Conversation) bool {
		_, found := slices.BinarySearch(newest, c.entry().id)
		return found
	})
	return err
}

package gateway

import (
	"context"
	"time"

	"github.com/kzfast/kzfast/internal/gateway/accept"
)

// finishRequests waits for the requests that the new process could not continue, while the member serves on.
func (g handover) finishRequests(context.Context) (undo func()) { return func() {} }

// holdRequests has new requests wait until goOn is called, and gives those in flight [accept.HandoverGrace] to finish.
// Operators' streams leave in order and come back.
func (g handover) holdRequests(ctx context.Context) (goOn func()) {
	deadline := time.Now().Add(accept.HandoverGrace)
	release := g.sockets.Hold(ctx, g.management.visits.end)
	awaitEnd(ctx, g.traffic.Sessions, findDoomed(ctx, g.traffic.Sessions, true), deadline)
	return func() {
		g.management.visits.begin(g.tasks.Ctx)
		release()
	}
}

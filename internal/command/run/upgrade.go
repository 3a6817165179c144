package run

import (
	"context"

	"github.com/kzfast/kzfast/internal/gateway"
	"github.com/kzfast/kzfast/internal/gateway/reload/dryrun"
	"github.com/kzfast/kzfast/internal/snapshot/takeover"
)

// upgrade replaces this process with program, whose preflight has returned next. It returns only if that fails.
func (r *reloader) upgrade(ctx context.Context, g *gateway.Gateway, number int64, program string, next *dryrun.Plan) error {
	for _, w := range next.Warnings() {
		r.log.Warn("the next start would fail", "reason", w)
	}
	return g.Upgrade(ctx, number, next, func(state []byte, files []int) error {
		defer r.signals.resume()
		r.profiles.close()
		defer r.profiles.reopen(r.missing)
		return takeover.Replace(program, state, files, func() error { return r.mayReplace(ctx) })
	})
}

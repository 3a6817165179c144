package run

import (
	"context"
	"fmt"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/util/panics"
)

// reviewTimeout is how long a reload waits for the checks that only warn. They read directories and query name servers,
// and must not make the reload fail if one of those hangs.
const reviewTimeout = 3 * time.Second

// review returns what 'kzfast check' says about cfg, and records it in cfg for the result of the reload. loaded are the
// diagnostics of [check.Load].
func review(ctx context.Context, catcher *panics.Catcher, cfg *conf.Config, loaded conf.Diagnostics) check.Review {
	unfinished := func(why error) check.Review {
		return check.Review{Diagnostics: loaded, Notes: []string{fmt.Sprintf("there may be more warnings (%v); run 'kzfast check'", why)}}
	}
	ctx, cancel := context.WithTimeoutCause(ctx, reviewTimeout, fmt.Errorf("the checks did not finish within %v", reviewTimeout))
	defer cancel()
	result := make(chan check.Review, 1)
	go func() {
		err := catcher.Run("reload: warnings", func() error { result <- check.ReviewLoaded(cfg, loaded); return nil })
		if err != nil {
			result <- unfinished(err)
		}
	}()
	var found check.Review
	select {
	case found = <-result:
	case <-ctx.Done():
		found = unfinished(context.Cause(ctx))
	}
	cfg.SetWarnings(found.Lines())
	return found
}

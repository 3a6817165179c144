package balancers

import (
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/front"
)

// Preview is a dry run of Balance: it fills in a and explains the choice, but changes no counters and sets no cookie.
func (b *balancer) Preview(sq *front.Query, a *front.Decision) api.Choice {
	c, d := b.explain(sq)
	b.fillDecision(d, sq, a, time.Now())
	return c
}

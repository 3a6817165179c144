package balancers

import (
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/front"
)

// Preview is Balance with a query that nothing counts. It sets no cookie.
func (b *balancer) Preview(sq *front.Query, a *front.Answer) api.Choice {
	c, d := b.explain(sq)
	b.answer(d, sq, a, time.Now())
	return c
}

// Package rewrites changes a request in each way that TestOnlyTheResolverChangesARequest has to find.
package rewrites

import (
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/session"
)

type request struct{ session.Request }

// Rewrite has seven findings.
func Rewrite(r *request, t *resolve.Target[*front.Route]) *[]byte {
	r.Query, r.Method = nil, nil
	r.Head.RawPath = r.Path
	r.Path[0]++
	copy(r.Host, "h")
	t.Route = nil
	for _, t.Authority = range [][]byte{nil} {
	}
	return &r.Subpath
}

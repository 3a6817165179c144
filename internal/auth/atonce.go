package auth

import (
	"context"
	"errors"
)

type atOnceKey struct{}

// AtOnce makes a context for checks that must not wait, as on event loops. One that would have to ask
// a server has the status [Later], and counts for nothing.
func AtOnce(ctx context.Context) context.Context { return context.WithValue(ctx, atOnceKey{}, true) }

// errLater ends a chain in which a module would have to ask a server, but may not.
var errLater = errors.New("a server has to be asked")

// mayAsk is nil where a module may ask a server.
func mayAsk(ctx context.Context) error {
	if ctx.Value(atOnceKey{}) != nil {
		return errLater
	}
	return nil
}

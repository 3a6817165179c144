package access

import (
	"context"
	"maps"
	"slices"
	"sync"
)

// openRequests are the requests that are being answered. A stream may take hours. It ends as soon as its
// operator has no longer the right to start it.
type openRequests struct {
	mu   sync.Mutex
	open map[*openRequest]struct{}
}

type openRequest struct {
	allowed func() bool
	end     context.CancelFunc
}

// enter notes a request; call leave when it is answered.
func (o *openRequests) enter(allowed func() bool, end context.CancelFunc) (leave func()) {
	one := &openRequest{allowed, end}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.open == nil {
		o.open = make(map[*openRequest]struct{})
	}
	o.open[one] = struct{}{}
	return func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		delete(o.open, one)
	}
}

// endForbidden ends those that are not allowed any more.
func (o *openRequests) endForbidden() {
	o.mu.Lock()
	list := slices.Collect(maps.Keys(o.open))
	o.mu.Unlock()
	for _, one := range list {
		if !one.allowed() {
			one.end()
		}
	}
}

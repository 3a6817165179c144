package backends

import (
	"context"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/upstream"

	"github.com/kzfast/kzfast/internal/gateway/report"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// Check connects to each back end of which nothing bad is known and that is not drained. Those that fail or lack a
// tunnel already have an alarm, and so a finding.
func (w *BackEnds) Check(ctx context.Context) []api.Finding {
	var (
		mu    sync.Mutex
		tries sync.WaitGroup
		list  []api.Finding
	)
	places := make(chan struct{}, maxChecks)
	for _, s := range w.all {
		for _, b := range s.List {
			if b.Health().Condition != "" || b.Drained() || b.lacksTunnel() {
				continue
			}
			tries.Go(func() {
				places <- struct{}{}
				defer func() { <-places }()
				_, err := b.Check(ctx, checkTimeout)
				if err == nil {
					return
				}
				mu.Lock()
				defer mu.Unlock()
				which, reason := "the", outage.Reason(err)
				if len(s.List) > 1 {
					which = "a"
				}
				list = append(list, report.Finding(api.Critical, b.remedy(upstream.Health{Reason: reason}), "%s backend of service %s is down: %s (%s)", which, s.Config.Name, b.uri, reason))
			})
		}
	}
	tries.Wait()
	return list
}

const (
	checkTimeout = 800 * time.Millisecond // shorter than an examination
	maxChecks    = 256                    // at the same time, as each takes a file
)

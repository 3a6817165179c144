package backends

import (
	"context"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/upstream"

	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// Check probes the backends for 'kzfast doctor', and returns a finding for each that is down. It skips drained
// backends, and those that already have an alarm because they are unhealthy or lack a tunnel.
func (w *Monitor) Check(ctx context.Context) []api.Finding {
	var (
		mu     sync.Mutex
		probes sync.WaitGroup
		list   []api.Finding
	)
	slots := make(chan struct{}, maxChecks)
	for _, s := range w.all {
		for _, b := range s.List {
			if b.Health().Condition != "" || b.Drained() || b.lacksTunnel() {
				continue
			}
			probes.Go(func() {
				slots <- struct{}{}
				defer func() { <-slots }()
				findings := b.check(ctx)
				mu.Lock()
				defer mu.Unlock()
				list = append(list, findings...)
			})
		}
	}
	probes.Wait()
	return list
}

// check probes b, and returns a finding if it is down. If b is up, it returns a finding for each of its addresses that
// is down and has no alarm yet.
func (b *BackEnd) check(ctx context.Context) (list []api.Finding) {
	add := func(severity api.Severity, article, name string, err error) {
		reason := outage.Reason(err)
		list = append(list, report.Finding(severity, b.remedy(upstream.Health{Reason: reason}), "%s backend of %s is down: %s (%s)", article, b.service.Config.Label(), name, reason))
	}
	switch failures, err := b.Check(ctx, checkTimeout); {
	case err != nil && len(b.service.List) > 1:
		add(api.Critical, "a", b.ListedAs(), err)
	case err != nil:
		add(api.Critical, "the", b.ListedAs(), err)
	default:
		for _, e := range b.Replicas() {
			if err := failures[e.Addr]; err != nil && e.Health().Condition == "" {
				add(api.Warning, "a", b.replica(e).name, err)
			}
		}
	}
	return list
}

const (
	checkTimeout = 800 * time.Millisecond // This is below the doctor's time limit of one second.
	maxChecks    = 256                    // This limits concurrent probes, since each takes a file descriptor.
)

package admin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// checkDeadline is how long after a request has arrived the check of replacements must have ended, because the member
// that has passed the request on waits only for answerTime.
const checkDeadline = answerTime - 300*time.Millisecond

// checkReplacements checks the servers that are left to the services of this member without the backend in req, and
// adds the findings to done.
func (s steering) checkReplacements(ctx context.Context, req backendChange, done *api.Done) {
	drains := s.o.Steering.SharedDrains()
	if drains == nil {
		return
	}
	for _, f := range drains.CheckFallbacks(ctx, req.BackEnd, req.Service) {
		done.NeedsForce = done.NeedsForce || f.NeedsForce
		if text, isSafe := describeFallback(f); isSafe {
			done.Details = append(done.Details, text)
		} else {
			done.Warnings = append(done.Warnings, text)
		}
		if f.CanRelay {
			done.Details = append(done.Details, "service "+f.Service+" will try to reach its other backends through another member")
		}
	}
	done.Details, done.Warnings = firstSentences(done.Details), firstSentences(done.Warnings)
}

// maxSentences limits the sentences about services, since thousands of them may share a server.
const maxSentences = 10

func firstSentences(all []string) []string {
	if len(all) <= maxSentences {
		return all
	}
	return append(all[:maxSentences:maxSentences], fmt.Sprintf("%d more findings of this kind are not shown", len(all)-maxSentences))
}

// describeFallback says what is left to a service, and reports whether any of it is known to work.
func describeFallback(f api.Fallback) (text string, isSafe bool) {
	var servers []string
	for _, v := range f.Servers {
		servers = append(servers, v.URI+" ("+v.Finding+")")
	}
	has := func(fitness api.Fitness) bool {
		return slices.ContainsFunc(f.Servers, func(v api.Replacement) bool { return v.Fitness == fitness })
	}
	service := "service " + f.Service
	switch {
	case has(api.Fit):
		return service + " still has " + enumerate(servers), true
	case has(api.Unproven):
		return service + " has no other backend that is known to work: " + enumerate(servers), false
	case len(servers) > 0:
		return service + " has no other working backend for new clients: " + enumerate(servers), false
	}
	return service + " has no other backend for new clients", false
}

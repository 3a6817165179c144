package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// checkDeadline is how long after a request has arrived the check of replacements must have ended, because the member
// that has passed the request on waits only for answerTime.
const checkDeadline = answerTime - 300*time.Millisecond

// checkReplacements checks the servers that are left to the services of this member without the backend in req, and
// adds the findings to done. It returns an objection if a service is left with no working server, or only with a relay
// that no member can provide: a member goes on offering a relay to a dead server until it has tried that server.
func (s steering) checkReplacements(ctx context.Context, req backendChange, done *api.Done) (objection error) {
	askPeers := sync.OnceValue(func() []reply[api.Done] {
		peers := slices.DeleteFunc(s.o.Members.Others(), func(m api.Member) bool { return !m.Alive() })
		survey := backendChange{BackEnd: req.BackEnd, Service: req.Service, Survey: true}
		return ask[api.Done](ctx, s.others, peers, question{method: http.MethodPost, path: previewPath + "backends/drain", body: survey})
	})
	for _, f := range s.fallbacks(ctx, req) {
		if f.NeedsForce {
			objection = cmp.Or(objection, api.NoOtherBackend(f.Service))
		}
		if text, isSafe := describeFallback(f); isSafe {
			done.Details = append(done.Details, text)
		} else {
			done.Warnings = append(done.Warnings, text)
		}
		if !f.CanRelay {
			continue
		}
		if text := s.describeRelay(f.Service, askPeers()); text != "" {
			done.Details = append(done.Details, text)
		} else {
			objection = cmp.Or(objection, api.NoOtherBackend(f.Service))
		}
	}
	done.NeedsForce = objection != nil
	done.Details, done.Warnings = firstSentences(done.Details), firstSentences(done.Warnings)
	return objection
}

func (s steering) fallbacks(ctx context.Context, req backendChange) []api.Fallback {
	if drains := s.o.Steering.SharedDrains(); drains != nil {
		return drains.CheckFallbacks(ctx, req.BackEnd, req.Service)
	}
	return nil
}

// surveyReplacements checks the servers that are left without the backend in req, and lists in Services those that
// this member could relay for, and the rest in OtherServices.
func (s steering) surveyReplacements(ctx context.Context, req backendChange) (done api.Done) {
	for _, f := range s.fallbacks(ctx, req) {
		if f.NeedsForce || f.CanRelay {
			done.OtherServices = append(done.OtherServices, f.Service)
		} else {
			done.Services = append(done.Services, f.Service)
		}
	}
	return done
}

// describeRelay says which members offer a relay to a service after their own checks. It returns "" if every member has
// found that it cannot relay.
func (s steering) describeRelay(service string, surveys []reply[api.Done]) string {
	var offering []string
	isUncertain := false
	for _, a := range surveys {
		if slices.Contains(a.value.Services, service) {
			offering = append(offering, a.member)
		}
		isUncertain = isUncertain || !slices.Contains(a.value.OtherServices, service)
	}
	switch {
	case len(offering) > 0:
		return api.NameService(service) + " will try to reach its other backends through " + s.nameMembers(offering)
	case isUncertain:
		return "another member has offered a relay to the other backends of " + api.NameService(service) + ", which could not be confirmed"
	}
	return ""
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
	service := api.NameService(f.Service)
	switch {
	case has(api.Fit):
		return service + " still has " + api.Enumerate(servers), true
	case has(api.Unproven):
		return service + " has no other backend that is known to work: " + api.Enumerate(servers), false
	case len(servers) > 0:
		return service + " has no other working backend for new clients: " + api.Enumerate(servers), false
	}
	return service + " has no other backend for new clients", false
}

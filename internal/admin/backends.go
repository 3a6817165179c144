package admin

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// A backendChange is the body of a request to drain or undrain a backend.
type backendChange struct {
	BackEnd  string `json:"backEnd"`
	Service  string `json:"service,omitempty"`
	Deadline string `json:"deadline,omitempty"` // only for a drain
	Force    bool   `json:"force,omitempty"`    // only for a drain
}

// drainBackend handles a request to drain a backend. It drains the backend on every member that uses it, since
// restarting the backend affects them all, unless the query parameter "member" selects one member. For a host-local
// backend such as localhost, members on other hosts are skipped.
func (s steering) drainBackend(r *http.Request) (any, error) {
	var req backendChange
	if err := api.ReadBody(r, &req); err != nil {
		return nil, err
	}
	deadline, err := duration("deadline", req.Deadline)
	if err != nil {
		return nil, err
	}
	scope, err := s.scopeOf(r, req.BackEnd, req.Service, false)
	if err != nil {
		return nil, err
	}
	req.BackEnd = scope.target
	what, then := "drain back end "+req.BackEnd, "its current clients stay connected"
	if deadline > 0 {
		what, then = fmt.Sprintf("%s within %v", what, deadline), fmt.Sprintf("its current clients reconnect within %v", deadline)
	}
	replies := s.changeIn(r, scope, req, what, func() (api.Done, error) {
		err := s.o.Steering.DrainBackEnd(req.BackEnd, req.Service, deadline, req.Force)
		return api.Done{Text: req.BackEnd + " gets no new clients; " + then, StickyUsers: scope.stickyUsers(s.o.Services.Services())}, err
	})
	// Only the member that the operator called publishes the drain to the cluster, because only that member knows that
	// no other member refused it.
	if s.isShared(r, req.BackEnd) && access.Operator(r.Context()).Via != api.ViaMember && isAgreed(replies) {
		s.o.Steering.SharedDrains().ShareDrain(req.BackEnd, req.Service, deadline)
	}
	scope.hasDeadline = deadline > 0
	return scope.describe(r, replies, true)
}

// undrainBackend reverses drainBackend, on the same members.
func (s steering) undrainBackend(r *http.Request) (any, error) {
	var req struct {
		BackEnd string `json:"backEnd"`
		Service string `json:"service,omitempty"`
	}
	if err := api.ReadBody(r, &req); err != nil {
		return nil, err
	}
	scope, err := s.scopeOf(r, req.BackEnd, req.Service, true)
	if err != nil {
		return nil, err
	}
	req.BackEnd = scope.target
	replies := s.changeIn(r, scope, backendChange{BackEnd: req.BackEnd, Service: req.Service}, "undrain back end "+req.BackEnd, func() (api.Done, error) {
		down, err := s.o.Steering.UndrainBackEnd(req.BackEnd, req.Service)
		done := api.Done{Text: req.BackEnd + " gets clients again", Down: down != ""}
		if done.Down {
			done.Text = req.BackEnd + " is undrained, but down: " + down
		}
		return done, err
	})
	// Every member publishes the undrain to the cluster, because the member that the operator called may run an older
	// release that does not publish it.
	if s.isShared(r, req.BackEnd) && slices.ContainsFunc(replies, succeeded) {
		s.o.Steering.SharedDrains().ShareUndrain(req.BackEnd, req.Service)
	}
	return scope.describe(r, replies, false)
}

// changeIn has a drain or undrain done by the members in scope. A member that runs release 1.9.0 finds no backend by
// its host and port, and gets a request for each of its URIs instead.
func (s steering) changeIn(r *http.Request, scope *drainScope, req backendChange, what string, do func() (api.Done, error)) []reply[api.Done] {
	replies := s.changeEach(r, scope.self, scope.members, req, what, do)
	var repeats sync.WaitGroup
	for i := range replies {
		a := &replies[i]
		if uris := scope.urisAt[a.member]; api.IsAddress(scope.target) && len(uris) > 0 && hasStatus(a.err, http.StatusNotFound) {
			repeats.Go(func() { a.value, a.err = s.changeURIs(r, a.member, req, uris) })
		}
	}
	repeats.Wait()
	return replies
}

// changeURIs sends req to a member once for each of uris, and stops at the first error.
func (s steering) changeURIs(r *http.Request, member string, req backendChange, uris []string) (result api.Done, err error) {
	for _, req.BackEnd = range uris {
		var done api.Done
		if err := s.askSafely(r.Context(), member, asked(r, req), &done); err != nil {
			return api.Done{}, err
		}
		if !result.Down {
			result = done
		}
	}
	return result, nil
}

// isShared reports whether a request is meant for the whole cluster, future members included.
func (s steering) isShared(r *http.Request, uri string) bool {
	member := r.URL.Query().Get("member")
	return s.o.Steering.SharedDrains() != nil && (member == "all" || member == "" && !isHostLocal(uri))
}

func succeeded(a reply[api.Done]) bool { return a.err == nil }

// isAgreed reports whether at least one member has made a change, and none has refused it.
func isAgreed(replies []reply[api.Done]) bool {
	return slices.ContainsFunc(replies, succeeded) &&
		!slices.ContainsFunc(replies, func(a reply[api.Done]) bool { return hasStatus(a.err, http.StatusConflict) })
}

func hasStatus(err error, status int) bool {
	p, ok := errors.AsType[*api.Problem](err)
	return ok && p.Status == status
}

// isHostLocal reports whether the target of a drain refers to a different backend on each host.
func isHostLocal(target string) bool {
	if unixsock.InURI(target) || strings.HasPrefix(target, "pipe://") {
		return true
	}
	host, _, _ := net.SplitHostPort(api.AddressOf(target))
	a, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && a.IsLoopback()
}

// onThisHost filters members down to those that run on this member's host.
func (s *others) onThisHost(ctx context.Context, members []api.Member) []api.Member {
	s.refresh(ctx, answerTime)
	self := s.o.Members.Self()
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(members, func(m api.Member) bool {
		n := s.neighbours[m.ID]
		return n == nil || n.told.Member.Process == nil || n.told.Member.Process.Host != self.Process.Host
	})
}

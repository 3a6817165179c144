package admin

import (
	"cmp"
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

	// Survey, in the preview of a drain, asks a member only for the services that would still reach a backend directly.
	Survey bool `json:"survey,omitempty"`
}

// drainBackend handles a request to drain a backend. It drains the backend on every member that uses it, since
// restarting the backend affects them all, unless the query parameter "member" selects one member. For a host-local
// backend such as localhost, members on other hosts are skipped; see [others.onOneHost].
func (s steering) drainBackend(r *http.Request) (any, error) {
	checking, cancel := context.WithTimeout(r.Context(), checkDeadline)
	defer cancel()
	var req backendChange
	if err := api.ReadBody(r, &req); err != nil {
		return nil, err
	}
	if req.Survey && isPreview(r) {
		return s.surveyReplacements(checking, req), nil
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
		what, then = fmt.Sprintf("%s within %v", what, deadline), "its current clients reconnect within "+deadline.String()
	}
	describe := func() (done api.Done, objection error) {
		done = api.Done{Text: req.BackEnd + " gets no new clients; " + then, StickyUsers: scope.stickyUsers(s.o.Services.Services())}
		objection = s.checkReplacements(checking, req, &done)
		return done, objection
	}
	preview := func() (api.Done, error) {
		done, _ := describe() // The objection has set NeedsForce.
		return done, nil
	}
	replies := s.changeIn(r, scope, req, action{name: what, preview: preview, do: func() (api.Done, error) {
		done, objection := describe()
		if objection != nil && !req.Force {
			return api.Done{}, objection
		}
		err := s.o.Steering.DrainBackEnd(req.BackEnd, req.Service, deadline, req.Force)
		done.NeedsForce, done.StickyUsers = false, scope.stickyUsers(s.o.Services.Services())
		return done, err
	}})
	// Only the member that the operator called publishes the drain to the cluster, because only that member knows that
	// no other member refused it.
	if s.isShared(r, req.BackEnd) && access.Operator(r.Context()).Via != api.ViaMember && isAgreed(replies) {
		s.o.Steering.SharedDrains().ShareDrain(req.BackEnd, req.Service, deadline)
	}
	scope.hasDeadline = deadline > 0
	return s.describeBackendChange(r, scope, replies, true)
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
	undrained := api.Done{Text: req.BackEnd + " gets clients again"}
	replies := s.changeIn(r, scope, backendChange{BackEnd: req.BackEnd, Service: req.Service}, action{
		name:    "undrain back end " + req.BackEnd,
		preview: func() (api.Done, error) { return undrained, nil },
		do: func() (api.Done, error) {
			down, err := s.o.Steering.UndrainBackEnd(req.BackEnd, req.Service)
			if down != "" {
				return api.Done{Text: req.BackEnd + " is undrained, but down: " + down, Down: true}, err
			}
			return undrained, err
		},
	})
	// Every member publishes the undrain to the cluster, because the member that the operator called may run an older
	// release that does not publish it.
	if s.isShared(r, req.BackEnd) && slices.ContainsFunc(replies, succeeded) {
		s.o.Steering.SharedDrains().ShareUndrain(req.BackEnd, req.Service)
	}
	return s.describeBackendChange(r, scope, replies, false)
}

// changeIn has a drain or undrain done by the members in scope. A member that runs release 1.9.0 finds no backend by
// its host and port, and gets a request for each of its URIs instead.
func (s steering) changeIn(r *http.Request, scope *drainScope, req backendChange, change action) []reply[api.Done] {
	replies := s.changeEach(r, scope.self, scope.members, req, change)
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

// isShared reports whether a request makes a change for the whole cluster, future members included.
func (s steering) isShared(r *http.Request, uri string) bool {
	return !isPreview(r) && s.isForCluster(r, uri)
}

// isForCluster is isShared, but also true for the preview of such a change.
func (s steering) isForCluster(r *http.Request, uri string) bool {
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

// onOneHost filters this member and members down to those on the host of one member: the one that the query parameter
// "host" names, or else this one. unplaced are the members whose host is unknown, as in a cluster without a key.
func (s *others) onOneHost(r *http.Request, members []api.Member) (self bool, same, unplaced []api.Member, err error) {
	_, named, err := s.find(r, cmp.Or(r.URL.Query().Get("host"), "self"))
	if err != nil {
		return false, nil, nil, err
	}
	s.refresh(r.Context(), answerTime)
	own := s.o.Members.Self()
	s.mu.Lock()
	defer s.mu.Unlock()
	hostOf := func(m api.Member) string {
		if n := s.neighbours[m.ID]; n != nil && n.told.Member.Process != nil {
			return n.told.Member.Process.Host
		}
		return ""
	}
	anchor, host := own, own.Process.Host
	if len(named) > 0 {
		anchor, host = named[0], hostOf(named[0])
	}
	for _, m := range members {
		switch {
		case m.ID == anchor.ID, host != "" && hostOf(m) == host:
			same = append(same, m)
		case hostOf(m) == "":
			unplaced = append(unplaced, m)
		}
	}
	return own.Process.Host == host, same, unplaced, nil
}

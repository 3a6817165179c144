package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// drainBackend handles a request to drain a backend. It drains the backend on every member that uses it, since
// restarting the backend affects them all, unless the query parameter "member" selects one member. For a host-local
// backend such as localhost, members on other hosts are skipped.
func (s steering) drainBackend(r *http.Request) (any, error) {
	var req struct {
		BackEnd  string `json:"backEnd"`
		Service  string `json:"service,omitempty"`
		Deadline string `json:"deadline,omitempty"`
		Force    bool   `json:"force,omitempty"`
	}
	if err := api.ReadBody(r, &req); err != nil {
		return nil, err
	}
	deadline, err := duration("deadline", req.Deadline)
	if err != nil {
		return nil, err
	}
	req.BackEnd = s.o.Steering.BackEnd(req.BackEnd)
	users, err := s.usersOf(r, req.BackEnd, req.Service, false)
	if err != nil {
		return nil, err
	}
	what, then := "drain back end "+req.BackEnd, "its current clients stay connected"
	if deadline > 0 {
		what, then = fmt.Sprintf("%s within %v", what, deadline), fmt.Sprintf("its current clients reconnect within %v", deadline)
	}
	replies := s.changeEach(r, users.self, users.others, req, what, func() (api.Done, error) {
		return api.Done{Text: req.BackEnd + " gets no new clients; " + then, BackEnd: req.BackEnd}, s.o.Steering.DrainBackEnd(req.BackEnd, req.Service, deadline, req.Force)
	})
	// Only the member that the operator called publishes the drain to the cluster, because only that member knows that
	// no other member refused it.
	if s.isShared(r, req.BackEnd) && access.Operator(r.Context()).Via != api.ViaMember && isAgreed(replies) {
		s.o.Steering.SharedDrains().ShareDrain(req.BackEnd, req.Service, deadline)
	}
	return sum(replies)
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
	req.BackEnd = s.o.Steering.BackEnd(req.BackEnd)
	users, err := s.usersOf(r, req.BackEnd, req.Service, true)
	if err != nil {
		return nil, err
	}
	replies := s.changeEach(r, users.self, users.others, req, "undrain back end "+req.BackEnd, func() (api.Done, error) {
		down, err := s.o.Steering.UndrainBackEnd(req.BackEnd, req.Service)
		done := api.Done{Text: req.BackEnd + " gets clients again", BackEnd: req.BackEnd, Down: down != ""}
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
	return sum(replies)
}

// isShared reports whether a request is meant for the whole cluster, future members included.
func (s steering) isShared(r *http.Request, uri string) bool {
	member := r.URL.Query().Get("member")
	return s.o.Steering.SharedDrains() != nil && (member == "all" || member == "" && !isHostLocal(uri))
}

func succeeded(a reply[api.Done]) bool { return a.err == nil }

// isAgreed reports whether at least one member has made a change, and none has refused it.
func isAgreed(replies []reply[api.Done]) bool {
	return slices.ContainsFunc(replies, succeeded) && !slices.ContainsFunc(replies, func(a reply[api.Done]) bool {
		p, ok := errors.AsType[*api.Problem](a.err)
		return ok && p.Status == http.StatusConflict
	})
}

// backendUsers are the members that use a backend.
type backendUsers struct {
	self   bool
	others []api.Member
}

// usersOf returns the members that use uri, which names a backend or one of its addresses. If service is not empty,
// only that service counts. With orGone, this member is also included if uri is a drained address that is no longer in
// DNS.
func (s steering) usersOf(r *http.Request, uri, service string, orGone bool) (users backendUsers, err error) {
	self, others, err := s.scope(r, "all")
	if err != nil {
		return users, err
	}
	if r.URL.Query().Get("member") == "" && isHostLocal(uri) {
		others = s.onThisHost(r.Context(), others)
	}
	var known []string
	found := false
	uses := func(list []api.Service) (one bool) {
		for _, v := range list {
			for _, b := range v.BackEnds {
				if _, ok := b.Find(uri); ok && (service == "" || service == v.Name) {
					one, found = true, true
				}
				for _, a := range b.Rows() {
					known = append(known, a.URI+" of "+v.Name)
				}
			}
		}
		return one
	}
	drains := s.o.Steering.SharedDrains()
	users.self = self && (uses(s.o.Services.Services()) || orGone && drains != nil && drains.WasDrained(uri))
	if self && !users.self && drains != nil {
		drains.Discover(uri, service)
		users.self = uses(s.o.Services.Services())
	}
	replies := ask[api.List[api.Service]](r.Context(), s.others, others, question{method: http.MethodGet, path: pathOf("services")})
	for i, a := range replies {
		if uses(a.value.Items) || a.err != nil { // an unreachable member is included, so that it is reported as missing
			users.others = append(users.others, others[i])
		}
	}
	if !found && !users.self {
		return users, unknownBackend(uri, service, known)
	}
	return users, nil
}

func unknownBackend(uri, service string, known []string) error {
	p := &api.Problem{Status: http.StatusNotFound, Title: "no service has the backend " + uri, Detail: "no service has a backend"}
	if service != "" {
		p.Title = "service " + service + " has no backend " + uri
	}
	if len(known) > 0 {
		slices.Sort(known)
		p.Detail = "there are " + strings.Join(slices.Compact(known), ", ")
	}
	return p
}

// isHostLocal reports whether a URI refers to a different backend on each host.
func isHostLocal(uri string) bool {
	if unixsock.InURI(uri) {
		return true
	}
	u, err := url.Parse(uri)
	if err != nil {
		return false
	}
	a, err := netip.ParseAddr(u.Hostname())
	return u.Scheme == "pipe" || u.Hostname() == "localhost" || err == nil && a.IsLoopback()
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

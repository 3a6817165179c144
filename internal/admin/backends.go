package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// drainBackEnd drains a back end on every member that uses it, since a restart affects them all, or on the one given by the
// query parameter member. A back end such as localhost differs between hosts, so other hosts are skipped.
func (s steering) drainBackEnd(r *http.Request) (any, error) {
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
	self, others, err := s.usersOf(r, req.BackEnd, req.Service)
	if err != nil {
		return nil, err
	}
	what, then := "drain back end "+req.BackEnd, "its current clients stay connected"
	if deadline > 0 {
		what, then = fmt.Sprintf("%s within %v", what, deadline), fmt.Sprintf("its current clients reconnect within %v", deadline)
	}
	return s.changeOn(r, self, others, req, what, func() (api.Done, error) {
		return api.Done{Text: req.BackEnd + " gets no new clients; " + then, BackEnd: req.BackEnd}, s.o.Steering.DrainBackEnd(req.BackEnd, req.Service, deadline, req.Force)
	})
}

// undrainBackEnd reverses drainBackEnd, on the same members.
func (s steering) undrainBackEnd(r *http.Request) (any, error) {
	var req struct {
		BackEnd string `json:"backEnd"`
		Service string `json:"service,omitempty"`
	}
	if err := api.ReadBody(r, &req); err != nil {
		return nil, err
	}
	req.BackEnd = s.o.Steering.BackEnd(req.BackEnd)
	self, others, err := s.usersOf(r, req.BackEnd, req.Service)
	if err != nil {
		return nil, err
	}
	return s.changeOn(r, self, others, req, "undrain back end "+req.BackEnd, func() (api.Done, error) {
		down, err := s.o.Steering.UndrainBackEnd(req.BackEnd, req.Service)
		done := api.Done{Text: req.BackEnd + " gets clients again", BackEnd: req.BackEnd, Down: down != ""}
		if done.Down {
			done.Text = req.BackEnd + " is undrained, but down: " + down
		}
		return done, err
	})
}

// usersOf returns the members on which any service, or the given one, uses a back end.
func (s steering) usersOf(r *http.Request, uri, service string) (self bool, others []api.Member, err error) {
	self, others, err = s.scope(r, "all")
	if err != nil {
		return false, nil, err
	}
	if r.URL.Query().Get("member") == "" && isHostLocal(uri) {
		others = s.onThisHost(r.Context(), others)
	}
	var known []string
	found := false
	uses := func(list []api.Service) (one bool) {
		for _, v := range list {
			for _, b := range v.BackEnds {
				one = one || b.URI == uri && (service == "" || service == v.Name)
				known = append(known, b.URI+" of "+v.Name)
			}
		}
		found = found || one
		return one
	}
	self = self && uses(s.o.Services.Services())
	var users []api.Member
	for i, a := range ask[api.List[api.Service]](r.Context(), s.others, others, question{method: http.MethodGet, path: pathOf("services")}) {
		if uses(a.value.Items) || a.err != nil { // an unreachable member is included, so that it is reported as missing
			users = append(users, others[i])
		}
	}
	if found {
		return self, users, nil
	}
	p := &api.Problem{Status: http.StatusNotFound, Title: "no service has the backend " + uri, Detail: "no service has a backend"}
	if service != "" {
		p.Title = "service " + service + " has no backend " + uri
	}
	if len(known) > 0 {
		slices.Sort(known)
		p.Detail = "there are " + strings.Join(slices.Compact(known), ", ")
	}
	return false, nil, p
}

// isHostLocal reports whether a URI refers to a different back end on each host.
func isHostLocal(uri string) bool {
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

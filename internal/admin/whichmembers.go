package admin

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// scope is who has to answer a request: this member, and others. The parameter member
// names one by its id, name or instance; "self" and "all" are the other values. What
// another member asks is answered by this one alone.
func (s *others) scope(r *http.Request, fallback string) (self bool, others []api.Member, err error) {
	which := cmp.Or(r.URL.Query().Get("member"), fallback) // FormValue would read a body that is JSON
	if which != "all" || access.Operator(r.Context()).Via == api.ViaMember {
		return s.find(r, which)
	}
	for _, m := range s.o.Members.Others() {
		if m.Alive() {
			others = append(others, m)
		}
	}
	slices.SortFunc(others, func(a, b api.Member) int { return strings.Compare(a.ID, b.ID) })
	return true, others, nil
}

// absent returns the skipped members as a view lists them. Such a member may still serve clients.
func (s *others) absent(r *http.Request) (list []api.Missing) {
	for _, m := range s.skipped(r, "all") {
		reason := "it has failed or is unreachable"
		if m.Paused {
			reason = "it is paused: its process exists but does not respond"
		}
		list = append(list, api.Missing{Member: m.ID, Reason: reason, Failed: true})
	}
	return list
}

// ownID returns the ID of this member. Members.Self visits every service, which is too slow for a command that polls.
func (s *others) ownID() string {
	if s.id.Load() == nil {
		s.id.Store(new(s.o.Members.Self().ID))
	}
	return *s.id.Load()
}

// isNamed is [api.Member.Is], and also accepts an ID without its scheme. A directory service that serves the Command
// Center refuses a path with escaped slashes.
func isNamed(m api.Member, which string) bool { return m.Is(which) || m.ID == "tcp://"+which }

// find looks for one member.
func (s *others) find(r *http.Request, which string) (self bool, other []api.Member, err error) {
	if which == "self" || access.Operator(r.Context()).Via == api.ViaMember || which == s.ownID() || isNamed(s.o.Members.Self(), which) {
		return true, nil, nil
	}
	for _, m := range s.o.Members.Others() {
		switch {
		case !isNamed(m, which):
		case m.Paused:
			return false, nil, &api.Problem{Status: http.StatusBadGateway, Title: "member " + m.Title() + " is unreachable: it is paused"}
		case !m.Alive():
			return false, nil, &api.Problem{Status: http.StatusBadGateway, Title: "member " + m.Title() + " is unreachable: it has " + string(m.State)}
		default:
			return false, []api.Member{m}, nil
		}
	}
	return false, nil, &api.Problem{Status: http.StatusNotFound, Title: "there is no member " + which + "; 'kzfast members' lists them"}
}

package admin

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/selection"
)

// ClosedSessions is implemented by [Sessions] that remember recently closed sessions.
type ClosedSessions interface {
	// Closed returns a new slice of the recently closed sessions, newest first.
	Closed(ctx context.Context) ([]api.ClosedSession, error)
}

// closedSessions serves the recently closed sessions of all members that match the filters, newest first. Members whose
// release lacks this endpoint are listed as missing.
func (s *Server) closedSessions(r *http.Request) (any, error) {
	query := r.URL.Query()
	filters, err := selection.ParseClosed(query["filter"], time.Now())
	if err != nil {
		return nil, err
	}
	// Filter here, and not at each member: the lists are short, and earlier releases know fewer fields.
	query.Del("filter")
	r = r.Clone(r.Context())
	r.URL.RawQuery = query.Encode()
	l, err := gather(s.others, r, func(r *http.Request) ([]api.ClosedSession, error) {
		own, ok := s.current.Load().Sessions.(ClosedSessions)
		if !ok {
			return nil, nil
		}
		return own.Closed(r.Context())
	})
	l.Items = slices.DeleteFunc(l.Items, func(c api.ClosedSession) bool { return !filters.Match(new(c.Session())) })
	api.SortClosed(l.Items)
	return l, err
}

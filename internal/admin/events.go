package admin

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/record"
)

// events are those of all members, oldest first. What several tell of the cluster is there
// once.
func (s *Server) events(r *http.Request) (any, error) {
	l, err := gather(s.others, r, func(r *http.Request) ([]api.Event, error) {
		return s.o.Journal.Events(number(r.FormValue("after"))), nil
	})
	l.Items = record.Merge(l.Items)
	return l, err
}

// refusals are those of all members, oldest first.
func (s *Server) refusals(r *http.Request) (any, error) {
	l, err := gather(s.others, r, func(*http.Request) ([]api.Refusal, error) { return s.o.Journal.Refusals(), nil })
	slices.SortFunc(l.Items, func(a, b api.Refusal) int {
		return cmp.Or(a.At.Compare(b.At), strings.Compare(a.Member, b.Member), cmp.Compare(a.Seq, b.Seq))
	})
	return l, err
}

package admin

import (
	"errors"
	"net/http"
	"net/url"
	"time"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// change does something to this member on behalf of an operator. All changes pass here,
// on the member that they concern, and are recorded there.
func (s *others) change(r *http.Request, what string, do func() (api.Done, error)) (api.Done, error) {
	s.o.Changes.Lock()
	defer s.o.Changes.Unlock()
	done, err := do()
	s.audit.Changed(access.Operator(r.Context()), what, err)
	return done, conflict(err)
}

// conflict makes a problem of an error that is none: this member cannot do it now.
func conflict(err error) error {
	var p *api.Problem
	if err != nil && !errors.As(err, &p) {
		err = &api.Problem{Status: http.StatusConflict, Title: err.Error()}
	}
	return err
}

// changeOn has a change done by the members that it concerns. It fails when none of them
// has done it.
func (s *others) changeOn(r *http.Request, self bool, others []api.Member, body any, a action) (any, error) {
	return s.sum(s.changeEach(r, self, others, body, a))
}

// changeEach is changeOn with the reply of each member.
func (s *others) changeEach(r *http.Request, self bool, others []api.Member, body any, a action) (replies []reply[api.Done]) {
	if self {
		done, err := s.perform(r, a)
		replies = append(replies, reply[api.Done]{s.o.Members.Self().ID, done, err})
	}
	replies = append(replies, ask[api.Done](r.Context(), s, others, asked(r, body))...)
	if isPreview(r) {
		excuseOldReleases(replies)
	}
	return replies
}

// sum joins what members have done.
func (s *others) sum(replies []reply[api.Done]) (any, error) {
	var all api.Done
	for _, a := range replies {
		all.Missing = a.missing(all.Missing)
		all.Count += a.value.Count
		if a.err != nil {
			continue
		}
		all.NeedsForce = all.NeedsForce || a.value.NeedsForce
		if all.Text == "" || a.value.Down && !all.Down {
			all.Text, all.BackEnd, all.Down = a.value.Text, a.value.BackEnd, a.value.Down
			all.LetsCallsFinish, all.LingerMs = a.value.LetsCallsFinish, a.value.LingerMs
		}
	}
	if len(replies) > 0 && len(all.Missing) == len(replies) {
		return nil, replies[0].problem()
	}
	all.Details = s.mergeSentences(replies, func(d api.Done) []string { return d.Details })
	all.Warnings = append(s.mergeSentences(replies, func(d api.Done) []string { return d.Warnings }), s.warnOfSilent(replies)...)
	return all, nil
}

// problem is why a member has not done what it should, nil if it has.
func (a reply[T]) problem() error {
	var p *api.Problem
	if a.err == nil || errors.As(a.err, &p) {
		return a.err
	}
	return &api.Problem{Status: http.StatusBadGateway, Title: "member " + a.member + " did not respond", Detail: a.err.Error()}
}

// duration reads a parameter; "" is 0.
func duration(name, text string) (d time.Duration, err error) {
	if text != "" {
		d, err = time.ParseDuration(text)
	}
	if err != nil || d < 0 {
		return 0, &api.Problem{Status: http.StatusBadRequest, Title: name + " must be a duration, such as 5m"}
	}
	return d, nil
}

// pathOf escapes the parts of a path below the API.
func pathOf(parts ...string) string {
	path := "/api/v1"
	for _, p := range parts {
		path += "/" + url.PathEscape(p)
	}
	return path
}

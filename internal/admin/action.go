package admin

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// previewPath replaces the API's prefix in the path of an action, to ask what the action would do. A preview has a path
// of its own because a release that knows no previews would ignore a query parameter, and carry out the action.
const previewPath = "/api/v1/preview/"

// withPreviews returns the endpoints of actions, each followed by that of its preview.
func withPreviews(actions []endpoint) (all []endpoint) {
	for _, e := range actions {
		preview := e
		preview.pattern = strings.Replace(e.pattern, "/api/v1/", previewPath, 1)
		all = append(all, e, preview)
	}
	return all
}

func isPreview(r *http.Request) bool { return strings.Contains(r.Pattern, previewPath) }

// tense returns future for a preview, and otherwise present.
func tense(r *http.Request, future, present string) string {
	if isPreview(r) {
		return future
	}
	return present
}

// An action is a change that an operator asks of a member.
type action struct {
	name    string                   // for the audit log
	preview func() (api.Done, error) // says what do would do, or why it would fail; nil if the endpoint has no preview
	do      func() (api.Done, error)
}

// described returns an action whose result is what its preview would have said just before.
func described(name string, describe func() (api.Done, error), do func() error) action {
	return action{name, describe, func() (api.Done, error) {
		done, _ := describe() // only do decides whether the action is possible
		done.NeedsForce = false
		return done, do()
	}}
}

// perform carries out a on this member, or only previews it.
func (s *others) perform(r *http.Request, a action) (api.Done, error) {
	if !isPreview(r) {
		return s.change(r, a.name, a.do)
	}
	done, err := a.preview()
	return done, conflict(err)
}

// excuseOldReleases replaces the errors of members that know no previews with a warning, since those members can carry
// out the action.
func excuseOldReleases(replies []reply[api.Done]) {
	for i, a := range replies {
		if errors.Is(a.err, errOldRelease) {
			warning := "the member runs an earlier release, which cannot tell beforehand what this action does"
			replies[i].value, replies[i].err = api.Done{Warnings: []string{warning}}, nil
		}
	}
}

// mergeSentences joins what the members have said. A sentence that not all of them have said names those that have.
func (s *others) mergeSentences(replies []reply[api.Done], of func(api.Done) []string) []string {
	replies = slices.DeleteFunc(slices.Clone(replies), func(a reply[api.Done]) bool { return a.err != nil })
	var sentences []string
	speakers := make(map[string][]string)
	for _, a := range replies {
		for _, text := range of(a.value) {
			if speakers[text] == nil {
				sentences = append(sentences, text)
			}
			speakers[text] = append(speakers[text], a.member)
		}
	}
	for i, text := range sentences {
		if len(speakers[text]) == len(replies) {
			continue
		}
		if names := s.nameMembers(speakers[text]); !strings.HasPrefix(text, names+" ") {
			sentences[i] = "on " + names + ", " + text
		}
	}
	return sentences
}

// nameMembers returns the names of the members with the given IDs, for a sentence.
func (s *others) nameMembers(ids []string) string {
	members, names := append(s.o.Members.Others(), s.o.Members.Self()), slices.Clone(ids)
	for _, m := range members {
		if i := slices.Index(ids, m.ID); i >= 0 {
			names[i] = m.Title()
		}
	}
	return api.Enumerate(names)
}

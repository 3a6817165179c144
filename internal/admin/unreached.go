package admin

import (
	"errors"
	"net/http"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// skipped returns the members that a request for all members leaves out, because they have failed or are paused.
// fallback is as for [others.scope].
func (s *others) skipped(r *http.Request, fallback string) []api.Member {
	member := r.URL.Query().Get("member")
	if isForAll := member == "all" || member == "" && fallback == "all"; !isForAll || access.Operator(r.Context()).Via == api.ViaMember {
		return nil
	}
	return api.FailedMembers(s.o.Members.Others())
}

// warnOfSkipped adds a warning about the skipped members to the result of [others.sum]. They are not listed as missing,
// because that would fail a script for as long as a dead member is remembered.
func warnOfSkipped(result any, skipped []api.Member, advice string) any {
	done, ok := result.(api.Done)
	if !ok || len(skipped) == 0 {
		return result
	}
	done.Warnings = append(done.Warnings, api.DescribeSkipped(skipped, advice))
	return done
}

// warnOfSilent returns a warning about the members that have not responded, if there are any. A frozen member may still
// find the request in its socket when it wakes up.
func (s *others) warnOfSilent(replies []reply[api.Done]) []string {
	var silent []string
	for _, a := range replies {
		if _, hasResponded := errors.AsType[*api.Problem](a.err); a.err != nil && !hasResponded {
			silent = append(silent, a.member)
		}
	}
	if len(silent) == 0 {
		return nil
	}
	return []string{"this may not reach " + s.nameMembers(silent) + "; check a member that responds again, and repeat this if necessary"}
}

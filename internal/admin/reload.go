package admin

import (
	"net/http"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// Reloads replace the process of this member by its program and configuration as they lie on
// the disk now.
type Reloads interface {
	// Reload begins one, or finds out what it would do. The answer has its number; how it ended
	// is in Reloaded later, because the process that was asked may be gone by then.
	Reload(dryRun bool) (api.Reload, error)
	// Reloaded is the latest, that of SIGHUP included.
	Reloaded() api.Reload
}

// reload replaces the process of the member that the path names. It answers before that ends:
// ask reloaded.
func (s steering) reload(r *http.Request) (any, error) {
	var how struct {
		DryRun bool `json:"dryRun,omitempty"`
	}
	if err := api.ReadBody(r, &how); err != nil {
		return nil, err
	}
	return askMember(s, r, how, func() (v api.Reload, err error) {
		if how.DryRun { // it changes nothing
			v, err = s.o.Reloads.Reload(true)
			return v, conflict(err)
		}
		_, err = s.change(r, "reload", func() (_ api.Done, err error) {
			v, err = s.o.Reloads.Reload(false)
			return api.Done{}, err
		})
		return v, err
	})
}

// reloaded is how the latest reload of a member went.
func (s steering) reloaded(r *http.Request) (any, error) {
	return askMember(s, r, nil, func() (api.Reload, error) { return s.o.Reloads.Reloaded(), nil })
}

// askMember gives what the member that the path names says.
func askMember(s steering, r *http.Request, body any, own func() (api.Reload, error)) (any, error) {
	self, others, err := s.find(r, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	if self {
		v, err := own()
		v.Member = s.ownID()
		return v, err
	}
	a := ask[api.Reload](r.Context(), s.others, others, asked(r, body))[0]
	return a.value, a.problem()
}

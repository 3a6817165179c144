package returns

import (
	"cmp"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/registry"
	"github.com/kzfast/kzfast/internal/session/resume"
)

// Configure sets the resumption options of r, a route of the service s.
func Configure(r *front.Route, s *conf.Service, scope *registry.Scope) {
	if o := s.ResumeOptions(); o.Grace > 0 {
		r.Resumption = &resume.Options{Grace: o.Grace, Silence: o.Silence, Window: int(o.Window), Credentials: o.Credentials, Stats: registry.Lookup[resume.Stats](scope, r.State)}
		if s.HTTPProxy != nil {
			r.Resumption.EventIDs = s.HTTPProxy.EventIDs
		}
		r.OnlyResumable = s.OnlyResumable
	}
}

// AliasesOf returns [front.Route].Aliases for the routes of s.
func AliasesOf(s *conf.Service) (aliases []front.Alias) {
	if s.Name != "" {
		aliases = append(aliases, front.AliasOf("service "+s.Name))
	}
	for _, a := range s.Accepts {
		aliases = append(aliases, front.AliasOf(a.URI.String()))
	}
	for _, u := range cmp.Or(s.Site, s).Balances {
		aliases = append(aliases, front.AliasOf(u.String()))
	}
	return aliases
}

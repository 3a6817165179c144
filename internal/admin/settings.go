package admin

import (
	"net/http"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// settings has the endpoints for configurations and certificates.
type settings struct{ *others }

func (s settings) configuration(*http.Request) ([]api.Configuration, error) {
	return []api.Configuration{s.o.Settings.Configuration()}, nil
}

func (s settings) defaults(*http.Request) ([]api.Configuration, error) {
	c := s.o.Settings.Configuration()
	c.Settings = s.o.Settings.Defaults()
	return []api.Configuration{c}, nil
}

// differences lists the settings that are not the same on all members and should be.
func (s settings) differences(r *http.Request) (any, error) {
	all := *r
	u := *r.URL
	u.Path, u.RawPath = pathOf("config"), ""
	all.URL = &u
	l, err := gather(s.others, &all, s.configuration)
	if err != nil {
		return nil, err
	}
	shared := differ(l.Items, func(s api.Setting) bool { return !s.PerHost })
	return api.Differences{List: api.List[api.Difference]{Items: shared, Missing: l.Missing}, Backends: backendDifferences(l.Items)}, nil
}

func differ(all []api.Configuration, compares func(api.Setting) bool) []api.Difference {
	values := make(map[string]map[string]string) // by path and member
	for _, c := range all {
		for _, set := range c.Settings {
			if !compares(set) {
				continue
			}
			of := values[set.Path]
			if of == nil {
				of = make(map[string]string)
				values[set.Path] = of
			}
			if before, twice := of[c.Member]; twice { // a list
				set.Value = before + ", " + set.Value
			}
			of[c.Member] = set.Value
		}
	}
	list := []api.Difference{}
	for path, of := range values {
		first := of[all[0].Member]
		same := len(of) == len(all)
		for _, v := range of {
			same = same && v == first
		}
		if !same {
			list = append(list, api.Difference{Path: path, Values: of})
		}
	}
	slices.SortFunc(list, func(a, b api.Difference) int { return strings.Compare(a.Path, b.Path) })
	return list
}

func (s settings) certificates(*http.Request) ([]api.Certificate, error) {
	return s.o.Settings.Certificates(), nil
}

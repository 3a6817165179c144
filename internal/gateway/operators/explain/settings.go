package explain

import (
	"cmp"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/util/secrets"
)

// An explanation hides the same secrets as 'kzfast config'. It hides a value according to the option that it comes
// from. It never searches the output for a secret, since that would confirm a guess placed in the request.

// settings returns the values of these options in the service c and its pool, or else those in service-defaults.
func (r *run) settings(c *conf.Service, options ...string) (list []conf.Setting) {
	own := []string{c.SettingsPath()}
	if c.Pool != nil {
		own = append(own, c.Pool.Service.SettingsPath())
	}
	for _, blocks := range [][]string{own, {"service-defaults"}} {
		for _, s := range r.Config.Settings {
			if slices.ContainsFunc(blocks, func(block string) bool { return strings.HasPrefix(s.Path, block+"/") }) && slices.Contains(options, optionOf(s)) {
				list = append(list, s)
			}
		}
		if list != nil {
			break
		}
	}
	return list
}

func optionOf(s conf.Setting) string {
	name, _, _ := strings.Cut(path.Base(s.Path), " ") // a repeated option has a number after its name
	return name
}

// positionOf returns the file and line of the first of these options, or else of c.
func (r *run) positionOf(c *conf.Service, options ...string) string {
	if list := r.settings(c, options...); list != nil {
		file := cmp.Or(list[0].File, r.Config.File)
		if abs, _ := filepath.Abs(c.Pos.File); abs == file { // use the same form of the path as the accepts do
			file = c.Pos.File
		}
		return report.Place(conf.Pos{File: file, Line: list[0].Line})
	}
	return report.Place(c.Pos)
}

// hide returns text, which derives from an option of c, without the secrets of that option.
func (r *run) hide(c *conf.Service, option, text string) string {
	list := r.settings(c, option)
	switch {
	case slices.ContainsFunc(list, func(s conf.Setting) bool { return s.Value == secrets.Hidden }):
		return secrets.Hidden
	case list == nil, slices.ContainsFunc(list, func(s conf.Setting) bool { return strings.Contains(s.Value, secrets.Hidden) }):
		return secrets.Hide(text)
	}
	return text
}

// hideRequestHeaders redacts, in the header lines, the secret values that are set by the request's route or by any
// other route whose rules apply to the request.
func (r *run) hideRequestHeaders(route *front.Route, lines []string) {
	r.hideHeaders(lines, route.Request.Edit, "kz:request.header.set")
	if t, _ := r.worker.LastRequest(); t != nil {
		for _, owner := range t.Owners {
			r.hideHeaders(lines, owner.Request.Edit, "kz:request.header.set")
		}
	}
}

// hideResponseHeaders hides the secrets that the request's routes, their owners or service-defaults add to the response
// headers in lines.
func (r *run) hideResponseHeaders(lines []string) {
	routes := r.winners
	if t, _ := r.worker.LastRequest(); t != nil {
		routes = slices.Concat(routes, t.Owners, []*front.Route{t.Intended})
	}
	for _, route := range routes {
		if route != nil {
			r.hideHeaders(lines, route.Response, "kz:response.header.set")
		}
	}
	r.hideHeaders(lines, accept.EditOf(r.Config.Responses.Headers), "kz:response.header.set")
}

// hideHeaders hides the value of each header that e sets, unless the settings show that value.
func (r *run) hideHeaders(lines []string, e *headers.Edit, option string) {
	for _, f := range cmp.Or(e, new(headers.Edit)).Set {
		if !slices.ContainsFunc(r.Config.Settings, func(s conf.Setting) bool {
			return optionOf(s) == option && nameOf(s.Value) == string(f.Name) && valueOf(s.Value) == string(f.Value)
		}) {
			hideValues(lines, string(f.Name))
		}
	}
}

func hideValues(lines []string, name string) {
	for i, line := range lines {
		if strings.EqualFold(nameOf(line), name) {
			lines[i] = nameOf(line) + ": " + secrets.Hidden
		}
	}
}

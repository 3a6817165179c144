package accept

import (
	"maps"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// DefaultResponses returns [front.Options].Responses, which is nil unless service-defaults changes responses.
func (x *Index) DefaultResponses() *front.OwnResponses { return x.responses }

// SetResponses gives r, a route of s, its response headers and error pages. r.Admin must have been set.
func (x *Index) SetResponses(r *front.Route, s *conf.Service) {
	regular, always := x.cfg.ResponseHeaders(s)
	if r.Admin { // a website's script or cache policy headers would break or weaken the Command Center
		applies := func(name string) bool {
			return strings.EqualFold(name, "Strict-Transport-Security") || s.Directory.Response.Mentions(name)
		}
		regular, always = regular.Only(applies), always.Only(applies)
	}
	r.Options.CookieLogin = s.ForwardAuth.IsOn() || s.Protected && len(s.Realm.Cookies) > 0
	r.Response, r.HandlerResponse = EditOf(regular), EditOf(regular)
	if s.Proxy != nil || s.HTTPProxy != nil { // a proxy's handler emits only errors and backend responses, which get only the "always" headers
		r.HandlerResponse = EditOf(always)
	}
	r.NoServer = r.NoServer || s.HTTPProxy == nil && r.Response.Drops([]byte("Server")) || r.HandlerResponse.Drops([]byte("Server"))
	if x.responses != nil || len(s.Responses.ErrorPages) > 0 || s.Balancer != nil && r.Response != nil {
		r.Responses = newOwnResponses(always, x.responses, s.Responses.ErrorPages)
	}
}

// defaultResponses converts the response settings of service-defaults. It returns nil if they change nothing.
func defaultResponses(c conf.Responses) *front.OwnResponses {
	if len(c.ErrorPages) == 0 && EditOf(c.Headers) == nil {
		return nil
	}
	return newOwnResponses(c.Headers, nil, c.ErrorPages)
}

// newOwnResponses returns the settings for responses that the gateway generates. pages override the error pages of
// defaults, which may be nil.
func newOwnResponses(changes conf.HeaderChanges, defaults *front.OwnResponses, pages []conf.ErrorPage) *front.OwnResponses {
	own := &front.OwnResponses{Headers: EditOf(changes), ErrorPages: make(map[int]front.ErrorPage)}
	if defaults != nil {
		maps.Copy(own.ErrorPages, defaults.ErrorPages)
	}
	for _, p := range pages {
		if delete(own.ErrorPages, p.Status); p.Content != nil {
			own.ErrorPages[p.Status] = front.ErrorPage{ContentType: []byte(p.Content.Type), Body: p.Content.Body}
		}
	}
	return own
}

// EditOf converts configured header changes to a [headers.Edit]. It returns nil if c changes nothing.
func EditOf(c conf.HeaderChanges) *headers.Edit {
	if len(c.Set)+len(c.Remove) == 0 {
		return nil
	}
	e := &headers.Edit{Remove: c.Remove}
	for _, h := range c.Set {
		e.Set = append(e.Set, http1.Field{Name: []byte(h.Name), Value: []byte(h.Value)})
	}
	return e
}

package accept

import (
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
)

// A backend that takes the user from a request header seldom does so only below the protected path. So a client must
// not be able to send that header through a public service next to the protected one.

// A passage is a way from a listening port to the address of a backend.
type passage struct {
	port          int
	pipe, backend string
}

func passagesOf(s *conf.Service) (list []passage) {
	for _, backend := range backendsOf(s) {
		for _, a := range s.Accepts {
			list = append(list, passage{a.Bind.Port, a.Bind.Pipe, backend})
		}
	}
	return list
}

// identityHeadersOf returns the request headers in which s describes the user to its backends. It leaves out credentials,
// which a backend verifies itself.
func identityHeadersOf(s *conf.Service) (names []string) {
	var o conf.HeaderOptions
	switch {
	case !s.Authenticates():
		return nil
	case s.HTTPProxy != nil:
		o = s.HTTPProxy.Headers
	case s.Proxy != nil:
		o = s.Proxy.Headers
	}
	names = []string{o.User, o.Roles}
	for _, h := range o.Claims {
		names = append(names, h.Name)
	}
	return slices.DeleteFunc(append(names, s.ForwardAuth.Headers...), func(name string) bool {
		return name == "" || headers.IsCredential(name)
	})
}

// foreignIdentities returns the result of [Index.ForeignIdentity] for each service that has one.
func foreignIdentities(services []*conf.Service) map[*conf.Service][]string {
	trusted, foreign := make(map[passage][]string), make(map[*conf.Service][]string)
	for _, s := range services {
		for _, name := range identityHeadersOf(s) {
			for _, p := range passagesOf(s) {
				if !slices.Contains(trusted[p], name) {
					trusted[p] = append(trusted[p], name)
				}
			}
		}
	}
	if len(trusted) == 0 {
		return nil
	}
	for _, s := range services {
		own := identityHeadersOf(s)
		for _, p := range passagesOf(s) {
			for _, name := range trusted[p] {
				if !slices.Contains(own, name) && !slices.Contains(foreign[s], name) {
					foreign[s] = append(foreign[s], name)
				}
			}
		}
	}
	return foreign
}

// ForeignIdentity returns the headers that s must remove from its clients' requests, because another service with the
// same port and backend names the user in them. The caller must not modify them.
func (x *Index) ForeignIdentity(s *conf.Service) []string { return x.foreign[s] }

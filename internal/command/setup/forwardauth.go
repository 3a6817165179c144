package setup

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

// forwardAuth has the values of kz:forward.auth and kz:forward.auth.headers.
type forwardAuth struct {
	server  conf.URI
	Headers string
}

// URL returns the value of kz:forward.auth.
func (f *forwardAuth) URL() string { return f.server.String() }

// ForwardAuth returns the options for forward authentication, or nil if it is off.
func (p *Plan) ForwardAuth() *forwardAuth { return p.forwardAuth }

// SetForwardAuth sets the URL of the server that authorizes the requests for all backends and files. It ignores an
// empty answer.
func (p *Plan) SetForwardAuth(answer string) error {
	if answer == "" {
		return nil
	}
	server, err := conf.ParseAuthServer(answer, workDir())
	if err == nil {
		p.forwardAuth = &forwardAuth{server: server}
	}
	return err
}

var errNoAuthServer = errors.New("no authentication server is named; add --forward-auth URL")

// SetForwardAuthHeaders sets the headers to copy from the authentication server's response to the backend's request. It
// ignores an empty list.
func (p *Plan) SetForwardAuthHeaders(names string) error {
	switch {
	case names == "":
		return nil
	case p.forwardAuth == nil:
		return errNoAuthServer
	}
	return setOption(&p.forwardAuth.Headers, "kz:forward.auth.headers", names)
}

// SetForwardAuthPath sets the path of the authentication server's login pages and callback, to which requests are
// proxied without a check. It ignores an empty path, and must be called after Behind and Files.
func (p *Plan) SetForwardAuthPath(path string) error {
	if path == "" {
		return nil
	}
	route, err := parseRoute(path)
	switch {
	case p.forwardAuth == nil:
		return errNoAuthServer
	case err != nil:
		return err
	case route == "":
		return errors.New("/ would send all requests to the authentication server; write the path of its pages, such as /oauth2/")
	case slices.ContainsFunc(p.routes, func(b backEnd) bool { return strings.TrimSuffix(b.Route, "/") == strings.TrimSuffix(route, "/") }):
		return fmt.Errorf("%s has a backend already; remove it from --behind", route)
	}
	pages := p.forwardAuth.server
	pages.Path, pages.Query = route, ""
	return p.setRoutes(append(p.routes, backEnd{Name: "login", Type: "http.proxy", Connect: pages.String(), Path: "/", Route: route, IsLogin: true}))
}

// coversLogin reports whether an HTTP backend at the client address f would have the same path as the login pages.
func (p *Plan) coversLogin(f front) bool {
	return slices.ContainsFunc(p.routes, func(login backEnd) bool {
		return login.IsLogin && p.hasBackend(func(b backEnd) bool { return b.HTTP() && f.pathOf(b) == f.pathOf(login) })
	})
}

// claimHosts removes from p the hosts whose client addresses are already in taken, adds the rest to taken, and reports
// whether any remain. It ensures that client addresses that differ only in their paths share one service for the login
// pages.
func (p *Plan) claimHosts(taken map[front]bool) bool {
	hosts := slices.DeleteFunc(p.frontHosts(), func(host string) bool { return taken[p.front.at(host)] })
	if len(hosts) == 0 {
		return false
	}
	for _, host := range hosts {
		taken[p.front.at(host)] = true
	}
	p.front.Host, p.aliases = hosts[0], hosts[1:]
	return true
}

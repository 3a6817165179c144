package setup

import (
	"errors"
	"slices"
	"strconv"
)

// SetStickyCookie sets the name of the cookie with which the gateway pins each client to one backend. It ignores an
// empty name.
func (p *Plan) SetStickyCookie(name string) error {
	if name != "" && !slices.ContainsFunc(p.Services(), (*Plan).canSetCookie) {
		return errors.New("it needs HTTP or WebSocket clients, and a backend that the gateway chooses when they " +
			"arrive; name one with --behind, or use --sticky")
	}
	return setOption(&p.stickyCookie, "kz:connect.cookie", name)
}

// canSetCookie reports whether the service that chooses the backend sees the client's request. Behind a firewall, the
// service of a TCP backend gets only a byte stream.
func (p *Plan) canSetCookie() bool {
	return p.back.Connect != "" && !p.back.IsLogin && !(p.Firewall && p.back.Stream())
}

// StickyCookie returns the value of kz:connect.cookie, or "" for none. Routes after the first get a numeric suffix,
// because services with different backends would overwrite a shared cookie. A pool has the cookie of its first route.
// Browsers have stored these names, so the other routes of a pool still count in the numbering.
func (p *Plan) StickyCookie() string {
	if p.stickyCookie == "" || !p.canSetCookie() {
		return ""
	}
	routes := slices.DeleteFunc(slices.Clone(p.routes), func(b backEnd) bool { return b.Connect == "" || b.IsLogin })
	if i := slices.IndexFunc(routes, func(b backEnd) bool { return b.Route == p.back.Route }); i > 0 {
		return p.stickyCookie + "-" + strconv.Itoa(i+1)
	}
	return p.stickyCookie
}

// ToleratesFailedChecks reports whether kz:connect.probe.failures is written, so that one failed health check does not
// end a backend's sticky sessions.
func (p *Plan) ToleratesFailedChecks() bool {
	return p.HealthCheck() != "" && (p.Sticky || p.StickyCookie() != "")
}

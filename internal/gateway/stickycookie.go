package gateway

import (
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/upstream"
)

// stickyCookie returns the cookie that the gateway sets for a service, or nil.
func stickyCookie(c *conf.StickyCookie) *upstream.Cookie {
	o := upstream.CookieOptions{
		Name: c.Name, Path: c.Path, Domain: c.Domain, TTL: c.TTL,
		Secure: c.Secure, HTTPOnly: !c.NoHTTPOnly, SameSite: c.SameSite, Partitioned: c.Partitioned,
	}
	for _, k := range c.Keys {
		o.Keys = append(o.Keys, k.Key)
	}
	return upstream.NewCookie(o)
}

// stickiness returns whether s reads the request to choose a sticky backend, and whether it sets a sticky cookie.
func stickiness(s *service) front.Stickiness {
	p := s.conf.Proxy
	if p == nil {
		return front.Stickiness{}
	}
	return front.Stickiness{ReadsRequest: p.Upstream.IsSticky(), SetsCookie: p.Upstream.Cookie.Name != ""}
}

// hiddenCookies returns a test for the names of the cookies that are withheld from the backends of c.
func hiddenCookies(c *conf.Service) func(name []byte) bool {
	own := c.Upstream().Cookie.Name
	if own == "" {
		return access.IsPass
	}
	return func(name []byte) bool { return string(name) == own || access.IsPass(name) }
}

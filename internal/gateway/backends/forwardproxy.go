package backends

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
)

// A forwardProxy is an HTTP proxy that is asked for connections by CONNECT (RFC 9110 §9.3.6).
type forwardProxy struct {
	at   conf.URI // at is the proxy's address as a tcp URI.
	user *url.Userinfo
}

// proxyTo returns the forward proxy for a rendezvous URI, from the configuration or the environment, or nil if there is
// none.
func proxyTo(m *conf.Meeting) (_ *forwardProxy, err error) {
	u := m.Proxy
	if u == nil && !m.Direct {
		if u, err = http.ProxyFromEnvironment(&http.Request{URL: &url.URL{Scheme: session.Proto(m.Place.Secure()), Host: m.Place.Authority()}}); err != nil {
			return nil, errors.New("HTTPS_PROXY or HTTP_PROXY is not a URL; use http://host:port")
		}
	}
	if u == nil {
		return nil, nil
	}
	at, err := conf.ParseURI("tcp://" + net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "80")))
	if err != nil || u.Scheme != "http" {
		return nil, fmt.Errorf("the proxy %s from the environment is not a plain HTTP proxy; set one in <kz:reverse.proxy>, or add %s to NO_PROXY", u.Redacted(), m.Place.Host)
	}
	return &forwardProxy{at, u.User}, nil
}

// to returns the dialer's options for connecting through p to a host and port. It returns nil if p is nil.
func (p *forwardProxy) to(address string) *dialer.ForwardProxy {
	if p == nil {
		return nil
	}
	return &dialer.ForwardProxy{Name: p.at.Authority(), User: p.user, Target: address}
}

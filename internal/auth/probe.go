package auth

import (
	"context"
	"net"
	"net/http"
	"net/url"
)

// Probe sends the server a request without credentials. Any response will do.
func (m *Remote) Probe(ctx context.Context) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, m.URL, nil)
	if err != nil {
		return err
	}
	res, err := m.Client.Do(r)
	if err == nil {
		res.Body.Close()
	}
	return err
}

// Probe fetches the issuer's keys, and discards them.
func (j *JWT) Probe(ctx context.Context) error {
	_, err := j.fetch(ctx, j.Keys)
	return err
}

// Probe connects to one of the servers, with TLS if logins use it.
func (m *LDAP) Probe(ctx context.Context, server string) error {
	u, err := url.Parse(server)
	if err != nil {
		return err
	}
	return m.Dialer.Try(ctx, m.address(u), m.Timeout, func(ctx context.Context, c net.Conn) error {
		defer c.Close()
		conn, err := m.open(ctx, c, u.Hostname())
		if err == nil {
			conn.Close()
		}
		return err
	})
}

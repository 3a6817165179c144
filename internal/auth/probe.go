package auth

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
)

// Probe sends the server a request without credentials.
func (m *Remote) Probe(ctx context.Context) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, m.URL, nil)
	if err != nil {
		return err
	}
	res, err := m.Client.Do(r)
	if err != nil {
		return err
	}
	res.Body.Close()
	return CheckProbeStatus(res.StatusCode)
}

// CheckProbeStatus fails for the statuses with which a reverse proxy reports that its server is down. Any other status
// may be how a working server rejects a request without credentials.
func CheckProbeStatus(status int) error {
	if status < http.StatusBadGateway || status > http.StatusGatewayTimeout {
		return nil
	}
	return fmt.Errorf("it responded with %d %s", status, http.StatusText(status))
}

// Probe fetches the issuer's keys, and discards them.
func (j *JWT) Probe(ctx context.Context) error {
	_, _, err := j.fetch(ctx)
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

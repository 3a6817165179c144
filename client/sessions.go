package client

import (
	"crypto/tls"
	"slices"
	"sync"
)

const (
	// maxSessions is the number of hosts whose TLS sessions a client keeps.
	maxSessions = 4
	// maxSessionFailures is the number of failed handshakes in a row after which a client drops its TLS sessions.
	maxSessionFailures = 3
)

// A sessionCache holds the TLS sessions of one client. The members of a cluster share their ticket keys, so a host
// without a session is offered the latest one; crypto/tls uses that only if its certificate covers the host.
//
// crypto/tls discards a session after any failed handshake. In a failover the cause is the dead member or a timeout,
// and the session is then worth most, so the cache discards its sessions only after repeated failures.
type sessionCache struct {
	mu       sync.Mutex
	sessions []hostSession // the latest is last
	failures int           // failed handshakes since the last new session
}

type hostSession struct {
	host  string
	state *tls.ClientSessionState
}

// Get implements [tls.ClientSessionCache].
func (c *sessionCache) Get(host string) (*tls.ClientSessionState, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.sessions) == 0 {
		return nil, false
	}
	i := slices.IndexFunc(c.sessions, func(s hostSession) bool { return s.host == host })
	if i < 0 {
		i = len(c.sessions) - 1
	}
	return c.sessions[i].state, true
}

// Put implements [tls.ClientSessionCache]. A nil state reports a failure.
func (c *sessionCache) Put(host string, state *tls.ClientSessionState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if state == nil {
		c.failures++
		if c.failures >= maxSessionFailures {
			c.sessions = nil
		}
		return
	}
	c.failures = 0
	c.sessions = slices.DeleteFunc(c.sessions, func(s hostSession) bool { return s.host == host })
	if len(c.sessions) == maxSessions {
		c.sessions = slices.Delete(c.sessions, 0, 1)
	}
	c.sessions = append(c.sessions, hostSession{host, state})
}

// tlsConfig returns the TLS configuration for one connection to a gateway. It enables session resumption unless the
// application has set VerifyPeerCertificate or GetClientCertificate, which a resumed handshake would skip. Such an
// application can opt in by setting its own ClientSessionCache.
func (d *dialer) tlsConfig() *tls.Config {
	config := d.o.TLS.Clone()
	if config == nil {
		config = new(tls.Config)
	}
	if config.ClientSessionCache == nil && config.VerifyPeerCertificate == nil && config.GetClientCertificate == nil {
		config.ClientSessionCache = &d.sessions
	}
	return config
}

package accept

import (
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"os"
	"strings"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/certs/acme"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/gateway/trust"
)

// planTLS reads the stores that TLS accepts and operators need, holds their hosts against the
// certificates, and makes the TLS of each socket.
func (ls *Listeners) planTLS() (err error) {
	accepts := check.TLSAccepts(ls.Config)
	if ls.Offline || len(accepts) == 0 && !ls.Config.Gateway.Operators.TLS {
		return nil
	}
	obtained := check.ObtainedFiles(ls.Obtained)
	for i := range obtained {
		manager, host := ls.ACME, ls.Obtained.Hosts[i]
		obtained[i].Override = func() (chain, key []byte) { return manager.Unsaved(host) }
	}
	if err = ls.Stores.OpenKeys(true, obtained...); err != nil {
		return err
	}
	if ls.Obtained == nil {
		if err = check.Failure(check.Uncovered(accepts, ls.Stores.Keys)); err != nil {
			return err
		}
	}
	if ls.clientCAs, err = ls.Stores.OpenClientCAs(); err != nil {
		return err
	}
	for _, k := range ls.sockets {
		if !k.accept.TLS {
			continue
		}
		if k.shaker, err = ls.newShaker(k); err != nil {
			return err
		}
	}
	return nil
}

// clientAuth is what the socket asks of clients. What a meeting place requires, it does for each of its names.
func (k *socket) clientAuth() tls.ClientAuthType {
	auth := k.owner.AcceptOptions.TLS.VerifyClient
	if auth == tls.NoClientCert && k.asks {
		return tls.VerifyClientCertIfGiven
	}
	return auth
}

// Suites are what clients may choose unless ssl.ciphers says otherwise: the standard library's choice without the
// suites of CBC. It is Mozilla's intermediate configuration.
var Suites = []uint16{
	tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
	tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
	tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
}

// DefaultGroups returns what clients may choose unless kz:ssl.groups is set: Go's defaults without P-521, with which a
// handshake costs many times as much. Go applies GODEBUG only to a configuration without a list, so it is applied here.
func DefaultGroups() []tls.CurveID {
	isOff := make(map[string]bool)
	for setting := range strings.SplitSeq(os.Getenv("GODEBUG"), ",") {
		name, value, _ := strings.Cut(setting, "=")
		isOff[name] = value == "0"
	}
	groups := []tls.CurveID{tls.X25519, tls.CurveP256, tls.CurveP384}
	switch {
	case isOff["tlsmlkem"]:
		return groups
	case isOff["tlssecpmlkem"]:
		return append(groups, tls.X25519MLKEM768)
	}
	return append(groups, tls.X25519MLKEM768, tls.SecP256r1MLKEM768, tls.SecP384r1MLKEM1024)
}

// newShaker makes the TLS of a socket. All its accepts have the same options (T-7), but may differ in their client
// CAs: the handshake takes those of any, and [Listeners.Trusts] those of the request's route.
func (ls *Listeners) newShaker(k *socket) (*engine.Handshaker, error) {
	o := k.owner.AcceptOptions.TLS
	t := ls.Stores.Config(k.owner, o)
	if t.CipherSuites == nil {
		t.CipherSuites = Suites
	}
	if t.CurvePreferences == nil {
		t.CurvePreferences = DefaultGroups()
	}
	t.GetCertificate = ls.Stores.Keys.For(k.accept.URI.Host)
	t.ClientAuth = k.clientAuth()
	if k.raw == nil {
		t.NextProtos = []string{"http/1.1"}
	}
	if k.hasHTTPServices() {
		t.NextProtos = []string{protocolHTTP2, "http/1.1"}
	}
	if t.ClientAuth != tls.NoClientCert {
		authorities := trust.Union(k.clientCAs(ls.clientCAs))
		t.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
			now := t.Clone()
			now.ClientCAs = authorities() // they may have changed
			return now, nil
		}
	}
	if c := ls.Config.Cluster; c != nil {
		trust.NewMembership(c.Keys).ConfigureServer(t)
	}
	if ls.ACME != nil {
		beforeClients(ls.ACME, t)
	}
	if k.hasHTTPServices() {
		withoutHTTP2(t, ls.holding.Load)
	}
	h := engine.HandshakeOptions{Timeout: handshakeTimeout, Ended: func(s engine.Shaken) { ls.shaken(k, &s) }}
	h.TicketKeys = engine.TicketKeys(ls.Secret)
	if c := ls.Config.Cluster; c != nil && len(c.Keys) > 0 {
		h.TicketKeys = engine.TicketKeys(c.Keys[0]) // clients of a dead member resume here
	}
	return engine.NewHandshaker(t, h), nil
}

// beforeClients has the handshakes of authorities answered, and all others by config.
func beforeClients(a *acme.Manager, config *tls.Config) {
	others := config.GetConfigForClient
	config.GetConfigForClient = func(h *tls.ClientHelloInfo) (*tls.Config, error) {
		if c, err := a.ConfigForClient(h); c != nil || err != nil || others == nil {
			return c, err
		}
		return others(h)
	}
}

// shaken counts a handshake, and logs a client whose handshake failed.
func (ls *Listeners) shaken(k *socket, s *engine.Shaken) {
	k.counts.shaken(s)
	if s.Err != nil && !errors.Is(s.Err, net.ErrClosed) {
		ls.Refused(&front.Refusal{Reason: front.NoTLS, Client: peerAddr{s.Peer}, Err: s.Err})
	}
}

// A peerAddr is a client that is known by its address alone.
type peerAddr struct{ net.Addr }

// RemoteAddr implements [front.Client].
func (p peerAddr) RemoteAddr() netip.AddrPort { return p.Addr.(*net.TCPAddr).AddrPort() }

// handshakeTimeout bounds the wait for a client's first byte, and then its handshake.
const handshakeTimeout = 5 * time.Second

// overTLS puts the TLS of the socket, if it has one, under what open makes of a client.
// The client is the peer itself unless another address is given.
func (ls *Listeners) overTLS(k *socket, client netip.AddrPort, open func(accepted) engine.Handler) func(*engine.Conn) engine.Handler {
	if k.shaker == nil {
		return func(c *engine.Conn) engine.Handler { return open(asClient(client, c)) }
	}
	shake := k.shaker.Open(func(t *engine.TLS) engine.Handler {
		switch t.ConnectionState().NegotiatedProtocol {
		case acme.Protocol: // the handshake was the answer
		case protocolHTTP2:
			if p := k.portOf(t.LocalAddr()); p != nil {
				return ls.streams[t.Loop().Index()].Open(asClient(client, t), p.http2)
			}
		default:
			return open(asClient(client, t))
		}
		return nil
	})
	awaits := awaitsCertificate(ls.Stores, k.accept.URI.Host)
	return func(c *engine.Conn) engine.Handler {
		c.SetTimeout(handshakeTimeout)
		return &beforeTLS{c: c, client: client, worker: ls.Workers[c.Loop().Index()], startHandshake: shake, deferring: &ls.deferring, lacksCertificate: awaits}
	}
}

package acme

import (
	"crypto/tls"
	"slices"
	"strings"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
)

// httpPath begins the paths that authorities ask for (RFC 8555 §8.3).
const httpPath = "/.well-known/acme-challenge/"

// Protocol is what the authority's TLS handshakes agree on. Nothing follows them.
const Protocol = acmez.ACMETLS1Protocol

// Answer gives the content that an authority expects at path, nil when no open challenge
// is meant. It takes no lock and allocates nothing.
func (m *Manager) Answer(path []byte) []byte {
	now := m.board.now.Load()
	if now == nil {
		return nil
	}
	return now.byPath[string(path)]
}

// ConfigForClient gives the configuration for the handshake of an authority, nil for
// that of anybody else.
func (m *Manager) ConfigForClient(h *tls.ClientHelloInfo) (*tls.Config, error) {
	now := m.board.now.Load()
	if now == nil || !slices.Contains(h.SupportedProtos, Protocol) {
		return nil, nil
	}
	host := strings.ToLower(h.ServerName)
	key := now.byHost[host]
	if key == "" {
		return nil, nil
	}
	c, err := acmez.TLSALPN01ChallengeCert(acme.Challenge{Identifier: acme.Identifier{Type: "dns", Value: host}, KeyAuthorization: key})
	if err != nil {
		return nil, err
	}
	return &tls.Config{Certificates: []tls.Certificate{*c}, NextProtos: []string{Protocol}, SessionTicketsDisabled: true}, nil
}

// State is what the other members must know, for their Hear. It is never empty.
func (m *Manager) State() []byte {
	m.board.mu.Lock()
	defer m.board.mu.Unlock()
	return m.board.told
}

// Unheard is the State of a member that has not told one yet. It answers nothing, and is
// waited for.
var Unheard = []byte(`{"unheard":true}`)

// Hear takes over the State of another member, as it is now. Whoever may call it can
// obtain certificates for our hosts: states of strangers must not get here.
func (m *Manager) Hear(member string, state []byte) error { return m.board.hear(member, state) }

// Forget is for a member that is gone.
func (m *Manager) Forget(member string) { m.board.forget(member) }

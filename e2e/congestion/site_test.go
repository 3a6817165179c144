//go:build linux

package congestion

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A site is a running [deployment]: its gateways, addresses and keys.
type site struct {
	*harness.Rig
	deployment
	securePort       int
	store, authority string      // PEM files, for gateways and backends alike
	key              string      // file with the key of the cluster or the tunnel
	tls              *tls.Config // of backends and clients
}

func newSite(t *testing.T, d deployment) *site {
	members := 1
	if d.topology == relayed || d.topology == tunneled {
		members = 2
	}
	s := &site{Rig: harness.NewRig(t, members), deployment: d, securePort: harness.FreePort()}
	if members > 1 {
		s.key = harness.ClusterKey(t)
	}
	s.store, s.authority = harness.MakeCertificate(t, s.Hosts()...)
	certificate, err := tls.LoadX509KeyPair(s.store, s.store)
	if err != nil {
		t.Fatal(err)
	}
	s.tls = &tls.Config{Certificates: []tls.Certificate{certificate}, RootCAs: x509.NewCertPool()}
	s.tls.RootCAs.AppendCertsFromPEM(harness.ReadFile(t, s.authority))
	return s
}

// start runs the gateways, with a service for each connection.
func (s *site) start(connections []*connection) {
	if s.topology == noGateway {
		return
	}
	s.WriteUsers()
	for i, m := range s.Members {
		if err := os.WriteFile(filepath.Join(s.Dir, m.Name+".xml"), []byte(s.config(i, connections)), 0o600); err != nil {
			s.T.Fatal(err)
		}
		s.LaunchAgain(m)
		m.WaitFor(harness.Started, m.Began, harness.Patience)
	}
}

// backendIP is the address of all backends. It is also the host of balancer URIs, which nobody dials.
func (s *site) backendIP() string { return s.Hosts()[0] }

// uri returns the WebSocket URI of a script's service on a host.
func (s *site) uri(host string, c *connection) *url.URL {
	u := &url.URL{Scheme: "ws", Host: net.JoinHostPort(host, harness.Itoa(s.Port)), Path: fmt.Sprintf("/s%d/", c.number)}
	if c.tls {
		u.Scheme, u.Host = "wss", net.JoinHostPort(host, harness.Itoa(s.securePort))
	}
	return u
}

// entrance returns the URI that a client asks for, and the address that it dials.
func (s *site) entrance(c *connection) (uri *url.URL, addr string) {
	front := s.uri(s.Members[0].IP, c)
	switch s.topology {
	case noGateway:
		return s.uri(s.backendIP(), c), c.listener.Addr().String()
	case relayed:
		return s.uri(s.backendIP(), c), front.Host
	default:
		return front, front.Host
	}
}

package setup

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs"
)

// These are the files of a plan with a firewall, which are all written to one directory.
const (
	OuterFile      = "outer.xml"
	InnerFile      = "inner.xml"
	ReverseKeyFile = "reverse.key"
	trustedFile    = "outer-trusted.pem"
)

// tunnelPath is where the inner gateway connects, on the same host and port as clients.
const tunnelPath = "/kzfast/tunnel"

// BehindFirewall records whether a firewall separates the gateway from the server. answer is yes or no.
func (p *Plan) BehindFirewall(answer string) error {
	switch strings.ToLower(answer) {
	case "yes", "y":
		if err := checkTunnel(p.routes); err != nil {
			return err
		}
		p.Firewall = true
	case "no", "n":
		p.Firewall = false
	default:
		return fmt.Errorf("%q is neither yes nor no", answer)
	}
	return nil
}

// InnerText returns the configuration of the gateway behind the firewall.
func (p *Plan) InnerText() (string, error) {
	inner := *p
	inner.monitoring = monitoring{} // The probe port and the access log belong to the outer gateway.
	return inner.fill(InnerFile)
}

// Meeting returns the rendezvous URI, to which the inner gateway connects to open its reverse tunnel.
func (p *Plan) Meeting() string {
	f := p.front
	f.Path = tunnelPath
	return new(Plan).address(f)
}

// Reversed returns the name under which both gateways know the service. For a TCP server it is a pipe. Otherwise it is
// the clients' address, so that the inner gateway sees the same host, path and scheme as the outer one.
func (p *Plan) Reversed() string {
	if p.back.Stream() {
		return "pipe://" + p.back.Name
	}
	return p.Address()
}

// TrustedFile returns the name of the inner gateway's trust store for the outer one, or "" if it needs none.
func (p *Plan) TrustedFile() string {
	switch {
	case !p.Firewall:
		return ""
	case p.ForDevelopment():
		return p.AuthorityFile()
	case p.Trusted() != nil:
		return trustedFile
	}
	return ""
}

// Trusted returns the content of [Plan.TrustedFile] for a user-supplied certificate: the top of its chain, in PEM. It
// returns nil if the system already trusts the certificate.
func (p *Plan) Trusted() []byte { return p.certificate.trusted }

// anchors returns, in PEM, the top certificate of each chain for host that the system does not trust.
func (c certificate) anchors(host string) (text []byte, err error) {
	store, err := c.open()
	if err != nil {
		return nil, err
	}
	defer store.Close()
	for _, served := range store.Certificates() {
		chain, err := chainOf(served)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c, err)
		}
		if chain[0].VerifyHostname(host) != nil {
			continue
		}
		o := x509.VerifyOptions{Intermediates: x509.NewCertPool()}
		for _, above := range chain[1:] {
			o.Intermediates.AddCert(above)
		}
		if _, err := chain[0].Verify(o); err != nil {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: chain[len(chain)-1].Raw})...)
		}
	}
	return text, nil
}

func chainOf(c *tls.Certificate) ([]*x509.Certificate, error) {
	return certs.ParseChain(slices.Concat(c.Certificate...))
}

// NewReverseKey returns the content of a [ReverseKeyFile] with one new key.
func NewReverseKey() []byte {
	_, key, _ := bytes.Cut(conf.NewKeyFile(), []byte("\n"))
	return append([]byte("# Shared key of an outer and an inner kzfast. Anyone who has it can receive the clients of their services.\n"), key...)
}

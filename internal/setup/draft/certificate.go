package draft

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/publicsuffix"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/certs/acme"
)

// A certificate is that of the gateway's address, with its key in the same file or in another one.
// Without a file it is obtained automatically, or made for development.
type certificate struct {
	File, Key string
	trusted   []byte // what an inner gateway has to be told to trust, in PEM
}

// authority is the one that is asked unless a configuration says otherwise.
var authority = acme.Options{Directory: conf.DefaultACME().Directory}

// Secure reports whether clients come over TLS.
func (p *Plan) Secure() bool { return p.front.Secure }

// ForDevelopment reports whether no authority gives a certificate for the gateway's address, and
// none is named: then one is made that clients have to be told to trust.
func (p *Plan) ForDevelopment() bool {
	return p.front.Secure && p.certificate.File == "" && private(p.front.Host)
}

// private reports whether no authority gives a certificate for a host: it is an address, or a name that is known
// in a company or at home only.
func private(host string) bool {
	suffix, public := publicsuffix.PublicSuffix(host)
	return authority.Refuses(host) != "" || !public && !strings.Contains(suffix, ".")
}

// Certificate takes the answer to which certificate clients get: nothing, a PEM file with a chain and
// its key, or two files separated by a comma.
func (p *Plan) Certificate(answer string) (err error) {
	p.certificate = certificate{}
	switch {
	case answer != "" && !p.front.Secure:
		return fmt.Errorf("%s has no use for a certificate; let clients connect to wss://%s/", p.Address(), p.front.Host)
	case answer == "" && p.front.Secure && p.front.Port != "443" && !p.ForDevelopment():
		return frontError("a certificate for %s can only be obtained automatically on port 443, where the CA validates the name; "+
			"name a certificate file, or use port 443", p.front.Host)
	case answer == "":
		return nil
	}
	file, key, _ := strings.Cut(answer, ",")
	c := certificate{File: strings.TrimSpace(file), Key: strings.TrimSpace(key)}
	if err := c.fault(p.front.Host); err != nil {
		return err
	}
	if p.Firewall {
		if c.trusted, err = c.anchors(p.front.Host); err != nil {
			return err
		}
	}
	p.certificate = certificate{File: conf.PathFor(c.File), trusted: c.trusted}
	if c.Key != "" {
		p.certificate.Key = conf.PathFor(c.Key)
	}
	return nil
}

// fault says why it is no certificate for a host.
func (c certificate) fault(host string) error {
	store, err := certs.Open(certs.Options{File: c.File, Key: c.Key, Serving: true})
	if err != nil {
		return fmt.Errorf("%w; name a file with the certificate, its chain and its key, or two: fullchain.pem,privkey.pem", err)
	}
	defer store.Close()
	if err := store.Fault(host); err != nil {
		return fmt.Errorf("%s: %w", c.File, err)
	}
	return nil
}

// CertificateFile is the name of the file with a certificate for development and its key.
func (p *Plan) CertificateFile() string {
	file, _ := certs.FilesFor(p.front.Host)
	return file
}

// AuthorityFile is the name of the file that clients must trust then.
func (p *Plan) AuthorityFile() string {
	_, file := certs.FilesFor(p.front.Host)
	return file
}

// MakeCertificate makes one for development, for the gateway's address and its hosts.
func (p *Plan) MakeCertificate() (store, authority []byte, err error) {
	return certs.Make(time.Now().AddDate(certs.DevelopmentYears, 0, 0), p.certified()...)
}

// Fits reports why the certificate for development in file, made for an earlier plan, is none for this one.
func (p *Plan) Fits(file string) error {
	store, err := certs.Open(certs.Options{File: file, Serving: true})
	if err != nil {
		return err
	}
	defer store.Close()
	for _, h := range p.certified() {
		if err := store.Fault(h); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
	}
	return nil
}

// certified are the hosts that clients ask a certificate of.
func (p *Plan) certified() []string {
	hosts := []string{p.front.Host}
	for _, m := range p.Members {
		m = strings.Trim(m, "[]")
		if !slices.Contains(hosts, m) {
			hosts = append(hosts, m)
		}
	}
	return hosts
}

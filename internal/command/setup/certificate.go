package setup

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

// A pair names a certificate chain, with its key in the same file or in another one.
type pair struct{ File, Key string }

// A certificate holds the certificate files for the gateway's addresses. Without files, one is obtained by ACME or
// generated for development.
type certificate struct {
	Pairs   []pair
	trusted []byte // trusted has the certificates that an inner gateway must be told to trust, in PEM.
}

// authority is the default ACME CA.
var authority = acme.Options{Directory: conf.DefaultACME().Directory}

// Secure reports whether any client address uses TLS.
func (p *Plan) Secure() bool { return len(p.secureHosts()) > 0 }

// certifiedHost returns the host name from which the file names of a generated certificate derive.
func (p *Plan) certifiedHost() string { return append(p.secureHosts(), p.front.Host)[0] }

// ForDevelopment reports whether a development certificate is generated, because no files are named and no CA issues
// one for the gateway's address. Clients must be told to trust it.
func (p *Plan) ForDevelopment() bool {
	return p.Secure() && !p.certificate.isNamed() && p.private(p.certifiedHost())
}

// private reports whether the ACME CA would refuse a certificate for host, as it does for an IP address or an internal
// name.
func (p *Plan) private(host string) bool {
	host = sampleHost(host)
	if chosen := (acme.Options{Directory: p.acme.Directory}); chosen.Directory != "" { // The chosen CA may be a private one.
		return chosen.Refuses(host) != ""
	}
	suffix, public := publicsuffix.PublicSuffix(host)
	return authority.Refuses(host) != "" || !public && !strings.Contains(suffix, ".")
}

// Certificate sets the certificate from the user's answer: nothing, a PEM file with a chain and its key, or two files
// separated by a comma.
func (p *Plan) Certificate(answer string) error { return p.SetCertificates([]string{answer}) }

// SetCertificates sets several certificates, each in the form that [Plan.Certificate] takes. Together they must cover
// all host names.
func (p *Plan) SetCertificates(answers []string) (err error) {
	p.certificate = certificate{}
	var c certificate
	for _, answer := range answers {
		file, key, _ := strings.Cut(answer, ",")
		if files := (pair{strings.TrimSpace(file), strings.TrimSpace(key)}); answer != "" && !slices.Contains(c.Pairs, files) {
			c.Pairs = append(c.Pairs, files)
		}
	}
	switch {
	case !c.isNamed():
		return p.checkAutomatic()
	case !p.Secure():
		return fmt.Errorf("%s has no use for a certificate; let clients connect to wss://%s/", p.Address(), p.front.Host)
	}
	if err := c.fault(p.secureHosts()...); err != nil {
		return err
	}
	if p.Firewall {
		if c.trusted, err = c.anchors(p.front.Host); err != nil {
			return err
		}
	}
	for i, files := range c.Pairs {
		c.Pairs[i].File = conf.PathFor(files.File)
		if files.Key != "" {
			c.Pairs[i].Key = conf.PathFor(files.Key)
		}
	}
	p.certificate = c
	return nil
}

// checkAutomatic returns an error if the certificates for the TLS addresses can be neither obtained nor generated.
func (p *Plan) checkAutomatic() error {
	for _, f := range p.fronts {
		switch {
		case !f.Secure:
		case p.private(f.Host) != p.private(p.certifiedHost()):
			return frontError("a CA issues a certificate for only one of %s and %s; name certificate files for both, or use public names", p.certifiedHost(), f.Host)
		case isPattern(f.Host) && !p.ForDevelopment():
			return frontError("a certificate for %s needs the DNS challenge, which only a configuration file can set up; name a certificate file", f.Host)
		case f.Port != "443" && !p.ForDevelopment():
			return frontError("a certificate for %s can only be obtained automatically on port 443, where the CA validates the name; "+
				"name a certificate file, or use port 443", f.Host)
		}
	}
	return nil
}

// HasCertificate reports whether the user has named certificate files.
func (p *Plan) HasCertificate() bool { return p.certificate.isNamed() }

func (c certificate) isNamed() bool { return len(c.Pairs) > 0 }

// Keystore returns the single file that holds both the chain and the key, or "" if there are several files.
func (c certificate) Keystore() string {
	if len(c.Pairs) != 1 || c.Pairs[0].Key != "" {
		return ""
	}
	return c.Pairs[0].File
}

// open reads the files. The caller closes the store.
func (c certificate) open() (*certs.Store, error) {
	var all []certs.Options
	for _, files := range c.Pairs {
		all = append(all, certs.Options{File: files.File, Key: files.Key, Serving: true})
	}
	all[0].More = all[1:]
	return certs.Open(all[0])
}

func (c certificate) String() string {
	var names []string
	for _, files := range c.Pairs {
		names = append(names, files.File)
	}
	return strings.Join(names, ", ")
}

// fault returns an error unless the certificate files are valid for all the hosts.
func (c certificate) fault(hosts ...string) error {
	store, err := c.open()
	if err != nil {
		return fmt.Errorf("%w; name a file with the certificate, its chain and its key, or two: fullchain.pem,privkey.pem", err)
	}
	defer store.Close()
	for _, host := range hosts {
		if err := store.Fault(host); err != nil {
			return fmt.Errorf("%s: %w", c, err)
		}
	}
	return nil
}

// CertificateFile returns the name of the file with the development certificate and its key.
func (p *Plan) CertificateFile() string {
	file, _ := certs.FilesFor(p.certifiedHost())
	return file
}

// AuthorityFile returns the name of the CA file that clients must trust for a development certificate.
func (p *Plan) AuthorityFile() string {
	_, file := certs.FilesFor(p.certifiedHost())
	return file
}

// MakeCertificate generates a development certificate for the gateway's address and its hosts.
func (p *Plan) MakeCertificate() (store, authority []byte, err error) {
	return certs.Make(time.Now().AddDate(certs.DevelopmentYears, 0, 0), p.Certified()...)
}

// Fits returns an error unless the existing development certificate in file covers all hosts of p.
func (p *Plan) Fits(file string) error {
	store, err := certs.Open(certs.Options{File: file, Serving: true})
	if err != nil {
		return err
	}
	defer store.Close()
	for _, h := range p.Certified() {
		if err := store.Fault(h); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
	}
	return nil
}

// Certified returns the hosts that the certificate must cover.
func (p *Plan) Certified() []string {
	hosts := p.secureHosts()
	for _, m := range p.Members {
		m = strings.Trim(m, "[]")
		if !slices.Contains(hosts, m) {
			hosts = append(hosts, m)
		}
	}
	return hosts
}

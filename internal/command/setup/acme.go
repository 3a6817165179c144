package setup

import (
	"errors"
	"fmt"
	"net/mail"
	"net/url"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs"
)

// ACME holds the options of kz:acme. Empty ones are not written.
type ACME struct{ Directory, Email, CAFile string }

// ACME returns the options for automatic certificates.
func (p *Plan) ACME() ACME { return p.acme }

// IsSet reports whether any option is given.
func (a ACME) IsSet() bool { return a != ACME{} }

// SetACMEDirectory sets the URL of the CA's directory; "" selects Let's Encrypt. It must be called before Front,
// because a private CA issues certificates for private names too.
func (p *Plan) SetACMEDirectory(answer string) error {
	if u, err := url.Parse(answer); answer != "" && (err != nil || u.Scheme != "https" || u.Host == "") {
		return fmt.Errorf("%q is not an https URL; write one such as https://acme.example.com/directory", answer)
	}
	p.acme.Directory = answer
	return nil
}

// SetACMEEmail sets the contact address for the CA, which may be empty.
func (p *Plan) SetACMEEmail(answer string) error {
	if a, err := mail.ParseAddress(answer); answer != "" && (err != nil || a.Address != answer) {
		return fmt.Errorf("%q is not an email address; write one such as ops@example.com", answer)
	}
	p.acme.Email = answer
	return nil
}

// SetACMECAFile sets the PEM file of the CAs to trust for the ACME server itself. It ignores an empty name.
func (p *Plan) SetACMECAFile(file string) error {
	if file == "" {
		return nil
	}
	store, err := certs.Open(certs.Options{File: file})
	if errors.Is(err, certs.ErrFormat) {
		err = fmt.Errorf("%s contains no certificate", file)
	}
	if err != nil {
		return fmt.Errorf("%w; name a PEM file with the root certificate of the ACME server", err)
	}
	store.Close()
	p.acme.CAFile = conf.PathFor(file)
	return nil
}

// CheckACME fails if there are ACME options, but no certificate would be ordered. It must be called after
// SetCertificates.
func (p *Plan) CheckACME() error {
	switch {
	case !p.acme.IsSet():
	case !p.Secure():
		return errors.New("no front uses TLS; add one such as --front https://app.example.com/")
	case p.HasCertificate():
		return errors.New("--certificate replaces automatic certificates; keep one of the two")
	case p.ForDevelopment():
		return fmt.Errorf("the CA issues no certificate for %s; use a public DNS name, or any DNS name with the --acme-directory of a private CA", p.certifiedHost())
	}
	return nil
}

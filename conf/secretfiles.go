package conf

import (
	"path/filepath"
	"slices"
)

// A SecretFile is a file that the configuration names, and that no client may download.
type SecretFile struct {
	Path string // absolute
	What string // for messages, such as "a private key"

	// IsCertificate marks a file of certificates, which is secret only while it also has a private key. Password opens
	// it.
	IsCertificate bool
	Password      string
}

// SecretFiles lists the configuration's own files, and those with its keys and passwords. The keys in [ACME.Storage]
// are not listed, because they come and go.
func (c *Config) SecretFiles() []SecretFile {
	files := slices.Clone(c.secretFiles)
	add := func(path, what string) { files = append(files, SecretFile{Path: path, What: what}) }
	addCertificate := func(path, password string) {
		files = append(files, SecretFile{Path: path, What: "a private key", IsCertificate: true, Password: password})
	}
	if filepath.IsAbs(c.File) && c.files.Text() == nil {
		add(c.File, "the configuration")
	}
	if st := c.KeyStore; st != nil {
		add(st.File, "a private key")
		add(st.PasswordFile, "a password")
		for _, p := range st.Pairs {
			if p.KeyFile == "" {
				add(p.File, "a private key")
			} else {
				add(p.KeyFile, "a private key")
				addCertificate(p.File, "")
			}
		}
	}
	if st := c.TrustStore; st != nil {
		addCertificate(st.File, st.Password)
		add(st.PasswordFile, "a password")
	}
	for _, st := range c.ClientCAs() {
		addCertificate(st.File, "")
	}
	if a := c.ACME; a != nil {
		addCertificate(a.CAFile, "")
		add(a.AccountKeyFile, "a secret key")
		add(a.DNSCommand, "the DNS command") // scripts have the provider's credentials
	}
	for _, r := range c.Realms {
		for _, m := range r.Modules {
			add(m.File, "passwords")
			if m.KeyFile != nil { // a JWKS may have secrets too, or gain them later
				add(m.KeyFile.Path, "the keys of tokens")
			}
		}
	}
	add(c.Gateway.Operators.TokenFile, "tokens")
	return slices.DeleteFunc(files, func(f SecretFile) bool { return f.Path == "" })
}

// readSecret is [loader.read] for a file that [Config.SecretFiles] has to list.
func (l *loader) readSecret(path, what string) ([]byte, error) {
	l.cfg.secretFiles = append(l.cfg.secretFiles, SecretFile{Path: abs(path), What: what})
	return l.read(path)
}

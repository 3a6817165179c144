package check

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/certs/acme"
)

// Obtaining says which certificates are to be obtained, and how: for the hosts of TLS
// accepts that the key store has none for. nil: the configuration wants none. A key store
// that cannot be read is reported elsewhere.
func Obtaining(cfg *conf.Config) (*acme.Options, conf.Diagnostics) {
	a := cfg.ACME
	if a == nil {
		return nil, nil
	}
	var found conf.Diagnostics
	fault := func(at conf.Pos, rule, format string, args ...any) {
		found = append(found, conf.Diagnostic{Pos: at, Rule: rule, Severity: conf.Error, Text: fmt.Sprintf(format, args...)})
	}
	o := &acme.Options{Directory: a.Directory, Email: a.Email, Folder: a.Storage}
	if a.DNSCommand != "" {
		o.DNSCommand, o.DNSResolver, o.DNSTimeout = a.DNSCommand, a.DNSResolver, a.DNSTimeout
	}
	if a.DNSCommand != "" && !cfg.Inherited() { // else the next order fails, and says why
		if _, err := exec.LookPath(a.DNSCommand); err != nil {
			fault(a.Pos, "T-2", "<kz:dns-command> %s: %v; name one executable file, without arguments", a.DNSCommand, errors.Unwrap(err))
		}
	}
	if a.CAFile != "" {
		if ca, err := certs.Open(certs.Options{File: a.CAFile, Inherited: cfg.InheritedStores()}); err == nil {
			o.Roots = ca.Pool()
			ca.Close()
		} else {
			fault(a.Pos, "T-2", "<kz:ca-file> %v", err)
		}
	}
	if a.Account != "" || a.AccountKeyFile != "" {
		o.Account, o.AccountKey = a.Account, a.AccountKey
		if err := o.CheckAccount(); err != nil {
			fault(a.Pos, "T-2", "<kz:account> and <kz:account-key-file> %s: %v; copy both from the CA's page on external account binding (EAB)", a.AccountKeyFile, err)
		}
	}
	has := func(string) bool { return false }
	if cfg.KeyStore != nil {
		files := Joined(StoreFiles(cfg.KeyStore, true))
		files.Inherited = cfg.InheritedStores()
		if keys, err := certs.Open(files); err == nil {
			defer keys.Close()
			has = keys.Covers
		}
	}
	accepts := TLSAccepts(cfg)
	for _, x := range accepts {
		host := x.URI.Host
		if has(host) || slices.Contains(o.Hosts, host) || Unnamed(x.URI) {
			continue
		}
		if why := o.Refuses(host); why != "" {
			remedy := "use a public DNS name"
			if why == acme.NeedsDNS {
				remedy = "add a <kz:dns-command> to <kz:acme>"
			}
			fault(x.Pos, "T-6", "accept %s: no certificate can be obtained for %s: %s; %s, or add a <kz:certificate>", x.URI, host, why, remedy)
			continue
		}
		o.Hosts = append(o.Hosts, host)
	}
	if len(accepts) > 0 && len(o.Hosts)+len(found) == 0 && cfg.KeyStore == nil {
		fault(accepts[0].Pos, "T-6", "accept %s: there is no host to obtain a certificate for; use a DNS name", accepts[0].URI)
	}
	o.HTTP, o.TLS = asked(cfg)
	if len(o.Hosts) > 0 && !o.HTTP && !o.TLS && o.DNSCommand == "" {
		fault(a.Pos, "T-6", "no certificate can be obtained for %s: the CA validates on port 443 or 80, but there is no TLS accept on public port 443 and no http or ws accept on port 80; add <accept>http://%s/</accept> to a service, with http.bind if the gateway listens on another port",
			strings.Join(o.Hosts, ", "), o.Hosts[0])
	}
	return o, found
}

// Unnamed reports an accept on all addresses: clients know it by names that are not written
// anywhere.
func Unnamed(u conf.URI) bool { return u.Anywhere() }

// asked reports on which of its ports an authority reaches us. It knows the public ones.
func asked(cfg *conf.Config) (http, tls bool) {
	for s, a := range cfg.Accepts {
		if s.Tolerated == "" {
			http = http || a.URI.Port == 80 && !a.URI.Secure() && !a.URI.Raw() && !a.Reversed
			tls = tls || a.URI.Port == 443 && a.TLS
		}
	}
	return http, tls
}

// ObtainedFiles names the files of certificates that are obtained.
func ObtainedFiles(o *acme.Options) (files []certs.Options) {
	if o == nil {
		return nil
	}
	for _, host := range o.Hosts {
		file, key := o.Files(host)
		files = append(files, certs.Options{File: file, Key: key, Serving: true, Later: true})
	}
	return files
}

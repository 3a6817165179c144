package check

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/certs"
)

// ListCertificates tells as text which certificate clients of each TLS accept
// get and until when, what else the key store offers, and who is trusted. Stores
// that are missing are left out: [Load] has reported them.
func ListCertificates(cfg *conf.Config) (string, error) {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	now := time.Now()
	accepts := TLSAccepts(cfg)
	obtained, _ := Obtaining(cfg)
	files := ObtainedFiles(obtained)
	if st := cfg.KeyStore; st != nil && (st.Present || st.File == "") {
		files = append(StoreFiles(st, len(accepts) > 0 || cfg.Gateway.Operators.TLS), files...)
	}
	if len(files) > 0 {
		keys, err := certs.Open(Joined(files))
		if err != nil {
			return "", err
		}
		defer keys.Close()
		if len(accepts)+len(keys.Certificates()) > 0 {
			fmt.Fprintln(w, "CLIENTS OF\tGET THE CERTIFICATE FOR\tUNTIL")
		}
		var given []*tls.Certificate
		for _, a := range accepts {
			if !keys.Covers(a.URI.Host) && obtained != nil && slices.Contains(obtained.Hosts, a.URI.Host) {
				fmt.Fprintf(w, "%s\tnone yet, to be obtained from %s\t\n", a.URI, obtained.Directory)
				continue
			}
			if !keys.Covers(a.URI.Host) {
				fmt.Fprintf(w, "%s\tnone is for this host\t\n", a.URI)
				continue
			}
			c, err := keys.GetCertificate(&tls.ClientHelloInfo{ServerName: a.URI.Host})
			if err != nil {
				return "", err
			}
			given = append(given, c)
			fmt.Fprintf(w, "%s\t%s\t%s\n", a.URI, strings.Join(certs.Names(c.Leaf), " "), until(keys.Evaluate(c, now), now))
		}
		for _, c := range keys.Certificates() {
			if !slices.Contains(given, c) {
				fmt.Fprintf(w, "any, by name\t%s\t%s\n", strings.Join(certs.Names(c.Leaf), " "), until(keys.Evaluate(c, now), now))
			}
		}
	}
	for _, st := range append([]*conf.Store{cfg.TrustStore}, cfg.ClientCAs()...) {
		if st == nil || !st.Present {
			continue
		}
		trust, err := certs.Open(Joined(StoreFiles(st, false)))
		if err != nil {
			return "", err
		}
		defer trust.Close()
		if st == cfg.TrustStore {
			fmt.Fprintln(w, "TRUSTED\t\tUNTIL")
		} else {
			fmt.Fprintf(w, "CLIENT CAS\t%s\tUNTIL\n", st.File)
		}
		for _, c := range trust.Trusted() {
			fmt.Fprintf(w, "%s\t\t%s\n", auth.FormatDN(c.Subject), until(certs.Evaluate([]*x509.Certificate{c}, now), now))
		}
	}
	w.Flush()
	if b.Len() == 0 {
		return "The configuration names no certificates that can be read.\n", nil
	}
	return b.String(), nil
}

// until says when a certificate, or the first of its chain, ends, and what is wrong with it now.
func until(v certs.Verdict, now time.Time) string {
	day := v.Until.Format(time.DateOnly)
	switch v.State {
	case certs.Expired:
		day += ", expired"
	case certs.Early:
		day += ", not valid before " + v.Of.NotBefore.Format(time.DateOnly)
	default:
		day += fmt.Sprintf(", %d days", int(v.Until.Sub(now).Hours()/24))
	}
	if by := v.Authority(); by != "" {
		day += " (its authority " + by + ")"
	}
	return day
}

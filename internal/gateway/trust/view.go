package trust

import (
	"crypto/tls"
	"crypto/x509"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/certs"
)

// View describes the certificates to operators.
func (st *Stores) View(member string) (list []api.Certificate) {
	now := time.Now()
	add := func(s *conf.Store, c *x509.Certificate) *api.Certificate {
		names := certs.Names(c)
		alias := c.Subject.CommonName
		if alias == "" && len(names) > 0 {
			alias = names[0]
		}
		list = append(list, api.Certificate{
			Member: member, Store: storeName(s), Alias: alias, Names: names, Subject: auth.FormatDN(c.Subject), Issuer: auth.FormatDN(c.Issuer),
			From: c.NotBefore, Until: c.NotAfter,
		})
		return &list[len(list)-1]
	}
	if st.Keys != nil {
		for _, c := range st.Keys.Certificates() {
			shown := add(st.cfg.KeyStore, c.Leaf)
			shown.Severity, shown.Fault = fault(st.Keys, c, shown.Alias, now)
		}
	}
	for _, s := range st.allCAs() {
		for _, c := range s.Trusted() {
			add(s.config, c).Trusted = true
		}
	}
	return list
}

// fault describes what is wrong with a certificate and how that affects clients, or returns "" if nothing is.
func fault(keys *certs.Store, c *tls.Certificate, alias string, now time.Time) (api.Severity, string) {
	v, replaced := keys.Evaluate(c, now), keys.Replaced(c, now)
	text := v.For(alias)
	switch {
	case v.State == certs.Early && replaced:
		return api.Warning, text + "; until then clients get the previous certificate"
	case v.State == certs.Good || replaced:
		return "", ""
	case v.State == certs.Month:
		return api.Warning, text
	case v.State == certs.Week:
		return api.Critical, text
	}
	return api.Critical, text + ": clients will reject it"
}

// storeName returns the name under which operators see a store: its file, or the file of its first certificate.
func storeName(st *conf.Store) string {
	switch {
	case st == nil:
		return "obtained automatically"
	case st.File == "":
		return st.Pairs[0].File
	}
	return st.File
}

// Measure emits the expiry time and lifetime of the gateway's own certificates and of the trusted authorities. It
// implements [metrics.Source].
func (st *Stores) Measure(e metrics.Emitter) {
	st.measureObtained(e)
	emitted, now := make(map[[2]string]bool), time.Now()
	emit := func(store, alias string, from, until time.Time) {
		if k := [2]string{store, alias}; !emitted[k] {
			emitted[k] = true
			e.Value(metrics.CertificateExpiry, float64(until.Unix()), store, alias)
			e.Value(metrics.CertificateLifetime, float64(until.Unix()-from.Unix()), store, alias)
		}
	}
	if st.Keys != nil {
		for _, c := range st.Keys.Certificates() {
			alias := c.Leaf.Subject.CommonName
			if names := certs.Names(c.Leaf); len(names) > 0 {
				alias = names[0]
			}
			v := st.Keys.Evaluate(c, now)
			emit("keystore", alias, v.From, v.Until)
		}
	}
	for _, s := range st.allCAs() {
		for _, c := range s.Trusted() {
			emit("truststore", auth.FormatDN(c.Subject), c.NotBefore, c.NotAfter)
		}
	}
}

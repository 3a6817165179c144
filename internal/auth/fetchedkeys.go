package auth

import (
	"crypto/x509"
	"net/http"
	"time"
)

// FetchedKeys is a key set as its issuer has served it. It outlasts the [JWT] that has fetched it, so that the module of
// the next configuration or process has keys while the issuer is down. It is immutable, and its field names are part of
// the snapshot format.
type FetchedKeys struct {
	Text []byte
	At   time.Time
	// Chains has the DER of the certificate chain of each TLS server that took part, by a redirect or discovery too.
	Chains [][]byte
}

// addChains records the servers of res and of the redirects that have led to it.
func (f *FetchedKeys) addChains(res *http.Response) {
	for ; res != nil && res.Request != nil; res = res.Request.Response {
		if res.TLS == nil {
			continue
		}
		var chain []byte
		for _, c := range res.TLS.PeerCertificates {
			chain = append(chain, c.Raw...)
		}
		f.Chains = append(f.Chains, chain)
	}
}

// isTrustedBy reports whether the fetch would have succeeded with these CAs. nil stands for the system's.
func (f *FetchedKeys) isTrustedBy(roots *x509.CertPool) bool {
	for _, der := range f.Chains {
		chain, err := x509.ParseCertificates(der)
		if err != nil || len(chain) == 0 {
			return false
		}
		o := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool(), CurrentTime: f.At}
		for _, c := range chain[1:] {
			o.Intermediates.AddCert(c)
		}
		if _, err := chain[0].Verify(o); err != nil {
			return false
		}
	}
	return true
}

// fallBack updates s after a failed fetch. The keys of the last successful fetch apply, even if an earlier module has
// made it, as long as their server is trusted.
func (j *JWT) fallBack(s *keyState) {
	if j.Last == nil {
		return
	}
	switch last := j.Last.Load(); {
	case last == nil:
	case !last.isTrustedBy(j.Roots()):
		s.set = nil
	case s.set == nil:
		if set, err := readKeys(last.Text); err == nil {
			s.set, s.fetchedAt = set, last.At
		}
		if s.fetchedAt.After(s.attemptedAt) { // The clock has been set back.
			s.fetchedAt = time.Time{}
		}
	}
}

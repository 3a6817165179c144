package certs

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"time"
)

// maxChain limits the length of a certificate chain, so that CAs that cross-sign each other cannot cause an endless
// loop. Real chains are shorter.
const maxChain = 10

// authorities is a pool of possible intermediate certificates.
type authorities struct {
	bySubject map[string][]*x509.Certificate
	seen      map[[sha256.Size]byte]bool
	roots     *x509.CertPool // the roots that clients trust; nil means the system's
}

// add adds certificates to the pool. It skips duplicates, because thousands of files may hold the same intermediate.
func (a *authorities) add(list []*x509.Certificate) {
	if a.seen == nil {
		a.seen = make(map[[sha256.Size]byte]bool)
	}
	for _, c := range list {
		sum := sha256.Sum256(c.Raw)
		if a.seen[sum] {
			continue
		}
		a.seen[sum] = true
		a.bySubject[string(c.RawSubject)] = append(a.bySubject[string(c.RawSubject)], c)
	}
}

// next returns when the chains may change next: when a certificate becomes valid, nears its expiry, or expires.
func (a *authorities) next(now time.Time) time.Time {
	first := now.AddDate(1, 0, 0)
	for _, list := range a.bySubject {
		for _, c := range list {
			for _, t := range []time.Time{c.NotBefore, c.NotAfter.Add(-expiryMargin), c.NotAfter} {
				if t.After(now) && t.Before(first) {
					first = t
				}
			}
		}
	}
	return first
}

// chain returns cert followed by its intermediates, without the root.
func (a *authorities) chain(cert *x509.Certificate, now time.Time) []*x509.Certificate {
	chain := []*x509.Certificate{cert}
	for range maxChain {
		parent := a.issuer(cert, now)
		if parent == nil || bytes.Equal(parent.RawSubject, parent.RawIssuer) || stateOf(parent, now) == Expired && a.rooted(cert, now) {
			break
		}
		chain = append(chain, parent)
		cert = parent
	}
	return chain
}

// rooted reports whether a trusted root has signed cert directly. If so, the chain can end at cert, and appending an
// expired cross-certificate would only make clients reject it.
func (a *authorities) rooted(cert *x509.Certificate, now time.Time) bool {
	_, err := cert.Verify(x509.VerifyOptions{Roots: a.roots, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	return err == nil
}

// expiryMargin is how long an issuer's certificate must remain valid to be preferred for a chain. It is far longer than
// the one-minute poll of a store, so a chain switches issuers before the old one expires.
const expiryMargin = time.Hour

// issuer returns the certificate that signed cert. Files often hold an authority's expired certificate next to its
// successor, and both match, so the first valid one wins.
func (a *authorities) issuer(cert *x509.Certificate, now time.Time) (best *x509.Certificate) {
	if bytes.Equal(cert.RawSubject, cert.RawIssuer) {
		return nil
	}
	bestScore := -1
	for _, c := range a.bySubject[string(cert.RawIssuer)] {
		score := 0
		for _, at := range []time.Time{now, now.Add(expiryMargin)} {
			if stateOf(c, at) < Early {
				score++
			}
		}
		if score > bestScore && signed(cert, c) {
			best, bestScore = c, score
		}
	}
	return best
}

// signed reports whether by may have signed cert. Obsolete signature algorithms pass: rejecting them is up to the
// client.
func signed(cert, by *x509.Certificate) bool {
	if a, b := cert.AuthorityKeyId, by.SubjectKeyId; len(a) > 0 && len(b) > 0 && !bytes.Equal(a, b) {
		return false
	}
	err := by.CheckSignature(cert.SignatureAlgorithm, cert.RawTBSCertificate, cert.Signature)
	var insecure x509.InsecureAlgorithmError
	return err == nil || errors.As(err, &insecure) || errors.Is(err, x509.ErrUnsupportedAlgorithm)
}

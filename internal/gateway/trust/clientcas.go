package trust

import (
	"crypto/x509"
	"slices"
	"sync/atomic"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs"
)

// A trusted is an open store of CAs.
type trusted struct {
	*certs.Store
	config *conf.Store
}

// OpenClientCAs opens all stores that verify client certificates, and returns them by the file that
// [conf.Service.ClientCAFile] names. Call it once, while the gateway is being built.
func (st *Stores) OpenClientCAs() (map[string]*certs.Store, error) {
	byFile := make(map[string]*certs.Store)
	for _, c := range st.cfg.ClientCAs() {
		s, err := st.open(c, false)
		if err != nil {
			return nil, err
		}
		byFile[c.File], st.clientCAs = s, append(st.clientCAs, trusted{s, c})
	}
	if st.cfg.VerifiesClientsByTrustStore() {
		if err := st.OpenTrust(); err != nil {
			return nil, err
		}
		byFile[""] = st.Authorities.Load()
	}
	return byFile, nil
}

// allCAs returns the open stores of CAs.
func (st *Stores) allCAs() []trusted {
	if s := st.Authorities.Load(); s != nil {
		return append([]trusted{{s, st.cfg.TrustStore}}, st.clientCAs...)
	}
	return st.clientCAs
}

// Union returns a function that returns a pool of the CAs that the stores have at that moment. The pool is never nil,
// which would stand for the system's CAs. The function is safe for any goroutine.
func Union(stores []*certs.Store) func() *x509.CertPool {
	type union struct {
		of  []*x509.CertPool
		all *x509.CertPool
	}
	var latest atomic.Pointer[union]
	return func() *x509.CertPool {
		if u := latest.Load(); u != nil && slices.EqualFunc(u.of, stores, func(p *x509.CertPool, s *certs.Store) bool { return p == s.Pool() }) {
			return u.all
		}
		u := &union{all: x509.NewCertPool()}
		for _, s := range stores {
			u.of = append(u.of, s.Pool())
			for _, c := range s.Trusted() {
				u.all.AddCert(c)
			}
		}
		latest.Store(u)
		return u.all
	}
}

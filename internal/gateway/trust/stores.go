// Package trust holds the certificate stores of a gateway: what it shows to others, and by what it trusts
// them. Both follow their files.
package trust

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/certs/acme"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/util/missing"
)

// Stores are the keys and authorities of one gateway.
type Stores struct {
	cfg *conf.Config
	log *slog.Logger

	Keys         *certs.Store                // for TLS accepts and for TLS back ends; nil without
	ACME         *acme.Manager               // obtains some of Keys; nil without
	Authorities  atomic.Pointer[certs.Store] // the truststore; nil: servers are verified against the system's CAs
	TrustChanged func()                      // is called when a file of CAs has changed; set before any is opened
	clientCAs    []trusted                   // of kz:client.ca-file
	keyFiles     []*keyFile                  // of jwt modules
	forMembers   atomic.Pointer[memberTrust] // what MemberRoots gave last
	cipherLists  sync.Map                    // the values of ssl.ciphers that have been checked
}

// New makes the stores of a configuration. Nothing is read yet.
func New(cfg *conf.Config, log *slog.Logger) *Stores { return &Stores{cfg: cfg, log: log} }

// OpenKeys opens the key store of the configuration, together with more files.
func (st *Stores) OpenKeys(serving bool, more ...certs.Options) (err error) {
	st.Keys, err = st.open(st.cfg.KeyStore, serving, more...)
	return err
}

// OpenClientKeys opens the key store for back ends that ask for a certificate, unless it is open for clients.
// What is wrong there keeps nobody from being served, and is a warning.
func (st *Stores) OpenClientKeys() {
	secure := func(s *conf.Service) bool { return slices.ContainsFunc(s.Connects, conf.URI.Secure) }
	if st.Keys != nil || st.cfg.KeyStore == nil || !slices.ContainsFunc(st.cfg.Services, secure) && !st.cfg.ConnectsByTLS() {
		return
	}
	if err := st.OpenKeys(false); err != nil {
		st.log.Warn("no client certificate for back ends", "err", err)
	}
}

// open opens a store of the configuration, which may be nil, together with more files.
func (st *Stores) open(s *conf.Store, serving bool, more ...certs.Options) (*certs.Store, error) {
	o := check.Joined(append(check.StoreFiles(s, serving), more...))
	if o.Log = st.log; s != nil && s != st.cfg.KeyStore {
		o.Changed = st.TrustChanged
	}
	if serving {
		for _, a := range check.TLSAccepts(st.cfg) {
			o.Hosts = append(o.Hosts, a.URI.Host)
		}
	}
	o.Inherited = st.cfg.InheritedStores()
	opened, err := certs.Open(o)
	if err == nil {
		if o.Inherited != nil { // a file that has changed since the snapshot counts before any client is served
			missing.Await(missing.Go(opened.Refresh))
		}
		if text := check.Misnamed(s, opened); text != "" {
			st.log.Warn(text, "config", report.Place(s.Pos))
		}
	}
	return opened, err
}

// Contents returns the bytes of the files in use, by path.
func (st *Stores) Contents() conf.Files {
	all := make(conf.Files)
	for _, s := range st.stores() {
		maps.Copy(all, s.Contents())
	}
	for _, f := range st.keyFiles {
		all[f.Path] = f.current.Load().data
	}
	return all
}

// Close ends following the files.
func (st *Stores) Close() {
	for _, s := range st.stores() {
		s.Close()
	}
	for _, f := range st.keyFiles {
		f.close()
	}
}

// OpenTrust opens the truststore, if there is one. It is followed from then on. Safe for any
// goroutine: a back end's redirect may be the first that needs it.
func (st *Stores) OpenTrust() error {
	if st.Authorities.Load() != nil || st.cfg.TrustStore == nil {
		return nil
	}
	s, err := st.open(st.cfg.TrustStore, false)
	if err == nil && !st.Authorities.CompareAndSwap(nil, s) {
		s.Close()
	}
	return err
}

// Roots are what TLS servers are trusted by now: the truststore, which may have changed, or nil
// for the system's authorities.
func (st *Stores) Roots() *x509.CertPool { return pool(st.Authorities.Load()) }

func pool(s *certs.Store) *x509.CertPool {
	if s == nil {
		return nil
	}
	return s.Pool()
}

// memberTrust is what other members are trusted by, made of what the two stores held.
type memberTrust struct{ trust, keys, all *x509.CertPool }

// MemberRoots are what other members are trusted by: the system's authorities, as by clients,
// whatever the truststore says of back ends; the truststore; and the certificates of this member,
// since members often share one, which may be its own authority.
func (st *Stores) MemberRoots() *x509.CertPool {
	trust, keys := st.Roots(), pool(st.Keys)
	if m := st.forMembers.Load(); m != nil && m.trust == trust && m.keys == keys {
		return m.all
	}
	all, err := x509.SystemCertPool()
	if err != nil {
		all = x509.NewCertPool()
	}
	if s := st.Authorities.Load(); s != nil {
		for _, c := range s.Trusted() {
			all.AddCert(c)
		}
	}
	if st.Keys != nil {
		for _, own := range st.Keys.Certificates() {
			all.AddCert(own.Leaf)
		}
	}
	st.forMembers.Store(&memberTrust{trust, keys, all})
	return all
}

// CertificateFor answers a back end that asks for a certificate: with the first of the
// key store that it accepts, or none.
func (st *Stores) CertificateFor(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
	if st.Keys != nil {
		for _, c := range st.Keys.Certificates() {
			if r.SupportsCertificate(c) == nil {
				return c, nil
			}
		}
	}
	return new(tls.Certificate), nil
}

package trust

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"sync/atomic"
	"time"
)

// A renewing transport of net/http trusts in each new connection what roots gives then.
type renewing struct {
	roots  func() *x509.CertPool
	maxAge time.Duration
	now    atomic.Pointer[transport]
}

type transport struct {
	*http.Transport
	roots   *x509.CertPool
	created time.Time
}

// Renewing makes t trust what the truststore holds, and use no connection that is older than maxAge, unless that is 0.
func (st *Stores) Renewing(maxAge time.Duration, t *http.Transport) *renewing {
	r := &renewing{roots: st.Roots, maxAge: maxAge}
	r.now.Store(newTransport(t, st.Roots()))
	return r
}

func newTransport(t *http.Transport, roots *x509.CertPool) *transport {
	t = t.Clone()
	if t.TLSClientConfig == nil {
		t.TLSClientConfig = new(tls.Config)
	}
	t.TLSClientConfig.RootCAs = roots
	return &transport{t, roots, time.Now()}
}

// RoundTrip implements [http.RoundTripper].
func (t *renewing) RoundTrip(r *http.Request) (*http.Response, error) {
	now := t.now.Load()
	if roots := t.roots(); roots != now.roots || t.maxAge > 0 && time.Since(now.created) >= t.maxAge {
		next := newTransport(now.Transport, roots)
		if t.now.CompareAndSwap(now, next) {
			now.CloseIdleConnections() // and those in use when they are idle
		}
		now = t.now.Load()
	}
	return now.RoundTrip(r)
}

// CloseIdleConnections is for [http.Client.CloseIdleConnections].
func (t *renewing) CloseIdleConnections() { t.now.Load().CloseIdleConnections() }

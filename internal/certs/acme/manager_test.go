package acme

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	sockets "net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3/acme"
)

// Operators read what the authority says, without the path that it took to us.
func TestReason(t *testing.T) {
	for _, test := range []struct {
		err  error
		want string
	}{
		{errors.New("disk full"), "disk full"},
		{fmt.Errorf("obtain: %w", &url.Error{Op: "Get", URL: "https://a/dir", Err: errors.New("connection refused")}), `Get "https://a/dir": connection refused`},
		{fmt.Errorf("obtain: %w", acme.Problem{Status: 403, Detail: "timeout during connect"}), "timeout during connect"},
		{acme.Problem{Detail: "two faults", Subproblems: []acme.Subproblem{{Problem: acme.Problem{Detail: "no A record"}}, {Problem: acme.Problem{Detail: "CAA forbids"}}}},
			"two faults; no A record; CAA forbids"},
	} {
		if got := reason(test.err); got != test.want {
			t.Errorf("%v: %q, want %q", test.err, got, test.want)
		}
	}
}

// A server that speaks no ACME costs bounded memory and one line of the log, and no connection
// to it outlives the Manager.
func TestNoAuthority(t *testing.T) {
	const page = "<html>nothing here</html>"
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/endless" {
			for r.Context().Err() == nil {
				io.WriteString(w, page)
			}
			return
		}
		w.WriteHeader(http.StatusNotFound)
		io.WriteString(w, strings.Repeat(page, 100))
	}))
	closed := make(chan struct{}, 100)
	server.Config.ConnState = func(_ sockets.Conn, s http.ConnState) {
		if s == http.StateClosed {
			closed <- struct{}{}
		}
	}
	server.StartTLS()
	defer server.Close()
	o := Options{Directory: server.URL + "/directory", Folder: t.TempDir(), Roots: x509.NewCertPool()}
	o.Roots.AddCert(server.Certificate())
	m := New(o)
	m.Start()
	if _, err := m.look("gw.example.com"); err == nil {
		t.Error("a certificate was obtained")
	} else if said := reason(err); !strings.Contains(said, "HTTP 404: "+page) || len(said) > 600 {
		t.Errorf("%d bytes: %s", len(said), said)
	}
	m.Close()
	select {
	case <-closed:
	case <-time.After(10 * time.Second):
		t.Error("the connection is still open")
	}

	a, err := m.issuer.client.Get(server.URL + "/endless")
	if err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	if n, err := io.Copy(io.Discard, a.Body); n != maxResponseBytes || err != nil {
		t.Errorf("%d bytes of an endless answer, %v", n, err)
	}
}

// An expired authority issues certificates that have ended.
type expired struct{ certmagic.Issuer }

func (expired) Issue(_ context.Context, r *x509.CertificateRequest) (*certmagic.IssuedCertificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	c := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: r.DNSNames, NotBefore: time.Now().Add(-2 * time.Hour), NotAfter: time.Now().Add(-time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, c, c, r.PublicKey, key)
	if err != nil {
		return nil, err
	}
	return &certmagic.IssuedCertificate{Certificate: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})}, nil
}

// With a clock that is ahead each new certificate is due at once. The authority must not be
// asked for one after the other.
func TestClockAhead(t *testing.T) {
	m := New(Options{Directory: "https://127.0.0.1:1/directory", Folder: t.TempDir()})
	m.Start()
	defer m.Close()
	m.magic.Issuers = []certmagic.Issuer{expired{m.issuer}}
	for range 2 {
		if end, err := m.look("gw.example.com"); !errors.Is(err, errClock) || end.IsZero() {
			t.Errorf("until %v: %v", end, err)
		}
	}
}

// However long it fails, an authority gets no more failures than it bears: five in any hour, and one a day after a week. One
// that is not reached is tried again every hour at least.
func TestRetriesKeepToTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s schedule
		var failures []time.Time
		for failed := range weekOfFailures {
			if failures = append(failures, time.Now()); failed >= 5 && time.Since(failures[failed-5]) <= time.Hour {
				t.Fatalf("attempt %d is one too many", failed)
			}
			if wait := (schedule{}).retry(failed, 30*24*time.Hour); wait > time.Hour {
				t.Errorf("%v until an authority that was not reached is tried again", wait)
			}
			s = s.afterFailedValidation(time.Now(), firstRevalidation)
			if s.wait() >= 15*time.Minute {
				t.Fatalf("a wait of %v after attempt %d", s.wait(), failed)
			}
			if failed < weekOfFailures-1 {
				time.Sleep(s.retry(0, 0))
			}
		}
		if s.Failures >= 1152 {
			t.Errorf("Let's Encrypt pauses the account before %d failures", s.Failures)
		}
		if s.retry(0, 0) != 24*time.Hour {
			t.Error("a host that never works is tried more often than once a day")
		}
		if got := s.retry(0, 10*time.Hour); got != time.Hour {
			t.Errorf("a wait of %v for a certificate that has 10 hours left", got)
		}
	})
}

// Keys of accounts are taken as authorities show them.
func TestAccountKey(t *testing.T) {
	for key, good := range map[string]bool{"zWNDZM6eQGHWpSRT-_": true, "zWNDZM6eQGHWpSRT+/8=": true, " abcd\t": true, "": false, "a key": false} {
		if err := (&Options{Account: "kid-1", AccountKey: key}).CheckAccount(); (err == nil) != good {
			t.Errorf("%q: %v", key, err)
		}
	}
	if (&Options{AccountKey: "abcd"}).CheckAccount() == nil {
		t.Error("a key without its account is no fault")
	}
}

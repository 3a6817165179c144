package acme

import (
	"context"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"

	"github.com/kzfast/kzfast/internal/util/failover"
)

// An issuer orders certificates from the CA. Unlike certmagic's own issuer, it opens no listeners for the challenges,
// but publishes them on the board, from which every member responds.
type issuer struct {
	o       *Options
	storage *storage
	board   *board
	client  *http.Client
	command *command
	view    dnsView
	slots   chan struct{} // a semaphore for the orders in progress
	account sync.Mutex    // held while the account key is read or generated
}

// maxIssuing bounds concurrent orders, and so the open challenges that a member advertises to the others.
const maxIssuing = 8

// requestTimeout bounds one request to the certificate authority.
const requestTimeout = 30 * time.Second

func newIssuer(o *Options, s *storage, b *board) *issuer {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.DialContext = (&failover.Dialer{Timeout: requestTimeout}).DialContext
	t.TLSClientConfig = &tls.Config{RootCAs: o.Roots}
	return &issuer{
		o: o, storage: s, board: b, client: &http.Client{Transport: boundedTransport{t}, Timeout: requestTimeout},
		slots:   make(chan struct{}, maxIssuing),
		command: newCommand(o.DNSCommand, o.dnsTimeout(), s.replica.log), view: newDNSView(o.DNSResolver),
	}
}

// maxResponseBytes is the most bytes read from a response. acmez reads a whole response into memory, and the directory
// URL could lead anywhere.
const maxResponseBytes = 1 << 20

// A boundedTransport transport truncates responses to maxResponseBytes bytes, and lets the request's attempt observe
// each response.
type boundedTransport struct{ http.RoundTripper }

// RoundTrip implements [http.RoundTripper].
func (b boundedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	a, err := b.RoundTripper.RoundTrip(r)
	if err == nil {
		attemptOf(r.Context()).observe(a)
		a.Body = struct {
			io.Reader
			io.Closer
		}{io.LimitReader(a.Body, maxResponseBytes), a.Body}
	}
	return a, err
}

// CloseIdleConnections is called by [http.Client.CloseIdleConnections].
func (b boundedTransport) CloseIdleConnections() {
	(&http.Client{Transport: b.RoundTripper}).CloseIdleConnections()
}

// IssuerKey implements [certmagic.Issuer].
func (i *issuer) IssuerKey() string { return i.o.issuer() }

// Issue implements [certmagic.Issuer].
func (i *issuer) Issue(ctx context.Context, csr *x509.CertificateRequest) (*certmagic.IssuedCertificate, error) {
	select {
	case i.slots <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	defer func() { <-i.slots }()
	host := attemptOf(ctx).host
	var chain acme.Certificate
	err := i.order(ctx, func(solvers map[string]acmez.Solver) (err error) {
		chain, err = i.obtain(ctx, &acmez.Client{Client: i.newClient(), ChallengeSolvers: solvers}, csr)
		if block, _ := pem.Decode(chain.ChainPEM); block != nil {
			attemptOf(ctx).leaf, _ = x509.ParseCertificate(block.Bytes) // certmagic reports a damaged certificate
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return &certmagic.IssuedCertificate{Certificate: markObtained(chain.ChainPEM, i.storage.read(ctx, host)), Metadata: chain}, nil
}

// obtain places an order, and returns the CA's preferred chain.
func (i *issuer) obtain(ctx context.Context, client *acmez.Client, csr *x509.CertificateRequest) (none acme.Certificate, err error) {
	account, err := i.login(ctx, client.Client)
	if err != nil {
		return none, err
	}
	order, err := acmez.OrderParametersFromCSR(account, csr)
	if err != nil {
		return none, err
	}
	order.CSR, order.Replaces = finalizingCSR{order.CSR}, i.previousCertificate(ctx, client.Client, csr)
	chains, err := client.ObtainCertificate(ctx, order)
	a := attemptOf(ctx)
	if p := (acme.Problem{}); order.Replaces != nil && errors.As(err, &p) && p.Type != acme.ProblemTypeRateLimited && a.presented == "" && a.retryAfter.IsZero() {
		order.Replaces = nil // the order was refused, perhaps because another account owns the previous certificate
		chains, err = client.ObtainCertificate(ctx, order)
	}
	if err != nil {
		return none, err
	}
	if len(chains) == 0 {
		return none, errors.New("the authority has issued no certificate")
	}
	return chains[0], nil
}

// GetRenewalInfo implements [certmagic.RenewalInfoGetter]: the authority may want a
// certificate to be renewed early (RFC 9773).
func (i *issuer) GetRenewalInfo(ctx context.Context, c certmagic.Certificate) (acme.RenewalInfo, error) {
	return i.newClient().GetRenewalInfo(ctx, c.Leaf)
}

func (i *issuer) newClient() *acme.Client {
	return &acme.Client{Directory: i.o.Directory, HTTPClient: i.client, UserAgent: "kzfast"}
}

// previousCertificate returns the certificate that the new one replaces, or nil. CAs may exempt an order that names its
// predecessor from their rate limits (RFC 9773 §5).
func (i *issuer) previousCertificate(ctx context.Context, c *acme.Client, r *x509.CertificateRequest) *x509.Certificate {
	if d, err := c.GetDirectory(ctx); err != nil || d.RenewalInfo == "" || len(r.DNSNames) != 1 {
		return nil
	}
	text, err := i.storage.Load(ctx, certmagic.StorageKeys.SiteCert(i.IssuerKey(), r.DNSNames[0]))
	if err != nil {
		return nil
	}
	block, _ := pem.Decode(text) // certmagic has written it
	if block == nil {
		return nil
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil || len(cert.AuthorityKeyId) == 0 { // RFC 9773 identifies a certificate by that key ID
		return nil
	}
	return cert
}

// login returns the ACME account for the stored key. The CA creates an account for an unknown key (RFC 8555 §7.3.1), so
// only the key has to be stored.
func (i *issuer) login(ctx context.Context, c *acme.Client) (acme.Account, error) {
	key, err := i.accountKey(ctx)
	if err != nil {
		return acme.Account{}, err
	}
	a := acme.Account{PrivateKey: key, TermsOfServiceAgreed: true}
	if i.o.Email != "" {
		a.Contact = []string{"mailto:" + i.o.Email}
	}
	if i.o.Account != "" {
		// Some CAs allow an external account binding to be used only once.
		known, err := c.GetAccount(ctx, a)
		if p := (acme.Problem{}); err == nil || !errors.As(err, &p) || p.Type != acme.ProblemTypeAccountDoesNotExist {
			return known, err
		}
		if err := a.SetExternalAccountBinding(ctx, c, acme.EAB{KeyID: i.o.Account, MACKey: toBase64URL(i.o.AccountKey)}); err != nil {
			return a, err
		}
	}
	return c.NewAccount(ctx, a)
}

// CheckAccount validates Account and AccountKey. The caller must have set at least one of them.
func (o *Options) CheckAccount() error {
	if o.Account == "" || o.AccountKey == "" {
		return errors.New("both must be set")
	}
	if _, err := base64.RawURLEncoding.DecodeString(toBase64URL(o.AccountKey)); err != nil {
		return errors.New("the key is not in base64")
	}
	return nil
}

// toBase64URL converts any variant of base64 to unpadded base64url.
func toBase64URL(text string) string {
	return strings.NewReplacer("+", "-", "/", "_", "=", "").Replace(strings.TrimSpace(text))
}

// accountFile holds the private key of the account.
const accountFile = "account.key"

// isDeactivated reports whether the CA has closed the account. RFC 8555 §7.3.6 gives that no error type of its own.
func isDeactivated(err error) bool {
	p, ok := errors.AsType[acme.Problem](err)
	detail := strings.ToLower(p.Detail)
	return ok && p.Type == acme.ProblemTypeUnauthorized && strings.Contains(detail, "account") && strings.Contains(detail, "deactivated")
}

func (i *issuer) accountKey(ctx context.Context) (crypto.Signer, error) {
	i.account.Lock()
	defer i.account.Unlock()
	at := i.storage.stateKey(accountFile)
	text, err := i.storage.Load(ctx, at)
	if err == nil {
		key, damage := certmagic.PEMDecodePrivateKey(text)
		if damage == nil {
			return key, nil
		}
		err = i.storage.setAside(at, damage)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	key, err := certmagic.DefaultKeyGenerator.GenerateKey()
	if err != nil {
		return nil, err
	}
	if text, err = certmagic.PEMEncodePrivateKey(key); err != nil {
		return nil, err
	}
	if err = i.storage.Store(ctx, at, text); err != nil {
		return nil, err
	}
	return certmagic.PEMDecodePrivateKey(text)
}

// A solver publishes the HTTP-01 and TLS-ALPN-01 challenges of one order, so that any member can respond to them.
type solver struct{ *board }

// Present implements [acmez.Solver]. The CA validates the challenge as soon as Present returns.
func (s solver) Present(ctx context.Context, c acme.Challenge) error {
	return s.open(ctx, c.Identifier.Value, c.KeyAuthorization)
}

// CleanUp implements [acmez.Solver].
func (s solver) CleanUp(_ context.Context, c acme.Challenge) error {
	s.close(c.KeyAuthorization)
	return nil
}

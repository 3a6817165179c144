package certs

import (
	"bytes"
	"crypto"
	"crypto/fips140"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"strings"
)

var (
	// ErrFormat reports a file that is not a store of any supported type.
	ErrFormat      = errors.New("it is empty or in an unknown format; use JKS, JCEKS, PKCS12 or PEM")
	errPKCS7       = errors.New("it is a PKCS7 file of an unusual kind; turn it into PEM with openssl pkcs7 -print_certs")
	errBroken      = errors.New("a certificate is damaged; copy it again")
	errUnusable    = errors.New("a certificate is of a kind that cannot be used")
	errEncrypted   = errors.New("its private key is encrypted; decrypt it with openssl pkey, or use a PKCS12 store")
	errOpenSSH     = errors.New("its private key is in the format of OpenSSH; turn it into PEM with ssh-keygen -p -m PEM -f FILE")
	errNothing     = errors.New("it holds no certificate; copy it again, from -----BEGIN CERTIFICATE----- on")
	errNoKey       = errors.New("it has no private key; add the key of the certificate")
	errKeyless     = errors.New("it holds no private key; name the certificate's key file")
	errLoneKey     = errors.New("it has a private key without a certificate for it; add the certificate")
	errOtherKey    = errors.New("its private key does not match the certificate; use the key that was generated with it")
	errPassword    = errors.New("the password is wrong; the first line of <password-file> must be the store's password")
	errNoPassword  = errors.New("the store needs a password; name a <password-file>")
	errKeyPassword = errors.New("a key's password differs from the store's; make them equal with keytool -keypasswd")
)

// A partError is an error about one unusable part of a file. It either fails the whole file, or is logged as a warning.
type partError struct {
	at   string // the position, such as ":12" or `: entry "x"`; "" for the whole file
	keys bool   // the part is in the key file
	err  error
}

// Error implements [error].
func (p *partError) Error() string { return p.err.Error() }

// Unwrap is for [errors.Is].
func (p *partError) Unwrap() error { return p.err }

// A pair is a private key with its certificate.
type pair struct {
	key  crypto.Signer
	leaf *x509.Certificate
}

// contents is what a file holds.
type contents struct {
	kind          string // JKS, JCEKS, PKCS12, PEM, PKCS7 or DER
	pairs         []pair
	trusted       []*x509.Certificate
	intermediates []*x509.Certificate // intermediates from the keys' chains, which are not trusted
	unused        []*partError        // the parts that were skipped
	locked        bool                // the file has keys, but no password was given for them
	shared        *contents           // keeps the entry of [readShared] alive while any copy is in use
}

// read parses a store of any format. keys, if not nil, holds the private keys for its certificates.
func read(data, keys []byte, password string) (c contents, err error) {
	c.kind = format(data)
	if fips140.Enforced() && (c.kind == "JKS" || c.kind == "JCEKS" || c.kind == "PKCS12") {
		return c, errors.New("GODEBUG=fips140=only forbids the algorithms of " + c.kind + " stores; export it as PEM")
	}
	switch c.kind {
	case "JKS", "JCEKS":
		return c, c.readJava(data, password)
	case "PKCS12":
		return c, c.readPKCS12(data, password)
	case "":
		return c, ErrFormat
	}
	all, err := parts(c.kind, data)
	if err == nil && keys != nil {
		var more []block
		more, err = parts(format(keys), keys)
		if p, ok := errors.AsType[*partError](err); ok {
			p.keys = true
		}
		for i := range more {
			more[i].keys = true
		}
		if err == nil && !slices.ContainsFunc(more, func(b block) bool { return strings.HasSuffix(b.kind, "PRIVATE KEY") }) {
			err = &partError{keys: true, err: errKeyless}
		}
		all = append(all, more...)
	}
	if err != nil {
		return c, err
	}
	return c, c.take(all)
}

// format tells the type of a store by its content: JKS, JCEKS, PKCS12, PKCS7, DER, PEM, or
// "" for anything else.
func format(data []byte) string {
	switch {
	case bytes.HasPrefix(data, []byte{0xfe, 0xed, 0xfe, 0xed}):
		return "JKS"
	case bytes.HasPrefix(data, []byte{0xce, 0xce, 0xce, 0xce}):
		return "JCEKS"
	// An ASN.1 SEQUENCE, not text that starts with "0".
	case len(data) > 1 && data[0] == 0x30 && (data[1] >= 0x80 || int(data[1])+2 == len(data)):
		head := 2
		if data[1] >= 0x80 {
			head += int(data[1] & 0x7f)
		}
		first := slices.Concat(data[min(head, len(data)):min(head+3, len(data))], make([]byte, 3))
		switch {
		case first[0] == asn1.TagOID:
			return "PKCS7"
		case first[0] == asn1.TagInteger && first[2] == 3:
			return "PKCS12"
		}
		return "DER"
	case bytes.Contains(ascii(data), []byte("BEGIN ")) || bareBase64.Match(ascii(data)):
		return "PEM"
	}
	return ""
}

// parts splits a PEM, DER or PKCS7 file into blocks.
func parts(kind string, data []byte) ([]block, error) {
	switch kind {
	case "PKCS7":
		return []block{{kind: kind, der: data}}, nil
	case "DER":
		if _, err := parseKey(data); err == nil {
			return []block{{kind: "PRIVATE KEY", der: data}}, nil
		}
		return []block{{kind: "CERTIFICATE", der: data}}, nil
	}
	return blocks(data)
}

// take adds the certificates and keys in the blocks to c. Irrelevant blocks are recorded as unused. A damaged
// certificate or an unusable key is an error.
func (c *contents) take(all []block) error {
	var keys []block
	for _, b := range all {
		switch {
		case b.encrypted || b.kind == "ENCRYPTED PRIVATE KEY":
			return b.fails(errEncrypted)
		case b.kind == "OPENSSH PRIVATE KEY":
			return b.fails(errOpenSSH)
		case strings.HasSuffix(b.kind, "PRIVATE KEY"):
			keys = append(keys, b)
		case b.kind == "CERTIFICATE", b.kind == "X509 CERTIFICATE", b.kind == "TRUSTED CERTIFICATE", b.kind == "PKCS7", b.kind == "CMS":
			if err := c.takeCertificates(b); err != nil {
				return err
			}
		case b.kind == "EC PARAMETERS", b.kind == "DH PARAMETERS": // ignored silently: TLS does not need these blocks
		default:
			c.skip(b.at, "a %s is not used here", b.kind)
		}
	}
	if err := c.match(keys); err != nil || len(c.trusted) > 0 {
		return err
	}
	if len(c.unused) > 0 {
		return c.unused[0]
	}
	return errNothing
}

func (b *block) fails(err error) error { return &partError{b.at, b.keys, err} }

func (c *contents) skip(at, format string, args ...any) {
	c.unused = append(c.unused, &partError{at: at, err: fmt.Errorf(format, args...)})
}

func (c *contents) takeCertificates(b block) error {
	list := []block{b}
	if signed, err := signedCertificates(b.der); err == nil {
		list = signed
	} else if b.kind == "PKCS7" || b.kind == "CMS" {
		return b.fails(err)
	}
	for _, one := range list {
		one.kind, one.at = b.kind, b.at
		cert, err := c.certificate(one)
		if err != nil {
			return err
		}
		if cert != nil {
			c.trusted = append(c.trusted, cert)
		}
	}
	return nil
}

// certificate parses the certificate in b. If it is well-formed but unusable or distrusted, the result is nil and it is
// recorded as unused.
func (c *contents) certificate(b block) (*x509.Certificate, error) {
	var whole asn1.RawValue
	rest, err := asn1.Unmarshal(b.der, &whole)
	if err != nil || whole.Tag != asn1.TagSequence || len(rest) > 0 && b.kind != "TRUSTED CERTIFICATE" {
		return nil, b.fails(errBroken)
	}
	if why := distrusted(rest); b.kind == "TRUSTED CERTIFICATE" && why != "" {
		c.skip(b.at, "the certificate is not trusted, %s", why)
		return nil, nil
	}
	cert, err := parseCertificate(whole.FullBytes)
	if err != nil {
		c.skip(b.at, "%w: %w", errUnusable, err)
		return nil, nil
	}
	return cert, nil
}

// distrusted returns why a certificate must not be trusted for TLS, or "". rest holds the trust settings that OpenSSL
// appends to a TRUSTED CERTIFICATE: the trusted and the rejected purposes.
func distrusted(rest []byte) string {
	var trust struct {
		Trusted  []asn1.ObjectIdentifier `asn1:"optional"`
		Rejected []asn1.ObjectIdentifier `asn1:"optional,tag:0"`
	}
	if _, err := asn1.Unmarshal(rest, &trust); err != nil {
		return ""
	}
	forTLS := func(o asn1.ObjectIdentifier) bool {
		return slices.ContainsFunc(purposesOfTLS, o.Equal)
	}
	switch {
	case slices.ContainsFunc(trust.Rejected, forTLS):
		return "its file rejects it for TLS"
	case len(trust.Trusted) > 0 && !slices.ContainsFunc(trust.Trusted, forTLS):
		return "its file trusts it for other purposes than TLS"
	}
	return ""
}

// purposesOfTLS are the extended key usages that allow TLS: anyExtendedKeyUsage, serverAuth and clientAuth (RFC 5280
// §4.2.1.12).
var purposesOfTLS = []asn1.ObjectIdentifier{{2, 5, 29, 37, 0}, {1, 3, 6, 1, 5, 5, 7, 3, 1}, {1, 3, 6, 1, 5, 5, 7, 3, 2}}

// signedCertificates returns the certificates of a PKCS #7 file (RFC 2315 §9.1), which Windows calls .p7b.
func signedCertificates(der []byte) (list []block, err error) {
	var file struct {
		Type    asn1.ObjectIdentifier
		Content struct {
			Version          int
			Digests, Content asn1.RawValue
			Certificates     asn1.RawValue `asn1:"optional,tag:0"`
		} `asn1:"explicit,tag:0"`
	}
	if _, err := asn1.Unmarshal(der, &file); err != nil {
		return nil, errPKCS7
	}
	for all := file.Content.Certificates.Bytes; len(all) > 0; {
		var one asn1.RawValue
		if all, err = asn1.Unmarshal(all, &one); err != nil {
			return nil, errPKCS7
		}
		list = append(list, block{der: one.FullBytes})
	}
	if list == nil {
		return nil, errPKCS7
	}
	return list, nil
}

// match finds the certificate of each key among the trusted ones.
func (c *contents) match(keys []block) error {
	if len(keys) == 0 {
		return nil
	}
	byKey := make(map[string][]*x509.Certificate)
	for _, cert := range c.trusted {
		public := publicKey(cert.PublicKey)
		byKey[public] = append(byKey[public], cert)
	}
	for _, b := range keys {
		key, err := parseKey(b.der)
		if err != nil {
			return b.fails(err)
		}
		found := false
		for _, cert := range byKey[publicKey(key.Public())] {
			if same(key, cert) {
				c.pairs = append(c.pairs, pair{key, cert})
				found = true
			}
		}
		if !found {
			for _, u := range c.unused {
				if errors.Is(u, errUnusable) {
					return u // the unusable certificate may be the one for this key
				}
			}
			return b.fails(errLoneKey)
		}
	}
	return nil
}

// publicKey returns key in a form that can be compared, or "" for a type that TLS cannot use.
func publicKey(key crypto.PublicKey) string {
	der, _ := x509.MarshalPKIXPublicKey(key)
	return string(der)
}

// addPair adds a private key, and the certificate chain that the store has for it.
func (c *contents) addPair(der []byte, chain []*x509.Certificate) error {
	if len(chain) == 0 {
		return errLoneKey
	}
	key, err := parseKey(der)
	if err != nil {
		return err
	}
	if !same(key, chain[0]) {
		return fmt.Errorf("the private key of %q does not match its certificate", name(chain[0]))
	}
	c.pairs = append(c.pairs, pair{key, chain[0]})
	c.intermediates = append(c.intermediates, chain...)
	return nil
}

func parseKey(der []byte) (crypto.Signer, error) {
	key, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		if rsa, err := x509.ParsePKCS1PrivateKey(der); err == nil {
			return rsa, nil
		}
		if ec, err := x509.ParseECPrivateKey(der); err == nil {
			return ec, nil
		}
		return nil, fmt.Errorf("a private key cannot be read: %w", err)
	}
	if s, ok := key.(crypto.Signer); ok {
		return s, nil
	}
	return nil, errors.New("a private key is of a type that TLS cannot use; use RSA, ECDSA or Ed25519")
}

func same(key crypto.Signer, cert *x509.Certificate) bool {
	public, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	return ok && public.Equal(cert.PublicKey)
}

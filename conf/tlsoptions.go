package conf

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
)

// TLSOptions are the ssl.* options, which tls.* names as well.
type TLSOptions struct {
	Ciphers      []string           `conf:"ssl.ciphers"`   // as written; nil the platform's
	Protocols    []string           `conf:"ssl.protocols"` // as written, known ones only; nil the platform's
	Groups       []tls.CurveID      `conf:"kz:ssl.groups"` // sorted; nil for the defaults
	Encryption   bool               `conf:"ssl.encryption"`
	VerifyClient tls.ClientAuthType `conf:"ssl.verify-client"`
	ClientCAFile string             `conf:"kz:client.ca-file"` // absolute; see [Service.ClientCAFile]
}

var verifyClientWords = []word[tls.ClientAuthType]{
	means("none", tls.NoClientCert), means("optional", tls.VerifyClientCertIfGiven), means("required", tls.RequireAndVerifyClientCert),
}

// RequiresCertificate reports whether the TLS handshake fails for a client without a valid certificate.
func (o TLSOptions) RequiresCertificate() bool {
	return o.VerifyClient == tls.RequireAndVerifyClientCert
}

// RequestsCertificate reports whether clients are asked for a certificate.
func (o TLSOptions) RequestsCertificate() bool { return o.VerifyClient != tls.NoClientCert }

var tlsVersions = []string{"SSLv2Hello", "SSLv3", "TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"}

// checkTLSVersions leaves those that are spoken here.
func (l *loader) checkTLSVersions(n *node, s settings, tag string, o *TLSOptions) {
	at, written := s.pos(tag), o.Protocols
	if o.Protocols = nil; written == nil {
		return
	}
	for _, p := range written {
		switch {
		case !slices.Contains(tlsVersions, p):
			l.errorf(at, "E-4", "%s: %q is not a TLS version <%s> takes; it takes %s", l.service(n), shown(p), tag, list(tlsVersions))
			return
		case strings.HasPrefix(p, "SSL"):
			l.warnf(at, "KZ-5", "%s: <%s> %s is insecure and not supported; remove it", l.service(n), tag, p)
		default:
			o.Protocols = append(o.Protocols, p)
		}
	}
	modern := slices.Contains(o.Protocols, "TLSv1.2") || slices.Contains(o.Protocols, "TLSv1.3")
	if len(o.Protocols) == 0 || !modern && (s.block == acceptBlock || tag != "ssl.protocols") {
		o.Protocols = nil
		l.warnf(at, "KZ-5", "%s: <%s> lists no supported version, so TLSv1.2 and TLSv1.3 are used; list the versions that clients need", l.service(n), tag)
	}
}

// Differs names an option in which accepts of one socket may not differ, but o and p do,
// with both values; "" when there is none.
func (o TLSOptions) Differs(p TLSOptions) (option, x, y string) {
	for _, d := range []struct{ name, x, y string }{
		{"ssl.verify-client", wordFor(verifyClientWords, o.VerifyClient), wordFor(verifyClientWords, p.VerifyClient)},
		{"ssl.ciphers", list(o.Ciphers), list(p.Ciphers)},
		{"ssl.protocols", list(o.Protocols), list(p.Protocols)},
		{"kz:ssl.groups", o.groupNames(), p.groupNames()},
	} {
		if d.x != d.y {
			return d.name, d.x, d.y
		}
	}
	return "", "", ""
}

// cipherFault applies §10.3 as far as it needs no suite table.
func cipherFault(items []string, e *Entry) string {
	if strings.ContainsAny(items[0][:1], "!-+@") {
		return fmt.Sprintf("<%s> starts with the operator %q; name the suites to start from first, such as HIGH,%s", e.Name, shown(items[0]), shown(items[0]))
	}
	for i, it := range items {
		if i > 0 && (it == "DEFAULT" || it == "DEFAULTS") {
			return fmt.Sprintf("<%s> has %s after other items; it must come first", e.Name, it)
		}
	}
	left := slices.DeleteFunc(slices.Clone(items), func(it string) bool {
		return strings.ContainsAny(it[:1], "!-+@") || slices.Contains(items, "!"+it)
	})
	if len(left) == 0 {
		return fmt.Sprintf("<%s> excludes every suite it names; leave at least one", e.Name)
	}
	return ""
}

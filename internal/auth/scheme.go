package auth

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// Scheme is a realm's http-challenge-scheme.
type Scheme uint8

// The schemes served. An Application scheme is answered by the client library
// of KAAZING Gateway, not by a browser.
const (
	Basic Scheme = iota
	ApplicationBasic
	ApplicationToken
	Bearer // RFC 6750
	Silent // clients are asked for nothing: they have a certificate or are refused
)

// String returns the scheme as configured and as challenged.
func (s Scheme) String() string {
	if s.Application() {
		return "Application " + s.Word()
	}
	return s.Word()
}

// Application reports whether only clients of the extended or emulated
// handshake can answer a challenge; all others get 403 (protocol.md §1.7).
func (s Scheme) Application() bool { return s == ApplicationBasic || s == ApplicationToken }

// Word is the scheme word of the Authorization header.
func (s Scheme) Word() string {
	switch s {
	case ApplicationToken:
		return "Token"
	case Bearer:
		return "Bearer"
	}
	return "Basic"
}

// basic reports whether credentials are a name and a password.
func (s Scheme) basic() bool { return s == Basic || s == ApplicationBasic }

// Credentials are what a client presented.
type Credentials struct {
	Scheme Scheme
	// Token is the text after the scheme word, as received; empty when only Chain is there.
	Token string
	// Name and Password are decoded from Token under the Basic kinds.
	Name, Password string
	// Chain is that of [Client].
	Chain []*x509.Certificate
	// Expires is when they end, for the module that knows to say; zero for never.
	Expires time.Time

	// named is for the module that admits: whoever requires a role of the user's name can only
	// mean him, because the module's store has no such role.
	named bool
	// claims are those of the first jwt module that has admitted the token; see [Result].
	claims map[string]string
}

// endBy moves Expires forward to t.
func (c *Credentials) endBy(t time.Time) {
	if c.Expires.IsZero() || t.Before(c.Expires) {
		c.Expires = t
	}
}

// parse reads an Authorization value for the scheme. ours is false when the
// value is empty or of another scheme; ok when the token could be decoded. One that
// comes from a query can have bytes that no header has.
func (s Scheme) parse(authorization []byte) (c *Credentials, ours, ok bool) {
	word, token, _ := bytes.Cut(bytes.Trim(authorization, " \t"), []byte{' '})
	if s == Silent || !bytes.EqualFold(word, []byte(s.Word())) {
		return nil, false, false
	}
	c = &Credentials{Scheme: s, Token: string(bytes.Trim(token, " \t"))}
	if slices.ContainsFunc([]byte(c.Token), func(r byte) bool { return r < ' ' || r == 0x7f }) {
		return c, true, false
	}
	if s.basic() {
		return c, true, c.decodeBasic()
	}
	return c, true, c.Token != ""
}

// decodeBasic takes the name and the password from Token, base64 of "name:password" (RFC 7617 §2). Missing padding
// is tolerated. What is not UTF-8 comes from one of the programs that only know western letters, as many in Java do;
// servers that are asked get it in UTF-8.
func (c *Credentials) decodeBasic() (ok bool) {
	b, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(c.Token, "="))
	if err != nil {
		return false
	}
	if !utf8.Valid(b) {
		b, _ = charmap.Windows1252.NewDecoder().Bytes(b) // which has a character for each byte
		c.Token = base64.StdEncoding.EncodeToString(b)
	}
	c.Name, c.Password, ok = strings.Cut(string(b), ":")
	return ok
}

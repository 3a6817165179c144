//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"crypto/hmac"
	"crypto/tls"
	"encoding/binary"
	"slices"

	"golang.org/x/crypto/cryptobyte"
)

// This file has what differs in TLS 1.2 with an AEAD cipher. Sections are those of RFC 5246.

const (
	// A hello's random follows the heads of its record and its message, and a version.
	randomStart = recordHead + 4 + 2
	randomEnd   = randomStart + 32

	alertWarning                        = 1 // a level
	alertNoRenegotiation tls.AlertError = 100
)

func (r *records) isTLS12() bool { return r.suite >= firstTLS12 }

// version is that of the protocol.
func (r *records) version() uint16 {
	if r.isTLS12() {
		return tls.VersionTLS12
	}
	return tls.VersionTLS13
}

// additionalData returns what is authenticated with n bytes of content (§6.2.3.3), valid until the next call.
func (k *key) additionalData(seq uint64, head []byte, n int) []byte {
	binary.BigEndian.PutUint64(k.extra[:], seq)
	copy(k.extra[8:], head[:3])
	binary.BigEndian.PutUint16(k.extra[11:], uint16(n))
	return k.extra[:]
}

// openOne12 decrypts one record in place.
func (r *records) openOne12(k *key, record []byte) (kind byte, content []byte, err error) {
	body, nonce := record[recordHead:], r.rx.seq
	explicit := len(k.iv) - suites[r.suite].iv
	if len(body) < explicit+sealTag {
		return 0, nil, alertBadRecordMAC
	}
	if explicit > 0 {
		body, nonce = body[explicit:], binary.BigEndian.Uint64(body)
	}
	content, err = k.aead.Open(body[:0], k.number(nonce), body, k.additionalData(r.rx.seq, record, len(body)-sealTag))
	if err != nil {
		return 0, nil, alertBadRecordMAC
	}
	r.rx.seq++
	if len(content) > maxPlain {
		return 0, nil, alertRecordOverflow
	}
	return record[0], content, nil
}

// sealOne12 appends one record to dst. Its number is its explicit nonce, as in crypto/tls, which has sealed the first.
func (r *records) sealOne12(k *key, dst []byte, kind byte, p []byte) []byte {
	explicit := len(k.iv) - suites[r.suite].iv
	at, n := len(dst), explicit+len(p)+sealTag
	dst = append(slices.Grow(dst, recordHead+n), kind, 3, 3, byte(n>>8), byte(n))
	if explicit > 0 {
		dst = binary.BigEndian.AppendUint64(dst, r.tx.seq)
	}
	dst = k.aead.Seal(dst, k.number(r.tx.seq), p, k.additionalData(r.tx.seq, dst[at:], len(p)))
	r.tx.seq++
	return dst
}

// control12 takes a record other than data, as crypto/tls does: it refuses renegotiation, and ignores a few warnings in
// a row.
func (r *records) control12(kind byte, p []byte) error {
	switch {
	case kind == recordHandshake && r.flags&recordClient != 0:
		return alertNoRenegotiation
	case kind != recordAlert:
		return alertUnexpectedMessage
	case len(p) != 2 || p[0] != alertWarning || tls.AlertError(p[1]) == alertCloseNotify:
		return alerted(p)
	}
	r.updates++
	if r.updates > maxUpdates {
		return alertUnexpectedMessage
	}
	return nil
}

// hear notes the first bytes that the peer sends in a handshake.
func (t *trafficSecrets) hear(p []byte) { t.heard += copy(t.hello[t.heard:], p) }

// keyBlock derives the key and IV of each side from the master secret (§6.3). hello is the first that we have sent.
func (t *trafficSecrets) keyBlock(s *suite, isClient bool, hello []byte) (client, server [maxSecret]byte) {
	if len(hello) < randomEnd {
		return client, server
	}
	serverRandom, clientRandom := hello[randomStart:randomEnd], t.hello[randomStart:]
	if isClient {
		serverRandom, clientRandom = clientRandom, serverRandom
	}
	seed := slices.Concat([]byte("key expansion"), serverRandom, clientRandom)
	mac := hmac.New(s.hash.New, t.master[:])
	sum := func(parts ...[]byte) []byte {
		mac.Reset()
		mac.Write(slices.Concat(parts...))
		return mac.Sum(nil)
	}
	var block []byte
	for a := sum(seed); len(block) < 2*s.secretLen(); a = sum(a) { // P_hash (§5)
		block = append(block, sum(a, seed)...)
	}
	keys, ivs := block[:2*s.key], block[2*s.key:]
	copy(client[:], slices.Concat(keys[:s.key], ivs[:s.iv]))
	copy(server[:], slices.Concat(keys[s.key:], ivs[s.iv:2*s.iv]))
	return client, server
}

// noteSession takes the master secret from a session, because crypto/tls logs none when it resumes one. The encoding
// may change with Go: then newRecords finds the keys wrong and the connection stays with crypto/tls, which a test
// notices.
func (t *trafficSecrets) noteSession(session *tls.SessionState) {
	b, err := session.Bytes()
	s := cryptobyte.String(b)
	var version uint16
	var secret cryptobyte.String
	const typeSuiteAndTime = 1 + 2 + 8
	if err == nil && s.ReadUint16(&version) && version == tls.VersionTLS12 && s.Skip(typeSuiteAndTime) && s.ReadUint8LengthPrefixed(&secret) {
		copy(t.master[:], secret)
	}
}

// wrapSession returns a function for [tls.Config].WrapSession that makes tickets with the keys of issuer. A server
// issues a ticket in every handshake that it resumes.
func (t *trafficSecrets) wrapSession(issuer *tls.Config) func(tls.ConnectionState, *tls.SessionState) ([]byte, error) {
	return func(state tls.ConnectionState, session *tls.SessionState) ([]byte, error) {
		if state.Version == tls.VersionTLS12 && state.DidResume {
			t.noteSession(session)
		}
		return issuer.EncryptTicket(state, session)
	}
}

// A watchedCache is the session cache of one client handshake.
type watchedCache struct {
	tls.ClientSessionCache
	secrets *trafficSecrets
}

// Get notes the session that the handshake tries to resume. A full handshake replaces its secret.
func (c watchedCache) Get(key string) (*tls.ClientSessionState, bool) {
	cached, ok := c.ClientSessionCache.Get(key)
	if _, session, err := cached.ResumptionState(); err == nil && session != nil {
		c.secrets.noteSession(session)
	}
	return cached, ok
}

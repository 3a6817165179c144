//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"bytes"
	"crypto"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha512"
	"crypto/tls"
	"encoding/binary"
	"encoding/hex"
	"hash"
	"slices"

	"golang.org/x/crypto/chacha20poly1305"
)

// A suite is a cipher suite whose records we read and write (RFC 8446 §B.4, RFC 5288, RFC 5289, RFC 7905).
type suite struct {
	id   uint16
	key  int // bytes of a key
	aead func(key []byte) (cipher.AEAD, error)
	hash crypto.Hash
	iv   int // bytes of a nonce that TLS 1.2 derives, while the others travel in each record; 0 for TLS 1.3
}

// suites are the AEAD suites of crypto/tls. The number 0 stands for no suite.
var suites = [...]suite{
	1:  {tls.TLS_AES_128_GCM_SHA256, 16, newGCM, crypto.SHA256, 0},
	2:  {tls.TLS_CHACHA20_POLY1305_SHA256, 32, chacha20poly1305.New, crypto.SHA256, 0},
	3:  {tls.TLS_AES_256_GCM_SHA384, 32, newGCM, crypto.SHA384, 0},
	4:  {tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, 16, newGCM, crypto.SHA256, 4},
	5:  {tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, 32, newGCM, crypto.SHA384, 4},
	6:  {tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, 32, chacha20poly1305.New, crypto.SHA256, 12},
	7:  {tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, 16, newGCM, crypto.SHA256, 4},
	8:  {tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384, 32, newGCM, crypto.SHA384, 4},
	9:  {tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256, 32, chacha20poly1305.New, crypto.SHA256, 12},
	10: {tls.TLS_RSA_WITH_AES_128_GCM_SHA256, 16, newGCM, crypto.SHA256, 4},
	11: {tls.TLS_RSA_WITH_AES_256_GCM_SHA384, 32, newGCM, crypto.SHA384, 4},
}

// firstTLS12 is the number from which suites are those of TLS 1.2.
const firstTLS12 = 4

// suiteNumber returns the index of a cipher suite in suites, or 0.
func suiteNumber(id uint16) uint8 {
	return uint8(max(0, slices.IndexFunc(suites[:], func(s suite) bool { return s.id == id })))
}

// secretLen is the length of the secret of one direction. In TLS 1.2 that is its key, followed by its IV.
func (s *suite) secretLen() int {
	if s.iv > 0 {
		return s.key + s.iv
	}
	return s.hash.Size()
}

// maxSecret is the length of the longest secret.
const maxSecret = sha512.Size384

// secretTails hold what does not fit into a [direction]. They lie apart so that the common suites do not pay for them.
type secretTails struct{ rx, tx [maxSecret - secretSize]byte }

// secretOf returns the whole secret of d, which is &r.rx or &r.tx, followed by zeros.
func (r *records) secretOf(d *direction) (secret [maxSecret]byte) {
	copy(secret[:], d.secret[:])
	switch {
	case r.tails == nil:
	case d == &r.rx:
		copy(secret[secretSize:], r.tails.rx[:])
	default:
		copy(secret[secretSize:], r.tails.tx[:])
	}
	return secret
}

// setSecrets replaces the secrets of both directions.
func (r *records) setSecrets(rx, tx [maxSecret]byte) {
	r.rx.secret, r.tx.secret = [secretSize]byte(rx[:]), [secretSize]byte(tx[:])
	if suites[r.suite].secretLen() > secretSize {
		r.tails = new(secretTails) // a copy of r keeps its own
		copy(r.tails.rx[:], rx[secretSize:])
		copy(r.tails.tx[:], tx[secretSize:])
	}
}

func newGCM(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(block)
}

// expand is HKDF-Expand-Label with an empty context (§7.1) into dst, which is no longer
// than a hash: then it is a single HMAC, and mac is keyed once for all labels of a secret.
func expand(mac hash.Hash, label string, dst []byte) {
	var b [2 * secretSize]byte
	info := append(b[:0], 0, byte(len(dst)), byte(len("tls13 ")+len(label)))
	info = append(append(info, "tls13 "...), label...)
	mac.Reset()
	mac.Write(append(info, 0, 1))
	copy(dst, mac.Sum(b[:0]))
}

// A key protects one direction. It is made from the direction's secret, and may be
// forgotten at any time.
type key struct {
	aead  cipher.AEAD
	iv    [chacha20poly1305.NonceSize]byte
	nonce [chacha20poly1305.NonceSize]byte // of the record at hand
	extra [8 + recordHead]byte             // its additional data in TLS 1.2

	updates uint16 // recent KeyUpdates of the peer; see maxUpdateBurst
}

// ready makes the key of d, a direction of r, if there is none.
func (k *key) ready(r *records, d *direction) {
	if k.aead == nil {
		k.derive(&suites[r.suite], r.secretOf(d))
	}
}

// derive makes the key (§7.3).
func (k *key) derive(s *suite, secret [maxSecret]byte) {
	if s.iv > 0 {
		copy(k.iv[:], secret[s.key:s.secretLen()])
	} else {
		mac := hmac.New(s.hash.New, secret[:s.secretLen()])
		expand(mac, "iv", k.iv[:])
		expand(mac, "key", secret[:s.key])
	}
	aead, err := s.aead(secret[:s.key])
	if err != nil {
		panic(err) // the key has the length that the AEAD wants
	}
	k.aead = aead
}

// number returns the nonce of a record (§5.3), valid until the next call.
func (k *key) number(seq uint64) []byte {
	k.nonce = k.iv
	tail := k.nonce[len(k.nonce)-8:]
	binary.BigEndian.PutUint64(tail, binary.BigEndian.Uint64(tail)^seq)
	return k.nonce[:]
}

// update goes on to the next secret of d, a direction of r (§7.2).
func (k *key) update(r *records, d *direction) {
	s, rx, tx := &suites[r.suite], r.secretOf(&r.rx), r.secretOf(&r.tx)
	secret := tx[:s.secretLen()]
	if d == &r.rx {
		secret = rx[:s.secretLen()]
	}
	expand(hmac.New(s.hash.New, secret), "traffic upd", secret)
	r.setSecrets(rx, tx)
	d.seq = 0
	*k = key{updates: k.updates}
}

// trafficSecrets takes the secrets from crypto/tls, which tells them as lines for a
// key log: a label, the client's random and the secret.
type trafficSecrets struct {
	client, server [maxSecret]byte // of TLS 1.3
	master         [maxSecret]byte // of TLS 1.2
	hello          [randomEnd]byte // the first bytes that the peer has sent
	heard          int             // how many of them have come
}

// Write implements [io.Writer] for [tls.Config].KeyLogWriter.
func (t *trafficSecrets) Write(line []byte) (int, error) {
	label, rest, _ := bytes.Cut(bytes.TrimSpace(line), []byte(" "))
	_, secret, _ := bytes.Cut(rest, []byte(" "))
	if len(secret) <= 2*maxSecret {
		switch string(label) {
		case "CLIENT_TRAFFIC_SECRET_0":
			_, _ = hex.Decode(t.client[:], secret)
		case "SERVER_TRAFFIC_SECRET_0":
			_, _ = hex.Decode(t.server[:], secret)
		case "CLIENT_RANDOM":
			_, _ = hex.Decode(t.master[:], secret)
		}
	}
	return len(line), nil
}

// newRecords continues where a handshake has ended. sent is what we sent in it: the last
// of it, a session ticket or the Finished of TLS 1.2, may already have been under the key of tx,
// and whatever opens with that key has a number. For a suite that is not ours it returns no records.
func newRecords(id uint16, t *trafficSecrets, client bool, sent [][]byte) records {
	r := records{suite: suiteNumber(id)}
	rx, tx := t.client, t.server
	if r.isTLS12() {
		rx, tx = t.keyBlock(&suites[r.suite], client, sent[0])
	}
	if client {
		rx, tx, r.flags = tx, rx, recordClient
	}
	if r.suite == 0 || tx == [maxSecret]byte{} || rx == [maxSecret]byte{} {
		return records{}
	}
	r.setSecrets(tx, rx)
	peer := r // reads what we have sent
	r.setSecrets(rx, tx)
	var k key
	for _, p := range sent {
		for len(p) >= recordHead {
			n := min(recordHead+int(binary.BigEndian.Uint16(p[3:])), len(p))
			if p[0] == recordData || r.isTLS12() {
				_, _, _ = peer.openOne(&k, bytes.Clone(p[:n])) // counts it if it opens
			}
			p = p[n:]
		}
	}
	r.tx.seq = peer.rx.seq
	if r.isTLS12() {
		if r.tx.seq != 1 { // our own Finished does not open, so the keys are wrong
			return records{}
		}
		r.rx.seq = 1 // the peer's Finished
	}
	return r
}

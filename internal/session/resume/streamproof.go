package resume

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"strconv"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// With kz:client.credentials set to "any", the client of a byte stream gets a key in the first response, and signs each
// later request with it. The key is never sent again and a signed resume request works only once, so a logged request
// cannot be replayed. Such a client need not repeat any cookie.

const (
	keyHeader   = "Kz-Key"   // header of the first response, with the signing key
	proofHeader = "Kz-Proof" // header of later requests, with the value "COUNTER MAC"
	macLen      = 16
)

// A signer holds the state for verifying the signed requests of a stream's client. The field names are part of the
// upgrade snapshot.
type signer struct {
	Key       []byte // the key as sent to the client; empty if the stream has none
	Counter   uint64 // the highest counter of a signed request so far
	HasSigned bool   // the client has signed a request, so unsigned ones are refused
}

// A proof is the parsed proofHeader of a request. It aliases the request.
type proof struct {
	counter uint64
	mac     []byte // the signature, in hexadecimal
	command []byte // the signed text, which follows the secret in [Header]
}

func parseProof(head *http1.Request, session []byte) (p proof) {
	text, _ := head.Header(proofHeader)
	counter, mac, _ := bytes.Cut(text, []byte{' '})
	p.counter, _ = parseCount(counter) // a malformed counter fails the MAC check
	_, p.command, _ = bytes.Cut(session, []byte{' '})
	p.mac = mac
	return p
}

func (p *proof) isSignedWith(key []byte) bool {
	if len(p.mac) != hex.EncodedLen(macLen) {
		return false
	}
	h := hmac.New(sha256.New, key)
	h.Write(append(append(strconv.AppendUint(nil, p.counter, 10), ' '), p.command...))
	return hmac.Equal(p.mac, hex.AppendEncode(nil, h.Sum(nil)[:macLen]))
}

// offerKey gives the stream a key, and adds it to the first response.
func (s *Stream) offerKey(fields []http1.Field) []http1.Field {
	random := newSecret()
	key := random.append(nil)
	s.table.signers[s.key] = &signer{Key: key}
	return withExposed(fields, keyHeader, key)
}

// IsReplay reports whether r is a signed resume request whose counter is not higher than the latest one. A proxy or an
// HTTP runtime may have repeated the request, so the client must be told to retry.
func (t *Table) IsReplay(r *Request) bool {
	k := t.signers[r.ID.Key]
	return k != nil && r.Intent == ResumeBytes && r.proof.counter <= k.Counter && r.proof.isSignedWith(k.Key)
}

// isFromClient reports whether r is signed, or repeats the credentials of a client that does not sign. It records the
// counter of a signed request, so that the request cannot be replayed.
func (t *Table) isFromClient(r *Request, head *http1.Request) bool {
	k := t.signers[r.ID.Key]
	switch {
	case k == nil && (r.Intent == Cancel || r.Intent == Acknowledge):
		// Require no credentials: these requests return no data, and the client may send them after a logout.
		return true
	case k != nil && r.proof.isSignedWith(k.Key) && !t.IsReplay(r):
		k.Counter, k.HasSigned = max(k.Counter, r.proof.counter), true
		return true
	case k != nil && k.HasSigned:
		return false
	}
	bound, ok := t.credentials[r.ID.Key]
	return !ok || bound.areIn(head)
}

// AuthorizeAck reports whether an acknowledgement is from the stream's client. If it has the right secret but the wrong
// credentials, and the client has never signed a request, the client's cookies may have changed. The stream then stops
// waiting for acknowledgements, so that it does not stall.
func (t *Table) AuthorizeAck(r *Request, head *http1.Request) bool {
	if t.isFromClient(r, head) {
		return true
	}
	if s := t.streams[r.ID.Key]; r.secret.equal(&s.secret) && !t.signers[s.key].HasSigned {
		s.flags &^= acknowledges
		s.resumeSource()
	}
	return false
}

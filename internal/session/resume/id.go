package resume

import (
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"encoding/binary"
)

// An ID identifies a session. It is not secret, and may appear in URLs and logs.
type ID struct {
	Owner uint64 // the instance number of the owning member; 0 without a cluster
	Key   uint64 // the high 32 bits are the shard, which identifies the loop; the rest is random
}

func shardOf(key uint64) uint32 { return uint32(key >> 32) }

// A Secret proves that a client is the one that began a session.
type Secret [16]byte

// tokenLen is the length of an encoded ID or Secret.
const tokenLen = 22

var encoding = base64.RawURLEncoding.Strict()

func newSecret() (s Secret) {
	rand.Read(s[:])
	return s
}

// String returns a placeholder, so that a secret never appears in logs.
func (Secret) String() string { return "[secret]" }

func (s *Secret) append(dst []byte) []byte { return encoding.AppendEncode(dst, s[:]) }

func (s *Secret) equal(other *Secret) bool { return subtle.ConstantTimeCompare(s[:], other[:]) == 1 }

func (id ID) append(dst []byte) []byte {
	var b [16]byte
	binary.BigEndian.PutUint64(b[:], id.Owner)
	binary.BigEndian.PutUint64(b[8:], id.Key)
	return encoding.AppendEncode(dst, b[:])
}

func parseToken(text []byte) (b [16]byte, ok bool) {
	if len(text) != tokenLen {
		return b, false
	}
	n, err := encoding.Decode(b[:], text)
	return b, err == nil && n == len(b)
}

func parseID(text []byte) (ID, bool) {
	b, ok := parseToken(text)
	return ID{binary.BigEndian.Uint64(b[:]), binary.BigEndian.Uint64(b[8:])}, ok
}

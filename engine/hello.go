//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"encoding/binary"

	"golang.org/x/crypto/cryptobyte"
)

// classifyHello returns the lane for a client whose first bytes are p, or false while the record of its ClientHello
// is incomplete. It only schedules: crypto/tls validates the message, and rejects what is not TLS.
func classifyHello(p []byte) (l lane, complete bool) {
	const handshakeRecord, majorVersion = 22, 3
	if len(p) < recordHead {
		return laneFull, false
	}
	n := recordHead + int(binary.BigEndian.Uint16(p[3:]))
	switch {
	case p[0] != handshakeRecord || p[1] != majorVersion || n > recordHead+maxPlain:
		return laneFull, true
	case len(p) < n:
		return laneFull, false
	case offersTicket(p[recordHead:n]):
		return laneResuming, true
	}
	return laneFull, true
}

// offersTicket reports whether a ClientHello (RFC 8446 §4.1.2) has a pre-shared key or a ticket of TLS 1.2 (RFC 5077).
func offersTicket(hello cryptobyte.String) bool {
	const (
		headVersionAndRandom        = 4 + 2 + 32
		sessionTicket, preSharedKey = 35, 41
	)
	var sessionID, ciphers, compression, extensions, data cryptobyte.String
	ok := hello.Skip(headVersionAndRandom) && hello.ReadUint8LengthPrefixed(&sessionID) && hello.ReadUint16LengthPrefixed(&ciphers) &&
		hello.ReadUint8LengthPrefixed(&compression) && hello.ReadUint16LengthPrefixed(&extensions)
	var kind uint16
	for ok && extensions.ReadUint16(&kind) && extensions.ReadUint16LengthPrefixed(&data) {
		if (kind == sessionTicket || kind == preSharedKey) && len(data) > 0 {
			return true
		}
	}
	return false
}

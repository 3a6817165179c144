package headers

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// Protocol is the field in which a WebSocket client offers subprotocols, and the only one that a page can set.
const Protocol = "Sec-WebSocket-Protocol"

// Offered returns the subprotocols of a request as one list, over all its lines (RFC 6455 §11.3.4).
func Offered(r *http1.Request) []byte { return http1.JoinLines(r.Headers(), Protocol) }

// CutToken takes each marker, and the token that follows it, out of a list of subprotocols:
//
//	chat, access_token, eyJhbGci…  →  chat
//
// found reports whether the list has the marker. token is nil unless there is exactly one. An empty marker is in no list.
func CutToken(list []byte, marker string) (rest, token []byte, found bool) {
	if marker == "" || !bytes.Contains(list, []byte(marker)) {
		return list, nil, false
	}
	rest = make([]byte, 0, len(list)*3/2)
	markers, isToken := 0, false
	for item := range http1.Items(list, ',') {
		switch {
		case string(item) == marker:
			markers, isToken = markers+1, true
		case isToken:
			token, isToken = item, false
		default:
			rest = append(append(rest, separator...), item...)
		}
	}
	if markers != 1 {
		token = nil
	}
	return bytes.TrimPrefix(rest, []byte(separator)), token, markers > 0
}

package wsproto

import (
	"crypto/fips140"
	"crypto/sha1"
	"encoding/base64"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// acceptGUID is the constant of RFC 6455 §1.3.
const acceptGUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"

// AppendAccept appends the 28 bytes of Sec-WebSocket-Accept that answer key
// (RFC 6455 §4.2.2).
func AppendAccept(dst, key []byte) []byte {
	var buf [64 + len(acceptGUID)]byte
	var sum [sha1.Size]byte
	// The hash only shows that the server speaks WebSocket, so FIPS 140 does not apply to it (§10.8).
	fips140.WithoutEnforcement(func() { sum = sha1.Sum(append(append(buf[:0], key...), acceptGUID...)) })
	return base64.StdEncoding.AppendEncode(dst, sum[:])
}

// KaazingReason is the reason phrase of KAAZING Gateway's 101. Its Java, iOS and C clients refuse any other.
const KaazingReason = "Web Socket Protocol Handshake"

// An Answer is the 101 of a successful opening handshake (protocol.md §1.7).
// The zero value is complete; every field adds lines. It may be reused.
type Answer struct {
	Protocol   string        // chosen subprotocol
	Extensions []string      // one Sec-WebSocket-Extensions line each
	Headers    []http1.Field // extra lines in any order, such as Access-Control-*
	SetCookie  []byte        // value of a Set-Cookie line, written last
	Server     []byte
	Date       []byte // IMF-fixdate, 29 bytes

	// IsKaazing selects [KaazingReason] instead of the standard reason phrase, "Switching Protocols".
	IsKaazing bool
}

// An Acceptance is all that an [Answer] takes from the request. Unlike the request, it borrows no memory.
type Acceptance struct {
	accept  [28]byte // the value of Sec-WebSocket-Accept
	upgrade string   // the value of Upgrade
}

// AcceptanceOf returns the Acceptance of r, which [CheckUpgrade] has let pass.
func AcceptanceOf(r *http1.Request) (c Acceptance) {
	key, _ := r.Header("Sec-WebSocket-Key")
	AppendAccept(c.accept[:0], key)
	c.upgrade = UpgradeValue(r)
	return c
}

// Append appends the answer to r, which [CheckUpgrade] has let pass. The
// Upgrade value is `WebSocket` if the client wrote exactly that.
func (a *Answer) Append(dst []byte, r *http1.Request) []byte {
	return a.AppendFor(dst, new(AcceptanceOf(r)))
}

// AppendFor is like [Answer.Append] for a request of which only c is left.
func (a *Answer) AppendFor(dst []byte, c *Acceptance) []byte {
	if a.IsKaazing {
		dst = append(dst, "HTTP/1.1 101 "+KaazingReason+"\r\n"...)
	} else {
		dst = append(dst, "HTTP/1.1 101 Switching Protocols\r\n"...)
	}
	h := a.Headers
	if len(h) > 1 && !http1.InOrder(h) {
		var buf [24]http1.Field
		h = http1.Sort(append(buf[:0], h...))
	}
	dst, h = http1.AppendUpTo(dst, h, "Connection")
	dst = append(dst, "Connection: Upgrade\r\n"...)
	if len(a.Date) > 0 {
		dst, h = http1.Merge(dst, h, "Date", a.Date)
	}
	dst, h = http1.AppendUpTo(dst, h, "Sec-WebSocket-Accept")
	dst = append(append(append(dst, "Sec-WebSocket-Accept: "...), c.accept[:]...), '\r', '\n')
	for _, e := range a.Extensions {
		dst, h = http1.Merge(dst, h, "Sec-WebSocket-Extensions", e)
	}
	if a.Protocol != "" {
		dst, h = http1.Merge(dst, h, "Sec-WebSocket-Protocol", a.Protocol)
	}
	if len(a.Server) > 0 {
		dst, h = http1.Merge(dst, h, "Server", a.Server)
	}
	if len(h) > 0 { // Few answers have headers left here, so skip the call.
		dst, h = http1.AppendUpTo(dst, h, "Upgrade")
	}
	dst = append(append(append(dst, "Upgrade: "...), c.upgrade...), '\r', '\n')
	dst = http1.MergeRest(dst, h, a.SetCookie)
	return append(dst, '\r', '\n')
}

// UpgradeValue returns the value of the Upgrade line that answers r: its own
// `WebSocket`, or `websocket`.
func UpgradeValue(r *http1.Request) string {
	if v, _ := r.Header("Upgrade"); string(v) == "WebSocket" {
		return "WebSocket"
	}
	return "websocket"
}

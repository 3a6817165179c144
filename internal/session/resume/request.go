package resume

import (
	"bytes"
	"strconv"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto/sse"
)

// Header and Param are the header and the query parameter with which a request asks for resumption. Web pages use the
// query, because they cannot add a header to a WebSocket handshake, and a header on another request would need a CORS
// preflight.
const (
	Header = "Kz-Session"
	Param  = ".kresume"
)

// An Intent is the resumption operation that a request asks for.
type Intent uint8

// The values of Intent.
const (
	None         Intent = iota
	BeginSocket         // a handshake asks for a [Socket]
	BeginBytes          // a request asks for a [Stream] that continues by byte offset
	ResumeSocket        // a handshake resumes a [Socket]; the secret follows inside the WebSocket
	ResumeEvents        // a request resumes an event stream by Last-Event-ID
	ResumeBytes
	Cancel      // the client does not need the rest of its stream
	Acknowledge // the client has received its stream up to a position
)

// IsResume reports whether the request refers to an existing session.
func (i Intent) IsResume() bool { return i >= ResumeSocket }

// A Request holds the resumption parameters of an HTTP request.
type Request struct {
	Intent   Intent
	Word     []byte // the client's token that tags control messages until it has the secret; aliases the request
	ID       ID
	secret   Secret
	position uint64 // the number of events or bytes that the client has received
	proof    proof

	// ForCall is set if the event ID is from the response to an MCP call, which a new request cannot replace.
	ForCall bool
	// DecodesGzip is set if a [BeginBytes] client decodes gzip itself.
	DecodesGzip bool
	// FollowsRedirect is set if a [BeginBytes] client understands [HideRedirect].
	FollowsRedirect bool
}

// ParseHandshake returns the resumption parameters of a WebSocket handshake.
func ParseHandshake(head *http1.Request) Request {
	value, ok := head.Header(Header)
	if !ok {
		value, _ = head.QueryParam(Param)
	}
	word, encodedID, returns := bytes.Cut(value, []byte{'.'})
	if !session.IsClientToken(word) {
		return Request{}
	}
	if !returns {
		return Request{Intent: BeginSocket, Word: word}
	}
	if id, ok := parseID(encodedID); ok {
		return Request{Intent: ResumeSocket, Word: word, ID: id}
	}
	return Request{}
}

// ParseRequest returns the resumption parameters of a plain HTTP request. A request with a session ID in its query
// counts as a resume request even without a secret, so neither it nor its CORS preflight ever reaches a backend.
func ParseRequest(head *http1.Request) Request {
	header, _ := head.Header(Header)
	param, _ := head.QueryParam(Param)
	if id, ok := parseID(param); ok {
		r := parseByteResume(id, header)
		r.proof = parseProof(head, header)
		return r
	}
	if string(header) == "stream" || string(param) == "stream" {
		return Request{Intent: BeginBytes, DecodesGzip: decodesGzip(head), FollowsRedirect: head.HasToken(DecodesHeader, "location")}
	}
	return parseEventID(sse.LastEventID(head))
}

// parseByteResume parses the [Header] of a byte stream's resume request: the secret, followed by "OFFSET", "ack
// OFFSET", "ack end" or "cancel". For anything else the secret stays zero, which matches no session.
func parseByteResume(id ID, header []byte) Request {
	r := Request{Intent: ResumeBytes, ID: id}
	secret, offset, _ := bytes.Cut(header, []byte{' '})
	offset, isAck := bytes.CutPrefix(offset, []byte("ack "))
	position, ok := parseCount(offset)
	switch {
	case isAck && string(offset) == "end":
		r.Intent, position, ok = Acknowledge, wholeBody, true
	case isAck:
		r.Intent = Acknowledge
	case string(offset) == "cancel":
		r.Intent, ok = Cancel, true
	}
	if ok {
		r.secret, _ = parseToken(secret)
		r.position = position
	}
	return r
}

const eventIDPrefix = "kz."

// appendEventID appends the event ID for a client that has received count events. forCall (see [Request.ForCall]) is
// encoded as a leading zero in the count.
func appendEventID(dst []byte, id ID, secret *Secret, count uint64, forCall bool) []byte {
	dst = append(id.append(append(dst, eventIDPrefix...)), '.')
	if dst = append(secret.append(dst), '.'); forCall {
		dst = append(dst, '0')
	}
	return strconv.AppendUint(dst, count, 10)
}

// IsEventID reports whether text is an event ID made by a gateway.
func IsEventID(text []byte) bool { return bytes.HasPrefix(text, []byte(eventIDPrefix)) }

func parseEventID(text []byte) Request {
	text, isOurs := bytes.CutPrefix(text, []byte(eventIDPrefix))
	if !isOurs {
		return Request{}
	}
	encodedID, text, _ := bytes.Cut(text, []byte{'.'})
	encodedSecret, encodedCount, _ := bytes.Cut(text, []byte{'.'})
	id, hasID := parseID(encodedID)
	secret, hasSecret := parseToken(encodedSecret)
	count, hasCount := parseCount(encodedCount)
	if !hasID || !hasSecret || !hasCount {
		return Request{}
	}
	return Request{Intent: ResumeEvents, ID: id, secret: secret, position: count, ForCall: len(encodedCount) > 1 && encodedCount[0] == '0'}
}

func parseCount(text []byte) (uint64, bool) {
	n, err := strconv.ParseUint(string(text), 10, 63)
	return n, err == nil
}

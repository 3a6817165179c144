package resume

import (
	"bytes"
	"strconv"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/sse"
	"github.com/kzfast/kzfast/internal/session"
)

// Where a request speaks of resumption. Pages use the query, because they cannot add a header to a handshake, and would
// need a preflight for one in a request.
const (
	Header = "Kz-Session"
	Param  = ".kresume"
)

// An Intent is what a request wants of this package.
type Intent uint8

// The intents.
const (
	None         Intent = iota
	BeginSocket         // a handshake asks for a [Socket]
	BeginBytes          // a request asks for a [Stream] that continues by byte offset
	ResumeSocket        // the secret follows inside the WebSocket
	ResumeEvents        // by Last-Event-ID
	ResumeBytes
	Cancel      // the client has no use for the rest of its stream
	Acknowledge // the client has received its stream up to a position
)

// IsReturn reports whether the request is for an existing session.
func (i Intent) IsReturn() bool { return i >= ResumeSocket }

// A Request is what an HTTP request says about resumption.
type Request struct {
	Intent   Intent
	Word     []byte // tags the first message to a WebSocket client; it aliases the request
	ID       ID
	secret   Secret
	position uint64 // the events or bytes that the client has
	proof    proof

	// ForCall says that the event ID is from the response to an MCP call, which a new request cannot replace.
	ForCall bool
	// DecodesGzip says that the client of a [BeginBytes] decodes gzip itself.
	DecodesGzip bool
	// FollowsRedirect says that the client of a [BeginBytes] understands [HideRedirect].
	FollowsRedirect bool
}

// ParseHandshake reads a WebSocket handshake.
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

// ParseRequest reads a plain HTTP request. One that names an ID in its query is a return even without a secret, as its
// preflight is, and so never reaches a backend.
func ParseRequest(head *http1.Request) Request {
	header, _ := head.Header(Header)
	param, _ := head.QueryParam(Param)
	if id, ok := parseID(param); ok {
		r := parseByteReturn(id, header)
		r.proof = parseProof(head, header)
		return r
	}
	if string(header) == "stream" || string(param) == "stream" {
		return Request{Intent: BeginBytes, DecodesGzip: decodesGzip(head), FollowsRedirect: head.HasToken(DecodesHeader, "location")}
	}
	return parseEventID(sse.LastEventID(head))
}

// parseByteReturn reads SECRET and then "OFFSET", "ack OFFSET", "ack end" or "cancel".
// Anything else leaves the secret zero, which opens no session.
func parseByteReturn(id ID, header []byte) Request {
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

// appendEventID appends the ID of the event after which a client has count of them. A leading zero in the count,
// which release 1.3.0 reads too, stands for [Request.ForCall].
func appendEventID(dst []byte, id ID, secret *Secret, count uint64, forCall bool) []byte {
	dst = append(id.append(append(dst, eventIDPrefix...)), '.')
	if dst = append(secret.append(dst), '.'); forCall {
		dst = append(dst, '0')
	}
	return strconv.AppendUint(dst, count, 10)
}

// IsEventID reports whether a gateway has made this ID of an event.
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

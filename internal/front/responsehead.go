package front

import (
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A framing is how the client finds the end of the response body.
type framing uint8

const (
	framedByHandler framing = iota // The handler has set a Content-Length, or writes chunks itself.
	framedByChunks                 // Write adds the chunked encoding.
	unframed                       // The body ends when the connection closes.
	bodiless                       // The response has no body, and writes are discarded.
)

// Inform implements [loophttp.RequestContext]. It sends a 1xx response, except to HTTP/1.0 clients, which do not
// understand them.
func (rc *requestContext) Inform(status int, reason []byte, fields []http1.Field) {
	if rc.http10 {
		return
	}
	rc.w.Out = appendHead(rc.w.Out[:0], status, reason, fields)
	rc.x.t.Send(append(rc.w.Out, '\r', '\n'))
	rc.restartHalfCloseTimer()
}

// Respond sends the status line and headers of a backend's response to the client. isUnframed means that the body has
// neither a length nor chunks, and ends when the connection closes.
func (rc *requestContext) Respond(status int, reason []byte, fields []http1.Field, isUnframed bool) {
	if rc.addsLastEventID {
		fields = append(fields, allowsLastEventID)
	}
	if rc.route.Resumption != nil && rc.respondResumable(status, reason, fields) {
		return
	}
	rc.inner.noteResponse(status, fields)
	fields = rc.beginBody(status, fields)
	rc.writeHead(status, reason, fields, isUnframed && rc.encoding == nil)
}

// RespondUnsized sends the status line and headers for a body of unknown length. Write then adds the chunked encoding,
// except for HTTP/1.0 clients.
func (rc *requestContext) RespondUnsized(status int, reason []byte, fields []http1.Field) {
	fields = rc.beginBody(status, rc.route.Responses.addMissing(fields))
	if rc.encoding == nil && !rc.http10 {
		fields, rc.framing = append(fields, chunkedEncoding), framedByChunks
	}
	rc.writeHead(status, reason, fields, rc.framing != framedByChunks)
}

// beginBody sets up the login expiry and the compression of a response body, and returns the headers to send to the
// client.
func (rc *requestContext) beginBody(status int, fields []http1.Field) []http1.Field {
	_, sized := http1.Find(fields, "Content-Length")
	rc.limitStream(sized)
	if rc.offer.Enabled {
		return rc.compressResponse(status, fields)
	}
	return fields
}

func (rc *requestContext) writeHead(status int, reason []byte, fields []http1.Field, isUnframed bool) {
	abandonsBody := rc.x.bodyUnread && !rc.duplex
	rc.close = isUnframed || rc.isLast() || abandonsBody
	rc.setUnframed(isUnframed)
	status, reason, fields = rc.applyCORS(status, reason, fields)
	rc.countResponse(status)
	if rc.needsPrivate(status, fields) {
		rc.w.privateFields = append(append(rc.w.privateFields[:0], fields...), cachePrivately)
		fields = rc.w.privateFields
	}
	fields = rc.withRenewed(fields)
	if s := streamOf(rc.x); s == nil || rc.encoding != nil || !s.WriteHead(status, fields) {
		rc.w.Out = append(appendHead(rc.w.Out[:0], status, reason, fields), connectionLine(rc, isUnframed)...)
		rc.w.Out = append(rc.w.Out, '\r', '\n')
		rc.sendHead(rc.w.Out)
	}
	rc.restartHalfCloseTimer()
}

var cachePrivately = http1.Field{Name: []byte("Cache-Control"), Value: []byte("private")}

func hasCookieLogin(r *Route) bool { return r != nil && r.Options.CookieLogin }

// needsPrivate reports whether a response must get "Cache-Control: private", because it is behind a cookie login and
// has no policy of its own. Shared caches recognize only Authorization as a login (RFC 9111 §3.5), and would serve the
// response to anybody. A 304 is left alone, because its header would replace the policy of the stored response.
func (d *delivery) needsPrivate(status int, fields []http1.Field) bool {
	if !d.cookieLogin || status == http.StatusNotModified {
		return false
	}
	_, hasPolicy := http1.Find(fields, "Cache-Control")
	return !hasPolicy
}

// connectionLine returns the header line that tells an HTTP/1 client whether the connection stays open after the
// response, or "" if none is needed.
func connectionLine(rc *requestContext, isUnframed bool) string {
	switch {
	case rc.close && rc.framing == framedByChunks && rc.route != nil && rc.route.Resumption != nil,
		rc.close && !isUnframed && rc.inner == innerConfirmed:
		// Avoid "Connection: close" here. With it, Node's fetch mistakes a truncated chunked body for a complete one,
		// and would not resume the stream.
		return "Keep-Alive: timeout=0\r\n"
	case rc.close:
		return "Connection: close\r\n"
	case rc.http10:
		return "Connection: keep-alive\r\n"
	}
	return ""
}

// appendHead appends a status line and headers, without the final blank line.
func appendHead(dst []byte, status int, reason []byte, fields []http1.Field) []byte {
	dst = strconv.AppendInt(append(dst, "HTTP/1.1 "...), int64(status), 10)
	dst = append(append(append(dst, ' '), reason...), '\r', '\n')
	for i := range fields {
		dst = append(append(dst, fields[i].Name...), ':', ' ')
		dst = append(append(dst, fields[i].Value...), '\r', '\n')
	}
	return dst
}

// countResponse records the status of the response whose head is being sent, and updates the status and latency
// metrics.
func (rc *requestContext) countResponse(status int) {
	rc.status = status
	rc.x.endPending()
	rc.x.admission.releaseSubrequests() // Only a retry would need the authentication servers' responses, and it is too late for one.
	rc.Tally.CountStatus(status)
	rc.Tally.Answers.Observe(time.Since(rc.x.requestStart))
}

// overrideFields merges own, the gateway's headers such as those for CORS, into a backend's headers. Where both have a
// name, the gateway's value wins.
func overrideFields(fields, own []http1.Field) []http1.Field {
	if len(own) == 0 {
		return fields
	}
	fields = slices.DeleteFunc(fields, func(f http1.Field) bool {
		return slices.ContainsFunc(own, func(o http1.Field) bool { return http1.EqualFold(f.Name, o.Name) })
	})
	return append(fields, own...)
}

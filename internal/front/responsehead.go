package front

import (
	"slices"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A framing is how the client finds the end of the response body.
type framing uint8

const (
	framedBySite framing = iota // The handler has set a Content-Length, or writes chunks itself.
	framedByUs                  // Write adds the chunked encoding.
	unframed                    // The body ends when the connection closes.
	bodiless                    // The response has no body, and writes are discarded.
)

// Inform implements [httpsite.Visit]. It sends a 1xx response, except to HTTP/1.0 clients, which do not understand
// them.
func (v *visit) Inform(status int, reason []byte, fields []http1.Field) {
	if v.http10 {
		return
	}
	v.w.Out = appendHead(v.w.Out[:0], status, reason, fields)
	v.x.t.Send(append(v.w.Out, '\r', '\n'))
	v.restartHalfCloseTimer()
}

// Respond sends the status line and headers of a backend's response to the client. isUnframed means that the body has
// neither a length nor chunks, and ends when the connection closes.
func (v *visit) Respond(status int, reason []byte, fields []http1.Field, isUnframed bool) {
	if v.addsLastEventID {
		fields = append(fields, allowsLastEventID)
	}
	if v.route.Resumption != nil && v.respondResumable(status, reason, fields) {
		return
	}
	v.inner.noteResponse(status, fields)
	fields = v.beginBody(status, fields)
	v.writeHead(status, reason, fields, isUnframed && v.encoding == nil)
}

// RespondUnsized sends the status line and headers for a body of unknown length. Write then adds the chunked encoding,
// except for HTTP/1.0 clients.
func (v *visit) RespondUnsized(status int, reason []byte, fields []http1.Field) {
	fields = v.beginBody(status, v.route.Responses.addMissing(fields))
	if v.encoding == nil && !v.http10 {
		fields, v.framing = append(fields, chunkedEncoding), framedByUs
	}
	v.writeHead(status, reason, fields, v.framing != framedByUs)
}

// beginBody sets up the login expiry and the compression of a response body, and returns the headers to send to the
// client.
func (v *visit) beginBody(status int, fields []http1.Field) []http1.Field {
	_, sized := http1.Find(fields, "Content-Length")
	v.limitStream(sized)
	if v.offer.Enabled {
		return v.compressResponse(status, fields)
	}
	return fields
}

func (v *visit) writeHead(status int, reason []byte, fields []http1.Field, isUnframed bool) {
	abandonsBody := v.x.bodyUnread && !v.duplex
	v.close = isUnframed || v.isLast() || abandonsBody
	v.setUnframed(isUnframed)
	status, reason, fields = v.applyCORS(status, reason, fields)
	v.countResponse(status)
	fields = v.withRenewed(fields)
	if s := streamOf(v.x); s == nil || v.encoding != nil || !s.WriteHead(status, fields) {
		v.w.Out = append(appendHead(v.w.Out[:0], status, reason, fields), connectionLine(v, isUnframed)...)
		v.w.Out = append(v.w.Out, '\r', '\n')
		v.sendHead(v.w.Out)
	}
	v.restartHalfCloseTimer()
}

// connectionLine returns the header line that tells an HTTP/1 client whether the connection stays open after the
// response, or "" if none is needed.
func connectionLine(v *visit, isUnframed bool) string {
	switch {
	case v.close && v.framing == framedByUs && v.route != nil && v.route.Resumption != nil,
		v.close && !isUnframed && v.inner == innerConfirmed:
		// After "Connection: close", Node's fetch mistakes a truncated chunked body for a complete one, and would not resume
		// it.
		return "Keep-Alive: timeout=0\r\n"
	case v.close:
		return "Connection: close\r\n"
	case v.http10:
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
func (v *visit) countResponse(status int) {
	v.status = status
	v.x.endPending()
	v.x.admission.releaseSubrequests() // Only a retry would need the authentication servers' responses, and it is too late for one.
	v.Tally.CountStatus(status)
	v.Tally.Answers.Observe(time.Since(v.x.since))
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

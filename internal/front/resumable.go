package front

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/wsproto/sse"
)

// This file starts resumable sessions (see package resume). [resumeAttempt] serves the requests that resume them.

// mayResumeAt reports whether a request at route might resume a session. That is so at a balancer, if the route enables
// resumption (kz:client.grace), or if resumable sessions from before a reload may still exist.
func (w *Worker) mayResumeAt(route *Route) bool {
	return route.Resumption != nil || route.Balancer != nil || w.resumable.Len() > 0
}

// beginsSocket reports whether the handshake starts a WebSocket session that the client can resume after a disconnect.
func (req *request) beginsSocket() bool {
	return req.resume.Intent == resume.BeginSocket && req.route.Resumption != nil && req.form == formHandshake
}

// resumeField returns the header with which a 101 confirms a resumable session.
func resumeField(word []byte) http1.Field {
	return http1.Field{Name: []byte(resume.Header), Value: word}
}

// hideResumption removes the gateway's resumption headers and parameters from a request before it is forwarded to a
// backend.
func (req *request) hideResumption() {
	head := req.Head
	switch req.resume.Intent {
	case resume.BeginBytes:
		head.DeleteHeader(resume.Header)
		head.DeleteHeader(resume.DecodesHeader)
		head.DeleteParam(resume.Param)
		if req.resume.DecodesGzip {
			resume.PreferGzip(head)
		}
	case resume.ResumeEvents:
		sse.DeleteLastEventID(head)
	case resume.None:
		req.allowLastEventID()
	}
	req.Query, req.Fields = head.RawQuery, head.Headers()
}

// allowLastEventID removes Last-Event-ID from a CORS preflight that goes to the backend, and allows it in the
// response. Pages send that header because the gateway adds event IDs, so the backend cannot be expected to allow it.
func (req *request) allowLastEventID() {
	const name, token = "Access-Control-Request-Headers", "last-event-id"
	if string(req.Method) == "OPTIONS" && req.Head.HasToken(name, token) {
		req.Head.DeleteToken(name, token)
		req.addsLastEventID = true
	}
}

var allowsLastEventID = http1.Field{Name: []byte("Access-Control-Allow-Headers"), Value: []byte("last-event-id")}

// respondResumable turns the response into a [resume.Stream] if it qualifies, and reports whether it did. The stream
// can then outlive the request and its connection.
func (rc *requestContext) respondResumable(status int, reason []byte, fields []http1.Field) bool {
	if rc.terms.FollowsRedirect {
		resume.HideRedirect(status, fields)
	}
	source := rc.proxy()
	candidate := resume.Candidate{
		Status: status, Fields: fields, GetsIDs: rc.terms.GetsIDs(), CountsBytes: rc.countsBytes, DecodesGzip: rc.terms.DecodesGzip, IsUploading: !rc.bodyDone,
	}
	if source == nil || rc.isHead || !candidate.Qualifies(rc.route.Resumption.Stats) {
		return false
	}
	fields = slices.DeleteFunc(fields, func(f http1.Field) bool {
		return http1.IsOneOf(f.Name, "Content-Length", "Transfer-Encoding", "Trailer")
	})
	until := rc.expiry.at
	if earliest := time.Now().Add(loginGrace); !until.IsZero() && until.Before(earliest) {
		until = earliest
	}
	rc.expiry.disarm()
	rc.expiry = accessDeadline{}
	rc.terms.Credentials = rc.terms.Credentials.WithResponse(rc.withRenewed(fields), &rc.route.Resumption.Credentials)
	rc.handler, fields = rc.w.resumable.BeginStream(rc, source, rc.route.Resumption, rc.countsBytes, fields, until)
	rc.RespondUnsized(status, reason, fields)
	rc.terms.Apply(rc.handler)
	return true
}

// Resumable returns the loop's table of resumable sessions.
func (w *Worker) Resumable() *resume.Table { return w.resumable }

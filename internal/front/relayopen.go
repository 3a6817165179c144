package front

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// maxRelayAttempts is the maximum number of members to which one request is relayed.
const maxRelayAttempts = 3

// A relayedConn is an HTTP connection that a [relay] can take over, together with the keepalives of its handshake.
type relayedConn interface {
	takePending() *pendingHandshake
	recycle()
}

// start takes over the connection of an admitted client, dials the member, and sends it the client's request with the
// member's host and path.
func (y *relay) start(c relayedConn, req *request, a *Decision) outcome {
	w, route, r := y.w, req.route, req.Head
	client, admission := req.Client, req.admission
	y.remote, y.port, y.member, y.responseHead = client.RemoteAddr(), req.port, a.Member, buffers.Get(0)
	for _, f := range req.renewed.cookies() {
		y.cookie = http1.AppendField(y.cookie, "Set-Cookie", f.Value)
	}
	y.refusalCookieLen = int32(len(y.cookie))
	if len(a.SetCookie) > 0 {
		y.cookie = http1.AppendField(y.cookie, "Set-Cookie", a.SetCookie)
	}
	if a.AlwaysSetsCookie {
		y.refusalCookieLen = int32(len(y.cookie))
	}
	y.charged, y.requestID, y.route = slices.Clone(admission.charged), req.ID, route
	if mover := session.MoveToken(r); mover != "" { // Handle only requests to move here. The other member sends greetings and heartbeats.
		y.frames.signals = &Signals{Mover: mover}
	}
	y.tried, y.sent, y.headLen = append(slices.Clip(admission.tried), a.Member), bytes.Clone(req.raw), req.headLen
	y.isResume = req.purpose&(forResume|forAck) != 0
	resumesStream := y.isResume && !req.upgrade
	if w.res.source || resumesStream {
		d := w.res.delivery
		d.own()
		y.source = &d
	}
	w.Out = append(appendRelayed(w.Out[:0], req, a), a.Lines...)
	w.Out = append(append(append(w.Out, RelayedClient+": "...), a.Client...), "\r\n"...)
	host, secure := req.target.RawPublicHost(route)
	if y.isResume { // Send the normalized host, which a login server needs. No backend sees a resume request.
		host, _ = req.target.Public(route)
	}
	w.Out = headers.InRelay.AppendLines(w.Out, &headers.Client{Addr: y.remote.Addr(), Host: host, Secure: secure})
	// "Connection: close" makes the member close after an error response, and say so to the client.
	w.Out = append(w.Out, "Connection: close\r\n\r\n"...)
	request := bytes.Clone(w.Out)
	y.clientEnd.t, y.pending = client, c.takePending()
	client.SetTimeout(0)
	client.SetHandler(&y.clientEnd)
	w.Add(y, &route.Route, session.Relays)
	y.Hold(&admission.claim)
	w.Identify(y, &req.Request)
	responseTimeout := memberResponseTimeout
	y.isTimed = !a.NoResponseTimeout
	if a.NoResponseTimeout {
		responseTimeout = 0
	}
	w.Loop.Dial(session.DialInfo{Addr: a.Dial, Path: a.DialPath, Timeout: memberDialTimeout}, func(t session.Transport) session.Handler {
		y.serverEnd.t = t
		t.Write(request)
		t.SetTimeout(responseTimeout)
		return &y.serverEnd
	})
	c.recycle()
	return ended
}

// RelayedClient is the header that identifies the original client when one cluster member proxies a request to another,
// which would otherwise see only the first member's address and certificate.
const RelayedClient = headers.RelayedClient

// memberDialTimeout bounds connecting to another member, after which the next is
// tried.
const memberDialTimeout = time.Second

// memberResponseTimeout bounds the wait for a member's response, including the time to connect, unless
// [Decision].NoResponseTimeout is set. Each interim response restarts it.
const memberResponseTimeout = 3 * waitInterval

// appendRelayed appends the request line and headers for the member, without the final blank line. It drops the
// client's own forwarding headers, because the member trusts the relay to set them.
func appendRelayed(dst []byte, req *request, a *Decision) []byte {
	r := req.Head
	dst = append(append(dst, cmp.Or(a.Method, "GET")...), ' ')
	dst = append(dst, a.Path...)
	if len(r.RawQuery) > 0 {
		dst = append(append(dst, '?'), r.RawQuery...)
	}
	dst = append(dst, " HTTP/1."...)
	dst = append(strconv.AppendInt(dst, int64(r.Minor), 10), "\r\nHost: "...)
	dst = append(append(dst, a.Authority...), "\r\n"...)
	for _, f := range r.Headers() {
		if http1.IsOneOf(f.Name, "Host", RelayedClient, relayedResumeHeader, "Content-Length", "Transfer-Encoding", "Expect") ||
			headers.InRelay.Replaces(f.Name) || req.isUntrustedClaim(f.Name) {
			continue
		}
		dst = append(append(dst, f.Name...), ": "...)
		dst = append(append(dst, f.Value...), "\r\n"...)
	}
	return dst
}

// readResponse buffers the member's response head. When it is complete, it forwards the response or tries another
// member.
func (y *relay) readResponse(p []byte) {
	y.responseHead = buffers.Append(y.responseHead, p)
	end := headEnd(y.responseHead.B)
	for end >= 0 && isInterim(statusOf(y.responseHead.B[:end])) {
		y.responseHead.B = append(y.responseHead.B[:0], y.responseHead.B[end+2:]...)
		end = headEnd(y.responseHead.B)
		if y.isTimed {
			y.sawInterim = true
			y.serverEnd.t.SetTimeout(memberResponseTimeout)
		}
	}
	switch {
	case end < 0 && len(y.responseHead.B) > maxRelayedHead:
		y.serverEnd.t.Abort()
		return
	case end < 0:
		return
	}
	status, successStatus := statusOf(y.responseHead.B[:end]), 101
	if y.source != nil {
		successStatus = 200
	}
	hasBackendFailed := status == 502 || status == 504
	hasFailedAfterWait := y.sawInterim && hasBackendFailed
	isUnavailable := status == 503 || hasFailedAfterWait
	switch {
	case isUnavailable && y.mayRetry(), status == 410 && y.isResume && y.awaitsMember():
		memberConn := y.serverEnd.t
		y.retry()
		memberConn.Abort()
	case status == successStatus:
		y.begin(end)
	case y.source != nil && IsTemporaryStatus(status):
		memberConn := y.serverEnd.t
		y.giveUp()
		memberConn.Abort()
	default:
		y.forwardRefusal(end)
	}
}

// begin forwards the member's successful response, with our cookies added, and then the client's early data. Data
// after a request for an event stream is dropped: it would be a pipelined request that has not passed our admission
// rules.
func (y *relay) begin(end int) {
	y.splice(y.source != nil)
	y.serverEnd.t.SetTimeout(0)
	y.clientEnd.t.Write(y.responseHead.B[:end])
	if len(y.cookie) > 0 {
		y.clientEnd.t.Write(y.cookie)
	}
	y.clientEnd.t.Write(y.responseHead.B[end : end+2])
	if y.source == nil {
		y.frames.state, y.clientFrames = passOpen, new(wsproto.Cursor)
		y.offerMove()
	}
	if rest := y.responseHead.B[end+2:]; len(rest) > 0 {
		y.fromServer(rest)
	}
	if early := y.sent[y.headLen:]; len(early) > 0 && !y.discardsInput {
		y.fromClient(early)
	}
	y.clientEnd.t.Resume()
	y.releaseHandshake()
}

// offerMove registers the client as one that a drain of this member can ask to reconnect elsewhere, if the member's
// response allows control messages.
func (y *relay) offerMove() {
	if y.frames.signals == nil {
		return
	}
	var r http1.Response
	if _, err := r.ParseLoose(y.responseHead.B); err != nil || !allowsSignals(r.Headers()) {
		y.frames.signals = nil
	}
	y.greet(y)
}

// splice starts copying bytes between the client and the other member. If discardsInput is set, the client's bytes are
// dropped.
func (y *relay) splice(discardsInput bool) {
	y.open, y.discardsInput = true, discardsInput
	if discardsInput {
		y.frames.signals = nil
	}
	y.join(&y.Entry, y.clientEnd.t, y.serverEnd.t, true)
}

// forwardRefusal forwards the member's error response. Further input from the client is discarded, so that no pipelined
// request can bypass our admission rules.
func (y *relay) forwardRefusal(end int) {
	y.splice(true)
	y.serverEnd.t.SetTimeout(y.w.options.HeadTimeout)
	y.clientEnd.t.Write(y.responseHead.B[:end])
	y.clientEnd.t.Write(y.cookie[:y.refusalCookieLen])
	y.clientEnd.t.Write(y.responseHead.B[end:])
	y.clientEnd.t.Resume()
	y.releaseHandshake()
}

// awaitsMember reports whether the client is still waiting for the response of the cluster member to which it is
// proxied.
func (y *relay) awaitsMember() bool {
	return !y.open && y.State == session.StateOpen && y.clientEnd.t != nil
}

// mayRetry reports whether the client's request may be retried at another cluster member.
func (y *relay) mayRetry() bool {
	return y.awaitsMember() && !y.isResume && len(y.tried) < maxRelayAttempts
}

// retry returns the client's connection to the HTTP server, which serves the request again and avoids the cluster
// members that have already failed.
func (y *relay) retry() {
	client := y.clientEnd.t
	c, a := y.handBack()
	a.tried, a.charged = y.tried, y.charged
	a.resumeAttempts.ownerRefused = y.isResume && y.serverEnd.t == nil
	a.resumeAttempts.streamLost = y.isResume && resume.SaysLost(y.responseHead.B)
	client.Resume()
	c.Data(y.sent)
	y.releaseHandshake()
}

// giveUp responds with 503, because no member has accepted the client.
func (y *relay) giveUp() {
	d := delivery{route: y.route, carrier: session.WebSockets, upgrade: true, close: true}
	if y.source != nil {
		d = *y.source
	}
	c, _ := y.handBack()
	y.w.res.begin(d)
	y.w.res.by = byNobody
	y.w.res.unavailable()
	c.answer()
}

// handBack returns the client's connection to the HTTP server; see [Worker.reopen].
func (y *relay) handBack() (reopenedConn, *admission) {
	y.ReleaseLimits()
	client, pending := y.clientEnd.t, y.pending
	y.clientEnd.t, y.pending = nil, nil
	return y.w.reopen(client, y.port, y.requestID, pending)
}

// statusOf returns the status code in a response head, or 0 if there is none.
func statusOf(head []byte) int {
	_, status, _ := bytes.Cut(head, []byte(" "))
	n, _ := strconv.Atoi(string(status[:min(len(status), 3)]))
	return n
}

// isInterim reports whether status is informational, so that the final response is still to come (RFC 9110 §15.2).
func isInterim(status int) bool { return status >= 100 && status < 200 && status != 101 }

const maxRelayedHead = 16 << 10

// headEnd returns the offset of the blank line that ends the response head in b, or -1 if the head is incomplete.
func headEnd(b []byte) int {
	if i := bytes.Index(b, []byte("\r\n\r\n")); i >= 0 {
		return i + 2
	}
	return -1
}

// releaseHandshake frees the state that was needed only until the member responded.
func (y *relay) releaseHandshake() {
	y.pending.end()
	y.pending = nil
	y.w.Reuse.Release(y.responseHead)
	y.responseHead = nil
	y.sent, y.cookie, y.tried, y.source, y.route, y.charged, y.requestID = nil, nil, nil, nil, nil, nil, ""
}

// IsRelayed reports whether r has the header that marks a request proxied by another cluster member. The header is not
// verified, so any client can forge it.
func IsRelayed(r *http1.Request) bool {
	_, ok := r.Header(RelayedClient)
	return ok
}

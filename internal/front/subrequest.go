package front

import (
	"bytes"
	"net/netip"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/util/reuse"
)

// A subrequest asks an authentication server whether to allow a client's request, and stores the server's response
// until the client's response begins. It goes through the ordinary HTTP proxy, and so gets connection pooling, pacing
// and retries. The worker reuses it.
type subrequest struct {
	x    *exchange
	auth *ForwardAuth
	next *subrequest // next links the subrequests of one request.
	subject

	state   subrequestState
	retries uint8
	mark    reuse.Mark
	handler loophttp.RequestHandler // The proxy's request handler for the subrequest, or nil if it is not in flight.
	// companion is a connection that has carried the client's Kerberos or NTLM login, or nil.
	companion loophttp.Companion

	// These fields hold the authentication server's response.
	status int
	// fields holds all headers of a rejection, or only those meant for the backend after a 2xx.
	fields      []http1.Field
	text        []byte // The names and values in fields point into text.
	body        []byte // The body is stored only for a refusal.
	isTruncated bool   // The body was too large, and has been dropped.
	user        string
	cookies     []http1.Field // cookies holds copies of the Set-Cookie headers of a 2xx, which outlive the subrequest.
}

// A subject says which URL a subrequest asks about, because one request may need several checks at the same server.
// The zero value means the URL as the client has sent it.
type subject struct {
	isSession bool   // The subrequest checks the resumed session, not the request itself.
	otherHost string // otherHost, if set, is checked instead of the request's host. See [resolve.Target.OtherHost].
}

type subrequestState uint8

const (
	subrequestUnsent  subrequestState = iota // The next call of checkForwardAuth sends the subrequest.
	subrequestSending                        // The call that sends the subrequest has not returned yet.
	subrequestWaiting
	subrequestResponded
	subrequestFailed
)

const (
	// maxRefusalBody is the largest body of an authentication server's rejection, in bytes, that is forwarded to the
	// client.
	maxRefusalBody = 256 << 10
	// maxPooledResponse is the largest response buffer, in bytes, that a subrequest retains when it returns to the
	// pool.
	maxPooledResponse = 4 << 10
)

// subrequestScratch is reusable memory for building the request to an authentication server.
type subrequestScratch struct {
	request session.Request
	head    http1.Request
	text    []byte
}

// subrequestTo finds or creates the subrequest that asks the authentication server auth about the current request.
func (x *exchange) subrequestTo(auth *ForwardAuth, about subject) *subrequest {
	link := &x.admission.subrequests
	for ; *link != nil; link = &(*link).next {
		if (*link).auth.ID == auth.ID && (*link).subject == about {
			return *link
		}
	}
	s, mark := x.w.subrequests.Get()
	s.x, s.auth, s.subject, s.mark = x, auth, about, mark
	*link = s
	return s
}

// send sends the authentication server a GET request that describes req.
func (s *subrequest) send(auth *ForwardAuth, req *request) {
	p, about := &s.x.w.authRequest, req.describeTo(s.x)
	about.Identity = auth.Identity
	if s.otherHost != "" {
		about.Host = []byte(s.otherHost)
	}
	var fields []http1.Field
	fields, p.text = about.AppendFields(p.head.Headers()[:0], p.text[:0])
	// Posing as an HTTP/1.0 client (Minor is 0) makes the proxy decode a chunked response. It still speaks HTTP/1.1 to
	// the server.
	p.head = http1.Request{Method: methodGet, Target: auth.Target, ContentLength: -1}
	p.head.SetHeaders(fields)
	p.request = session.Request{Client: req.Client, Head: &p.head, Method: methodGet, Fields: fields}

	s.auth, s.state = auth, subrequestSending
	handler := s.x.w.askAuthServer(req.route, s)
	switch {
	case handler == nil:
		s.state = subrequestFailed
	case s.state == subrequestSending:
		s.handler = handler
		handler.Body(nil, true)
	}
	if s.state == subrequestSending {
		s.state = subrequestWaiting
	}
}

var methodGet = []byte("GET")

// finish sets the subrequest's state, and resumes the client's request if it is waiting. The caller must not use s
// afterwards, because it may have been recycled.
func (s *subrequest) finish(state subrequestState) {
	waits := s.state == subrequestWaiting && s.x.state == stateAwaitingLogin
	s.state, s.handler = state, nil
	if waits {
		s.x.resume()
	}
}

func (s *subrequest) admits() bool { return s.state == subrequestResponded && s.status/100 == 2 }

// cancel aborts the request to the authentication server, if it is in flight.
func (s *subrequest) cancel() {
	if v := s.handler; v != nil {
		s.handler = nil
		v.Abandoned(nil)
		v.Disconnected()
	}
}

// releaseSubrequests cancels the subrequests that are under way, and frees all for reuse.
func (a *admission) releaseSubrequests() {
	for a.subrequests != nil {
		s := a.subrequests
		a.subrequests = s.next
		s.cancel()
		s.Attach(nil)
		s.x.w.subrequests.Put(s, s.mark)
	}
}

func (s *subrequest) reset() {
	*s = subrequest{fields: s.fields[:0], text: s.text[:0], user: s.user}
	if cap(s.text) > maxPooledResponse {
		s.fields, s.text = nil, nil
	}
}

// Respond stores the status and headers of the authentication server's response. Of a 2xx it stores only the cookies,
// the user's name and the headers meant for the backend.
func (s *subrequest) Respond(status int, _ []byte, fields []http1.Field, _ bool) {
	s.status, s.fields, s.text, s.body, s.isTruncated = status, s.fields[:0], s.text[:0], nil, false
	if status/100 != 2 {
		for _, f := range fields {
			s.storeHeader(f)
		}
		return
	}
	for _, f := range fields {
		if http1.EqualFold(f.Name, "Set-Cookie") {
			s.cookies = append(s.cookies, http1.Field{Name: nameSetCookie, Value: bytes.Clone(f.Value)})
		} else if http1.IsOneOf(f.Name, s.auth.Headers...) {
			s.storeHeader(f)
		}
	}
	var user []byte
	for i := 0; i < len(s.auth.Users) && len(user) == 0; i++ {
		user, _ = http1.Find(fields, s.auth.Users[i])
	}
	if s.user != string(user) { // Consecutive requests often come from the same user, which saves the allocation.
		s.user = string(user)
	}
}

var nameSetCookie = []byte("Set-Cookie")

func (s *subrequest) storeHeader(f http1.Field) {
	start, middle := len(s.text), len(s.text)+len(f.Name)
	s.text = append(append(s.text, f.Name...), f.Value...)
	s.fields = append(s.fields, http1.Field{Name: s.text[start:middle:middle], Value: s.text[middle:len(s.text):len(s.text)]})
}

// Write buffers the body of the authentication server's refusal for the client. It discards the body of a 2xx, and one
// that exceeds maxRefusalBody.
func (s *subrequest) Write(p []byte) {
	switch {
	case s.status/100 == 2 || s.isTruncated:
	case len(s.body)+len(p) > maxRefusalBody:
		s.body, s.isTruncated = nil, true
	default:
		s.body = append(s.body, p...)
	}
}

// End marks the authentication server's response as complete, and resumes the client's request.
func (s *subrequest) End() { s.finish(subrequestResponded) }

// Cut marks the authentication server's response as missing or truncated, so that the client is refused.
func (s *subrequest) Cut() { s.finish(subrequestFailed) }

// Retry has the request sent to the authentication server again. It reports false if the request is not waiting for a
// response, or the retries are used up.
func (s *subrequest) Retry() bool {
	if s.state != subrequestWaiting || s.retries == maxRetries {
		return false
	}
	s.retries++
	s.finish(subrequestUnsent)
	return true
}

// Attach stores c, such as a connection authenticated by NTLM, and closes the resource that c replaces. c is closed
// when the subrequest is freed.
func (s *subrequest) Attach(c loophttp.Companion) {
	if s.companion != nil && s.companion != c {
		s.companion.Close()
	}
	s.companion = c
}

// Attached returns the resource that Attach has tied to the subrequest, or nil.
func (s *subrequest) Attached() loophttp.Companion { return s.companion }

// Request returns the request for the authentication server. It is valid only during ForwardAuth.Send.
func (s *subrequest) Request() *session.Request { return &s.x.w.authRequest.request }

// Worker returns the worker of the client's event loop.
func (s *subrequest) Worker() *session.Worker { return s.x.w.Worker }

// RemoteAddr returns the address of the client that is being authorized.
func (s *subrequest) RemoteAddr() netip.AddrPort { return s.x.remoteAddr() }

// Connection returns the connection of the client that is being authorized.
func (s *subrequest) Connection() session.Transport { return s.x.t }

// LocalAddr returns the address that the client has connected to.
func (s *subrequest) LocalAddr() netip.AddrPort { return s.x.localAddr() }

// IsRetry reports whether an earlier attempt to ask the authentication server has failed.
func (s *subrequest) IsRetry() bool { return s.retries > 0 }

// SetRequestHandler replaces the handler that is notified if the subrequest is canceled.
func (s *subrequest) SetRequestHandler(v loophttp.RequestHandler) { s.handler = v }

// askAuthServer sends s to the authentication server. In a dry run, the [DryRun] supplies the response.
func (w *Worker) askAuthServer(route *Route, s *subrequest) loophttp.RequestHandler {
	if w.dry == nil {
		return s.auth.Send(s)
	}
	if status, fields := w.dry.AuthServer(route, s); status != 0 {
		s.Respond(status, nil, fields, false)
		s.End()
	}
	return loophttp.NopRequestHandler{}
}

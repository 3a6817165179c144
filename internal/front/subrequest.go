package front

import (
	"bytes"
	"net/netip"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/httpsite"
	"github.com/kzfast/kzfast/internal/util/reuse"
)

// A subrequest asks an authentication server about the request of an exchange, and keeps the response until that request
// is answered. It is the [httpsite.Requester] of a site that proxies to the server, and so gets the pool, the pacing and the
// retries of any backend. The worker reuses it.
type subrequest struct {
	x    *exchange
	auth *ForwardAuth
	next *subrequest // of the same request, to another server
	subject

	state     subrequestState
	retries   uint8
	mark      reuse.Mark
	visitor   httpsite.Visitor   // nil unless the site has something under way
	companion httpsite.Companion // a connection that has carried this client's Kerberos or NTLM login

	// The response.
	status      int
	fields      []http1.Field // all of a refusal; of a 2xx, only those for the backend
	text        []byte        // holds fields
	body        []byte        // of a refusal
	isTruncated bool          // the body was too large, and has been dropped
	user        string
	cookies     []http1.Field // of a 2xx; they outlive the subrequest
}

// A subject tells the subrequests of one request to the same server apart. The zero value is the request as it was sent.
type subject struct {
	isSession bool   // the session that the request continues
	otherHost string // see [resolve.Target.OtherHost]
}

type subrequestState uint8

const (
	subrequestUnsent  subrequestState = iota // is sent when the request next meets the rule
	subrequestSending                        // the site is being called
	subrequestWaiting
	subrequestAnswered
	subrequestFailed
)

const (
	// maxRefusalBody bounds the body that an authentication server sends to a client, in bytes.
	maxRefusalBody = 256 << 10
	// maxPooledResponse bounds what an idle subrequest keeps of each buffer, in bytes.
	maxPooledResponse = 4 << 10
)

// subrequestScratch is the memory that a subrequest needs only while its site is called.
type subrequestScratch struct {
	request session.Request
	head    http1.Request
	text    []byte
}

// subrequestTo returns the subrequest of the current request for auth, which may be a new one.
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

// send passes a GET that describes req to the site.
func (s *subrequest) send(auth *ForwardAuth, req *request) {
	p, about := &s.x.w.asking, req.describeTo(s.x)
	if about.Identity = auth.Identity; s.otherHost != "" {
		about.Host = []byte(s.otherHost)
	}
	var fields []http1.Field
	fields, p.text = about.AppendFields(p.head.Headers()[:0], p.text[:0])
	// Minor stays 0, so that the site removes the chunks of a response. It speaks HTTP/1.1 to the server all the same.
	p.head = http1.Request{Method: methodGet, Target: auth.Target, ContentLength: -1}
	p.head.SetHeaders(fields)
	p.request = session.Request{Client: req.Client, Head: &p.head, Method: methodGet, Fields: fields}

	s.auth, s.state = auth, subrequestSending
	visitor := s.x.w.askAuthServer(req.route, s)
	switch {
	case visitor == nil:
		s.state = subrequestFailed
	case s.state == subrequestSending:
		s.visitor = visitor
		visitor.Content(nil, true)
	}
	if s.state == subrequestSending {
		s.state = subrequestWaiting
	}
}

var methodGet = []byte("GET")

// finish ends the site's part, and serves the request again if it waits. The caller must not touch s afterwards.
func (s *subrequest) finish(state subrequestState) {
	waits := s.state == subrequestWaiting && s.x.state == stateAwaitingLogin
	if s.state, s.visitor = state, nil; waits {
		s.x.resume()
	}
}

func (s *subrequest) admits() bool { return s.state == subrequestAnswered && s.status/100 == 2 }

// cancel tells the site that nobody waits for the response any more.
func (s *subrequest) cancel() {
	if v := s.visitor; v != nil {
		s.visitor = nil
		v.Abandoned(nil)
		v.Left()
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

// Respond implements [httpsite.Requester], as the following methods do.
func (s *subrequest) Respond(status int, _ []byte, fields []http1.Field, _ bool) {
	s.status, s.fields, s.text, s.body, s.isTruncated = status, s.fields[:0], s.text[:0], nil, false
	if status/100 != 2 {
		for _, f := range fields {
			s.keep(f)
		}
		return
	}
	for _, f := range fields {
		if http1.EqualFold(f.Name, "Set-Cookie") {
			s.cookies = append(s.cookies, http1.Field{Name: nameSetCookie, Value: bytes.Clone(f.Value)})
		} else if http1.IsOneOf(f.Name, s.auth.Headers...) {
			s.keep(f)
		}
	}
	var user []byte
	for i := 0; i < len(s.auth.Users) && len(user) == 0; i++ {
		user, _ = http1.Find(fields, s.auth.Users[i])
	}
	if s.user != string(user) { // a burst of requests comes from one user, and then allocates nothing
		s.user = string(user)
	}
}

var nameSetCookie = []byte("Set-Cookie")

func (s *subrequest) keep(f http1.Field) {
	start, middle := len(s.text), len(s.text)+len(f.Name)
	s.text = append(append(s.text, f.Name...), f.Value...)
	s.fields = append(s.fields, http1.Field{Name: s.text[start:middle:middle], Value: s.text[middle:len(s.text):len(s.text)]})
}

func (s *subrequest) Write(p []byte) {
	switch {
	case s.status/100 == 2 || s.isTruncated:
	case len(s.body)+len(p) > maxRefusalBody:
		s.body, s.isTruncated = nil, true
	default:
		s.body = append(s.body, p...)
	}
}

func (s *subrequest) End() { s.finish(subrequestAnswered) }
func (s *subrequest) Cut() { s.finish(subrequestFailed) }

func (s *subrequest) Retry() bool {
	if s.state != subrequestWaiting || s.retries == maxRetries {
		return false
	}
	s.retries++
	s.finish(subrequestUnsent)
	return true
}

func (s *subrequest) Attach(c httpsite.Companion) {
	if s.companion != nil && s.companion != c {
		s.companion.Close()
	}
	s.companion = c
}

func (s *subrequest) Attached() httpsite.Companion  { return s.companion }
func (s *subrequest) Request() *session.Request     { return &s.x.w.asking.request }
func (s *subrequest) Worker() *session.Worker       { return s.x.w.Worker }
func (s *subrequest) RemoteAddr() netip.AddrPort    { return s.x.remoteAddr() }
func (s *subrequest) LocalAddr() netip.AddrPort     { return s.x.localAddr() }
func (s *subrequest) IsRetry() bool                 { return s.retries > 0 }
func (s *subrequest) SetVisitor(v httpsite.Visitor) { s.visitor = v }

func (w *Worker) askAuthServer(route *Route, s *subrequest) httpsite.Visitor {
	if w.dry == nil {
		return s.auth.Send(s)
	}
	if status, fields := w.dry.AuthServer(route, s); status != 0 {
		s.Respond(status, nil, fields, false)
		s.End()
	}
	return httpsite.NoVisitor{}
}

package front

import (
	"net/http"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/loophttp"
)

// A ForwardAuth configures an external server that authorizes each request of a route, like nginx's auth_request. It
// is immutable.
type ForwardAuth struct {
	// ID identifies the server's configuration, and is equal for equivalent ones, also across reloads. A request that
	// has to pass several routes with the same ID asks the server only once.
	ID       string
	Target   []byte        // Target is the path and query of the subrequest.
	Headers  []string      // Headers are copied from a 2xx response to the backend's request, replacing the client's.
	Users    []string      // Users lists the response headers that may name the user. The first one present wins.
	Identity []string      // Identity is Headers plus Users. A client's own values for these headers are not sent to the server.
	Timeout  time.Duration // Timeout is the longest wait for the server's response.
	// Send sends a request to the authentication server, and returns the handler that proxies it, or nil on immediate
	// failure.
	Send func(loophttp.Requester) loophttp.RequestHandler
}

// NeedsLogin reports whether the clients of r have to authenticate, with a realm or with an authentication server.
func (r *Route) NeedsLogin() bool { return r.Authenticator != nil || r.ForwardAuth != nil }

var (
	authServerDown = &Denial{Reason: "the authentication server has not responded", Remedy: "check the server in <kz:forward.auth>; the log says how it has failed"}
	authRefused    = &Denial{Reason: "the authentication server has refused the request"}
	authBodyCut    = &Denial{
		Reason: "the authentication server has refused the request with a body of more than 256 KiB, which the client does not get",
		Remedy: "the limit is fixed: have the server redirect to its login page",
	}
	authOutdated = &Denial{Reason: "the gateway was reloaded during the handshake"}
)

// checkForwardAuth admits a request if the route's authentication server responds with 2xx.
func checkForwardAuth(_ *Worker, req *request) verdict {
	auth := req.route.ForwardAuth
	switch {
	case auth == nil, auth == req.admission.leftToOwner:
		return admitted
	case req.form == formInner && req.nested.authID == auth.ID:
		// The outer handshake, which had the cookies, has already been authorized.
		req.Principal = req.nested.user
		return admitted
	case req.Head == nil:
		return req.refuse(Refusal{Reason: LoginPutOff, Denial: authOutdated, Status: http.StatusServiceUnavailable})
	}
	s := req.conn().subrequestTo(auth, subject{req.target.IsOfSession, string(req.target.OtherHost(req.route))})
	failedInReload := s.state == subrequestFailed && s.auth != auth
	if s.state == subrequestUnsent || failedInReload { // A reload closes the old connection pool, so try the new one.
		s.send(auth, req)
	}
	switch {
	case s.state == subrequestFailed:
		return req.refuse(Refusal{Reason: LoginPutOff, Denial: authServerDown, Status: http.StatusServiceUnavailable})
	case s.state != subrequestResponded:
		return pending
	case !s.admits():
		return req.refuse(s.refusal())
	case s.user != "":
		req.Principal = s.user
	}
	return admitted
}

// describeTo returns the details of req that are sent to an authentication server. x is the request's connection.
func (req *request) describeTo(x *exchange) headers.AuthRequest {
	head := req.Head
	r := headers.AuthRequest{Method: req.target.Method, Path: req.target.RawPath, Query: head.RawQuery, Addr: x.remoteAddr().Addr(), Received: head.Headers()}
	r.Host, r.Secure = req.target.Public(req.route)
	if e := req.target.Envelope; e != nil {
		r.Received = e.Fields()
	}
	return r
}

// refusal returns the Refusal for a request that the authentication server has rejected. Redirects and 401s are the
// normal start of a login, so they are not reported to the operator.
func (s *subrequest) refusal() Refusal {
	f := Refusal{Reason: LoginRefused, Status: s.status, Denial: authRefused, subrequest: s}
	switch {
	case s.isTruncated:
		f.Denial = authBodyCut
	case s.status >= http.StatusInternalServerError:
		f.Reason = LoginPutOff
	case s.status < http.StatusBadRequest, s.status == http.StatusUnauthorized:
		f.quiet = true
	}
	return f
}

// passRefusal forwards the authentication server's rejection, with its headers and body, to the client.
func (r *response) passRefusal(s *subrequest) outcome {
	r.Status, r.Body = s.status, s.body
	r.Fields = slices.DeleteFunc(append(r.Fields, s.fields...), func(f http1.Field) bool {
		describesDroppedBody := s.isTruncated && http1.HasPrefix(f.Name, "Content-")
		return http1.IsOneOf(f.Name, "Content-Length", "Trailer", "Connection", "Date", "Server") || describesDroppedBody
	})
	r.Fields, r.cors = overrideFields(r.Fields, r.cors), nil
	if r.upgrade && s.status/100 == 3 {
		// Mark the redirect, or kzfast's clients would take it for a balancer's and send their credentials along.
		r.Add([]byte(redirectHeader), []byte("login"))
	}
	return answered
}

// applySubrequests returns fields with the headers in ForwardAuth.Headers replaced by the values from the
// authentication servers' responses.
func (a *admission) applySubrequests(w *Worker, req *request, fields []http1.Field) []http1.Field {
	mayBeRelayed := req.route.Balancer != nil
	if req.purpose == forResume {
		_, isLocal := w.resumable.Registry().Locate(req.resume.ID)
		mayBeRelayed = !isLocal
	}
	for s := a.subrequests; s != nil; s = s.next {
		for _, name := range s.auth.Headers {
			// If the request is relayed, the other member asks the authentication server again, so leave the client's
			// credentials in place.
			isNeededByMember := mayBeRelayed && headers.IsCredential(name)
			if s.admits() && !s.isSession && !isNeededByMember {
				fields = headers.Replace(fields, name, s.fields)
			}
		}
	}
	return fields
}

// A renewal holds the Set-Cookie headers from the 2xx responses of authentication servers, which are passed on to the
// client. It is immutable, and a nil renewal is empty.
type renewal struct{ lines []http1.Field }

func newRenewal(lines []http1.Field) *renewal {
	if len(lines) == 0 {
		return nil
	}
	return &renewal{lines}
}

func (r *renewal) cookies() []http1.Field {
	if r == nil {
		return nil
	}
	return r.lines
}

func (a *admission) renewal() *renewal {
	var lines []http1.Field
	for s := a.subrequests; s != nil; s = s.next {
		lines = append(lines, s.cookies...)
	}
	return newRenewal(lines)
}

// withRenewed returns the response headers in fields plus any Set-Cookie headers from authentication servers.
func (d *delivery) withRenewed(fields []http1.Field) []http1.Field {
	if d.renewed == nil {
		return fields
	}
	return append(slices.Clip(fields), d.renewed.lines...)
}

// loginWaitLimit returns how long the request may wait for its authentication to complete.
func (a *admission) loginWaitLimit() time.Duration {
	for s := a.subrequests; s != nil; s = s.next {
		if s.state == subrequestWaiting {
			return s.auth.Timeout
		}
	}
	return loginTimeout
}

// timeOutSubrequest fails the pending request to an authentication server. It reports false if none is pending.
func (x *exchange) timeOutSubrequest() bool {
	for s := x.admission.subrequests; s != nil && x.state == stateAwaitingLogin; s = s.next {
		if s.state == subrequestWaiting {
			s.cancel()
			s.finish(subrequestFailed)
			return true
		}
	}
	return false
}

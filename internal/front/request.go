package front

import (
	"math/rand/v2"
	"slices"

	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/internal/session/streaming"
	"github.com/kzfast/kzfast/internal/transport"
)

// A request is the [session.Request] being served, plus the state that only this package needs: its target, its
// protocol, and its progress through admission.
//
// Each worker reuses a single request, whose slices point into the read buffer. A request that has to wait is therefore
// parsed again when it continues.
type request struct {
	session.Request
	*delivery // The embedded delivery holds the route and the settings for the response.

	// target is the routing result. It is nil for a handshake inside a WebSocket, and for TCP and UDP clients.
	target *target
	owners []*Route // owners are the other routes that the URL could match, whose rules apply too. See owners.go.

	// The following fields are inputs and results of the access checks.
	form      form
	purpose   purpose
	port      *Port           // port is the listener that accepted the client. It is nil whenever target is nil.
	admission *admission      // admission records the access checks already passed, and survives while the request waits.
	waiter    loginWaiter     // waiter is nil if the request cannot wait for a login server.
	nested    *Nested         // nested is set for formInner.
	refusal   Refusal         // refusal is set when a rule refuses the request.
	grants    []headers.Owner // grants has the login and header rules of each route in owners that has admitted the request.
	atOwner   bool            // Set while route temporarily points to another route that the URL could match, to check its rules.

	// These fields are set only for a request on an HTTP connection.
	raw      []byte // raw is the request head and all input that follows it.
	headLen  int
	body     []byte // body is nil unless the request body was buffered. HTTP handlers stream it instead.
	balanced bool   // The route was chosen by a local balancer, and not by the request's URL.
	cookie   []byte // cookie is the balancer's Set-Cookie value for a successful response.

	alwaysSetsCookie bool // The cookie is sent even if the backend refuses the client.

	// These fields are for resumable sessions.
	resume          resume.Request
	addsLastEventID bool // The preflight response has to allow Last-Event-ID. See allowLastEventID.

	// These fields are from the [Intent] of a request that the extension serves.
	fault   *http1.StatusError
	onError func(*http1.Reply, *http1.StatusError)
}

// A form is the protocol in which a request is made. It determines the order of the access checks and the format of
// error responses.
type form uint8

const (
	formHandshake form = iota // An ordinary WebSocket handshake (RFC 6455).
	formOuter                 // A WebSocket handshake that a [Nested] one will follow.
	formInner                 // A [Nested] handshake, sent inside the WebSocket.
	formEmulated              // A request of a session that the [Extension] carries over HTTP.
	formEvents                // A request for an event stream.
	formHandler               // Any request, including an upgrade, for an HTTP handler such as the proxy.
	formPlain                 // Other plain HTTP: at a balancer, or for the cookie helper or the access policy file.
	formStream                // A TCP connection or a UDP peer, which sends no HTTP request.
	numForms
)

// A purpose is what a request asks for, such as a session or a single response, and selects the access checks that
// apply. Each value is one bit, so that values can be combined.
type purpose uint8

const (
	forSession        purpose = 1 << iota // The request opens a WebSocket, event stream, upgrade, relay or raw stream.
	forResponse                           // The request asks for a single HTTP response.
	forBalancer                           // The request asks a balancer to choose a member.
	forTunnel                             // The request opens a reverse tunnel from another gateway.
	forEventReconnect                     // The request reconnects to an event stream of package streaming.
	forResume                             // The request resumes a session of package resume.
	forAck                                // The request acknowledges data. The session's secret replaces a login.
	forMessages                           // The request carries messages of an existing session, or uses the cookie helper.

	anyPurpose = forSession | forResponse | forBalancer | forTunnel | forEventReconnect | forResume | forAck | forMessages
)

// begin fills in the worker's request from the head that has just been parsed from raw[:headLen], and resolves it.
func (x *exchange) begin(head *http1.Request, raw []byte, headLen int) *request {
	w := x.w
	w.res.begin(delivery{close: head.Close, isHead: string(head.Method) == "HEAD"})
	req, t := &w.request, &w.target
	*req = request{} // Fill it in place: a literal with fields would be built on the stack and then copied.
	req.Client, req.Head, req.Query, req.Fields = x.t, head, head.RawQuery, head.Headers()
	req.delivery, req.port, req.admission, req.waiter = &w.res.delivery, x.port, &x.admission, x
	req.raw, req.headLen, req.ID = raw, headLen, x.requestID
	if x.port.FromMembers {
		t.ResolveRelayed(head, req)
	} else {
		t.Resolve(head, x.port.Routes.Load(), req)
	}
	req.upgrade, req.wrapping = t.IsHandshake && head.Minor > 0, t.Overrides.Wrapping
	req.setTarget(t)
	return req
}

// early returns the input that follows the request head.
func (req *request) early() []byte { return req.raw[req.headLen:] }

func (req *request) isGetOrHead() bool {
	return string(req.Method) == "GET" || string(req.Method) == "HEAD"
}

// setSessionPurpose classifies a request for a session by its type of route, which selects the access checks that
// apply.
func (req *request) setSessionPurpose() {
	switch {
	case req.route.Balancer != nil:
		req.purpose = forBalancer
	case req.route.Rendezvous != nil:
		req.purpose = forTunnel
	default:
		req.purpose = forSession
	}
}

// header returns the first value of the named header, or nil. For a request that is wrapped in the body of another, the
// inner headers take precedence.
func (req *request) header(name string) []byte {
	if e := req.target.Envelope; e != nil {
		return e.Header(name)
	}
	v, _ := req.Head.Header(name)
	return v
}

// A target is the result of routing a request: its method, host, path and route. Only package resolve modifies it.
type target = resolve.Target[*Route]

// setTarget copies the routing result t into the request. The caller must run the access checks afterwards, because the
// route may have changed.
func (req *request) setTarget(t *target) {
	req.target, req.route, req.owners = t, t.Route, t.Owners
	t.Describe(&req.Request)
}

// Decoder returns the server's extension, or nil.
func (req *request) Decoder() resolve.Decoder[*Route] { return req.conn().w.extension }

// conn returns the connection of a request that has a target.
func (req *request) conn() *exchange { return req.waiter.(*exchange) }

// IsSecure reports whether the request has arrived at a port whose clients use TLS.
func (req *request) IsSecure() bool { return req.port.Secure }

// Proxied returns the client's original host and scheme from the forwarding headers. Each is nil unless route trusts
// the sender to set it.
func (req *request) Proxied(route *Route) (host, scheme []byte) {
	if req.port.Public == nil {
		return nil, nil
	}
	return req.port.Public(req.Client, route, req.Head)
}

// IsTrusted reports whether the request comes from a trusted proxy or another cluster member.
func (req *request) IsTrusted() bool { return req.Client.Peer().Trusted }

// IsRelayed reports whether the request is verified to have been proxied by another cluster member.
func (req *request) IsRelayed() bool { return req.Client.Peer().Source == transport.Member }

// WantsResumableSession reports whether the WebSocket handshake asks to start or resume a session that survives
// reconnects.
func (req *request) WantsResumableSession() bool {
	intent := resume.ParseHandshake(req.Head).Intent
	return intent == resume.BeginSocket || intent.IsResume()
}

// maxPooledTarget is the largest buffer for host and path, in bytes, that a pooled request object retains.
const maxPooledTarget = 256

// TargetOf returns the host and path that the client of c has requested, and the kind of route lookup, so that a
// reload can route the session again. The target is empty if the client requested exactly the accept URI.
func TargetOf(c session.Session) (session.Target, resolve.Kind) {
	target, kind := session.TargetOf(c), resolve.KindWebSocket
	switch c := c.(type) {
	case *resume.Stream:
		target, kind = c.Target(), resolve.KindHTTP
	case *streaming.EventStream:
		kind = resolve.KindHTTP
	case *requestContext:
		if len(c.target) > 0 { // It is empty for a request that was restored after a binary upgrade.
			target = session.Target(c.target)
		}
		if !c.upgrade {
			kind = resolve.KindHTTP
		}
	}
	return target, kind
}

// TakeTarget returns the request's encoded host and path, and drops rc's own copy. A resumable stream stores them,
// because it outlives the request.
func (rc *requestContext) TakeTarget() session.Target {
	t := session.Target(rc.target)
	rc.target = nil
	return t
}

// maxRequestID is the maximum length in bytes of a request ID that is accepted from a trusted proxy.
const maxRequestID = 128

// assignRequestID sets the request ID header of r, replacing any other values, so that the ID is forwarded with the
// other headers. A request that is parsed again, after a wait or for a retry, keeps its ID.
func (x *exchange) assignRequestID(r *http1.Request) {
	w, name := x.w, x.w.options.RequestIDHeader
	if x.requestID == "" && x.t.Peer().Trusted {
		x.requestID = receivedRequestID(r, name)
	}
	if x.requestID == "" {
		x.requestID = newRequestID()
	}
	if r.HasToken("Connection", name) { // Otherwise the ID would be dropped as a hop-by-hop header.
		r.DeleteToken("Connection", name)
	}
	w.requestIDField = append(append(w.requestIDField[:0], name...), x.requestID...)
	field := slices.Clip(w.requestIDField)
	r.ReplaceHeaders(func(f http1.Field) bool { return headers.Alike(f.Name, name) }, http1.Field{Name: field[:len(name):len(name)], Value: field[len(name):]})
}

// receivedRequestID returns the value of the named header. It returns "" unless r has exactly one such header, with at
// most maxRequestID visible ASCII characters.
func receivedRequestID(r *http1.Request, name string) string {
	id, _ := r.Header(name)
	if r.Count(name) != 1 || len(id) > maxRequestID || slices.ContainsFunc(id, func(c byte) bool { return c <= ' ' || c > '~' }) {
		return ""
	}
	return string(id)
}

// newRequestID returns 128 random bits in hexadecimal. Go's runtime has a randomly seeded generator for each thread, so
// IDs are unique without any coordination between event loops, members or restarts.
func newRequestID() string {
	var text [32]byte
	random := [...]uint64{rand.Uint64(), rand.Uint64()}
	for i := range text {
		text[i] = "0123456789abcdef"[random[i/16]>>(i%16*4)&15]
	}
	return string(text[:])
}

// dropUntrustedForwarding removes the headers by which a proxy describes its client, unless the sender may do so.
// It must run before the gateway adds headers of its own, since an authentication server may name the user in
// X-Forwarded-User.
func (req *request) dropUntrustedForwarding() {
	fields := req.Head.Headers()
	isClaim := func(f http1.Field) bool { return headers.DescribesClient(f.Name) }
	if !slices.ContainsFunc(fields, isClaim) || req.mayDescribeClient() {
		return
	}
	req.ClaimsProxy, req.ClaimsPrefix = true, req.Head.Count(headers.ForwardedPrefix) > 0
	req.Fields = slices.DeleteFunc(fields, isClaim)
	req.Head.SetHeaders(req.Fields)
}

// mayDescribeClient reports whether the sender is a trusted proxy, an authenticated member, or a service at the other
// end of a tunnel or a pipe.
func (req *request) mayDescribeClient() bool {
	return req.route.Request.BehindGateway || req.IsTrusted()
}

// isUntrustedClaim reports whether the header with that name is one that dropUntrustedForwarding would have removed. It
// is for a request whose headers have already been prepared.
func (req *request) isUntrustedClaim(name []byte) bool {
	if !headers.DescribesClient(name) || req.mayDescribeClient() {
		return false
	}
	auth := req.route.ForwardAuth
	return auth == nil || !http1.IsOneOf(name, auth.Headers...)
}

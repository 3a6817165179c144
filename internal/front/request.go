package front

import (
	"math/rand/v2"
	"slices"

	"github.com/kzfast/kzfast/internal/emulation"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/httpxe"
	"github.com/kzfast/kzfast/internal/resume"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// A request is the [session.Request] at hand, with what only the server needs to know of it: its target, how it travels, and
// how far it has come.
//
// A worker has one request, whose slices point into the bytes that were read. A request that has to wait is parsed
// again when it goes on.
type request struct {
	session.Request
	*delivery // how the response travels, and the route

	target *target  // nil for an inner handshake or a stream
	owners []*Route // see owners.go

	// For the admission.
	form      form
	purpose   purpose
	port      *Port       // nil for an inner handshake or a stream
	admission *admission  // is kept while the request waits
	waiter    loginWaiter // nil if the request cannot wait
	inner     innerRequest
	refusal   Refusal         // says why, if the verdict is refused
	grants    []headers.Owner // of the owners that have admitted it
	atOwner   bool            // route is one of the owners, whose rules are being applied

	// Of a request on an HTTP connection.
	raw      []byte // has the head, and all that has been read behind it
	headLen  int
	body     []byte // is nil unless collect has read the body; sites stream it
	balanced bool   // a balancer of this member has chosen route, which the request does not name
	cookie   []byte // that balancer's Set-Cookie value for the client that gets in

	alwaysSetsCookie bool // a client that its backend refuses gets cookie too

	// Of resumable sessions.
	resume          resume.Request
	addsLastEventID bool // see allowLastEventID

	// Of KAAZING's emulations.
	wish      wse.CreateResult
	enveloped []http1.Field // the header of the request in the envelope
}

// A form is the protocol in which a request is made. It decides on the order and the wording of refusals.
type form uint8

const (
	formHandshake form = iota // the WebSocket handshake of RFC 6455
	formOuter                 // the same, followed by KAAZING's extended handshake
	formInner                 // the request inside that WebSocket
	formEmulated              // a request of an emulated WebSocket
	formEvents                // a request for an event stream
	formSite                  // any HTTP request at a site, including upgrades
	formPlain                 // other plain HTTP: at a balancer, or for the cookie helper
	formStream                // a TCP connection or a UDP peer, which sends no request
	numForms
)

// A purpose is what a request is for. It decides which rules apply. Purposes are bits, and add up to sets.
type purpose uint8

const (
	forSession    purpose = 1 << iota // a WebSocket, an event stream, an upgrade, a relay or a raw stream
	forResponse                       // for one response
	forBalancer                       // for a member
	forTunnel                         // from an inner gateway
	forResumption                     // takes up an event stream of a session service after its connection was lost
	forReturn                         // takes up a session of package resume
	forAck                            // acknowledges a part of such a session; it proves the secret in place of a login
	forMessages                       // carries messages of a session whose ID it knows, or uses the cookie helper

	anyPurpose = forSession | forResponse | forBalancer | forTunnel | forResumption | forReturn | forAck | forMessages
)

// begin fills in the worker's request from the head that has just been parsed from raw[:headLen], and resolves it.
func (x *exchange) begin(head *http1.Request, raw []byte, headLen int) *request {
	w := x.w
	w.res.begin(delivery{close: head.Close, isHead: string(head.Method) == "HEAD"})
	req, t := &w.request, &w.target
	*req = request{} // in place: a literal with fields would be built on the stack and then copied
	req.Client, req.Head, req.Query, req.Fields = x.t, head, head.RawQuery, head.Headers()
	req.delivery, req.port, req.admission, req.waiter = &w.res.delivery, x.port, &x.admission, x
	req.raw, req.headLen, req.ID = raw, headLen, x.requestID
	if x.port.FromMembers {
		t.ResolveRelayed(head, req)
	} else {
		t.Resolve(head, x.port.Routes.Load(), req)
	}
	req.upgrade, req.via, req.legacy = t.IsHandshake && head.Minor > 0, t.Via, t.Params.Legacy && t.Place != resolve.PlaceSite
	req.setTarget(t)
	return req
}

// early returns what the client has sent behind the head.
func (req *request) early() []byte { return req.raw[req.headLen:] }

func (req *request) isGetOrHead() bool {
	return string(req.Method) == "GET" || string(req.Method) == "HEAD"
}

// setSessionPurpose sets the purpose of a request that asks its route for a conversation.
func (req *request) setSessionPurpose() {
	switch {
	case req.route.Balancer != nil:
		req.purpose = forBalancer
	case req.route.Meeting != nil:
		req.purpose = forTunnel
	default:
		req.purpose = forSession
	}
}

// envelopedFields returns the header of the request in the envelope, with the lines that it inherits from outside.
func (req *request) envelopedFields() []http1.Field {
	return httpxe.Merge(req.enveloped, req.Head.Headers())
}

// unwrapEnvelope takes the inner request out of the envelope in body.
func (req *request) unwrapEnvelope(e *httpxe.Envelope) (err error) {
	if req.body, err = req.target.Unwrap(e, req.body); err == nil {
		req.enveloped = e.Headers()
		req.setTarget(req.target)
	}
	return err
}

// header is the first value of a header, nil when there is none.
func (req *request) header(name string) []byte {
	if req.via == httpxe.Enveloped {
		if v, ok := http1.Find(req.enveloped, name); ok {
			return v
		}
		if !httpxe.Inherits([]byte(name)) {
			return nil
		}
	}
	v, _ := req.Head.Header(name)
	return v
}

// streamParams returns how the client wants a long response, with what its browser needs without asking.
func (req *request) streamParams() wse.Params {
	p := req.target.Params
	p.ForBrowser(req.header("User-Agent"))
	return p
}

// contentType is that of the content: a client may name it in the query.
func (req *request) contentType() []byte {
	if req.via != httpxe.Enveloped && req.target.Params.RequestType != nil {
		return req.target.Params.RequestType
	}
	return req.header("Content-Type")
}

// A target is what a request asks for. Package resolve makes it, and nothing here changes it.
type target = resolve.Target[*Route]

// setTarget is how a request gets its method, host, path, route and owners. An admission has to follow.
func (req *request) setTarget(t *target) {
	req.target, req.route, req.owners = t, t.Route, t.Owners
	t.Describe(&req.Request)
}

// IsSecure implements [resolve.Client], as the following four methods do.
func (req *request) IsSecure() bool { return req.port.Secure }

func (req *request) Proxied(route *Route) (host, scheme []byte) {
	if req.port.Public == nil {
		return nil, nil
	}
	return req.port.Public(req.Client, route, req.Head)
}

func (req *request) IsTrusted() bool { return req.Client.Peer().Trusted }
func (req *request) IsRelayed() bool { return req.Client.Peer().NamedBy == transport.Member }

func (req *request) WantsSession() bool {
	intent := resume.ParseHandshake(req.Head).Intent
	return intent == resume.BeginSocket || intent.IsReturn()
}

// maxPooledTarget is the most memory, in bytes, that a pooled visit keeps for the target of its next request.
const maxPooledTarget = 256

// TargetOf returns what the client of c has asked the router for. The target is empty if that was the accept URI itself.
func TargetOf(c session.Session) (session.Target, resolve.Kind) {
	target, kind := session.TargetOf(c), resolve.KindWebSocket
	switch c := c.(type) {
	case *resume.Stream:
		target, kind = c.Target(), resolve.KindHTTP
	case *emulation.EventStream:
		kind = resolve.KindHTTP
	case *visit:
		if len(c.target) > 0 { // else the old process has begun it
			target = session.Target(c.target)
		}
		if !c.upgrade {
			kind = resolve.KindHTTP
		}
	}
	return target, kind
}

// TakeTarget is for [resume.ClientVisit].
func (v *visit) TakeTarget() session.Target {
	t := session.Target(v.target)
	v.target = nil
	return t
}

// maxRequestID bounds an ID that a proxy in front has assigned, in bytes.
const maxRequestID = 128

// assignRequestID makes the request's ID the only value of its header in r, so that everything that forwards headers
// forwards the ID. A request that is parsed again, after a wait or for a retry, keeps its ID.
func (x *exchange) assignRequestID(r *http1.Request) {
	w, name := x.w, x.w.options.RequestIDHeader
	if x.requestID == "" && x.t.Peer().Trusted {
		x.requestID = receivedRequestID(r, name)
	}
	if x.requestID == "" {
		x.requestID = newRequestID()
	}
	if r.HasToken("Connection", name) { // which would make it a hop-by-hop header
		r.DeleteToken("Connection", name)
	}
	w.requestIDField = append(append(w.requestIDField[:0], name...), x.requestID...)
	field := slices.Clip(w.requestIDField)
	r.ReplaceHeaders(func(f http1.Field) bool { return headers.Alike(f.Name, name) }, http1.Field{Name: field[:len(name):len(name)], Value: field[len(name):]})
}

// receivedRequestID returns "" unless r has exactly one ID, of visible ASCII characters.
func receivedRequestID(r *http1.Request, name string) string {
	id, _ := r.Header(name)
	if r.Count(name) != 1 || len(id) > maxRequestID || slices.ContainsFunc(id, func(c byte) bool { return c <= ' ' || c > '~' }) {
		return ""
	}
	return string(id)
}

// newRequestID returns 128 random bits in hexadecimal. The runtime has a ChaCha8 generator for each thread, seeded by the
// operating system, so loops share nothing, and members and restarts need no coordination.
func newRequestID() string {
	var text [32]byte
	random := [...]uint64{rand.Uint64(), rand.Uint64()}
	for i := range text {
		text[i] = "0123456789abcdef"[random[i/16]>>(i%16*4)&15]
	}
	return string(text[:])
}

package front

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wse"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// An inner is the vendor's handshake inside a WebSocket (protocol.md §3), which it
// receives the messages of: they are HTTP requests, and ours the answers. It ends as
// the conversation of its route or, at a balancer, with a redirect.
type inner struct {
	session.Terminal
	ws         *websocket.Conn
	t          session.Transport
	w          *Worker
	route      *Route
	outer      outerRequest
	held       *buffers.Buffer // an unfinished request
	capitals   int             // bytes at the front of held that are known to be capitals
	searched   int             // bytes of held that are known not to end a head
	target     []byte          // where a balancer sends the client; nil without a member
	challenges int             // 401s that are out
	frames     int             // so far
	admission  admission       // of the request at the front of held
	asks       bool            // its guard is about to answer
	done       bool            // nothing further is expected
}

const (
	// innerTimeout bounds the wait for the first inner request, challengeTimeout
	// that for credentials, for which somebody may have to be asked.
	innerTimeout     = 30 * time.Second
	challengeTimeout = 5 * time.Minute
	// maxChallenges is the number of logins that may fail, maxInnerFrames that of
	// frames.
	maxChallenges  = 10
	maxInnerFrames = 1024
)

var (
	errChallenges  = &wsproto.CloseError{Code: wsproto.CodePolicyViolation, Err: errors.New("too many failed logins")}
	errInnerFrames = &wsproto.CloseError{Code: wsproto.CodePolicyViolation, Err: errors.New("too many frames for a request")}
	// errEarlyData is for a client that sends application data before it has been
	// told that it may (protocol.md §3.4).
	errEarlyData = &wsproto.CloseError{Code: wsproto.CodeProtocolError, Err: errors.New("data before the inner answer")}
	// innerEnd ends the WebSocket of a client that has got its answer.
	innerEnd = &wsproto.CloseError{Code: wsproto.CodeNormal}
)

// An extendedHandler starts KAAZING's extended handshakes on one event loop.
type extendedHandler struct {
	w      *Worker
	phases map[*Route]*phase // These placeholder routes hold the WebSockets until their inner handshake is complete.
}

func newExtendedHandler(w *Worker) extendedHandler {
	return extendedHandler{w: w, phases: make(map[*Route]*phase)}
}

// accept answers an admitted outer handshake, and hands the connection over to an [inner], which awaits the second
// request. a is the balancer's decision, or nil if the client has connected to the service itself.
func (h *extendedHandler) accept(c upgrader, req *request, a *Decision) outcome {
	w, route, r, cors, early := h.w, req.route, req.Head, req.cors, req.early()
	t, claim := req.Client, &req.admission.claim
	var params wse.Params
	params.Parse(r.RawQuery)
	balancer := a != nil && a.Action != ActionServe
	member := balancer && a.Action == ActionRedirect
	directive := wsx.AfterOuter(true, params.Directives, balancer, member)

	granted := wsx.Negotiate(r, route.extensions())
	answer := wsproto.Answer{Protocol: wsx.Subprotocol, Extensions: granted.Lines(), Headers: req.withRenewed(route.handshakeFields(nil, cors)), Server: w.server(route), Date: w.Date(), IsKaazing: true}
	if a != nil {
		answer.SetCookie = a.SetCookie
	}
	w.Out = answer.Append(w.Out[:0], r)
	switch directive {
	case wsx.Continue:
		w.Out = wsx.AppendContinue(w.Out)
	case wsx.NoMember:
		w.Out = wsx.AppendRedirect(w.Out, nil)
		w.Out = wsproto.AppendClose(w.Out, wsproto.CodeNormal, nil)
	}
	t.Send(w.Out)
	c.served(&w.res.delivery, 101, 0, !balancer)
	if directive == wsx.NoMember {
		c.end()
		return ended
	}
	i := &inner{t: t, w: w, route: route, outer: outerOf(req, &params)}
	i.outer.authority, i.outer.secure = bytes.Clone(req.target.Authority), req.port.Secure
	i.outer.isOwnPage = i.outer.page != nil && req.isOwnPage(false)
	i.outer.authorization = bytes.Clone(route.credentials(r))
	if route.ForwardAuth != nil {
		i.outer.authID, i.outer.user = route.ForwardAuth.ID, req.Principal
	}
	if route.Forwards || route.Sticky.ReadsRequest || req.ID != "" {
		target := req.CloneTarget()
		i.outer.request = &target
	}
	if member {
		i.target = bytes.Clone(a.Location)
	}
	i.ws = websocket.Accept(w.Worker, t, h.phase(i), &session.Upgrade{Request: session.Request{Origin: i.outer.page, Target: req.Target, Owners: req.Owners, Fields: req.Fields, ID: req.ID}, Extensions: granted})
	i.ws.Hold(claim)
	i.ws.Connection().SetHandler(innerConn{i})
	i.arm()
	if len(early) > 0 {
		i.ws.HandlerFor(innerConn{i}).Data(early)
	}
	c.recycle() // This comes last, because early may point into the connection's buffer.
	return ended
}

// A phase is what the WebSockets to one route belong to until the inner 101. It is no
// session that anybody is shown.
type phase struct {
	session.Route
	route *Route
	next  *inner // whose WebSocket begins
}

// phase returns the placeholder route on which the WebSocket of i has to be opened next.
func (h *extendedHandler) phase(i *inner) *session.Route {
	p := h.phases[i.route]
	if p == nil {
		p = &phase{route: i.route}
		p.Service = p
		p.Options = session.Options{Limits: wsproto.Limits{MaxMessage: wsx.MaxRequest}, Inactivity: i.route.Options.Inactivity}
		if h.w.dry == nil {
			p.Options.Clients, p.Options.Limited = i.route.Options.Clients, i.route.Options.Limited
		}
		h.phases[i.route] = p
	}
	p.next = i
	return &p.Route
}

// dropPhases forgets the placeholder routes, which belong to the configuration before a reload.
func (h *extendedHandler) dropPhases() {
	for _, p := range h.phases {
		session.DropCounters(h.w.Worker, &p.Route, session.WebSockets)
	}
	clear(h.phases)
}

// Open implements [session.Service].
func (p *phase) Open(session.Channel, *session.Request) session.Receiver {
	i := p.next
	p.next = nil
	return i
}

// Frame implements [session.Receiver]: it collects a message, and answers the requests
// once it has ended.
func (i *inner) Frame(_ session.Channel, f *wsproto.Frame) {
	if f.Start() {
		i.frames++
	}
	i.held = buffers.Append(i.held, f.Data)
	switch {
	case i.frames > maxInnerFrames:
		i.fail(errInnerFrames)
	case i.asks && (f.Len == 0 || len(i.held.B) > wsx.MaxRequest): // an empty frame leaves no trace in held
		i.fail(errEarlyData)
	case i.asks:
	case !i.likeRequest():
		i.fail(errEarlyData)
	case f.Last():
		i.requests()
	}
}

// requests answers the inner requests collected so far.
func (i *inner) requests() {
	for len(i.held.B) > 0 {
		if !i.likeRequest() {
			i.fail(errEarlyData)
			return
		}
		if !wsx.IsComplete(i.held.B, i.searched) {
			i.searched = len(i.held.B)
			return
		}
		var r wsx.Request
		n, err := r.Parse(i.held.B)
		if err == nil && n == 0 {
			return
		}
		if err == nil {
			err = r.CheckPath(i.outer.path, true)
		}
		if err != nil {
			i.w.tell(Refusal{Reason: BadRequest, Route: i.route, Client: i.t, Err: err}, nil)
			i.refuse(err)
			return
		}
		switch req, v := i.admit(&r); {
		case i.done, v == pending:
			return
		case v != admitted: // the client has been challenged, and may try again
		case i.route.Balancer != nil:
			i.redirect(&r)
			return
		case n < len(i.held.B):
			i.fail(errEarlyData)
			return
		default:
			i.serve(&r, req)
			return
		}
		i.held.B = append(i.held.B[:0], i.held.B[n:]...)
		i.capitals, i.searched = 0, 0
	}
	i.release()
}

// likeRequest reports whether what is held may be the beginning of an HTTP request: a
// method in capitals and a blank.
func (i *inner) likeRequest() bool {
	for b := i.held.B; i.capitals < len(b); i.capitals++ {
		if c := b[i.capitals]; c < 'A' || c > 'Z' {
			return c == ' ' && i.capitals > 0
		}
	}
	return true
}

// redirect sends the client to another member, in the way it understands.
func (i *inner) redirect(r *wsx.Request) {
	granted := r.Extensions(i.route.extensions())
	var resp http1.Reply
	if !i.outer.directives {
		wsx.Found(&resp, i.target, granted)
		i.stamp(&resp)
		i.respond(&resp)
	} else {
		wsx.Upgrade(&resp, i.outer.accept, nil, i.outer.upgrade, granted)
		i.stamp(&resp)
		i.respond(&resp)
		i.w.Out = wsx.AppendRedirect(i.w.Out[:0], i.target)
		i.ws.SendFrames(i.w.Out)
	}
	i.fail(innerEnd)
}

// serve sends the inner 101, behind which the WebSocket is a conversation of the route.
func (i *inner) serve(r *wsx.Request, req *session.Request) {
	offered := i.offered(r)
	protocol, ok := i.route.Subprotocols.choose(offered)
	if !ok {
		i.w.tell(Refusal{Reason: NoSubprotocol, Route: i.route, Client: i.t}, nil)
		i.refuse(errSubprotocol)
		return
	}
	if req.Protocol = protocol; i.w.endsDryRun(i.route, req) {
		return
	}
	claim := i.admission.claim.Take()
	granted := r.Extensions(i.route.extensions())
	var resp http1.Reply
	wsx.Upgrade(&resp, i.outer.accept, []byte(i.route.Subprotocols.selected(protocol, offered)), i.outer.upgrade, granted)
	resp.Fields = append(resp.Fields, i.outer.cors...)
	i.stamp(&resp)
	i.respond(&resp)
	if wsx.AfterInner(i.outer.directives, false, true) == wsx.Continue {
		i.ws.SendFrames(wsx.AppendContinue(nil))
	}
	i.done = true
	i.release()
	i.t.Resume()
	i.t.SetTimeout(0)
	i.ws.Connection().SetHandler(i.ws)
	req.Target, req.Owners = session.TargetOf(i.ws), session.OwnersOf(i.ws)
	i.ws.Continue(&i.route.Route, &session.Upgrade{Request: *req, Extensions: granted})
	i.ws.Hold(&claim)
}

// offered returns the list of the application's subprotocols.
func (i *inner) offered(r *wsx.Request) (offered []byte) {
	r.Protocols(i.outer.protocols, func(name []byte) bool {
		if len(offered) > 0 {
			offered = append(offered, ',')
		}
		offered = append(offered, name...)
		return true
	})
	return offered
}

// stamp adds what answers of a bound service carry.
func (i *inner) stamp(r *http1.Reply) {
	r.Date = bytes.Clone(i.w.Date())
	r.Server = i.w.server(i.route)
}

// respond sends an inner answer, with the end marker for clients that wait
// for it.
func (i *inner) respond(r *http1.Reply) {
	i.w.Out = wsx.AppendResponse(i.w.Out[:0], r)
	if i.outer.marker {
		i.w.Out = wsx.AppendMarker(i.w.Out)
	}
	i.ws.SendFrames(i.w.Out)
}

// refuse answers an inner request that cannot be served, and ends the WebSocket.
func (i *inner) refuse(err error) {
	status := &http1.StatusError{Status: 400, Reason: "Bad Request"}
	errors.As(err, &status)
	var resp http1.Reply
	resp.Refuse(status)
	i.respond(&resp)
	i.fail(innerEnd)
}

func (i *inner) fail(err error) {
	i.done = true
	i.ws.Fail(err)
}

// Drained implements [session.Receiver].
func (i *inner) Drained(session.Channel) {}

// Closed implements [session.Receiver].
func (i *inner) Closed(session.Channel, wsproto.Code, []byte) { i.release() }

func (i *inner) release() {
	i.admission.end()
	i.capitals, i.searched = 0, 0
	i.w.Reuse.Release(i.held)
	i.held = nil
}

// arm bounds the handshake where silence does not: a service without an inactivity
// timeout.
func (i *inner) arm() {
	switch {
	case i.route.Options.Inactivity > 0:
	case i.challenges > 0:
		i.t.SetTimeout(challengeTimeout)
	default:
		i.t.SetTimeout(innerTimeout)
	}
}

// An innerConn handles the connection during the handshake. A client that does not read
// our answers is not read from either. Its silence then counts as any other: it has yet
// to say who it is.
type innerConn struct{ *inner }

// Data implements [session.Handler].
func (c innerConn) Data(p []byte) {
	c.ws.Data(p)
	if !c.done && c.t.Congested() {
		c.t.Pause()
	}
}

// EOF implements [session.Handler].
func (c innerConn) EOF() { c.ws.EOF() }

// Drained implements [session.Handler].
func (c innerConn) Drained() {
	c.t.Resume()
	c.ws.Drained()
}

// Closed implements [session.Handler].
func (c innerConn) Closed(err error) { c.ws.Closed(err) }

// Timeout implements [session.Handler].
func (c innerConn) Timeout() {
	if c.route.Options.Inactivity > 0 {
		c.ws.Timeout()
	} else {
		c.t.Abort()
	}
}

// An outerRequest is what of the outer request the inner one inherits.
type outerRequest struct {
	path          []byte
	authority     []byte // nil after an upgrade, which has reviewed the origin
	secure        bool
	protocols     []byte
	authorization []byte
	authID, user  string // the [ForwardAuth] that has admitted it, and as whom; empty after an upgrade
	accept        []byte // Sec-WebSocket-Accept, inside and outside alike
	upgrade       []byte
	page          []byte           // its origin
	isOwnPage     bool             // whatever the policy says
	request       *session.Request // for a back end that is told of it, or chosen by it; nil for others
	owners        []*Route         // have admitted it,
	grants        []headers.Owner
	login         Login // with this result
	cors          []http1.Field
	directives    bool // the client knows them (.kl=Y)
	marker        bool // it waits for a marker behind each answer
}

// outerOf copies what outlives the request.
func outerOf(req *request, p *wse.Params) outerRequest {
	r := req.Head
	key, _ := r.Header("Sec-WebSocket-Key")
	page, _ := r.Header("Origin")
	return outerRequest{
		owners: slices.Clone(req.owners), grants: slices.Clone(req.grants), login: Login{Identity: req.Identity, Expires: req.Expires},
		path: bytes.Clone(r.Path), protocols: bytes.Clone(headers.Offered(r)),
		accept: wsproto.AppendAccept(nil, key), upgrade: []byte(wsproto.UpgradeValue(r)),
		page: bytes.Clone(page), cors: ownFields(req.cors), directives: p.Directives, marker: p.EndMarker,
	}
}

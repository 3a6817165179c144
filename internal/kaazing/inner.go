package kaazing

import (
	"bytes"
	"errors"
	"time"

	"github.com/kzfast/kzfast/internal/front"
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
	front.Nested
	outer      outerRequest
	held       *buffers.Buffer // an unfinished request
	capitals   int             // bytes at the front of held that are known to be capitals
	searched   int             // bytes of held that are known not to end a head
	target     []byte          // where a balancer sends the client; nil without a member
	challenges int             // 401s that are out
	frames     int             // so far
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

// Upgrade implements [front.Extension]. It hands the connection over to an [inner], which awaits the second request.
func (h *extension) Upgrade(r *front.Request, a *front.Decision) front.Outcome {
	w := h.w
	var params wse.Params
	_ = params.Parse(r.Head.RawQuery) // Only a sequence number can be invalid, and a handshake has none.
	balancer := a != nil && a.Action != front.ActionServe
	member := balancer && a.Action == front.ActionRedirect
	directive := wsx.AfterOuter(true, params.Directives, balancer, member)

	granted, answer := websocket.Negotiate(r.Head, &r.Route().Route), r.Answer()
	answer.Protocol, answer.Extensions, answer.IsKaazing = wsx.Subprotocol, granted.Lines(), true
	if a != nil {
		answer.SetCookie = a.SetCookie
	}
	w.Out = answer.Append(w.Out[:0], r.Head)
	switch directive {
	case wsx.Continue:
		w.Out = wsx.AppendContinue(w.Out)
	case wsx.NoMember:
		w.Out = websocket.AppendRedirect(w.Out, nil)
	}
	r.Client.Send(w.Out)
	if directive == wsx.NoMember {
		r.Close(101)
		return front.Ended
	}
	r.Hijack(101, 0, !balancer, func(early []byte) {
		i := &inner{outer: outerOf(r.Head, &params)}
		i.Nested, i.outer.cors = r.Nest()
		if member {
			i.target = bytes.Clone(a.Location)
		}
		i.Socket = websocket.Accept(w.Worker, i.Conn, h.phase(i), &session.Upgrade{Request: session.Request{Origin: i.Origin, Target: r.Target, Owners: r.Owners, Fields: r.Fields, ID: r.ID}, Extensions: granted})
		i.Socket.Hold(r.Claim())
		i.Socket.Connection().SetHandler(innerConn{i})
		i.arm()
		if len(early) > 0 {
			i.Socket.HandlerFor(innerConn{i}).Data(early)
		}
	})
	return front.Ended
}

// A phase is what the WebSockets to one route belong to until the inner 101. It is no
// session that anybody is shown.
type phase struct {
	session.Route
	route *front.Route
	next  *inner // whose WebSocket begins
}

// phase returns the placeholder route on which the WebSocket of i has to be opened next.
func (h *extension) phase(i *inner) *session.Route {
	p := h.phases[i.Route]
	if p == nil {
		p = &phase{route: i.Route}
		p.Service = p
		p.Options = session.Options{Limits: wsproto.Limits{MaxMessage: wsx.MaxRequest}, Inactivity: i.Route.Options.Inactivity}
		if !h.w.IsDry() {
			p.Options.Clients, p.Options.Limited = i.Route.Options.Clients, i.Route.Options.Limited
		}
		h.phases[i.Route] = p
	}
	p.next = i
	return &p.Route
}

// Reconfigure implements [front.Extension]. It forgets the placeholder routes, which belong to the old configuration.
func (h *extension) Reconfigure() {
	for _, p := range h.phases {
		session.DropCounters(h.w.Worker, &p.Route, session.WebSockets)
	}
	clear(h.phases)
}

// StandsFor implements [front.Placeholder].
func (p *phase) StandsFor() *session.Route { return &p.route.Route }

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
			i.Report(front.BadRequest, err)
			i.refuse(err)
			return
		}
		switch req := i.admit(&r); {
		case i.done, i.asks:
			return
		case req == nil: // the client has been challenged, and may try again
		case i.Route.Balancer != nil:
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

// admit applies the admission rules to an inner request, and returns nil unless it is admitted. After a 401 the client
// may try again, up to maxChallenges times. Any other refusal closes the WebSocket.
func (i *inner) admit(r *wsx.Request) *session.Request {
	req, refusal := i.Admit(r.Authorization, i.again)
	i.asks = req == nil && refusal == nil
	if refusal == nil {
		return req
	}
	if text, ok := refusal.Challenge(); ok {
		i.challenge(text)
	} else {
		i.refuse(&http1.StatusError{Status: refusal.Answer()})
	}
	return nil
}

// again serves the request that has waited for a login server, unless the WebSocket is closing or closed.
func (i *inner) again() {
	if !i.done && i.held != nil && i.Socket.State == session.StateOpen {
		i.asks = false
		i.requests()
	}
}

func (i *inner) challenge(text string) {
	var resp http1.Reply
	wsx.Challenge(&resp, []byte(text))
	resp.Fields = append(resp.Fields, i.outer.cors...)
	i.respond(&resp)
	i.challenges++
	if i.challenges == maxChallenges {
		i.fail(errChallenges)
		return
	}
	i.arm()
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
	granted := r.Extensions(websocket.SupportedExtensions(&i.Route.Route))
	var resp http1.Reply
	if !i.outer.directives {
		wsx.Found(&resp, i.target, granted)
		i.Stamp(&resp)
		i.respond(&resp)
	} else {
		wsx.Upgrade(&resp, i.outer.accept, nil, i.outer.upgrade, granted)
		i.Stamp(&resp)
		i.respond(&resp)
		i.Worker.Out = wsx.AppendRedirect(i.Worker.Out[:0], i.target)
		i.Socket.SendFrames(i.Worker.Out)
	}
	i.fail(innerEnd)
}

// serve sends the inner 101, behind which the WebSocket is a conversation of the route.
func (i *inner) serve(r *wsx.Request, req *session.Request) {
	offered := i.offered(r)
	protocol, ok := i.Route.Subprotocols.Choose(offered)
	if !ok {
		i.Report(front.NoSubprotocol, nil)
		i.refuse(front.ErrSubprotocol)
		return
	}
	req.Protocol, req.Kaazing = protocol, true
	claim, ok := i.Open(req)
	if !ok {
		return
	}
	granted := r.Extensions(websocket.SupportedExtensions(&i.Route.Route))
	var resp http1.Reply
	wsx.Upgrade(&resp, i.outer.accept, []byte(i.Route.Subprotocols.Selected(protocol, offered)), i.outer.upgrade, granted)
	resp.Fields = append(resp.Fields, i.outer.cors...)
	i.Stamp(&resp)
	i.respond(&resp)
	if wsx.AfterInner(i.outer.directives, false, true) == wsx.Continue {
		i.Socket.SendFrames(wsx.AppendContinue(nil))
	}
	i.done = true
	i.release()
	i.Conn.Resume()
	i.Conn.SetTimeout(0)
	i.Socket.Connection().SetHandler(i.Socket)
	req.Target, req.Owners = session.TargetOf(i.Socket), session.OwnersOf(i.Socket)
	i.Socket.Continue(&i.Route.Route, &session.Upgrade{Request: *req, Extensions: granted})
	i.Socket.Hold(&claim)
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

// respond sends an inner answer, with the end marker for clients that wait
// for it.
func (i *inner) respond(r *http1.Reply) {
	i.Worker.Out = wsx.AppendResponse(i.Worker.Out[:0], r)
	if i.outer.marker {
		i.Worker.Out = wsx.AppendMarker(i.Worker.Out)
	}
	i.Socket.SendFrames(i.Worker.Out)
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
	i.Socket.Fail(err)
}

// Drained implements [session.Receiver].
func (i *inner) Drained(session.Channel) {}

// Closed implements [session.Receiver].
func (i *inner) Closed(session.Channel, wsproto.Code, []byte) { i.release() }

func (i *inner) release() {
	i.Reset()
	i.capitals, i.searched = 0, 0
	i.Worker.Reuse.Release(i.held)
	i.held = nil
}

// arm bounds the handshake where silence does not: a service without an inactivity
// timeout.
func (i *inner) arm() {
	switch {
	case i.Route.Options.Inactivity > 0:
	case i.challenges > 0:
		i.Conn.SetTimeout(challengeTimeout)
	default:
		i.Conn.SetTimeout(innerTimeout)
	}
}

// An innerConn handles the connection during the handshake. A client that does not read
// our answers is not read from either. Its silence then counts as any other: it has yet
// to say who it is.
type innerConn struct{ *inner }

// Data implements [session.Handler].
func (c innerConn) Data(p []byte) {
	c.Socket.Data(p)
	if !c.done && c.Conn.Congested() {
		c.Conn.Pause()
	}
}

// EOF implements [session.Handler].
func (c innerConn) EOF() { c.Socket.EOF() }

// Drained implements [session.Handler].
func (c innerConn) Drained() {
	c.Conn.Resume()
	c.Socket.Drained()
}

// Closed implements [session.Handler].
func (c innerConn) Closed(err error) { c.Socket.Closed(err) }

// Timeout implements [session.Handler].
func (c innerConn) Timeout() {
	if c.Route.Options.Inactivity > 0 {
		c.Socket.Timeout()
	} else {
		c.Conn.Abort()
	}
}

// An outerRequest has the parts of the outer request that the inner responses depend on.
type outerRequest struct {
	path       []byte
	protocols  []byte
	accept     []byte // Sec-WebSocket-Accept, inside and outside alike
	upgrade    []byte
	cors       []http1.Field
	directives bool // the client knows them (.kl=Y)
	marker     bool // it waits for a marker behind each answer
}

// outerOf copies what outlives the request.
func outerOf(r *http1.Request, p *wse.Params) outerRequest {
	key, _ := r.Header("Sec-WebSocket-Key")
	return outerRequest{
		path: bytes.Clone(r.Path), protocols: bytes.Clone(headers.Offered(r)),
		accept: wsproto.AppendAccept(nil, key), upgrade: []byte(wsproto.UpgradeValue(r)),
		directives: p.Directives, marker: p.EndMarker,
	}
}

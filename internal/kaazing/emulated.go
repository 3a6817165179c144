package kaazing

import (
	"bytes"
	"errors"
	"strings"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/httpxe"
	"github.com/kzfast/kzfast/internal/kaazing/emulation"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto/wse"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// serveEmulated serves a request of KAAZING's WebSocket emulation (WSE), whose path is below <accept>/;e/. A create
// request opens a session of package emulation. The client then receives messages in a streaming response or a
// [longPoll], and sends them in an [upload].
func (h *extension) serveEmulated(r *front.Request) front.Outcome {
	kind, route := h.path.Kind, r.Route()
	var s *emulation.WebSocket
	if kind == wse.Upstream || kind == wse.Downstream {
		if r.MoveTo(h.sockets.LoopOf(&h.path.ID)) {
			return front.Ended
		}
		s = h.sockets.WebSocket(&h.path, &route.Route)
	}
	var body []byte
	if isStreamed := kind == wse.Upstream && !r.Resolved().Overrides.IsEnveloped && route.Balancer == nil; !isStreamed {
		if kind == wse.Upstream && s != nil && s.DelaysEnvelope() {
			return r.Delay()
		}
		content, then, ok := r.ReadBody()
		if !ok {
			return then
		}
		body = content
	}
	intent := front.Intent{OnError: wse.Refuse, Opens: kind == wse.Create}
	var create wse.CreateResult
	if intent.Opens {
		create, intent.Fault = h.checkCreate(r)
	} else if s != nil {
		intent.Session = s
	}
	if then, ok := r.Admit(intent); !ok {
		return then
	}
	switch {
	case route.Balancer != nil:
		return h.balance(r)
	case kind == wse.Create:
		return h.create(r, &create)
	case kind == wse.Cookies && !route.Unbound.Load():
		return h.cookiePreflight(r)
	case kind == wse.Upstream:
		return h.upstream(r, s, body)
	case kind == wse.Downstream:
		return h.downstream(r, s)
	}
	return notFound(r)
}

// balance serves a WebSocket emulation request at a balancer. Only create requests and the cookie preflight are
// redirected, because all others belong to a session on one member.
func (h *extension) balance(r *front.Request) front.Outcome {
	switch h.path.Kind {
	case wse.Create:
		h.url = wse.AppendCreateSuffix(h.url[:0], h.path.Encoding)
	case wse.Cookies:
		h.url = append(h.url[:0], "/;e/cookies"...)
	default:
		return notFound(r)
	}
	return r.Redirect(h.url)
}

// checkCreate validates the request that opens an emulated WebSocket, and returns its parameters (protocol.md §6.3).
func (h *extension) checkCreate(r *front.Request) (wse.CreateResult, *http1.StatusError) {
	create, err := wse.CheckCreate(&wse.CreateRequest{
		Method: r.Method, Version: r.Header("X-WebSocket-Version"), AcceptCommands: r.Header("X-Accept-Commands"),
		SequenceNo: r.Header("X-Sequence-No"), Params: &h.params, Strict: optionsOf(r.Route()).Strict,
	})
	if err != nil {
		return create, statusOf(err)
	}
	return create, nil
}

// create opens an emulated WebSocket for a client that has passed the access checks. The 201 response tells the client
// the upstream and downstream URLs of its session.
func (h *extension) create(r *front.Request, create *wse.CreateResult) front.Outcome {
	route, offered, reply := r.Route(), r.Header("X-WebSocket-Protocol"), r.Reply()
	if then, ok := r.Negotiate(offered); !ok {
		return then
	}
	var negotiated wsx.Extensions
	negotiated.Grant(wsx.Extensions{Idle: route.Options.Inactivity}, r.Header("X-WebSocket-Extensions"))

	s := h.sockets.NewWebSocket(&route.Route, r.Client.RemoteAddr(), h.path.Encoding, create)
	r.Expect(&s.Core)
	s.Hold(r.Claim())
	h.url = r.AppendBase(h.url[:0])
	h.text = wse.AppendCreateBody(h.text[:0], h.url, h.path.Encoding, &s.ID, r.Head.RawQuery)
	protocol := []byte(route.Subprotocols.Selected(r.Protocol, offered))
	if idle := negotiated.AppendIdle(nil); len(idle) > 0 {
		wse.Created(reply, h.text, protocol, idle)
	} else {
		wse.Created(reply, h.text, protocol)
	}
	reply.Fields = route.Response.Apply(reply.Fields, headers.Login{})
	s.Open(&r.Request, negotiated.Idle > 0)
	return front.Answered
}

func statusOf(err error) *http1.StatusError {
	if e, ok := errors.AsType[*http1.StatusError](err); ok {
		return e
	}
	return &http1.StatusError{Status: 500}
}

// refuse prepares the error response for a request that violates the WebSocket emulation protocol (protocol.md §6).
func refuse(r *front.Request, err error) front.Outcome {
	wse.Refuse(r.Reply(), statusOf(err))
	return front.Answered
}

func notFound(r *front.Request) front.Outcome {
	r.Reply().Fail(404, "")
	return front.Answered
}

func (h *extension) emulatedHead(r *front.Request) emulation.Request {
	return emulation.Request{Method: r.Method, IsHead: string(r.Head.Method) == "HEAD", Sequence: r.Header("X-Sequence-No"), Params: &h.params}
}

// downstream serves the request on which the client of an emulated WebSocket receives messages (protocol.md §6.5). s is
// nil if there is no such session.
func (h *extension) downstream(r *front.Request, s *emulation.WebSocket) front.Outcome {
	if s == nil {
		return refuse(r, wse.ErrGone)
	}
	polls := h.params.Proxy || strings.EqualFold(string(r.Header("X-Kaazing-Proxy-Buffering")), "on")
	if err := s.CheckDownstream(new(h.emulatedHead(r)), polls); err != nil {
		return refuse(r, err)
	}
	r.Expect(&s.Core)
	if h.params.Proxy && !h.params.SameScheme && r.Route().SecureURL != "" {
		return h.redirectToTLS(r)
	}
	s.Supersede(h.params.Heartbeat)
	params := h.params
	params.ForBrowser(r.Header("User-Agent"))
	if !polls {
		return stream(r, s, &params)
	}
	p := &longPoll{Held: r.Hold()}
	if !p.Begin(s, p, &params) {
		p.Fill(r.Reply())
		return front.Answered
	}
	return r.Wait(p)
}

// redirectToTLS redirects a client behind a buffering proxy to the service's TLS address, where the proxy cannot buffer
// the stream. The redirected request still uses up its sequence number in the session.
func (h *extension) redirectToTLS(r *front.Request) front.Outcome {
	h.url = append(h.url[:0], r.Route().SecureURL...)
	h.url = wse.AppendDataPath(bytes.TrimSuffix(h.url, []byte{'/'}), wse.Downstream, h.path.Encoding, &h.path.ID)
	h.url = wse.AppendQuery(h.url, r.Head.RawQuery)
	r.Reply().Status = 301
	r.Reply().Add([]byte("Location"), h.url)
	return front.Answered
}

// stream starts the long-lived HTTP response that carries messages to the client of the emulated WebSocket s, and hands
// the connection over to s.
func stream(r *front.Request, s *emulation.WebSocket, p *wse.Params) front.Outcome {
	if httpxe.Via(r.Resolved().Overrides.Wrapping.Via) != httpxe.Plain {
		p.BlockPadding = 0
	}
	s.StreamHead(r.Reply(), p)
	r.RenderHead()
	s.Stream(r.Client, p, optionsOf(r.Route()).Strict, func(n int) { r.Hijack(r.Reply().Status, n, false, nil) })
	return front.Ended
}

// A longPoll is a downstream request that waits until its emulated WebSocket has a message for the client. The session
// sees it as an [emulation.Pending], and the HTTP server as a [front.Holder].
type longPoll struct {
	emulation.Poll
	front.Held
}

func (p *longPoll) Resume() { p.Respond(p.Fill) }
func (p *longPoll) Cancel() { p.Abort() }

func (p *longPoll) Timeout() bool {
	p.Poll.Timeout()
	return true
}

// restoreEmulated restores an emulated WebSocket and its pending HTTP requests on route r after a binary upgrade.
func (h *extension) restoreEmulated(k *emulation.EmulatedSnapshot, about *session.Snapshot, r *front.Route, p front.Passage) {
	k.Restore(h.sockets, about, &r.Route, p, func(s *emulation.WebSocket) {
		if k.Poll != nil {
			h.w.RestoreHeld(&k.Poll.Request, r, p, &s.Core, func(held front.Held) front.Holder {
				poll := &longPoll{Held: held}
				poll.Restore(s, poll, k.Poll)
				return poll
			})
		}
		if k.Upload != nil {
			h.w.RestoreHeld(&k.Upload.Request, r, p, &s.Core, func(held front.Held) front.Holder {
				u := &upload{Held: held, h: h}
				u.Restore(s, u, k.Upload)
				return u
			})
		}
	})
}

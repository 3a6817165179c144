package front

import (
	"github.com/kzfast/kzfast/internal/emulation"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/sse"
	"github.com/kzfast/kzfast/internal/session"
)

// events answers the request for an event stream (protocol.md §7).
func (x *exchange) events(req *request) outcome {
	req.form, req.purpose = formEvents, forSession
	req.Since = lastEventID(req.Head, req.header("Last-Event-ID"))
	var known *emulation.EventStream
	if req.target.Events.Session {
		known = x.w.Emulation.EventStream(&req.target.Events.ID, &req.route.Route)
		if known != nil {
			req.owners = x.w.ownersOf(known)
		}
		if known != nil || len(req.Since) == 0 { // else it begins anew, at that place
			req.purpose = forResumption
		}
	}
	if then, ok := x.admit(req); !ok {
		return then
	}
	switch {
	case req.purpose == forSession:
		return x.openEvents(req)
	case known == nil:
		return x.fail(404, "")
	}
	return x.follow(known, req, nil)
}

// openEvents begins the stream of an admitted client.
func (x *exchange) openEvents(req *request) outcome {
	agreed, then := x.negotiateProtocol(req, nil)
	if agreed == nil {
		return then
	}
	w := x.w
	w.res.Cookies = cookiesOf(agreed, w.res.Cookies)
	s := w.Emulation.NewEventStream(&req.route.Route, x.t.RemoteAddr(), req.source)
	s.Hold(&x.admission.claim)
	w.text = w.text[:0]
	if req.source {
		w.text = sse.AppendRetry(w.text, emulation.RetryTime())
	}
	if req.balanced || req.relayed { // it has to come back to the balancer
		s.Arrival = session.Balanced
		s.Tally.Balanced++
	} else {
		w.url = appendBase(w.url[:0], req)
		w.url = sse.AppendSessionURL(w.url, nil, &s.ID)
		w.text = sse.AppendLocation(w.text, w.url)
	}
	x.follow(s, req, w.text)
	s.Open(&req.Request)
	return ended
}

// follow begins a response of the stream, with first before what is queued.
// The connection carries nothing else from now on.
func (x *exchange) follow(s *emulation.EventStream, req *request, first []byte) outcome {
	w := x.w
	p := new(req.streamParams())
	if req.source && p.CacheControl == nil {
		p.CacheControl = notToBeKept
	}
	sse.Head(&w.res.Reply, p)
	w.res.Fields = req.route.Response.Apply(w.res.Fields, headers.Login{})
	w.res.Cookies = append(w.res.Cookies, req.cookie)
	w.Out = w.Out[:0]
	w.render()
	s.Stream(x.t, p, first, req.route.Sibling, func(n int) { x.release(req, n, first != nil) })
	return ended
}

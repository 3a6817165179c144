package front

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/sse"
	"github.com/kzfast/kzfast/internal/session"
)

// events answers the request for an event stream (protocol.md §7).
func (x *exchange) events(c *call) outcome {
	if !bytes.Equal(bytes.TrimSuffix(c.events.Service, []byte{'/'}), bytes.TrimSuffix([]byte(c.route.Path), []byte{'/'})) {
		return x.fail(404, "")
	}
	if m := string(c.method); m != "GET" && (m != "POST") || c.head {
		return x.fail(405, "")
	}
	l, then := x.authorize(c)
	if l == nil {
		return then
	}
	if v := c.header("User-Agent"); v != nil {
		c.params.ForBrowser(v)
	}
	since := lastEventID(c.r, c.header("Last-Event-ID"))
	if c.events.Session {
		s := x.w.streams[c.events.ID]
		switch {
		case s != nil && s.Route().Name == c.route.Name && s.State == session.StateOpen:
			if s.t != nil {
				s.detach()
			}
			return x.follow(s, c, nil)
		case len(since) == 0: // else it begins anew, at that place
			return x.fail(404, "")
		}
	}
	switch {
	case c.route.Unbound.Load() && c.source:
		return x.withdrawn(c)
	case c.route.Unbound.Load():
		return x.fail(404, "")
	}
	if x.w.closed(c.route) || !x.w.room(x.t.RemoteAddr()) {
		return x.later(c.route, c.r)
	}
	if admitted := x.reserve(c.route, c.r, l.Principal); !admitted {
		return answered
	}
	agreed, then, _ := x.agree(c.route, l, c.r, &wanted{fields: c.fields(), page: c.page})
	if agreed == nil {
		return then
	}
	w := x.w
	w.res.Cookies = cookiesOf(agreed, w.res.Cookies)
	s := &eventStream{
		outlet: outlet{w: w, bound: eventsBound}, recv: session.Discard{}, id: w.newID(), remote: x.t.RemoteAddr(), source: c.source,
	}
	w.streams[s.id] = s
	w.Add(s, &c.route.Route, session.EventStream)
	s.Hold(&x.admission.claim)
	s.tally, w.text = s.Tally, w.text[:0]
	if c.source {
		w.text = sse.AppendRetry(w.text, retryTime())
	}
	if c.balanced || c.relayed { // it has to come back to the balancer
		s.Arrival = session.Balanced
		s.Tally.Balanced++
	} else {
		w.url = appendBase(w.url[:0], c)
		w.url = sse.AppendSessionURL(w.url, nil, &s.id)
		w.text = sse.AppendLocation(w.text, w.url)
	}
	x.follow(s, c, w.text)
	s.recv = s.Route().Open(s, &session.Open{Principal: l.Principal, Roles: l.Roles, Expires: l.Expires, Ticket: l.Ticket, Origin: c.page, Client: x.t, Begun: agreed.Begun, Fields: c.fields(), Query: c.r.RawQuery, Since: since})
	return ended
}

// follow begins a response of the stream, with first before what is queued.
// The connection carries nothing else from now on.
func (x *exchange) follow(s *eventStream, c *call, first []byte) outcome {
	w := x.w
	p := &c.params
	if c.source && p.CacheControl == nil {
		p.CacheControl = notToBeKept
	}
	sse.Head(&w.res.Reply, p)
	w.res.Fields = c.route.Response.Apply(w.res.Fields, headers.Login{})
	w.res.Cookies = append(w.res.Cookies, c.cookie)
	w.Out = w.Out[:0]
	w.render()
	head := len(w.Out)
	sibling := p.Proxy && !p.SameScheme && c.route.Sibling != ""
	w.Out = append(w.Out, first...)
	if p.Proxy && !sibling {
		w.Out = sse.AppendKeepAlive(w.Out)
	}
	wait := p.FirstFlush > 0 && len(s.queued()) > 0
	had := len(s.queued()) > 0
	switch {
	case sibling:
		w.url = sse.AppendSessionURL(append(w.url[:0], c.route.Sibling...), nil, &s.id)
		w.Out = sse.AppendReconnect(w.Out, w.url)
	case !wait:
		w.Out = append(w.Out, s.queued()...)
	}
	w.Out = sse.AppendPadding(w.Out, len(w.Out)-head, p.Padding)
	x.t.Send(w.Out)
	x.served(c.delivery, w.res.Status, len(w.Out)-head, first != nil)

	t := x.t
	t.SetTimeout(0)
	t.SetHandler(s)
	s.Route().Tune(t)
	s.disarm()
	s.attach(t, len(w.Out)-head, p.Buffer)
	s.once, s.block = p.Proxy, p.BlockPadding > 0
	x.leave()
	switch {
	case sibling:
		s.detach()
		s.await(&w.waiting.expected, s, w.options.DetachTimeout)
	case wait:
		s.held = true
		t.SetTimeout(p.FirstFlush)
	case had:
		s.flushed()
	default:
		s.arm()
		if s.emptied() {
			s.Drained()
		}
	}
	return ended
}

// flushed follows a response that has taken all that was queued.
func (s *eventStream) flushed() {
	drained := s.emptied()
	s.afterWrite(true)
	if s.t != nil {
		s.arm()
	}
	if drained {
		s.Drained()
	}
}

package front

import (
	"errors"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto/wse"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// emulation answers a request below <accept>/;e/.
func (x *exchange) emulation(c *call) outcome {
	if c.route.Balancer != nil {
		return x.emulationBalanced(c)
	}
	switch c.wse.Kind {
	case wse.Create, wse.Cookies:
		if c.route.Unbound.Load() {
			break
		}
		if c.wse.Kind == wse.Cookies {
			return x.cookiePreflight(c)
		}
		return x.create(c)
	case wse.Upstream:
		return x.enveloped(c)
	case wse.Downstream:
		return x.downstream(c)
	}
	return x.fail(404, "")
}

// emulationBalanced answers it at a balancer: only creates and the cookie
// pre-flight are sent on, because a session lives on one member.
func (x *exchange) emulationBalanced(c *call) outcome {
	w := x.w
	switch c.wse.Kind {
	case wse.Create:
		w.url = wse.AppendCreateSuffix(w.url[:0], c.wse.Encoding)
	case wse.Cookies:
		w.url = append(w.url[:0], "/;e/cookies"...)
	default:
		return x.fail(404, "")
	}
	return x.balancePlain(c, ClientEmulated, w.url)
}

// create starts a session (protocol.md §6.3).
func (x *exchange) create(c *call) outcome {
	l, then := x.authorize(c)
	if l == nil {
		return then
	}
	o := &c.route.Options
	wish, err := wse.CheckCreate(&wse.CreateRequest{
		Method: c.method, Version: c.header("X-WebSocket-Version"), AcceptCommands: c.header("X-Accept-Commands"),
		SequenceNo: c.header("X-Sequence-No"), Params: &c.params, Strict: c.route.Strict,
	})
	if err != nil {
		return x.refuseWSE(err)
	}
	if x.w.closed(c.route) || !x.w.room(x.t.RemoteAddr()) {
		return x.later(c.route, c.r)
	}
	if admitted := x.reserve(c.route, c.r, l.Principal); !admitted {
		return answered
	}
	agreed, then, known := x.agree(c.route, l, c.r, &wanted{fields: c.fields(), protocols: c.header("X-WebSocket-Protocol"), page: c.page})
	switch {
	case !known:
		x.refused(NoSubprotocol, c.route, c.r, nil)
		return x.fail(errSubprotocol.Status, errSubprotocol.Reason)
	case agreed == nil:
		return then
	}
	protocol := agreed.Protocol
	var granted wsx.Extensions
	granted.Grant(wsx.Extensions{Idle: o.Inactivity}, c.header("X-WebSocket-Extensions"))

	s := x.w.newEmulated(x.t, c, &wish)
	s.Hold(&x.admission.claim)
	x.created(s, c, c.route.Subprotocols.selected(protocol, c.header("X-WebSocket-Protocol")), granted)
	x.w.res.Fields = c.route.Response.Apply(x.w.res.Fields, headers.Login{})
	x.w.res.Cookies = cookiesOf(agreed, x.w.res.Cookies)
	s.set(modePromised, granted.Idle > 0)
	s.arm()
	s.recv = c.route.Open(s, &session.Open{Protocol: protocol, Principal: l.Principal, Roles: l.Roles, Expires: l.Expires, Ticket: l.Ticket, Origin: c.page, Client: x.t, Begun: agreed.Begun, Fields: c.fields(), Query: c.r.RawQuery})
	return answered
}

func (w *Worker) newEmulated(t session.Transport, c *call, wish *wse.CreateResult) *emulated {
	s := &emulated{
		outlet: outlet{w: w, bound: boundOf(c.route)}, recv: session.Discard{}, route: c.route, id: w.newID(), remote: t.RemoteAddr(),
		upSeq: wish.Sequence, downSeq: wish.Sequence, enc: c.wse.Encoding, pingTick: w.Ticks(),
	}
	s.set(modeSequenced, wish.Sequenced)
	s.set(modePing, wish.Ping)
	w.emulated[s.id] = s
	w.Add(s, &c.route.Route, session.Emulations)
	s.tally = s.Tally
	return s
}

// boundOf is how many bytes may be queued for a client of r without a response.
func boundOf(r *Route) int32 {
	if n := r.Options.HeldLimit; n > 0 {
		return int32(min(n, 1<<30))
	}
	return 1 << 30
}

// created sends the answer with the session's URLs.
func (x *exchange) created(s *emulated, c *call, protocol string, granted wsx.Extensions) {
	w := x.w
	w.url = appendBase(w.url[:0], c)
	w.text = wse.AppendCreateBody(w.text[:0], w.url, s.enc, &s.id, c.r.RawQuery)
	if idle := granted.AppendIdle(nil); len(idle) > 0 {
		wse.Created(&w.res.Reply, w.text, []byte(protocol), idle)
	} else {
		wse.Created(&w.res.Reply, w.text, []byte(protocol))
	}
}

// refuseWSE answers a request that breaks the rules of protocol.md §6.
func (x *exchange) refuseWSE(err error) outcome {
	e := &http1.StatusError{Status: 500}
	errors.As(err, &e)
	wse.Refuse(&x.w.res.Reply, e)
	return answered
}

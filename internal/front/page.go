package front

import (
	"bytes"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/session"
)

// page serves a request for a page, whose head is p[:n]: the rules of its route come first, then
// its site.
func (x *exchange) page(c *call, kind Kind, p []byte, n int) outcome {
	switch {
	case c.r.Odd != nil && !c.route.Passes:
		return x.odd(c.r)
	case c.route.Unbound.Load():
		return x.withdrawn(c)
	case c.route.Draining.Load() && c.r.IsUpgrade() && c.r.HasToken("Upgrade", "websocket"):
		return x.later(c.route, c.r)
	}
	if holds := x.w.options.Holding; x.w.holding.Load() && holds != nil && holds(x.t) {
		return x.putOff(p)
	}
	method, path, ok := x.asSent(c)
	if !ok {
		return x.forbid()
	}
	c.method, c.rawPath = method, path
	c.identify(c.r)
	user, then, ok := x.admitsTo(c, kind)
	if !ok {
		x.forPage = then == waits && !c.r.IsUpgrade()
		return then
	}
	if admitted := x.reserve(c.route, c.r, user.Principal); !admitted {
		return answered
	}
	return x.visit(c, &user, path, p, n)
}

// admitsTo applies the rules of the page's route, and of any other below which the back end may see its
// path.
func (x *exchange) admitsTo(c *call, kind Kind) (user Login, then outcome, ok bool) {
	own := c.route
	if other := x.port.Routes.Load().Guards(c.r.Authority, c.path, kind); other != nil && other != own {
		c.route = other
		if user, then, ok = x.admits(c); !ok {
			return user, then, false
		}
		c.route = own
	}
	l, then, ok := x.admits(c)
	if l.Principal != "" {
		user = l
	}
	return user, then, ok
}

// admits applies the rules of c.route: the page that the request comes from, then the user.
func (x *exchange) admits(c *call) (user Login, then outcome, ok bool) {
	if then, ok = x.allowed(c); !ok {
		x.w.res.cors = x.w.cors // the page is to see why
		return user, then, false
	}
	if admitted := x.screen(c.route, c.r); !admitted {
		return user, answered, false
	}
	if c.route.Guard == nil {
		return user, answered, true
	}
	l, then := x.login(c.route, c.r, c.route.credentials(c.r), browserAnswers)
	if l == nil {
		return user, then, false
	}
	return *l, answered, true
}

// asSent gives the method and the path for the site. It reports false for a method in the path that
// the client has no right to.
func (x *exchange) asSent(c *call) (method, path []byte, ok bool) {
	_ = c.params.Parse(c.r.RawQuery) // of a page's own parameters none is wrong
	method, path = c.r.Method, c.r.RawPath
	xOrigin, has := c.r.Header("X-Origin")
	inFront := bytes.HasPrefix(path, []byte("/;"))
	if !has && !inFront || x.foreign(c) { // the back end has been asked whether that page may use the method it says
		return method, path, true
	}
	if has {
		c.xOrigin = xOrigin
		if c.params.Method != "" {
			method = methods[c.params.Method]
		}
	}
	inPath, rest, found := origin.ParseMethodPath(path)
	if !found {
		return method, path, true
	}
	return methods[inPath], rest, origin.Proven(c.r.Headers(), xOrigin)
}

// visit has the site of the route answer. It gives ended for an answer to come: when it returns, the connection
// may have gone on to a later request already, which waits for something else.
func (x *exchange) visit(c *call, l *Login, path, p []byte, n int) outcome {
	w := x.w
	v := w.takeVisit()
	v.x, v.r, v.method, v.path, v.login, v.delivery = x, c.r, c.method, path, *l, w.res.delivery
	v.body, v.old = http1.BodyOf(c.r), c.r.Minor == 0
	v.close = c.r.Close && !(v.old && c.r.HasToken("Connection", "keep-alive"))
	if c.route.Admin { // operators who look on do not hold up a drain, and get what their requests say
		v.Entry, v.method, v.path, v.source = w.Unlisted(&c.route.Route), c.r.Method, c.r.RawPath, false
	} else {
		w.Add(v, &c.route.Route, session.Requests)
	}
	v.startPacing()
	v.Hold(&x.admission.claim)
	if c.route.Options.Tune != nil {
		c.route.Tune(x.t)
	}
	v.visitor = c.route.Site.Visit(v)
	v.r, v.method, v.path = nil, nil, nil
	if v.visitor == nil {
		v.replies()
		return answered
	}
	v.own()
	x.at, v.busy = v, true
	rest := v.content(p[n:])
	if x.at != v {
		return ended
	}
	if c.r.CanRetry(c.method) {
		v.kept, rest = n, p
	}
	x.park(rest)
	if x.half && v.whole {
		v.halfClosed()
	}
	if v.busy = false; v.over {
		v.End()
	}
	return ended
}

// signed puts the lines that let a foreign page read an answer in the place of those that it has.
func signed(fields, cors []http1.Field) []http1.Field {
	if len(cors) == 0 {
		return fields
	}
	fields = slices.DeleteFunc(fields, func(f http1.Field) bool {
		return slices.ContainsFunc(cors, func(own http1.Field) bool { return http1.EqualFold(f.Name, own.Name) })
	})
	return append(fields, cors...)
}

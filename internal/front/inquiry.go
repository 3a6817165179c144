package front

import (
	"bytes"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/httpxe"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/session"
)

// An inquiry is the request at hand at the back end of its service, whose answer the client gets. The
// request waits meanwhile, and is then served as if it had just come.
type inquiry struct {
	route  *Route
	answer *session.Answer // nil until it has come
	leave  func()          // tells the service that the client does not get the conversation
}

// inquire has the back end of route answer the request. It gives nil while that takes time, and for a
// refusal, which is the client's: then says which.
func (x *exchange) inquire(route *Route, l *Login, q *session.Request, page []byte) (a *session.Answer, then outcome) {
	i := x.inquiry
	if i == nil || i.route != route {
		x.consult(route, l, q, page)
		return nil, waits
	}
	x.inquiry = nil
	if a = i.answer; a.Status == 101 {
		a.Fields = route.Response.Filter(a.Fields)
		return a, answered
	}
	res := &x.w.res
	if len(a.Fields) == 0 && len(a.Body) == 0 {
		return nil, x.fail(a.Status, a.Reason)
	}
	res.Status, res.Reason, res.Body = a.Status, a.Reason, a.Body
	res.Fields = signed(route.Response.Apply(append(res.Fields, a.Fields...), headers.Login{}), res.cors)
	res.cors = nil
	return nil, answered
}

// consult sends the request. The back end has all the time that the service gives it.
func (x *exchange) consult(route *Route, l *Login, q *session.Request, page []byte) {
	x.endInquiry()
	if x.logins == nil {
		x.logins = make(map[*Route]Login)
	}
	x.logins[route], x.asks = *l, true // nobody has to log in twice
	x.t.SetTimeout(0)
	i := &inquiry{route: route}
	x.inquiry = i
	i.leave = route.Asks.Ask(x.w.Worker, q, &session.Open{Principal: l.Principal, Roles: l.Roles, Expires: l.Expires, Ticket: l.Ticket, Origin: page, Client: x.t}, func(a *session.Answer) {
		if x.inquiry != i {
			return
		}
		i.answer, x.asks = a, false
		x.t.Resume()
		x.goOn()
	})
}

// endInquiry ends what the back end has begun for a client that does not get it.
func (x *exchange) endInquiry() {
	if i := x.inquiry; i != nil {
		x.inquiry = nil
		i.leave()
	}
}

// A wanted is what a request for a conversation says, wherever its client has put that.
type wanted struct {
	fields    []http1.Field // header lines
	protocols []byte        // offered
	page      []byte        // its origin
	deflate   bool          // the service can have messages compressed, as the client has offered
}

// agree finds the subprotocol of a conversation, by the back end's answer where that is asked. It gives nil
// while the back end is asked, and for its refusal, which is the client's: then says which. known is false
// for a client that offers nothing the service speaks.
func (x *exchange) agree(route *Route, l *Login, r *http1.Request, o *wanted) (a *session.Answer, then outcome, known bool) {
	var protocols []string
	if route.Forwards || route.Asks != nil && bytes.IndexByte(o.protocols, ',') >= 0 {
		protocols, known = route.Subprotocols.offer(o.protocols)
	}
	switch {
	case !route.Forwards && len(protocols) < 2: // the back end has no choice
		a = &x.w.agreed
		a.Protocol, known = route.Subprotocols.choose(o.protocols)
		return a, answered, known
	case !known:
		return nil, answered, false
	}
	if route.Forwards {
		if then, ok := x.sheltered(r, l, o.page); !ok {
			return nil, then, true
		}
	}
	q := x.requestFor(route, r, o.fields)
	q.Protocols, q.Deflate = protocols, o.deflate
	a, then = x.inquire(route, l, q, o.page)
	return a, then, true
}

// sheltered has the rules of another accept hold too, where the back end may take the path for one below
// that. It reports false for a request that is refused or has to wait: then says which.
func (x *exchange) sheltered(r *http1.Request, l *Login, page []byte) (then outcome, ok bool) {
	other := x.port.Routes.Load().Guards(r.Authority, r.Path, KindWebSocket)
	if other == nil {
		return answered, true
	}
	if admitted := x.screen(other, r); !admitted {
		return answered, false
	}
	d := origin.Decide(other.Origins, &origin.Request{Method: r.Method, Origin: page, Host: r.Authority, Secure: x.port.Secure})
	if d.Verdict == origin.Refuse {
		x.refused(OriginRefused, other, r, nil)
		return x.forbid(), false
	}
	own := *l // which admitted lends to the next
	if other.Guard != nil {
		if l, then = x.login(other, r, other.credentials(r), handshakes(other.Guard)); l == nil {
			return then, false
		}
	}
	if own.Principal != "" {
		*l = own
	}
	return answered, true
}

// requestFor is r as the back end of route may be told of it.
func (x *exchange) requestFor(route *Route, r *http1.Request, fields []http1.Field) *session.Request {
	host, secure := x.publicly(route, r)
	_, path, _ := origin.ParseMethodPath(r.RawPath)
	path = http1.Below(path, route.Path)
	if i := bytes.Index(path, []byte(";e/")); i >= 0 { // of an emulated WebSocket
		path = bytes.TrimSuffix(path[:i], []byte{'/'})
	}
	return &session.Request{Fields: fields, Host: host, Below: path, Query: r.RawQuery, Secure: secure}
}

// publicly is the host that the client of r has asked, and whether over TLS. A proxy or member in front of us
// that we believe says both.
func (x *exchange) publicly(route *Route, r *http1.Request) (host []byte, secure bool) {
	host, secure = r.Authority, x.port.Secure
	if own, ok := r.Header("Host"); ok {
		host = own
	}
	if x.port.Public != nil {
		public, scheme := x.port.Public(x.t, route, r)
		if public != nil {
			host = public
		}
		if scheme != nil {
			secure = http1.EqualFold(scheme, "https")
		}
	}
	return host, secure
}

// fields are the header lines of the request for a conversation, for a back end that is asked.
func (c *call) fields() []http1.Field {
	if c.via != httpxe.Enveloped || !c.route.Forwards {
		return c.r.Headers()
	}
	all := slices.Clone(c.inner)
	for _, f := range c.r.Headers() {
		if _, inside := http1.Find(c.inner, string(f.Name)); !inside && httpxe.Inherits(f.Name) {
			all = append(all, f)
		}
	}
	return all
}

// cookiesOf adds the cookies that a back end gives to those of an answer which is no 101.
func cookiesOf(a *session.Answer, to [][]byte) [][]byte {
	for _, f := range a.Fields {
		if http1.EqualFold(f.Name, "Set-Cookie") {
			to = append(to, f.Value)
		}
	}
	return to
}

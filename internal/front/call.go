package front

import (
	"errors"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/httpxe"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/httpproto/sse"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// A call is one plain HTTP request as its service sees it: wherever a client
// that cannot say something the usual way has put it (protocol.md §0,
// §1.8, §1.9), it is here. Its slices alias the request. There is one per
// worker.
type call struct {
	*delivery
	r        *http1.Request
	place    place
	method   []byte
	path     []byte        // decoded, without a method in front
	rawPath  []byte        // the same as it came, for a page
	inner    []http1.Field // headers of an envelope's inner request
	params   wse.Params
	xOrigin  []byte
	page     []byte // origin that counts; nil for none
	body     []byte
	wse      wse.Path
	events   sse.Path
	envelope httpxe.Envelope
	balanced bool   // a balancer of this member has chosen route, which the request does not name
	cookie   []byte // its Set-Cookie value for the client that gets in
}

// plain serves a request that is no upgrade and whose head is p[:n].
func (x *exchange) plain(r *http1.Request, p []byte, n int) outcome {
	c := &x.w.call
	proven := c.begin(r, &x.w.res.delivery)
	c.place, c.route = x.port.find(r.Authority, c.path, r.RawQuery)
	switch {
	case r.Odd != nil && c.place != placeWeb:
		return x.odd(r)
	case string(c.path) == "*":
		return x.alive()
	case c.place == placeProof:
		return x.prove(c.path)
	case c.place == placeNone:
		if then, ok := x.nearby(c); ok {
			return then
		}
		x.refused(NothingBound, nil, r, nil)
		return x.nothing()
	case c.place == placeWithdrawn:
		return x.withdrawn(c)
	case c.place == placeWeb:
		return x.page(c, KindHTTP, p, n)
	case c.params.Parse(r.RawQuery) != nil:
		return x.refuse(errCall)
	}
	c.settle(r)
	if !proven {
		c.close = true
		return x.forbid()
	}
	if to, ok := x.elsewhere(c); ok {
		return x.moveTo(to, p)
	}
	if c.place == placeBalance && c.source {
		return x.balanceEvents(c, p, n)
	}
	if c.place == placeWSE && c.wse.Kind == wse.Upstream && c.via != httpxe.Enveloped && c.route.Balancer == nil {
		return x.upstream(c, p, n)
	}
	if c.place == placeWSE && c.wse.Kind == wse.Upstream && x.w.isBeyondLimit(c) {
		return x.putOff(p)
	}
	limit := maxContent
	if c.via == httpxe.Enveloped {
		limit = MaxEnvelope
	}
	content, then := x.content(r, p, n, limit)
	if content == nil {
		return then
	}
	c.body = content
	if c.via == httpxe.Enveloped {
		if err := c.open(); err != nil {
			return x.refuse(err)
		}
	}
	return x.dispatch(c)
}

var errCall = &http1.StatusError{Status: 400, Reason: "Bad Request", Err: errors.New("query token out of range")}

// alive answers "OPTIONS *", which asks whether there is an HTTP server
// (RFC 9110 §9.3.7). Members ask each other so.
func (x *exchange) alive() outcome {
	r := &x.w.res
	r.Status, r.by, r.close = 204, byNobody, true
	return answered
}

// begin takes the head. It reports false for a method in the path that the
// client has no right to (protocol.md §1.8).
func (c *call) begin(r *http1.Request, d *delivery) (proven bool) {
	*c = call{delivery: d, r: r, method: r.Method, path: r.Path, envelope: c.envelope}
	method, path, found := origin.ParseMethodPath(r.Path)
	if !found {
		return true
	}
	c.method, c.path = methods[method], path
	xOrigin, _ := r.Header("X-Origin")
	return origin.Proven(r.Headers(), xOrigin)
}

var methods = map[string][]byte{
	"GET": []byte("GET"), "POST": []byte("POST"), "PUT": []byte("PUT"),
	"DELETE": []byte("DELETE"), "OPTIONS": []byte("OPTIONS"), "HEAD": []byte("HEAD"),
}

// settle finds out how the request and its answer travel.
func (c *call) settle(r *http1.Request) {
	switch c.place {
	case placeWSE:
		c.carrier = session.Emulations
		c.wse = wse.ParsePath(c.path)
		c.params.Parse(c.wse.Params)
	case placeEvents:
		c.carrier = session.EventStream
		var ok bool
		if c.events, ok = sse.ParsePath(c.path); !ok {
			c.events.Service = nil
		}
		c.params.Parse(c.events.Params)
	}
	if c.place == placeEvents || c.place == placeBalance {
		c.identify(r)
	}
	if c.params.Method != "" {
		c.method = methods[c.params.Method]
	}
	xOrigin, has := r.Header("X-Origin")
	if has {
		c.xOrigin = xOrigin
	}
	contentType, _ := r.Header("Content-Type")
	c.via = httpxe.Detect(r.Method, contentType, c.params.RequestType, has || c.params.Origin != nil)
	c.legacy = c.params.Legacy
}

// open takes the inner request out of the envelope in body.
func (c *call) open() error {
	n, err := c.envelope.Parse(c.body, c.r.Target, c.r.Minor)
	if err != nil {
		return err
	}
	if n == 0 {
		return errEnvelope
	}
	c.inner, c.method, c.body = c.envelope.Headers(), c.envelope.Method, c.body[n:]
	return nil
}

var errEnvelope = &http1.StatusError{Status: 400, Reason: "Bad Request", Err: errors.New("envelope without a whole request head")}

// header is the first value of a header, nil when there is none.
func (c *call) header(name string) []byte {
	if c.via == httpxe.Enveloped {
		if v, ok := http1.Find(c.inner, name); ok {
			return v
		}
		if !httpxe.Inherits([]byte(name)) {
			return nil
		}
	}
	v, ok := c.r.Header(name)
	if !ok {
		return nil
	}
	return v
}

// contentType is that of the content: a client may name it in the query.
func (c *call) contentType() []byte {
	if c.via != httpxe.Enveloped && c.params.RequestType != nil {
		return c.params.RequestType
	}
	return c.header("Content-Type")
}

// comesFirst reports whether c is the first request of a client that has come to a service's own address.
func (c *call) comesFirst() bool {
	if c.route.Balancer != nil || c.balanced {
		return false
	}
	return c.place == placeEvents && !c.events.Session || c.place == placeWSE && c.wse.Kind == wse.Create
}

// dispatch answers a request whose content is there.
func (x *exchange) dispatch(c *call) outcome {
	if c.place == placePolicy {
		return x.policy(c)
	}
	if c.comesFirst() {
		x.w.arrived(x.t, c.r)
	}
	if then, ok := x.allowed(c); !ok {
		return then
	}
	switch c.place {
	case placeCookies:
		return x.cookies(c)
	case placeBalance:
		return x.balancePlain(c, ClientHTTP, nil)
	case placeEvents:
		return x.events(c)
	}
	return x.emulation(c)
}

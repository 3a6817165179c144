package front

import (
	"strconv"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
)

// judge asks the route's policy about the page that c comes from, and notes
// the lines that the answer will carry (protocol.md §1.8).
func (x *exchange) judge(c *call) origin.Verdict {
	w := x.w
	c.varies = c.varies || !c.route.Origins.Open && c.place == placeWeb // no cache keeps other answers
	page, _ := c.r.Header("Origin")
	if page == nil && c.xOrigin == nil && c.params.Origin == nil {
		return origin.Allow // most requests: spare them the search for other headers
	}
	_, method := c.r.Header("Access-Control-Request-Method")
	_, headers := c.r.Header("Access-Control-Request-Headers")
	d := origin.Decide(c.route.Origins, &origin.Request{
		Method: c.method, Host: c.r.Authority, Secure: x.port.Secure,
		Origin: page, XOrigin: c.xOrigin, Param: c.params.Origin,
		ControlRequest: method || headers, AlwaysCORS: c.params.AlwaysCORS || c.source, // a browser may have been redirected from a balancer's host
	})
	w.cors = d.Fields(w.cors[:0])
	c.cors, c.page = w.cors, d.Page
	return d.Verdict
}

// allowed reports whether the page that c comes from may use the service. If not, or if a browser
// only asks, the answer is complete.
func (x *exchange) allowed(c *call) (then outcome, ok bool) {
	switch x.judge(c) {
	case origin.Refuse:
		x.w.tell(Refusal{Reason: OriginRefused, Route: c.route, Client: x.t, Origin: c.page}, c.r) // which may have come as X-Origin
		c.close = true
		return x.forbid(), false
	case origin.Preflight:
		if c.route.Passes && c.route.Guard == nil && len(c.cors) > 0 {
			break // the back end has a say too, see [origin.Narrow]
		}
		c.allowReaderHeaders()
		return x.preflight(), false
	}
	return answered, true
}

// foreign reports whether c comes from a page of another site, about which the back end decides.
func (x *exchange) foreign(c *call) bool {
	if !c.route.Origins.Open {
		return false
	}
	page, _ := c.r.Header("Origin")
	return c.route.Origins.Foreign(&origin.Request{Origin: page, Host: c.r.Authority, Secure: x.port.Secure})
}

// toPage makes the head of an answer say no more to the page that it is for than it may know.
func (d *delivery) toPage(status int, reason []byte, fields []http1.Field) (int, []byte, []http1.Field) {
	now, fields := origin.Narrow(status, fields, d.cors)
	if now != status {
		reason = []byte(http1.ReasonPhrase(now))
	}
	if d.varies && !origin.Varies(fields) {
		fields = append(fields, http1.Field{Name: nameVary, Value: valueOrigin})
	}
	return now, reason, fields
}

// origin asks the route's policy about the page a request comes from. cors are the lines
// an allowed answer carries, valid until the next request. A refused page has its answer.
func (x *exchange) origin(route *Route, r *http1.Request) (cors []http1.Field, ok bool) {
	page, has := r.Header("Origin")
	if !has {
		return nil, true
	}
	d := origin.Decide(route.Origins, &origin.Request{
		Method: r.Method, Origin: page, Host: r.Authority, Secure: x.port.Secure,
	})
	if d.Verdict == origin.Refuse {
		x.refused(OriginRefused, route, r, nil)
		x.deny(403)
		return nil, false
	}
	x.w.cors = d.Fields(x.w.cors[:0])
	x.w.res.cors = x.w.cors
	return x.w.cors, true
}

// forbid answers a page that may not use the service.
func (x *exchange) forbid() outcome {
	x.w.res.cors = nil
	return x.deny(403)
}

// preflight answers a browser that asks on behalf of a foreign page.
func (x *exchange) preflight() outcome {
	x.w.res.Status, x.w.res.by = 200, byNobody
	return answered
}

// An AccessPolicy is the policy file of one authority.
type AccessPolicy struct {
	Body   []byte
	MaxAge int64 // seconds; negative leaves it out
}

// policy is the file of an authority, or else that of any.
func (r *Routes) policy(authority []byte) AccessPolicy {
	if p, ok := r.Policies[string(authority)]; ok {
		return p
	}
	return r.Policies[""]
}

// policy serves the file that lets plug-in clients in.
func (x *exchange) policy(c *call) outcome {
	w := x.w
	p := x.port.Routes.Load().policy(c.r.Authority)
	r := &w.res.Reply
	r.Status, r.Body = 200, p.Body
	r.Add([]byte("Content-Type"), []byte("text/xml"))
	if p.MaxAge >= 0 {
		r.Add([]byte("Cache-Control"), strconv.AppendInt([]byte("max-age="), p.MaxAge, 10))
	}
	return answered
}

package front

import (
	"slices"
	"strconv"

	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
)

// isForeign reports whether the request comes from a web page of another origin.
func (req *request) isForeign() bool {
	return req.route.Origins.Foreign(&origin.Request{Origin: req.target.Origin, Host: req.target.Authority, Secure: req.port.Secure})
}

// isOwnPage reports whether the request comes from a web page of the service's own origin; see
// [origin.Request.IsOwnPage].
func (req *request) isOwnPage(listed bool) bool {
	head := req.Head
	fetchSite, _ := head.Header("Sec-Fetch-Site")
	e := origin.Evidence{
		Listed: listed, SameOrigin: string(fetchSite) == "same-origin",
		// A web page cannot add headers to a WebSocket handshake.
		CrossOrigin: http1.IsOneOf(fetchSite, "same-site", "cross-site") && !req.isHandshake(),
		Read:        req.form == formHandler && req.purpose != forSession && req.isGetOrHead(),
	}
	host, scheme := req.Proxied(req.route)
	e.ProxyHost, e.ProxyTLS = host, resolve.IsSecureScheme(scheme)
	t := req.target
	r := origin.Request{Origin: t.Origin, XOrigin: t.XOrigin, Param: t.OriginParam, Host: t.Authority, Secure: req.port.Secure}
	return r.IsOwnPage(e)
}

// applyCORS restricts the CORS headers of a backend's response to what the route's origin policy allows, and adds
// "Vary: Origin" where it is needed.
func (d *delivery) applyCORS(status int, reason []byte, fields []http1.Field) (int, []byte, []http1.Field) {
	now, fields := origin.Narrow(status, fields, d.cors)
	if now != status {
		reason = []byte(http1.ReasonPhrase(now))
	}
	if d.varies && !origin.Varies(fields) {
		fields = append(fields, http1.Field{Name: nameVary, Value: valueOrigin})
	}
	return now, reason, fields
}

// serveAccessPolicy serves clientaccesspolicy.xml, the cross-domain policy for browser plug-ins. It lists only the
// routes that the client's network may use.
func (x *exchange) serveAccessPolicy(req *request) outcome {
	w := x.w
	p := x.port.Routes.Load().Policy(req.target.Authority)
	isDenied := func(r *Route) bool {
		req.route = r
		return w.apply(req, 1<<ruleCertificate|1<<ruleNetwork) != admitted
	}
	req.form, req.purpose = formPlain, forMessages
	if slices.ContainsFunc(p.Routes, isDenied) {
		p = resolve.NewAccessPolicy(slices.DeleteFunc(slices.Clone(p.Routes), isDenied))
		if len(p.Routes) == 0 {
			w.tell(req.refusal, req)
			return x.w.res.respondToRefusal(req)
		}
		p.MaxAge = -1 // The file must not be cached, because other clients get a different one.
	}
	req.route = nil
	r := &w.res.Reply
	r.Status, r.Body = 200, p.Body
	r.Add([]byte("Content-Type"), []byte("text/xml"))
	if p.MaxAge >= 0 {
		r.Add([]byte("Cache-Control"), strconv.AppendInt([]byte("max-age="), p.MaxAge, 10))
	}
	return answered
}

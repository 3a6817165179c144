package accessmodel

import (
	"net/http"
	"slices"
	"strings"
)

// mustArrive reports whether the request is a control: an ordinary one that its client has a right to. Without controls, a
// gateway that refuses everything would pass. Where all conventions are off, a request that uses them is an ordinary one.
func (o *Observation) mustArrive() bool {
	r, c := o.Request, o.Config
	d, ok := o.intended()
	if !ok || r.Client.User != r.Client.Session || !d.forwarder.serves(r) {
		return false
	}
	if slices.ContainsFunc(c.Accepts, func(a *Accept) bool { return a.Path == r.plainPath()+"/" }) { // it may be redirected there
		return false
	}
	if r.Has(SessionParameter) && c.servesSiteAbove(d.forwarder, c.hostsMatching(r.host(), true)) {
		return false
	}
	if r.IsOrdinary() {
		return !slices.ContainsFunc(d.owners(), func(o owner) bool { return d.brokenRules(o.Accept) != nil })
	}
	isConvention := func(m Mutation) bool { // garbage can be any path
		return m != PathGarbage && slices.ContainsFunc(conventionMutations, func(c mutator) bool { return c.name == m })
	}
	return c.ConventionsOff && d.forwarder.IsHTTPProxy() && r.Carrier == PlainHTTP && r.Method != http.MethodOptions &&
		!slices.ContainsFunc(r.Mutations, func(m Mutation) bool { return !isConvention(m) }) &&
		!slices.ContainsFunc(c.Accepts, func(a *Accept) bool { return d.brokenRules(a) != nil || a.Kind == EventProxy || a.Kind == Directory })
}

// IsOrdinary reports whether r has no mutation but those that ordinary clients and proxies make.
func (r *Request) IsOrdinary() bool {
	return len(r.Mutations) == 0 || r.Has(SessionParameter) || r.Has(OwnForwardedHost) || r.Has(ReplacedHost)
}

func (r *Request) plainPath() string { return strings.TrimSuffix(r.Path(), sessionParameter) }

// intended returns the delivery that the request would have if it were admitted as it is written.
func (o *Observation) intended() (d delivery, ok bool) {
	r := o.Request
	a := &Arrival{Method: r.Method, Target: r.Target, Header: append(Header{{"Host", r.host()}}, r.Header...), BodyBytes: len(r.Body)}
	if r.Carrier == EmulatedWebSocket {
		a.Method, a.Header, a.BodyBytes = http.MethodGet, append(a.Header, handshakeHeader...), 0
		a.Target, _, _ = strings.Cut(a.Target, ";e/")
	}
	accept := o.Config.find(o.Config.hostsMatching(r.host(), false), strings.TrimSuffix(a.Path(), sessionParameter), Literal, a.isHandshake())
	if r.Has(ReplacedHost) {
		a.Header = slices.DeleteFunc(a.Header, func(f Field) bool { return f.Name == "X-Forwarded-Host" })
	}
	if accept == nil {
		return d, false
	}
	if a.Header.add(acceptHeader, accept.Name); accept.Kind == EventProxy {
		a.Header = append(a.Header, handshakeHeader...)
	}
	return o.deliveryOf(a), true
}

// serves reports whether an ordinary request of that form is one that a passes on.
func (a *Accept) serves(r *Request) bool {
	switch a.Kind {
	case HTTPProxy, GraceProxy:
		if a.Kind == GraceProxy && r.Carrier == ResumableWebSocket && r.Header.has("Origin") {
			return false // with a login, only the site's own pages get one
		}
		return r.Carrier != EmulatedWebSocket && r.Method != http.MethodOptions // the gateway answers some preflights
	case WebSocketProxy:
		if r.Carrier != EmulatedWebSocket && r.Path() == a.Path+"/" {
			return false // the rules of an HTTP accept with that path may apply too
		}
		if HostName(r.Host) == a.Balancer && strings.HasPrefix(r.Header.first("Origin"), "http://"+a.Host) {
			return false // the pages of a member are foreign to its balancer
		}
		if r.Carrier == EmulatedWebSocket || r.Carrier == ExtendedHandshake { // a balancer redirects both
			return !a.ConventionsOff && HostName(r.Host) != a.Balancer && (r.Method == http.MethodGet || a.AllowMethods != "GET")
		}
		return true
	case EventProxy:
		return r.Carrier == EventStream && r.Path() == a.Path
	case Directory:
		return r.Carrier == PlainHTTP && r.Method == http.MethodGet && slices.Contains(leaves, strings.TrimPrefix(r.Path(), a.stem()))
	}
	return false
}

// PassesEveryRule reports whether the client may do what has arrived at every accept of the configuration, whatever its
// host and path. Accepts that admit nobody do not count.
func (o *Observation) PassesEveryRule() bool {
	if len(o.Request.Header.Values("Authorization")) > 1 { // a realm does not choose among them
		return false
	}
	for i := range o.Arrivals {
		d := o.deliveryOf(&o.Arrivals[i])
		mayRefuse := func(a *Accept) bool {
			return a.Kind != Forbidden && (d.brokenRules(a) != nil || slices.ContainsFunc(d.pages(a), func(page string) bool { return !d.admitsPage(page, a) }))
		}
		if d.forwarder == nil || slices.ContainsFunc(o.Config.Accepts, mayRefuse) {
			return false
		}
	}
	return true
}

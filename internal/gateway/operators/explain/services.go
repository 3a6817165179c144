package explain

import (
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/service/httpadapter"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/secrets"
)

// These interfaces describe the side-effect-free methods that each kind of service offers for a dry run.
type (
	balancer interface {
		Preview(*front.Query, *front.Decision) api.Choice
	}
	httpProxy interface {
		Preview(loophttp.RequestContext) (upstream.Preview, []byte)
	}
	proxy interface {
		Preview(*session.Worker, *session.Request) upstream.Preview
	}
	directory interface {
		Observed(func(file string, err error)) (http.Handler, error)
	}
)

// Balance implements [front.DryRun].
func (r *run) Balance(route *front.Route, q *front.Query, a *front.Decision) {
	r.winners, r.e.Balancer = append(r.winners, route), new(route.Balancer.(balancer).Preview(q, a))
	switch a.Action {
	case front.ActionNone:
		r.conclude(api.OutcomeUnavailable, r.e.Balancer.Reason)
	case front.ActionRedirect:
		r.conclude(api.OutcomeRedirect, "")
	}
}

// Open implements [front.DryRun].
func (r *run) Open(route *front.Route, req *session.Request) {
	c := r.Refusals.ByRoute[route].Service
	r.e.User = req.Principal
	if p, ok := r.ServiceOf(c).(proxy); ok {
		to := p.Preview(r.worker.Worker, req)
		r.forward(route, c.Proxy.Upstream.Policy, to, r.loop.Dialed.Written)
		if dialed := &r.loop.Dialed; route.Forwards && dialed.Aborted && len(dialed.Written) == 0 {
			r.e.Backend, r.e.Status = nil, http.StatusBadGateway
			r.conclude(api.OutcomeRefuse, "the request has a character that a handshake cannot carry; escape it in the path and the query")
		}
	} else if route.Balancer != nil {
		r.conclude(api.OutcomeRelay, "the target applies its own rules")
	} else {
		r.conclude(api.OutcomeServe, "the "+c.Type+" service takes the client")
	}
}

// Serve implements [front.DryRun]. Only handlers that are known to have no side effects get the request.
func (r *run) Serve(route *front.Route, rc loophttp.RequestContext) loophttp.RequestHandler {
	r.e.User = rc.Request().Principal
	switch at := r.Refusals.ByRoute[route]; {
	case at == nil:
		r.conclude(api.OutcomeServe, "it asks for a page of kz:bridge.directory")
	case route.Admin:
		r.conclude(api.OutcomeServe, "the Command Center responds, and has its own login")
	case route.IsHTTPProxy:
		to, head := route.Handler.(httpProxy).Preview(rc)
		if head == nil {
			return nil
		}
		r.forward(route, at.Service.HTTPProxy.Upstream.Policy, to, head)
	case at.Service.Directory != nil:
		return r.serveFile(at.Service, route.Handler.(directory), rc)
	case route.Redirects:
		status, header := httpadapter.Preview(route.Handler.(http.Handler), rc)
		for i, location := range header["Location"] {
			header["Location"][i] = r.hide(at.Service, "location", location)
		}
		return response{req: rc, status: status, header: header}
	case at.Service.FixedResponse != nil:
		return route.Handler.Serve(rc)
	default:
		r.Open(route, rc.Request())
	}
	return loophttp.NopRequestHandler{}
}

func (r *run) forward(route *front.Route, policy upstream.Policy, to upstream.Preview, head []byte) {
	c := r.Refusals.ByRoute[route].Service
	b := r.forwarded(c, "connect", c.Connects[to.Backend], to, head)
	r.hideRequestHeaders(route, b.Headers)
	if c.Pool != nil {
		b.Pool = c.Pool.Name
	}
	for i, u := range c.Connects {
		if i != to.Backend {
			b.Policy, b.Others = conf.Word(policy), append(b.Others, r.hide(c, "connect", u.String()))
		}
	}
	r.e.Backend, r.e.Outcome = b, api.OutcomeForward
	switch {
	case r.Listeners.Offline: // names may only resolve on the gateway's own host
	case to.IsRelayed:
		r.e.Reason = "this member cannot reach the backends, so another member connects the client to one of them"
	case errors.Is(to.Err, upstream.ErrBusy):
		r.e.Reason = "the client has to wait, since " + to.Err.Error()
	case to.Err != nil:
		r.conclude(api.OutcomeUnavailable, to.Err.Error())
	case to.IsDown:
		r.conclude(api.OutcomeUnavailable, "the backend is down, and is tried only because there is no other; see 'kzfast services'")
	}
}

// forwarded describes the request sent to the server u, which an option of c names. head is the request head, and may
// be nil.
func (r *run) forwarded(c *conf.Service, option string, u conf.URI, to upstream.Preview, head []byte) *api.Forwarded {
	f := &api.Forwarded{URL: u.String()}
	if line, headers := splitHead(string(head)); head != nil {
		f.Method, line, _ = strings.Cut(strings.TrimSuffix(line, " HTTP/1.1"), " ")
		f.URL, f.Headers = u.Scheme+"://"+u.Authority()+line, headers
	}
	if f.URL = r.hide(c, option, f.URL); f.URL == secrets.Hidden {
		hideValues(f.Headers, "Host")
	} else if to.Endpoint != nil {
		f.Address = report.Address(to.Endpoint.Addr)
	}
	return f
}

func (r *run) serveFile(c *conf.Service, d directory, rc loophttp.RequestContext) loophttp.RequestHandler {
	isFound := false
	h, err := d.Observed(func(file string, err error) {
		f := api.FileCandidate{Path: r.hide(c, "directory", file)}
		if isFound = err == nil; !isFound {
			f.Error = err.Error()
		}
		r.e.Files = append(r.e.Files, f)
	})
	if err != nil {
		r.conclude(api.OutcomeRefuse, r.hide(c, "directory", err.Error()))
		return loophttp.NopRequestHandler{}
	}
	status, header := httpadapter.Preview(h, rc)
	if isFound && status < http.StatusBadRequest {
		r.e.Outcome = api.OutcomeFile
	}
	return response{req: rc, status: status, header: header}
}

// A response is the [loophttp.RequestHandler] that sends a previewed status and header, once the server has checked the
// request body.
type response struct {
	loophttp.NopRequestHandler
	req    loophttp.RequestContext
	status int
	header http.Header
}

func (s response) Body([]byte, bool) {
	reply := s.req.Reply()
	reply.Status, reply.Length = s.status, http1.LengthNone
	for _, name := range slices.Sorted(maps.Keys(s.header)) {
		for _, value := range s.header[name] {
			reply.Add([]byte(name), []byte(value))
		}
	}
	s.req.SendReply()
}

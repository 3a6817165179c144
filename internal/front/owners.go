package front

import (
	"errors"
	"net/http"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// A backend may normalize a URL differently than the gateway does, and take /ADMIN for /admin. The other routes that a
// URL could match in this way are its owners. The request has to pass their rules too, or it could bypass them.

// ownRules are the access checks that run only at the route that serves a request, and not at the other routes that its
// URL could match. The connection limit is included because its one check covers all these routes.
const ownRules = ruleSet(1<<rulePath | 1<<ruleAvailable | 1<<ruleOwners | 1<<ruleProtocol | 1<<ruleDrain | 1<<ruleMemory | 1<<ruleConnections)

// checkOwners checks the request against each other route that its URL could match, with all rules except ownRules. The
// login at the request's own route comes later, and determines the user's name.
func checkOwners(w *Worker, req *request) verdict {
	if req.form == formInner { // The outer handshake has already passed these checks.
		req.logIn(&req.nested.login)
		return admitted
	}
	own := req.route
	req.Owners = nil
	for _, owner := range req.owners {
		before := Login{Identity: req.Identity, Ticket: req.Ticket}
		req.route, req.atOwner, req.Identity = owner, true, session.Identity{}
		if owner.RefusalStatus != 0 {
			return req.refuseQuietly(&http1.StatusError{Status: owner.RefusalStatus})
		}
		if v := w.apply(req, allRules&^ownRules); v != admitted {
			return v
		}
		req.grants = append(req.grants, headers.Owner{
			Rules: owner.Request, Login: headers.LoginOf(req.Principal, req.Roles, req.TokenClaims), SharesBackend: owner.Ownership.SharesBackend(own.Ownership),
		})
		req.Owners = append(req.Owners, &owner.Route)
		if owner.SessionTimeout > 0 {
			req.limitExpiry(time.Now().Add(owner.SessionTimeout))
		}
		if req.Principal == "" {
			req.logIn(&before)
		}
	}
	req.route, req.atOwner = own, false
	return admitted
}

// ownersOf returns the other routes that a backend could match the URL of session c to, and whose access rules
// therefore apply too. They are taken from the current configuration.
func (w *Worker) ownersOf(c session.Session) []*Route { return w.currentRoutes(session.OwnersOf(c)) }

func (w *Worker) currentRoutes(routes []*session.Route) (owners []*Route) {
	for _, o := range routes {
		if r := w.options.Current(o); r != nil {
			owners = append(owners, r)
		}
	}
	return owners
}

// maxBodyOf returns the lowest request body limit among the given routes, in bytes, or 0 if none has a limit.
func maxBodyOf(own *Route, owners []*Route) int64 {
	limit := own.MaxBody
	for _, o := range owners {
		if limit == 0 || exceeds(limit, o.MaxBody) {
			limit = o.MaxBody
		}
	}
	return limit
}

var errTwoUsers = http1.NewStatusError(http.StatusBadRequest, errors.New("the path may belong to several accepts, which know the client as different users"))

// prepareHeaders removes forged forwarding and identity headers from an admitted request, and adds identity headers:
// those from authentication servers, and those of the other routes that its URL could match. For HTTP handlers,
// [exchange.startHandler] adds the other routes' headers instead. It reports false if the routes disagree about the user.
func (x *exchange) prepareHeaders(req *request) (ok bool) {
	if (req.route.IsHTTPProxy || req.route.Forwards) && req.route.Request.Filters(req.grants) {
		req.dropUntrustedForwarding()
	}
	isEnveloped := req.target.Envelope != nil && req.route.Forwards && req.purpose == forSession
	if x.admission.subrequests == nil && len(req.grants) == 0 && !isEnveloped && req.route.Request.Foreign == nil {
		return true
	}
	fields := req.Head.Headers()
	if isEnveloped {
		fields = req.target.Envelope.Fields()
	}
	fields = x.admission.applySubrequests(x.w, req, req.route.Request.Foreign.Filter(fields))
	hasOwners := len(req.grants) > 0 && req.route.Balancer == nil && req.purpose&(forSession|forResponse) != 0
	if hasOwners && req.route.Handler == nil {
		fields = x.applyOwners(req, fields)
	}
	req.Fields = fields
	if !isEnveloped {
		req.Head.SetHeaders(fields)
	}
	return !hasOwners || !req.route.Request.NameTwoUsers(req.grants, req.Principal)
}

// applyOwners edits fields by the request header rules of the other routes that the URL could match, and returns the
// result. It may overwrite fields.
func (x *exchange) applyOwners(req *request, fields []http1.Field) []http1.Field {
	client := headers.Client{Addr: x.remoteAddr().Addr(), Local: x.localAddr().Addr(), Host: req.Host, Secure: req.Secure, Received: fields}
	return req.route.Request.ApplyOwners(req.grants, &client)
}

package front

import (
	"errors"
	"net/http"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/httpxe"
	"github.com/kzfast/kzfast/internal/session"
)

// The owners of a target are the other routes to which a backend may take it to belong. Each of them has to admit the request.

// ownRules are about the service that gets the request, and no owner has a say in them. checkConnections counts for all at once.
const ownRules = ruleSet(1<<ruleCertificate | 1<<rulePath | 1<<ruleAvailable | 1<<ruleOwners | 1<<ruleProtocol | 1<<ruleDrain | 1<<ruleMemory | 1<<ruleConnections)

// checkOwners applies all other rules of each owner. The login at the request's own route follows, and names the user.
func checkOwners(w *Worker, req *request) verdict {
	if req.form == formInner { // the outer request has passed them
		req.logIn(&req.inner.outer.login)
		return admitted
	}
	own := req.route
	req.Owners = nil
	for _, owner := range req.owners {
		before := Login{Principal: req.Principal, Roles: req.Roles, Ticket: req.Ticket}
		req.route, req.atOwner, req.Principal, req.Roles = owner, true, "", nil
		if owner.Refuses != 0 {
			return req.refuseQuietly(&http1.StatusError{Status: owner.Refuses})
		}
		if v := w.apply(req, allRules&^ownRules); v != admitted {
			return v
		}
		req.grants = append(req.grants, headers.Owner{
			Rules: owner.Request, Login: headers.LoginOf(req.Principal, req.Roles), SharesBackend: owner.Ownership.SharesBackend(own.Ownership),
		})
		if req.Owners = append(req.Owners, &owner.Route); owner.SessionTimeout > 0 {
			req.endBy(time.Now().Add(owner.SessionTimeout))
		}
		if req.Principal == "" {
			req.logIn(&before)
		}
	}
	req.route, req.atOwner = own, false
	return admitted
}

// ownersOf returns the owners of an open conversation, in the present configuration.
func (w *Worker) ownersOf(c session.Session) []*Route { return w.current(session.OwnersOf(c)) }

func (w *Worker) current(routes []*session.Route) (owners []*Route) {
	for _, o := range routes {
		if r := w.options.Current(o); r != nil {
			owners = append(owners, r)
		}
	}
	return owners
}

// maxBodyOf returns the lowest limit on request bodies, or 0 for none.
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

// prepareHeaders gives an admitted request the headers in which login servers and owners describe its client. At a site,
// [exchange.startVisit] applies those of the owners. It reports false if they contradict each other.
func (x *exchange) prepareHeaders(req *request) (ok bool) {
	isEnveloped := req.via == httpxe.Enveloped && req.route.Forwards && req.purpose == forSession
	if x.admission.subrequests == nil && len(req.grants) == 0 && !isEnveloped {
		return true
	}
	fields := req.Head.Headers()
	if isEnveloped {
		fields = req.envelopedFields()
	}
	fields = x.applySubrequests(req, fields)
	hasOwners := len(req.grants) > 0 && req.route.Balancer == nil && req.purpose&(forSession|forResponse) != 0
	if hasOwners && req.route.Site == nil {
		fields = x.applyOwners(req, fields)
	}
	if req.Fields = fields; !isEnveloped {
		req.Head.SetHeaders(fields)
	}
	return !hasOwners || !req.route.Request.NameTwoUsers(req.grants, req.Principal)
}

// applyOwners returns fields, which it may overwrite, after the rules of the request's owners.
func (x *exchange) applyOwners(req *request, fields []http1.Field) []http1.Field {
	client := headers.Client{Addr: x.remoteAddr().Addr(), Local: x.localAddr().Addr(), Host: req.Host, Secure: req.Secure, Received: fields}
	return req.route.Request.ApplyOwners(req.grants, &client)
}

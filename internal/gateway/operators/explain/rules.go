package explain

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/loophttp"
)

const assumeLogin = "to see what follows a login, add --user NAME, and --role for each role"

// optionsOf has the options that configure each rule. A rule that passes is listed only if its service sets one.
var optionsOf = map[string][]string{
	"network": {"kz:client.allow", "kz:client.deny"}, "rate": {"kz:client.handshake.rate"}, "origin": {"allow-origin"},
	"body": {"kz:request.body.max"}, "connections": {"kz:client.connections", "kz:user.connections"},
	front.RuleForwardAuth: {"kz:forward.auth"}, front.RuleLogin: {"realm-name"},
}

// Checked implements [front.DryRun].
func (r *run) Checked(rule string, route *front.Route, f *front.Refusal) {
	at, result := r.Refusals.ByRoute[route], r.login
	if r.login = (api.RuleResult{}); r.isStopped || at == nil {
		return
	}
	result.Rule, result.Service, result.Config = rule, route.Name, r.positionOf(at.Service, optionsOf[rule]...)
	isLogin := rule == front.RuleLogin || rule == front.RuleForwardAuth
	switch {
	case f != nil:
		r.refused(f)
		if _, _, pos := r.Refusals.Explain(f); pos != at.Accept.Pos && pos.Line > 0 && !isLogin {
			result.Config = report.Place(pos)
		}
		if isLogin && (f.Status < http.StatusBadRequest || f.Status == http.StatusUnauthorized || result.Result == "anonymous") {
			r.e.Outcome, r.e.Remedy = api.OutcomeLogin, cmp.Or(r.e.Remedy, assumeLogin)
		}
		result.Result = "refused"
	case result.Result == "undecided":
		r.e.Outcome, r.e.Remedy, r.isStopped = api.OutcomeLogin, assumeLogin, true
	case result.Result != "":
	case isLogin || len(r.settings(at.Service, optionsOf[rule]...)) == 0:
		return
	default:
		result.Result = "passed"
	}
	if !slices.Contains(r.e.Rules, result) { // a request may be admitted twice, as for a relay
		r.e.Rules = append(r.e.Rules, result)
	}
}

func (r *run) refused(f *front.Refusal) {
	if r.isStopped {
		return
	}
	r.isStopped, r.e.Outcome, r.e.Backend = true, outcomeOf(f.Answer()), nil
	if f.Reason != front.BadRequest || f.Err != nil { // otherwise there is nothing to add to the status
		r.e.Reason, r.e.Remedy, _ = r.Refusals.Explain(f)
	}
}

// Login implements [front.DryRun].
func (r *run) Login(route *front.Route, client front.Client, authorization []byte) (l front.Login, now bool) {
	authenticator := route.Authenticator.(interface {
		Preview(client front.Client, authorization []byte) (front.Login, bool)
		Assume(user string, roles []string) front.Login
	})
	c := r.Refusals.ByRoute[route].Service
	r.login = api.RuleResult{Result: "undecided", Detail: fmt.Sprintf("realm %s, roles: %s", c.Realm.Name, cmp.Or(strings.Join(c.RequireRoles, ", "), "any"))}
	if r.q.User != "" {
		r.login.Result = "assumed"
		return authenticator.Assume(r.q.User, r.q.Roles), true
	}
	if authorization != nil && !r.q.IsLocal {
		r.e.Reason = "credentials are checked only for a file, or through the admin socket"
		return l, false
	}
	switch l, now = authenticator.Preview(client, authorization); {
	case !now:
		r.e.Reason = "the realm's login server decides, and was not asked"
	case authorization == nil:
		r.login.Result = "anonymous"
	default:
		r.login.Result = "passed"
	}
	return l, now
}

// AuthServer implements [front.DryRun].
func (r *run) AuthServer(route *front.Route, v loophttp.Requester) (status int, fields []http1.Field) {
	auth, c, n := route.ForwardAuth, r.Refusals.ByRoute[route].Service, len(r.e.Subrequests)
	to, head := r.Subrequest(&c.ForwardAuth, v)
	r.e.Subrequests = append(r.e.Subrequests, *r.forwarded(c, "kz:forward.auth", c.ForwardAuth.Server, to, head))
	r.login = api.RuleResult{Result: "assumed", Detail: r.e.Subrequests[n].URL}
	switch statuses := r.q.AuthStatus; {
	case len(statuses) > 0:
		status = statuses[min(n, len(statuses)-1)]
	case r.q.User != "" || len(r.q.AuthHeaders) > 0:
		status = http.StatusOK
	default:
		r.login.Result, r.e.Reason = "undecided", "the authentication server decides, and was not asked"
	}
	lines := r.q.AuthHeaders
	if len(lines) == 0 && r.q.User != "" && len(auth.Users) > 0 {
		name := max(slices.IndexFunc(auth.Users, func(name string) bool { return hasHeader(auth.Headers, name) }), 0)
		lines = []string{auth.Users[name] + ": " + r.q.User}
	}
	for _, line := range lines {
		fields = append(fields, http1.Field{Name: []byte(nameOf(line)), Value: []byte(valueOf(line))})
	}
	return status, fields
}

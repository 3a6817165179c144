package front

import (
	"bytes"
	"net/http"
	"slices"

	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/session/websocket"
)

// A Nested is a handshake that the client sends inside a WebSocket, because its browser cannot add credentials to the
// outer one. The [Extension] reads and answers it. This type has what the access checks need from the outer handshake.
type Nested struct {
	Worker *Worker
	Route  *Route
	Conn   session.Transport
	Socket *websocket.Conn // The extension sets Socket once it has accepted the WebSocket.

	// These fields are from the outer handshake. A snapshot needs only the exported ones.
	Origin        []byte
	Authorization []byte
	Outer         *session.Request // Outer is nil unless a backend is told of the request, or is chosen by it.
	authority     []byte           // authority is nil after a binary upgrade, which has reviewed the origin.
	secure        bool
	isOwnPage     bool     // The origin is allowed whatever the policy says.
	authID, user  string   // The [ForwardAuth] that has admitted it, and as whom. Both are empty after a binary upgrade.
	owners        []*Route // The other routes that have admitted it, with the results in grants and login.
	grants        []headers.Owner
	login         Login

	// These fields belong to the inner request that is being admitted.
	admission   admission
	credentials []byte
	wake        func()
}

// A Placeholder is the service of a route that holds WebSockets during their [Nested] handshake.
type Placeholder interface{ StandsFor() *session.Route }

// isNested reports whether a nested handshake will follow the one in head.
func isNested(w *Worker, route *Route, head *http1.Request) bool {
	return w.extension != nil && !route.NoConventions && w.extension.Claims(route, resolve.EndpointHandshake, head)
}

// Nest returns the state for the nested handshake that follows r, and a copy of the CORS headers for its responses.
func (r *Request) Nest() (n Nested, cors []http1.Field) {
	route := r.route
	page, _ := r.Head.Header("Origin")
	n = Nested{
		Worker: r.conn().w, Route: route, Conn: r.Client, Origin: bytes.Clone(page), Authorization: bytes.Clone(route.credentials(r.Head)),
		authority: bytes.Clone(r.target.Authority), secure: r.port.Secure,
		owners: slices.Clone(r.owners), grants: slices.Clone(r.grants), login: Login{Identity: r.Identity, Expires: r.Expires},
	}
	n.isOwnPage = n.Origin != nil && (*request)(r).isOwnPage(false)
	if route.ForwardAuth != nil {
		n.authID, n.user = route.ForwardAuth.ID, r.Principal
	}
	if route.Forwards || route.Sticky.ReadsRequest || r.ID != "" {
		n.Outer = new(r.CloneTarget())
	}
	return n, ownFields(r.cors)
}

// Admit runs the access checks on an inner request, whose Authorization value is nil if it has none. It returns the
// admitted request or the refusal. If it returns neither, a login server is being asked, and the caller must try again
// when wake is called.
func (n *Nested) Admit(authorization []byte, wake func()) (*session.Request, *Refusal) {
	if !n.followReloads() {
		return nil, &Refusal{Status: http.StatusServiceUnavailable}
	}
	req := &request{delivery: &delivery{route: n.Route}, owners: n.owners, form: formInner, admission: &n.admission, waiter: n, nested: n}
	if n.Outer != nil {
		req.Request = *n.Outer
	}
	req.Client, req.Origin, n.credentials, n.wake = n.Conn, n.Origin, authorization, wake
	if authorization == nil {
		n.credentials = n.Authorization
	}
	req.setSessionPurpose()
	v := n.Worker.admit(req)
	if v == admitted && n.Route.Request.NameTwoUsers(n.grants, req.Principal) {
		v = req.refuse(Refusal{Reason: BadRequest, Status: errTwoUsers.Status, Err: errTwoUsers})
		n.Worker.tell(req.refusal, req)
	}
	switch v {
	case pending:
		return nil, nil
	case refused:
		n.Reset()
		return nil, &req.refusal
	}
	return &req.Request, nil
}

// followReloads moves the handshake to the current configuration's route if a reload has replaced its own. It reports
// false if there is no compatible route.
func (n *Nested) followReloads() bool {
	if _, retired := n.Route.Retired(); !retired {
		return true
	}
	next := n.Worker.options.Current(&n.Route.Route)
	if next == nil || next.Handler != nil || next.Events || (next.Balancer == nil) != (n.Route.Balancer == nil) {
		return false
	}
	needsOuterRequest := next.Forwards || next.Sticky.ReadsRequest
	lacksOuterRequest := needsOuterRequest && n.Outer == nil
	if lacksOuterRequest || len(n.Worker.OwnersAt(n.Socket, &next.Route)) > 0 { // Overlapping routes would have to check the outer request too.
		return false
	}
	n.Route, n.owners, n.grants = next, nil, nil
	return true
}

// onLogin implements [loginWaiter].
func (n *Nested) onLogin(route *Route) func(Login) {
	return func(l Login) {
		n.Worker.Loop.Post(func() {
			n.admission.logins = append(n.admission.logins, routeLogin{route, l})
			n.wake()
		})
	}
}

// Report tells the gateway that the extension has refused the inner request. err may be nil.
func (n *Nested) Report(why Reason, err error) {
	n.Worker.tell(Refusal{Reason: why, Route: n.Route, Client: n.Conn, Err: err}, nil)
}

// Open returns the slot in the connection limits for the session of req, which has been admitted. If ok is false, this
// is a [DryRun], and the caller must stop.
func (n *Nested) Open(req *session.Request) (claim clientlimit.Claim, ok bool) {
	if n.Worker.endsDryRun(n.Route, req) {
		return claim, false
	}
	return n.admission.claim.Take(), true
}

// Stamp adds the Date and Server headers to r.
func (n *Nested) Stamp(r *http1.Reply) {
	r.Date, r.Server = bytes.Clone(n.Worker.Date()), n.Worker.server(n.Route)
}

// Reset releases what the inner request holds.
func (n *Nested) Reset() { n.admission.end() }

// CanSnapshot reports whether the exported fields suffice to continue. They do not record what owners have granted.
func (n *Nested) CanSnapshot() bool { return len(n.owners) == 0 }

package front

import (
	"net/http"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// An innerRequest is what the admission needs of a request inside a WebSocket.
type innerRequest struct {
	ws            *websocket.Conn
	outer         *outerRequest
	authorization []byte // its own, or else that of the outer request
}

// admit has an inner request pass the admission, and sends a refusal. After a challenge the client may try again, which
// it may maxChallenges times; any other refusal ends the WebSocket.
func (i *inner) admit(r *wsx.Request) (*session.Request, verdict) {
	if !i.followReloads() {
		i.refuse(&http1.StatusError{Status: http.StatusServiceUnavailable})
		return nil, refused
	}
	req := &request{delivery: &delivery{route: i.route}, owners: i.outer.owners, form: formInner, admission: &i.admission, waiter: i, inner: innerRequest{i.ws, &i.outer, r.Authorization}}
	if i.outer.request != nil {
		req.Request = *i.outer.request
	}
	if req.Client, req.Origin, req.Vendor = i.t, i.outer.page, true; r.Authorization == nil {
		req.inner.authorization = i.outer.authorization
	}
	req.setSessionPurpose()
	v := i.w.admit(req)
	if v == admitted && i.route.Request.NameTwoUsers(i.outer.grants, req.Principal) {
		v = req.refuse(Refusal{Reason: BadRequest, Status: errTwoUsers.Status, Err: errTwoUsers})
		i.w.tell(req.refusal, req)
	}
	i.asks = v == pending
	switch f := &req.refusal; {
	case v != refused:
	case f.answerable:
		i.admission.end()
		i.challenge(f.challenge)
	default:
		i.refuse(&http1.StatusError{Status: f.Answer()})
	}
	return &req.Request, v
}

// followReloads gives the handshake to the route that has replaced its own. It reports false if there is none of the
// same kind.
func (i *inner) followReloads() bool {
	if _, retired := i.route.Retired(); !retired {
		return true
	}
	next := i.w.options.Current(&i.route.Route)
	if next == nil || next.Site != nil || next.Events || (next.Balancer == nil) != (i.route.Balancer == nil) {
		return false
	}
	if (next.Forwards || next.Hashes) && i.outer.request == nil || len(i.w.OwnersAt(i.ws, &next.Route)) > 0 { // they need the outer request
		return false
	}
	i.route, i.outer.owners, i.outer.grants = next, nil, nil
	return true
}

func (i *inner) challenge(text string) {
	var resp http1.Reply
	wsx.Challenge(&resp, []byte(text))
	resp.Fields = append(resp.Fields, i.outer.cors...)
	i.respond(&resp)
	if i.challenges++; i.challenges == maxChallenges {
		i.fail(errChallenges)
		return
	}
	i.arm()
}

// onLogin implements [loginWaiter]: the request goes on, unless the WebSocket has ended or is about to.
func (i *inner) onLogin(route *Route) func(Login) {
	return func(l Login) {
		i.w.Loop.Post(func() {
			if !i.done && i.held != nil && i.ws.State == session.StateOpen {
				i.admission.logins = append(i.admission.logins, routeLogin{route, l})
				i.requests()
			}
		})
	}
}

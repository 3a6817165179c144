package front

import (
	"net/http"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// An innerRequest holds what the admission rules need to know about KAAZING's extended handshake, a second HTTP
// request that is sent inside the WebSocket.
type innerRequest struct {
	ws    *websocket.Conn
	outer *outerRequest
	// authorization holds the inner request's credentials, or the outer request's if the inner has none.
	authorization []byte
}

// admit applies the admission rules to an inner request, and sends the error response if it is refused. After a 401
// the client may try again, up to maxChallenges times. Any other refusal closes the WebSocket.
func (i *inner) admit(r *wsx.Request) (*session.Request, verdict) {
	if !i.followReloads() {
		i.refuse(&http1.StatusError{Status: http.StatusServiceUnavailable})
		return nil, refused
	}
	req := &request{delivery: &delivery{route: i.route}, owners: i.outer.owners, form: formInner, admission: &i.admission, waiter: i, inner: innerRequest{i.ws, &i.outer, r.Authorization}}
	if i.outer.request != nil {
		req.Request = *i.outer.request
	}
	req.Client, req.Origin, req.Kaazing = i.t, i.outer.page, true
	if r.Authorization == nil {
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

// followReloads moves the handshake to the current configuration's route if a reload has replaced its own. It reports
// false if there is no compatible route.
func (i *inner) followReloads() bool {
	if _, retired := i.route.Retired(); !retired {
		return true
	}
	next := i.w.options.Current(&i.route.Route)
	if next == nil || next.Handler != nil || next.Events || (next.Balancer == nil) != (i.route.Balancer == nil) {
		return false
	}
	needsOuterRequest := next.Forwards || next.Sticky.ReadsRequest
	lacksOuterRequest := needsOuterRequest && i.outer.request == nil
	if lacksOuterRequest || len(i.w.OwnersAt(i.ws, &next.Route)) > 0 { // Overlapping routes would have to check the outer request too.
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
	i.challenges++
	if i.challenges == maxChallenges {
		i.fail(errChallenges)
		return
	}
	i.arm()
}

// onLogin returns the callback for the result of an asynchronous login. The callback continues the handshake, unless
// the WebSocket is closing or closed.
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

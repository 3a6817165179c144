package front

import (
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// enters checks the credentials of an inner request. It reports false when the client
// may try again, which it may maxChallenges times.
func (i *inner) enters(r *wsx.Request) bool {
	if !i.known {
		i.login, i.known = i.check(r)
	}
	if i.asks = !i.known; i.asks {
		return true
	}
	i.known = false
	switch i.login.Status {
	case 0:
		return true
	case 401:
		var resp http1.Reply
		wsx.Challenge(&resp, []byte(i.login.Challenge))
		resp.Fields = append(resp.Fields, i.outer.cors...)
		i.respond(&resp)
		if i.challenges++; i.challenges == maxChallenges {
			i.fail(errChallenges)
			return true
		}
		i.arm()
		return false
	}
	i.w.notAdmitted(&i.login, i.route, i.t, nil)
	i.refuse(&http1.StatusError{Status: i.login.Status})
	return true
}

func (i *inner) check(r *wsx.Request) (l Login, now bool) {
	if i.route.Guard == nil {
		return Login{}, true
	}
	authorization := r.Authorization
	if authorization == nil {
		authorization = i.outer.authorization
	}
	return i.route.Guard.Check(i.t, authorization, func(l Login) {
		i.w.Loop.Post(func() { i.answered(l) })
	})
}

// answered goes on with the request for which the guard was asked, unless the
// WebSocket has ended or is about to.
func (i *inner) answered(l Login) {
	if i.done || i.held == nil || i.ws.State != session.StateOpen {
		return
	}
	i.login, i.known, i.asks = l, true, false
	i.requests()
}

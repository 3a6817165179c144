package front

import (
	"math/rand/v2"
	"net/http"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/sse"
	"github.com/kzfast/kzfast/wsproto"
)

// respondToRefusal prepares the error response for a request that has failed an access check.
func (x *exchange) respondToRefusal(req *request) outcome {
	f, res := &req.refusal, &x.w.res
	switch {
	case f.subrequest != nil:
		return x.passRefusal(f.subrequest)
	case f.response != nil && req.form == formEmulated && f.response.Status != http.StatusNotFound:
		return x.refuseWSE(f.response)
	case f.response != nil && req.form == formSite && f.response.Status == http.StatusForbidden:
		return x.forbid()
	case f.response != nil:
		res.Refuse(f.response)
		return answered
	}
	switch f.Reason {
	case NothingBound:
		res.route = nil
		return x.nothing()
	case NoTLS:
		res.close = true
		return x.forbid()
	case NetworkDenied:
		return x.forbid()
	case OriginRefused:
		res.close = res.close || !req.isHandshake()
		if req.form == formSite {
			return x.deny(http.StatusForbidden) // The CORS headers stay, so that the page can read the status.
		}
		return x.forbid()
	case LoginRefused, LoginPutOff:
		return x.challenge(f)
	case AtClientLimit:
		return x.refuseTooManyRequests(f.retryAfter)
	case NoRoom:
		if req.form == formSite { // Close the connection, to free it for other clients.
			res.close = true
		}
	}
	return x.unavailable()
}

// challenge responds to a failed login: with 401 if the client can answer a challenge, with 429 or 503 if the failure
// is temporary, and otherwise with 403.
func (x *exchange) challenge(f *Refusal) outcome {
	switch {
	case f.answerable:
		x.w.res.Add([]byte("WWW-Authenticate"), []byte(f.challenge))
		return x.deny(http.StatusUnauthorized)
	case f.Status > http.StatusForbidden:
		x.w.res.Add([]byte("Retry-After"), []byte("1"))
		return x.deny(f.Status)
	}
	return x.forbid()
}

// refuseTooManyRequests responds with 429. wait is how long the client has to wait at least, if that is known.
func (x *exchange) refuseTooManyRequests(wait time.Duration) outcome {
	res := &x.w.res
	wait = max(wait+time.Second-1, time.Second).Truncate(time.Second)
	if res.source && !res.relayed { // An EventSource would never reconnect after a 429.
		SetReconnectResponse(&res.Reply)
		const maxJitterMillis = 1000 // The jitter keeps refused clients from reconnecting all at once.
		res.Body, res.close = sse.AppendRetry(nil, wait.Milliseconds()+rand.Int64N(maxJitterMillis)), true
		return answered
	}
	res.Add([]byte("Retry-After"), strconv.AppendInt(nil, int64(wait/time.Second), 10))
	return x.deny(http.StatusTooManyRequests)
}

// dismiss rejects an admitted request that is still waiting for its backend, and closes the connection. The close code
// 1008 becomes status 403, and any other becomes 503.
func (x *exchange) dismiss(d delivery, code wsproto.Code) {
	d.close = true
	x.w.res.begin(d)
	if code == wsproto.CodePolicyViolation {
		x.deny(http.StatusForbidden)
	} else {
		x.unavailable()
	}
	x.answer()
}

// forbid responds with 403, without CORS headers.
func (x *exchange) forbid() outcome {
	x.w.res.cors = nil
	return x.deny(403)
}

// preflight responds to a CORS preflight that the origin policy has allowed.
func (x *exchange) preflight() outcome {
	x.w.res.Status, x.w.res.by = 200, byNobody
	return answered
}

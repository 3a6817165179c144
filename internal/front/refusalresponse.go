package front

import (
	"math/rand/v2"
	"net/http"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/sse"
)

// respondToRefusal prepares the error response for a request that has failed an access check.
func (r *response) respondToRefusal(req *request) outcome {
	f := &req.refusal
	switch {
	case f.subrequest != nil:
		return r.passRefusal(f.subrequest)
	case f.response != nil && req.form == formEmulated && f.response.Status != http.StatusNotFound:
		req.onError(&r.Reply, f.response)
		return answered
	case f.response != nil && req.form == formHandler && f.response.Status == http.StatusForbidden:
		return r.forbid()
	case f.response != nil:
		r.Refuse(f.response)
		return answered
	}
	switch f.Reason {
	case NothingBound:
		r.route = nil
		return r.nothing(req)
	case NoTLS:
		r.close = true
		return r.forbid()
	case NetworkDenied:
		return r.forbid()
	case OriginRefused:
		r.close = r.close || !req.isHandshake()
		if req.form == formHandler {
			return r.deny(http.StatusForbidden) // The CORS headers stay, so that the page can read the status.
		}
		return r.forbid()
	case LoginRefused, LoginPutOff:
		return r.challenge(f)
	case AtClientLimit:
		return r.refuseTooManyRequests(f.retryAfter)
	case NoRoom:
		if req.form == formHandler { // Close the connection, to free it for other clients.
			r.close = true
		}
	}
	return r.unavailable()
}

// challenge responds to a failed login: with 401 if the client can handle a challenge, with 429 or 503 if the failure
// is temporary, and otherwise with 403.
func (r *response) challenge(f *Refusal) outcome {
	switch {
	case f.answerable:
		r.Add([]byte("WWW-Authenticate"), []byte(f.challenge))
		return r.deny(http.StatusUnauthorized)
	case f.Status > http.StatusForbidden:
		r.Add([]byte("Retry-After"), []byte("1"))
		return r.deny(f.Status)
	}
	return r.forbid()
}

// refuseTooManyRequests responds with 429. wait is the minimum delay before a retry, or 0 if it is unknown.
func (r *response) refuseTooManyRequests(wait time.Duration) outcome {
	wait = max(wait+time.Second-1, time.Second).Truncate(time.Second)
	if r.source && !r.relayed { // An EventSource would never reconnect after a 429.
		SetReconnectResponse(&r.Reply)
		const maxJitterMillis = 1000 // The jitter keeps refused clients from reconnecting all at once.
		r.Body, r.close = sse.AppendRetry(nil, wait.Milliseconds()+rand.Int64N(maxJitterMillis)), true
		return answered
	}
	r.Add([]byte("Retry-After"), strconv.AppendInt(nil, int64(wait/time.Second), 10))
	return r.deny(http.StatusTooManyRequests)
}

// dismiss rejects an admitted request that is still waiting for its backend, and closes the connection. The close code
// 1008 becomes status 403, and any other becomes 503.
func (x *exchange) dismiss(d delivery, code wsproto.Code) {
	d.close = true
	x.w.res.begin(d)
	if code == wsproto.CodePolicyViolation {
		x.w.res.deny(http.StatusForbidden)
	} else {
		x.w.res.unavailable()
	}
	x.answer()
}

// forbid responds with 403, without CORS headers.
func (r *response) forbid() outcome {
	r.cors = nil
	return r.deny(403)
}

// preflight responds to a CORS preflight that the origin policy has allowed.
func (r *response) preflight() outcome {
	r.Status, r.by = 200, byNobody
	return answered
}

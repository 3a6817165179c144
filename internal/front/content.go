package front

import (
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// Bounds of content that is collected before its request is served. All other
// content is served as it arrives.
const (
	// MaxEnvelope bounds a request inside a request, in bytes.
	MaxEnvelope = 256 << 10

	maxContent = 4 << 10 // what helpers, creates and polls are sent
)

// BodyTimeout bounds the wait for collected content, and the silence within
// content that is served as it arrives.
const BodyTimeout = 30 * time.Second

// An await is the content of a request of which a part has arrived.
type await struct {
	body http1.Body
	seen int // bytes of the held request that body has taken
	room int // bytes of content that may still come
}

// reached reports whether p, which starts with the request, now holds all of
// it, or what cannot belong to it.
func (a *await) reached(p []byte) bool {
	for !a.body.Done() && a.seen < len(p) {
		data, n, err := a.body.Next(p[a.seen:])
		if a.room -= len(data); err != nil || a.room < 0 {
			return true
		}
		a.seen += n
	}
	return a.body.Done()
}

var errContent = &http1.StatusError{Status: 413, Reason: "Request Entity Too Large"}

// content collects the whole content of a request. It is nil when there is no content to serve: then says why. Chunks
// are joined in place, unless a guard or backend may have to be asked: then the request is parsed again.
func (x *exchange) content(req *request, limit int) (content []byte, then outcome) {
	r, p, n := req.Head, req.raw, req.headLen
	if !r.HasBody() {
		return p[n:n], answered
	}
	if r.ContentLength > int64(limit) {
		x.refused(BadRequest, nil, req, errContent)
		return nil, x.w.res.refuse(errContent)
	}
	b := http1.BodyOf(r)
	size, at := 0, n
	for !b.Done() && at < len(p) {
		data, m, err := b.Next(p[at:])
		at += m
		size += len(data)
		if err == nil && size > limit {
			err = errContent
		}
		if err != nil {
			x.refused(BadRequest, nil, req, err)
			return nil, x.w.res.refuse(err)
		}
	}
	if !b.Done() {
		if len(p) == n {
			x.proceed(r)
		}
		x.in.set(p)
		x.wait, x.state = &await{body: b, seen: len(p), room: limit - size}, stateReadingBody
		x.t.SetTimeout(BodyTimeout)
		return nil, waits
	}
	b, content, x.in.next = http1.BodyOf(r), p[n:n], int32(n)
	if r.Chunked && req.route != nil && (req.route.NeedsLogin() || req.route.Handshake != nil || len(req.owners) > 0) {
		content = make([]byte, 0, size)
	}
	for !b.Done() {
		data, m, _ := b.Next(p[x.in.next:])
		x.in.next += int32(m)
		content = append(content, data...)
	}
	x.bodyUnread = false
	return content, answered
}

// proceed tells a client that waits for it to send its content, none of which has come
// (RFC 9110 §10.1.1).
func (x *exchange) proceed(r *http1.Request) {
	if r.Expect100 {
		x.t.Send([]byte("HTTP/1.1 100 Continue\r\n\r\n"))
	}
}

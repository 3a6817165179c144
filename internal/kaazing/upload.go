package kaazing

import (
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/kaazing/emulation"
	"github.com/kzfast/kzfast/internal/util/reuse"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// An upload is an HTTP request whose body carries the client's messages of an emulated WebSocket. The session sees it
// as an [emulation.Pending], and the HTTP server as a [front.BodyReader]. The [extension] reuses it.
type upload struct {
	emulation.Upload
	front.Held
	h    *extension
	mark reuse.Mark
}

// maxIdleUploads bounds a worker's free list of uploads.
const maxIdleUploads = 64

func (u *upload) reset() {
	u.Reset()
	u.Held, u.h = front.Held{}, nil
}

// upstream serves a request with which the client of an emulated WebSocket sends messages. s is nil if there is no such
// session. content is the inner body of an envelope, and nil for other requests, whose body is read as it arrives.
func (h *extension) upstream(r *front.Request, s *emulation.WebSocket, content []byte) front.Outcome {
	if s != nil {
		if err := s.CheckUpstream(new(h.emulatedHead(r))); err != nil {
			return refuse(r, err)
		}
		r.Expect(&s.Core)
	} else if !h.sockets.HasExpired(&h.path.ID) {
		return refuse(r, wse.ErrGone)
	}
	body, isEnveloped := http1.BodyOf(r.Head), r.Resolved().Overrides.IsEnveloped
	if isEnveloped {
		body = http1.Body{Left: int64(len(content))}
	}
	u, mark := h.uploads.Get()
	u.Held, u.h, u.mark = r.Hold(), h, mark
	u.Begin(h.sockets, s, u, body, h.contentType(r), isEnveloped)
	return r.StreamBody(u)
}

func (u *upload) Data(p []byte) { u.Feed(u, p) }
func (u *upload) Resume()       { u.Redeliver() }

// Timeout continues an upload that waits for the rate limit. For any other, the timer means that the client is too slow.
func (u *upload) Timeout() bool {
	if !u.IsThrottled() {
		return false
	}
	if u.Wake() {
		u.Data(nil)
	}
	return true
}

func (u *upload) Finish(r *http1.Reply, err error) {
	if err != nil {
		u.Abort(err)
		wse.Refuse(r, statusOf(err))
	} else {
		u.Close()
		wse.Accepted(r)
	}
	u.h.uploads.Put(u, u.mark)
}

func (u *upload) Cancel() {
	u.Abort(nil)
	u.h.uploads.Put(u, u.mark)
}

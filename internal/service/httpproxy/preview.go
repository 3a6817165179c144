package httpproxy

import (
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/upstream"
)

// Preview is a dry run of a request. It returns the backend that would be selected, and the request head that would be
// sent. If the proxy would reject the request, head is nil and the request's Reply holds the response. It is safe for
// any goroutine.
func (s *acceptHandler) Preview(rc loophttp.RequestContext) (to upstream.Preview, head []byte) {
	if status := s.rejectionStatus(rc, rc.Request().Head); status != 0 {
		rc.Reply().Fail(status, "")
		return to, nil
	}
	return s.preview(rc, rc)
}

// PreviewSubrequest is a dry run of [Handler.Subrequest]. It returns the selected backend and the request head.
func (h *Handler) PreviewSubrequest(v loophttp.Requester) (to upstream.Preview, head []byte) {
	return h.accepts[0].preview(v, nil)
}

func (s *acceptHandler) preview(v loophttp.Requester, rc loophttp.RequestContext) (to upstream.Preview, head []byte) {
	r, lease := v.Request().Head, s.newLease(v, rc == nil)
	to = s.h.upstreams.Preview(lease.Request())
	c := &connection{h: s.h, w: v.Worker(), backend: &s.h.backends[to.Backend]}
	c.begin(s, v, rc, r)
	return to, s.appendRequest(nil, c, r)
}

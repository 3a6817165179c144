package directory

import (
	"net/http"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

const (
	// maxWhole is the size in bytes of the longest body that is written in one piece.
	maxWhole = 64 << 10
	// maxConcurrent is how many requests of a directory may wait for the disk at a time. Each holds a thread meanwhile.
	maxConcurrent = 256
)

// Visit implements [session.Site]. A file that is in memory, and that has not changed on disk, is served at once. Every
// other request may wait for the disk, and goes to [Handler.ServeHTTP] in a goroutine.
func (h *Handler) Visit(v session.Visit) session.Visitor {
	r, method := v.Request().Head, string(v.Request().Method)
	if method != http.MethodGet && method != http.MethodHead || method != string(r.Method) || r.HasBody() {
		return h.disk.VisitWithLayout(v, http1.LayoutCloseLast)
	}
	k := h.memory.find(h, h.memoryKey(v.Request().Path, r.Headers()))
	switch {
	case k == nil || k.ages():
		return h.disk.Visit(v)
	case !k.trail.holds():
		h.memory.drop(k)
		return h.disk.Visit(v)
	}
	var lines [8]http1.Field
	reply := v.Reply()
	status, part, head := h.answer(k.file, conditionsOf(lines[:0], r.Headers()), method == http.MethodGet, v.Worker().Loop.Now(), reply.Fields)
	content := k.content[part.start:][:part.length]
	switch {
	case status >= http.StatusBadRequest:
		return h.disk.Visit(v)
	case len(content) > min(v.Room(), maxWhole) && method == http.MethodGet:
		if !k.join() {
			return h.disk.Visit(v)
		}
		return &sending{k: k, visit: v, status: status, layout: h.layout, head: slices.Clone(head), content: k.content, offset: int(part.start), left: len(content)}
	}
	reply.Status, reply.Fields, reply.Length, reply.Body = status, head, http1.LengthSorted, content
	reply.Layout = h.layout
	return nil
}

// A sending gives a client a longer file out of memory, in pieces as he reads it.
type sending struct {
	k      *kept // nil after an upgrade
	visit  session.Visit
	status int
	layout http1.Layout
	head   []http1.Field

	content      []byte // of the whole file
	offset, left int    // of what is still to be sent
}

// Content implements [session.Visitor]: the request is complete.
func (s *sending) Content([]byte, bool) {
	reply := s.visit.Reply()
	reply.Status, reply.Fields = s.status, append(reply.Fields, s.head...)
	reply.Length, reply.Layout = http1.LengthSorted, s.layout
	s.visit.Stream(int64(s.left))
	s.Drained()
}

// Drained implements [session.Visitor].
func (s *sending) Drained() {
	for !s.visit.Over() {
		n := min(s.left, s.visit.Room(), maxWhole)
		s.visit.Write(s.content[s.offset:][:n])
		s.offset, s.left = s.offset+n, s.left-n
		if s.left == 0 {
			s.Left()
			s.visit.End()
			return
		}
	}
}

// HalfClosed implements [session.HalfCloser]. A client that is gone altogether answers the next write with a reset.
func (s *sending) HalfClosed() {}

// Left implements [session.Visitor].
func (s *sending) Left() {
	if s.k != nil {
		s.k.of.memory.leave(s.k)
	}
}

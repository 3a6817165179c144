package directory

import (
	"net/http"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// Visit implements [session.Site]. A file that is in memory, and that has not changed on disk, is
// answered at once. All else that may wait for the disk is an errand, and what is rare is left to
// [Handler.ServeHTTP].
func (h *Handler) Visit(v session.Visit) session.Visitor {
	r, method := v.Request(), string(v.Method())
	if method != http.MethodGet && method != http.MethodHead || method != string(r.Method) || r.HasBody() {
		return session.Lend
	}
	k := h.memory.find(h, v.Path())
	switch {
	case k == nil || k.ages():
		return h.fetch(v)
	case !k.trail.holds():
		h.memory.drop(k)
		return h.fetch(v)
	}
	var lines [8]http1.Field
	reply := v.Reply()
	status, part, head := h.answer(k.file, conditionsOf(lines[:0], r.Headers()), method == http.MethodGet, v.Worker().Loop.Now(), reply.Fields)
	content := k.content[part.start:][:part.length]
	switch {
	case status >= http.StatusBadRequest:
		return h.fetch(v)
	case len(content) > maxWhole && method == http.MethodGet:
		if !k.join() {
			return h.fetch(v)
		}
		return &sending{k: k, visit: v, status: status, head: slices.Clone(head), content: k.content, offset: int(part.start), left: len(content)}
	}
	reply.Status, reply.Fields, reply.Length, reply.Body = status, head, http1.LengthSorted, content
	return nil
}

// A sending gives a client a longer file out of memory, in pieces as he reads it.
type sending struct {
	k      *kept // nil after an upgrade
	visit  session.Visit
	status int
	head   []http1.Field

	content      []byte // of the whole file
	offset, left int    // of what is still to be sent
}

// Content implements [session.Visitor]: the request is complete.
func (s *sending) Content([]byte, bool) {
	head := append(s.head, http1.Field{Name: contentLength, Value: decimal(s.left)})
	s.k.of.respond(s.visit, s.status, head)
	s.Drained()
}

// Drained implements [session.Visitor].
func (s *sending) Drained() {
	for !s.visit.Over() {
		n := min(s.left, maxWhole)
		s.visit.Write(s.content[s.offset:][:n])
		s.offset, s.left = s.offset+n, s.left-n
		if s.left == 0 {
			s.Left()
			s.visit.End()
			return
		}
	}
}

// Left implements [session.Visitor].
func (s *sending) Left() {
	if s.k != nil {
		s.k.of.memory.leave(s.k)
	}
}

// respond sends the head of an answer in pieces, with the lines that [session.Visit].Answer adds.
func (h *Handler) respond(v session.Visit, status int, head []http1.Field) {
	now := v.Worker().Loop.Now().UTC().AppendFormat(nil, http.TimeFormat)
	head = append(head, http1.Field{Name: date, Value: now})
	if h.server != "" {
		head = append(head, http1.Field{Name: server, Value: []byte(h.server)})
	}
	v.Respond(status, []byte(http1.ReasonPhrase(status)), http1.Sort(head), false)
}

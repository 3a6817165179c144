package directory

import (
	"net/http"
	"slices"

	"github.com/kzfast/kzfast/internal/download"
	"github.com/kzfast/kzfast/internal/httpadapter"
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
	hasBody := method == http.MethodGet && part.length > 0
	switch {
	case status >= http.StatusBadRequest:
		return h.disk.Visit(v)
	case k.isLarge():
		if hasBody && part.length > maxWhole {
			if d, err := k.shared().Download(part.start, part.length); err == nil {
				return &starting{d, v, newResponse(status, head, part, httpadapter.DownloadLayout(h.layout))}
			}
		}
		return h.disk.Visit(v)
	case hasBody && int(part.length) > min(v.Room(), maxWhole):
		if !k.join() {
			return h.disk.Visit(v)
		}
		return &sending{k: k, visit: v, response: newResponse(status, head, part, h.layout), content: k.content, offset: int(part.start), left: int(part.length)}
	}
	reply.Status, reply.Fields, reply.Length, reply.Body = status, head, http1.LengthSorted, k.content[part.start:][:part.length]
	reply.Layout = h.layout
	return nil
}

// A response is a head that is written when Visit has returned.
type response struct {
	status int
	fields []http1.Field
	length int64
	layout http1.Layout
}

func newResponse(status int, fields []http1.Field, part span, layout http1.Layout) response {
	return response{status, slices.Clone(fields), part.length, layout}
}

func (r *response) begin(v session.Visit) {
	reply := v.Reply()
	reply.Status, reply.Fields = r.status, append(reply.Fields, r.fields...)
	reply.Length, reply.Layout = http1.LengthSorted, r.layout
	v.Stream(r.length)
}

// A starting is the download of a large file before its head is written.
type starting struct {
	*download.Download
	visit session.Visit
	response
}

// Content implements [session.Visitor]: the request is complete.
func (s *starting) Content([]byte, bool) {
	s.begin(s.visit)
	s.Start(s.visit)
}

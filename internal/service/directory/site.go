package directory

import (
	"errors"
	"io/fs"
	"net/http"
	"slices"

	"github.com/kzfast/kzfast/internal/download"
	"github.com/kzfast/kzfast/internal/httpadapter"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/httpsite"
)

const (
	// maxWhole is the size in bytes of the longest body that is written in one piece.
	maxWhole = 64 << 10
	// maxConcurrent is how many requests of a directory may wait for the disk at a time. Each holds a thread meanwhile.
	maxConcurrent = 256
)

// Visit implements [httpsite.Site]. A file that is in memory, and that has not changed on disk, is served at once, and so is a
// small one in the page cache. Every other request may wait for the disk, and goes to [Handler.ServeHTTP] in a goroutine.
func (h *Handler) Visit(v httpsite.Visit) httpsite.Visitor {
	r, method := v.Request().Head, string(v.Request().Method)
	if method != http.MethodGet && method != http.MethodHead || method != string(r.Method) || r.HasBody() {
		return h.disk.VisitWithLayout(v, http1.LayoutCloseLast)
	}
	key := h.appendKey(make([]byte, 0, 256), v.Request().Path, r.Headers())
	if k := h.cached(key); k != nil {
		return h.serve(v, k.file, k.content, k)
	}
	t, status := resolve(h.prefix, string(v.Request().Path))
	if status != 0 || t.hidden || h.memory == nil {
		return h.disk.Visit(v)
	}
	fallback := h.cachedFallback(t, r.Headers(), key[len(t.sent):])
	if fallback == nil || !fallback.lacks(t) {
		f, content, err := h.readOnLoop(v.Worker().Index, t, key)
		if err == nil {
			return h.serve(v, f, content, nil)
		}
		if fallback == nil || !errors.Is(err, fs.ErrNotExist) || t.slash && h.indexes {
			return h.disk.Visit(v)
		}
	}
	return h.serve(v, fallback.file, fallback.content, fallback)
}

// cached returns the file with that key, if it is in memory and has not changed.
func (h *Handler) cached(key []byte) *kept {
	switch k := h.memory.find(h, key); {
	case k == nil:
	case k.ages():
		if k.size <= maxWhole { // The loop may serve this request from the page cache, and then nothing would replace k.
			h.memory.drop(k)
		}
	case k.trail.holds():
		return k
	default:
		h.memory.drop(k)
	}
	return nil
}

// serve responds with the file f. k is its cache entry, with its content or descriptor. If k is nil, content is valid
// only during the call.
func (h *Handler) serve(v httpsite.Visit, f *file, content []byte, k *kept) httpsite.Visitor {
	var lines [8]http1.Field
	r, reply, w := v.Request().Head, v.Reply(), v.Worker()
	head, get := reply.Fields, string(v.Request().Method) == http.MethodGet
	if k != nil && k.isFallback() {
		head = append(head, fallbackVary)
	}
	status, part, head := h.answer(f, conditionsOf(lines[:0], r.Headers()), get, w.Loop.Now(), head)
	if get && status == http.StatusOK {
		var compressed *kept
		if compressed, head = h.compressedCopy(v, f, head); compressed != nil {
			k, content, part = compressed, compressed.content, span{0, compressed.size}
		}
	}
	switch {
	case status >= http.StatusBadRequest:
		return h.disk.Visit(v)
	case content == nil:
		if get && part.length > maxWhole {
			if d, err := k.shared().Download(part.start, part.length); err == nil {
				return &starting{d, v, newResponse(status, head, part, httpadapter.DownloadLayout(h.layout))}
			}
		}
		return h.disk.Visit(v)
	case get && int(part.length) > min(v.Room(), maxWhole):
		if k == nil {
			content = slices.Clone(content)
		} else if !h.memory.join(k, w.Index) {
			return h.disk.Visit(v)
		}
		return &sending{
			k: k, memory: h.memory, loop: w.Index, visit: v, response: newResponse(status, head, part, h.layout),
			content: content, offset: int(part.start), left: int(part.length),
		}
	}
	reply.Status, reply.Fields, reply.Length, reply.Body = status, head, http1.LengthSorted, content[part.start:][:part.length]
	reply.Layout = h.layout
	return nil
}

// A response holds the status and header fields to write after Visit has returned.
type response struct {
	status int
	fields []http1.Field
	length int64
	layout http1.Layout
}

func newResponse(status int, fields []http1.Field, part span, layout http1.Layout) response {
	return response{status, slices.Clone(fields), part.length, layout}
}

func (r *response) begin(v httpsite.Visit) {
	reply := v.Reply()
	reply.Status, reply.Fields = r.status, append(reply.Fields, r.fields...)
	reply.Length, reply.Layout = http1.LengthSorted, r.layout
	v.Stream(r.length)
}

// A starting is the request handler for the download of a large file, until its response header is written.
type starting struct {
	*download.Download
	visit httpsite.Visit
	response
}

// Content starts the download. The request has no body, so it is called once.
func (s *starting) Content([]byte, bool) {
	s.begin(s.visit)
	s.Start(s.visit)
}

package directory

import (
	"errors"
	"io/fs"
	"net/http"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/service/download"
	"github.com/kzfast/kzfast/internal/service/httpadapter"
	"github.com/kzfast/kzfast/internal/session/loophttp"
)

const (
	// maxWhole is the size in bytes of the longest body that is written in one piece.
	maxWhole = 64 << 10
	// maxConcurrent is how many requests of a directory may wait for the disk at a time. Each holds a thread meanwhile.
	maxConcurrent = 256
)

// Serve implements [loophttp.Handler]. A file that is in memory, and that has not changed on disk, is served at once,
// and so is a small one in the page cache. Every other request may wait for the disk, and goes to [Handler.ServeHTTP]
// in a goroutine.
func (h *Handler) Serve(rc loophttp.RequestContext) loophttp.RequestHandler {
	r, method := rc.Request().Head, string(rc.Request().Method)
	if method != http.MethodGet && method != http.MethodHead || method != string(r.Method) || r.HasBody() {
		return h.disk.ServeWithLayout(rc, http1.LayoutCloseLast)
	}
	key := h.appendKey(make([]byte, 0, 256), rc.Request().Path, r.Headers())
	if k := h.cached(key); k != nil {
		return h.serve(rc, k.file, k.content, k)
	}
	t, status := resolve(h.prefix, string(rc.Request().Path))
	if status != 0 || t.hidden || h.memory == nil {
		return h.disk.Serve(rc)
	}
	fallback := h.cachedFallback(t, r.Headers(), key[len(t.sent):])
	if fallback == nil || !fallback.lacks(t) {
		f, content, err := h.readOnLoop(rc.Worker().Index, t, key)
		if err == nil {
			return h.serve(rc, f, content, nil)
		}
		if fallback == nil || !errors.Is(err, fs.ErrNotExist) || t.slash && h.indexes {
			return h.disk.Serve(rc)
		}
	}
	return h.serve(rc, fallback.file, fallback.content, fallback)
}

// cached returns the file with that key, if it is in memory and has not changed.
func (h *Handler) cached(key []byte) *cacheEntry {
	switch k := h.memory.find(h, key); {
	case k == nil:
	case k.claimRefresh():
		if k.size <= maxWhole { // Evict k now: a small file may be served from the page cache, which would not refresh k.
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
func (h *Handler) serve(rc loophttp.RequestContext, f *file, content []byte, k *cacheEntry) loophttp.RequestHandler {
	var lines [8]http1.Field
	r, reply, w := rc.Request().Head, rc.Reply(), rc.Worker()
	head, get := reply.Fields, string(rc.Request().Method) == http.MethodGet
	if k != nil && k.isFallback() {
		head = append(head, fallbackVary)
	}
	status, part, head := h.evaluate(f, conditionsOf(lines[:0], r.Headers()), get, w.Loop.Now(), head)
	if get && status == http.StatusOK {
		var compressed *cacheEntry
		if compressed, head = h.compressedCopy(rc, f, head); compressed != nil {
			k, content, part = compressed, compressed.content, span{0, compressed.size}
		}
	}
	switch {
	case status >= http.StatusBadRequest:
		return h.disk.Serve(rc)
	case content == nil:
		if get && part.length > maxWhole {
			if d, err := k.shared().Download(part.start, part.length); err == nil {
				return &pendingDownload{d, rc, newResponse(status, head, part, httpadapter.DownloadLayout(h.layout))}
			}
		}
		return h.disk.Serve(rc)
	case get && int(part.length) > min(rc.Room(), maxWhole):
		if k == nil {
			content = slices.Clone(content)
		} else if !h.memory.ref(k, w.Index) {
			return h.disk.Serve(rc)
		}
		return &memorySender{
			k: k, memory: h.memory, loop: w.Index, rc: rc, response: newResponse(status, head, part, h.layout),
			content: content, offset: int(part.start), left: int(part.length),
		}
	}
	reply.Status, reply.Fields, reply.Length, reply.Body = status, head, http1.LengthSorted, content[part.start:][:part.length]
	reply.Layout = h.layout
	return nil
}

// A response holds the status and header fields to write after [Handler.Serve] has returned.
type response struct {
	status int
	fields []http1.Field
	length int64
	layout http1.Layout
}

func newResponse(status int, fields []http1.Field, part span, layout http1.Layout) response {
	return response{status, slices.Clone(fields), part.length, layout}
}

func (r *response) begin(rc loophttp.RequestContext) {
	reply := rc.Reply()
	reply.Status, reply.Fields = r.status, append(reply.Fields, r.fields...)
	reply.Length, reply.Layout = http1.LengthSorted, r.layout
	rc.Stream(r.length)
}

// A pendingDownload is the request handler for the download of a large file, until its response header is written.
type pendingDownload struct {
	*download.Download
	rc loophttp.RequestContext
	response
}

// Body starts the download. The request has no body, so it is called once.
func (s *pendingDownload) Body([]byte, bool) {
	s.begin(s.rc)
	s.Start(s.rc)
}

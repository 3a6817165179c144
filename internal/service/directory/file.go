package directory

import (
	"cmp"
	"io"
	"net/http"
	"os"
	"path"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/compression"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A file holds the response metadata for one version of a regular file. It is safe for any goroutine.
type file struct {
	name         string // name is the path relative to the base directory.
	version      state
	sum          uint64 // sum is the checksum of the content; see validators.go.
	size         int64
	mtime        time.Time
	tag          []byte
	modified     []byte // modified is the value of Last-Modified, or nil to omit the header.
	isDateReused bool   // Another version of the file has had the same Last-Modified.
	media        []byte // media is the value of Content-Type.
	policy       *policy
	lifetime     atomic.Pointer[lifetime] // lifetime caches the caching headers of the last response.
	variants
}

// unknownMedia is the Content-Type for unknown extensions. It keeps browsers from sniffing a file as HTML and running
// its scripts.
const unknownMedia = "application/octet-stream"

// newFile returns the metadata for a version of the named file. The caller must complete it with setSum.
func (h *Handler) newFile(name string, version state) *file {
	f := &file{name: name, version: version, size: version.size, mtime: time.Unix(0, version.modified), policy: h.policy(name)}
	f.media = []byte(cmp.Or(h.mediaType(name), unknownMedia))
	if !isPlaceholder(f.mtime) {
		f.modified = f.mtime.UTC().AppendFormat(make([]byte, 0, len(http.TimeFormat)), http.TimeFormat)
	}
	return f
}

func (h *Handler) setSum(f *file, sum uint64) {
	f.sum = sum
	f.tag = f.entityTag()
	f.isDateReused = h.dates.record(h.dir, f)
	// Make the ETag strong so that a client can resume a download by it.
	if h.ranges && !h.maySendCompressed(f) {
		f.tag = f.tag[len(weakPrefix):]
	}
}

var (
	acceptRanges = http1.Field{Name: []byte("Accept-Ranges"), Value: []byte("bytes")}
	cacheControl = []byte("Cache-Control")
	contentRange = []byte("Content-Range")
	contentType  = []byte("Content-Type")
	etag         = []byte("ETag")
	expires      = []byte("Expires")
	lastModified = []byte("Last-Modified")
)

// evaluate evaluates a request for f at the time now. It returns the status, the byte range to send, and head with the
// file's header fields appended in the order of [http1.InOrder]. For a status of 400 or above, the caller sends an
// error page.
func (h *Handler) evaluate(f *file, c conditions, get bool, now time.Time, head []http1.Field) (status int, part span, _ []http1.Field) {
	status, part = h.precondition(c, f), span{0, f.size}
	if status == http.StatusPreconditionFailed {
		return status, part, head
	}
	if status == 0 {
		status = http.StatusOK
		if h.ranges && f.coding == compression.Identity {
			head = append(head, acceptRanges)
			if get && !h.mayResumeCompressed(f, c) {
				part, status = rangeOf(c, f.size, f.tag, f.validatingDate())
			}
		}
	}
	if status == http.StatusRequestedRangeNotSatisfiable {
		return status, part, append(head, http1.Field{Name: contentRange, Value: strconv.AppendInt([]byte("bytes */"), f.size, 10)})
	}
	if status == http.StatusNotModified {
		part.length = 0
	}
	lasts := f.cacheHeaders(now)
	if lasts != nil {
		head = append(head, http1.Field{Name: cacheControl, Value: lasts.control})
	}
	if status == http.StatusPartialContent {
		head = append(head, http1.Field{Name: contentRange, Value: []byte(part.contentRange(f.size))})
	}
	if status != http.StatusNotModified {
		head = append(head, http1.Field{Name: contentType, Value: f.media})
	}
	head = append(head, http1.Field{Name: etag, Value: f.tag})
	if lasts != nil && lasts.expires != nil {
		head = append(head, http1.Field{Name: expires, Value: lasts.expires})
	}
	if f.modified != nil {
		head = append(head, http1.Field{Name: lastModified, Value: f.lastModifiedAt(now)})
	}
	return status, part, f.appendFields(head, status)
}

// cacheHeaders returns the Cache-Control and Expires values for f at the time now, or nil if f has no cache policy.
func (f *file) cacheHeaders(now time.Time) *lifetime {
	if f.policy == nil {
		return nil
	}
	l := f.lifetime.Load()
	if l == nil || l.second != now.Unix() {
		l = f.policy.at(now, f.mtime)
		f.lifetime.Store(l)
	}
	return l
}

// serveFile responds to a request for path with the regular file opened. io.CopyN passes the file itself to the
// response writer, which lets the event loop send a large one. If the file shrinks meanwhile, the connection is closed,
// because the body is shorter than announced.
func (h *Handler) serveFile(w http.ResponseWriter, r *http.Request, path, name string, opened *os.File, version state) {
	h.serveVariant(w, r, variant{h.newFile(name, version), path, opened})
}

// serveVariant sends original, or a precompressed file in its place.
func (h *Handler) serveVariant(w http.ResponseWriter, r *http.Request, original variant) {
	v := original
	if h.precompressed {
		if v = h.chooseVariant(r, original); v.opened != original.opened {
			defer v.opened.Close()
		}
	}
	f, opened := v.file, v.opened
	h.report(f.name, nil)
	h.setSum(f, h.memory.checksum(f, opened))
	h.noteDevice(f, opened)
	if v.key != "" {
		h.cacheFile(v.key, f, opened)
	}
	status, part, lines := h.evaluate(f, conditionsIn(r.Header), r.Method == http.MethodGet, h.now(), nil)
	head := w.Header()
	head["Content-Type"] = nil
	for _, l := range lines {
		head[string(l.Name)] = append(head[string(l.Name)], string(l.Value))
	}
	switch status {
	case http.StatusNotModified:
		h.empty(w, r, status)
		return
	case http.StatusPreconditionFailed, http.StatusRequestedRangeNotSatisfiable:
		h.fail(w, r, status)
		return
	}
	head.Set("Content-Length", strconv.FormatInt(part.length, 10))
	w.WriteHeader(status)
	if r.Method == http.MethodHead {
		return
	}
	if _, err := opened.Seek(part.start, io.SeekStart); err == nil {
		_, _ = io.CopyN(w, opened, part.length) // After an error, the client sees a truncated body.
	}
}

// mediaType is the media type of a file name, "" when its extension is unmapped.
func (h *Handler) mediaType(name string) string {
	return h.mime[strings.ToLower(strings.TrimPrefix(path.Ext(name), "."))]
}

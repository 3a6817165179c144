package directory

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/compression"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// extensions name the precompressed files beside a file.
var extensions = [...]string{compression.Gzip: ".gz", compression.Zstd: ".zst", compression.Brotli: ".br"}

// staleAfter is how much older than its original a precompressed file may be. Tools copy a tree in any order, and some
// round times to whole seconds.
const staleAfter = 2 * time.Second

// codingHeaders are the request headers that [Handler.accepted] reads.
var codingHeaders = []string{"Accept-Encoding", "Cache-Control", "Range"}

// A variant is the file that serves a request: the one that it names, or a precompressed one.
type variant struct {
	*file
	key    string // in the memory
	name   string
	opened *os.File
}

// variants is what a file knows of its precompressed siblings. It is zero without kz:compression.
type variants struct {
	coding compression.Coding // of the file itself
	varies bool               // other clients may get another variant
	others trail              // the places of all variants, present or not
}

// needsHeader reports whether ServeHTTP reads a request header.
func (h *Handler) needsHeader(name []byte) bool {
	return conditional(name) || h.precompressed && http1.IsOneOf(name, codingHeaders...) || h.fallback != "" && http1.IsOneOf(name, fetchDest, "Accept")
}

// accepted returns the codings in which a request may get a file. A range counts the bytes of the original.
func (h *Handler) accepted(request []http1.Field) compression.Accepted {
	if _, ranged := http1.Find(request, "Range"); ranged && h.ranges {
		return compression.Accepted{}
	}
	return compression.Accept(request)
}

// mayResumeCompressed reports whether the client may have the beginning of f in a coding, which no range continues.
func (h *Handler) mayResumeCompressed(f *file, c conditions) bool {
	return h.precompressed && c.has("If-Range") && compression.Accept(c) != (compression.Accepted{}) &&
		(f.varies || f.size >= compression.MinLength && compression.IsCompressible(f.media))
}

// memoryKey returns the key of the variant for a request. No path has the bytes that it appends.
func (h *Handler) memoryKey(path []byte, request []http1.Field) []byte {
	if !h.precompressed {
		return path
	}
	a := h.accepted(request)
	return append(slices.Clip(path), byte(a[0]), byte(a[1]), byte(a[2]))
}

// chooseVariant returns the best variant of original for r. If that is another file, the caller has to close it.
func (h *Handler) chooseVariant(r *http.Request, original variant) variant {
	var request []http1.Field
	for _, name := range codingHeaders {
		for _, value := range r.Header[name] {
			request = append(request, http1.Field{Name: []byte(name), Value: []byte(value)})
		}
	}
	original.key = string(h.memoryKey([]byte(original.key), request))
	for coding, extension := range extensions { // before any is opened, so that a later change shows
		s, exists := newStep(filepath.Join(h.dir, original.name+extension), true)
		original.others = append(original.others, s)
		original.varies = original.varies || exists && compression.Coding(coding) != compression.Identity
	}
	for _, coding := range h.accepted(request) {
		if coding == compression.Identity || original.others[coding].kind == 0 {
			continue
		}
		if v, ok := h.openVariant(original, coding); ok {
			return v
		}
	}
	return original
}

func (h *Handler) openVariant(original variant, coding compression.Coding) (v variant, ok bool) {
	name := original.name + extensions[coding]
	opened, info, status := h.open(name)
	if status != 0 {
		return v, false
	}
	if info.IsDir() || original.mtime.Sub(info.ModTime()) > staleAfter {
		_ = opened.Close() // it was only read
		return v, false
	}
	f := h.describe(name, info)
	f.media, f.policy, f.variants = original.media, original.policy, original.variants
	f.coding = coding
	return variant{f, original.key, name, opened}, true
}

// appendFields appends the headers that tell a variant from the others.
func (v *variants) appendFields(head []http1.Field, status int) []http1.Field {
	if v.coding != compression.Identity && status != http.StatusNotModified {
		head = append(head, v.coding.Field())
	}
	if v.varies {
		head = append(head, compression.Vary)
	}
	return head
}

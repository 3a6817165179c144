package directory

import (
	"net/http"
	"os"
	"path/filepath"

	"github.com/kzfast/kzfast/internal/httpproto/compression"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// extensions has the file extension of the precompressed file for each coding.
var extensions = [...]string{compression.Gzip: ".gz", compression.Zstd: ".zst", compression.Brotli: ".br"}

// codingHeaders are the request headers that [Handler.accepted] reads.
var codingHeaders = []string{"Accept-Encoding", "Cache-Control", "Range"}

// A variant is the file that serves a request: the one that it names, or a precompressed one.
type variant struct {
	*file
	key    string // key is the cache key, or "" if the choice of this variant must not be cached.
	opened *os.File
}

// variants is what a file knows of its precompressed siblings. It is zero without kz:compression.
type variants struct {
	coding compression.Coding // coding is the content coding of the file itself.
	varies bool               // Other clients may get another variant.
	others trail              // others has the paths to check in order to notice that a variant was added, changed or removed.
}

// needsHeader reports whether ServeHTTP reads a request header.
func (h *Handler) needsHeader(name []byte) bool {
	return conditional(name) || h.precompressed && http1.IsOneOf(name, codingHeaders...) || h.fallback != "" && http1.IsOneOf(name, fetchDest, "Accept")
}

// accepted returns the content codings in which a file may be sent for the request. A range request gets none, because
// its offsets refer to the uncompressed file.
func (h *Handler) accepted(request []http1.Field) compression.Accepted {
	if _, ranged := http1.Find(request, "Range"); ranged && h.ranges {
		return compression.Accepted{}
	}
	return compression.Accept(request)
}

// mayResumeCompressed reports whether the client may be resuming a compressed download of f, which a range of the
// uncompressed file would corrupt.
func (h *Handler) mayResumeCompressed(f *file, c conditions) bool {
	return c.has("If-Range") && compression.Accept(c) != (compression.Accepted{}) && h.maySendCompressed(f)
}

func (h *Handler) maySendCompressed(f *file) bool {
	return h.precompressed && (f.varies || f.size >= compression.MinLength && compression.IsCompressible(f.media))
}

// appendKey appends the cache key for a request: its path, and the codings that it accepts as bytes that no path
// contains.
func (h *Handler) appendKey(dst, path []byte, request []http1.Field) []byte {
	if dst = append(dst, path...); !h.precompressed {
		return dst
	}
	a := h.accepted(request)
	return append(dst, byte(a[0]), byte(a[1]), byte(a[2]))
}

// mayHaveSiblings reports whether to look for precompressed variants of f. It is false for common formats that are
// already compressed.
func (h *Handler) mayHaveSiblings(f *file) bool {
	return h.precompressed && !http1.IsOneOf(f.media, "image/png", "image/jpeg", "image/webp", "image/avif", "font/woff2", "video/mp4", "video/webm")
}

// findSiblings returns which precompressed variants of f exist, and records their states in f.others. It must be called
// before any variant is opened, so that a later change is detected.
func (h *Handler) findSiblings(f *file) (exists [len(extensions)]bool) {
	place := filepath.Join(h.dir, f.name)
	dir, ok := newStep(filepath.Dir(place), true)
	if dir.listed = ok && h.memory.isQuiet(dir.state); dir.listed { // The directory's state then covers all absent variants.
		f.others = append(f.others, dir)
	}
	f.others = append(f.others, step{place: place, follows: true, state: f.version})
	for coding := compression.Gzip; int(coding) < len(extensions); coding++ {
		s, ok := newStep(place+extensions[coding], true)
		if ok || !dir.listed {
			f.others = append(f.others, s)
		}
		exists[coding], f.varies = ok, f.varies || ok
	}
	return exists
}

// chooseVariant returns the best variant of original for r. If that is another file, the caller has to close it.
func (h *Handler) chooseVariant(r *http.Request, original variant) variant {
	var request []http1.Field
	for _, name := range codingHeaders {
		for _, value := range r.Header[name] {
			request = append(request, http1.Field{Name: []byte(name), Value: []byte(value)})
		}
	}
	original.key = string(h.appendKey(nil, []byte(original.key), request))
	if !h.mayHaveSiblings(original.file) {
		return original
	}
	exists := h.findSiblings(original.file)
	for _, coding := range h.accepted(request) {
		if !exists[coding] {
			continue
		}
		name := original.name + extensions[coding]
		opened, info, status := h.open(name)
		if status != 0 {
			continue
		}
		matches, isFinal := h.verify(original.file, coding, info)
		if !isFinal {
			original.key = ""
		}
		if matches {
			f := h.newFile(name, info)
			f.media, f.policy, f.variants = original.media, original.policy, original.variants
			f.coding = coding
			return variant{f, original.key, opened}
		}
		_ = opened.Close() // The file was only read.
	}
	return original
}

// appendFields appends Content-Encoding and Vary, where they apply.
func (v *variants) appendFields(head []http1.Field, status int) []http1.Field {
	if v.coding != compression.Identity && status != http.StatusNotModified {
		head = append(head, v.coding.Field())
	}
	if v.varies {
		head = append(head, compression.Vary)
	}
	return head
}

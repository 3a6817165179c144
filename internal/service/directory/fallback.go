package directory

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// fetchDest is the header in which a browser says what it will do with the response.
const fetchDest = "Sec-Fetch-Dest"

// revalidated is the default Cache-Control policy of the fallback page. Without it, a browser could cache an outdated
// page of a single-page application, with links to scripts that a deployment has removed.
var revalidated = newPolicy([]Directive{{Name: "no-cache"}})

// fallbackKey is the cache key of the fallback page. No request path can equal it.
const fallbackKey = "\nfallback"

// fallbackVary names the request headers that distinguish a single-page application's route from an asset.
var fallbackVary = http1.Field{Name: []byte("Vary"), Value: []byte(fetchDest + ", Accept")}

// HasFallback reports whether a fallback page is configured. If so, the server lets paths with an escaped slash reach
// h, since they may be routes of a single-page application.
func (h *Handler) HasFallback() bool { return h.fallback != "" }

// failOrFallBack responds to a request that matches no file: with the fallback page if it applies, and otherwise with
// status.
func (h *Handler) failOrFallBack(w http.ResponseWriter, r *http.Request, t target, status int) {
	if !h.HasFallback() || !t.unnamed && (status != http.StatusNotFound || !h.mayBeRoute(t)) {
		h.fail(w, r, status)
		return
	}
	w.Header().Add("Vary", string(fallbackVary.Value))
	if !h.isPage(cmp.Or(t.name, r.URL.Path), []byte(r.Header.Get(fetchDest)), []byte(r.Header.Get("Accept"))) {
		h.fail(w, r, status)
		return
	}
	opened, info, status := h.lookUp(h.fallback)
	if status != 0 {
		h.fail(w, r, status)
		return
	}
	defer opened.Close()
	if info.isDir() {
		h.report(h.fallback, errNotRegular)
		h.fail(w, r, http.StatusNotFound)
		return
	}
	f := h.newFile(h.fallback, info)
	if f.policy == nil {
		f.policy = revalidated
	}
	h.serveVariant(w, r, variant{file: f, key: fallbackKey, opened: opened})
}

// mayBeRoute reports whether a path without a file may be a route of a single-page application. A path with a dot
// segment such as /a/.b qualifies only if its parent directory does not exist, so the response never reveals whether a
// hidden file exists.
func (h *Handler) mayBeRoute(t target) bool {
	if t.name == "" || t.isWellKnown() {
		return false
	}
	parent, _, _ := strings.Cut(t.name, "/.")
	return !t.hidden || t.name[0] != '.' && !h.has(parent, true)
}

// isFolderRoute reports whether the directory t should get the fallback page, because it has no welcome file and is
// requested as a page. A redirect to add the slash would only change the application's route.
func (h *Handler) isFolderRoute(t target, request http.Header) bool {
	return h.HasFallback() && t.depth > 0 && !h.indexes && h.mayBeRoute(t) && !h.has(path.Join(t.name, h.welcome), false) &&
		h.has(h.fallback, false) && h.isPage(t.name, []byte(request.Get(fetchDest)), []byte(request.Get("Accept")))
}

// isPage reports whether a request is for a route of an application, rather than for a script, an image or another
// asset. A dot alone does not tell: /users/jane.doe is a route.
func (h *Handler) isPage(name string, dest, accept []byte) bool {
	switch string(dest) {
	case "document", "iframe", "frame":
		return true
	case "", "empty": // A script's fetch, a browser on plain HTTP, or another kind of client.
		media := h.mediaType(name)
		return media == "" || strings.HasPrefix(media, "text/html") || bytes.HasPrefix(accept, []byte("text/html"))
	}
	return false
}

// cachedFallback returns the cached fallback page if the request would get it in case t does not exist, and otherwise
// nil. t must not be hidden. codings is the suffix of the cache key that encodes Accept-Encoding.
func (h *Handler) cachedFallback(t target, request []http1.Field, codings []byte) *cacheEntry {
	if !h.HasFallback() || t.isWellKnown() {
		return nil
	}
	dest, _ := http1.Find(request, fetchDest)
	accept, _ := http1.Find(request, "Accept")
	if !h.isPage(t.name, dest, accept) {
		return nil
	}
	return h.cached(append([]byte(fallbackKey), codings...))
}

func (k *cacheEntry) isFallback() bool { return strings.HasPrefix(k.path, fallbackKey) }

// maxListed is the maximum number of names in a baseListing.
const maxListed = 1 << 10

// A baseListing has the names in the base directory, so that a loop can tell most routes from files without looking
// them up.
type baseListing struct {
	names    []string // names is sorted, and lowercased for case-insensitive file systems. It is nil if unknown.
	listedAt time.Time
}

// listBase stores a listing of the base directory in k, and adds the directory to the paths whose change invalidates k.
func (h *Handler) listBase(k *cacheEntry) {
	k.listedAt = time.Now()
	dir, version, status := h.open(".")
	if status != 0 {
		return
	}
	defer dir.Close()
	if !h.memory.isQuiet(version) {
		return
	}
	names, err := dir.Readdirnames(maxListed)
	if _, end := dir.Readdirnames(1); err != nil || !errors.Is(end, io.EOF) {
		return
	}
	for i := range names {
		names[i] = strings.ToLower(names[i])
	}
	slices.Sort(names)
	k.names, k.trail = names, k.trail.with(step{place: h.dir, follows: true, listed: true, state: version})
}

// lacks reports whether the listing proves that t does not exist. It reports false for a non-ASCII name, because a file
// system may treat several Unicode spellings as the same name.
func (l *baseListing) lacks(t target) bool {
	top, _, _ := strings.Cut(t.name, "/")
	_, found := slices.BinarySearch(l.names, strings.ToLower(top))
	return !found && l.names != nil && t.depth > 0 && !strings.ContainsFunc(top, func(r rune) bool { return r > unicode.MaxASCII })
}

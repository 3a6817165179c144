package directory

import (
	"net/http"
	"strings"
)

// fetchDest is the header in which a browser says what it will do with the response.
const fetchDest = "Sec-Fetch-Dest"

// revalidated is the policy of a page without one. A browser that guessed a lifetime would keep the old page of an
// application for each of its routes, with links to scripts that a deploy has removed.
var revalidated = newPolicy([]Directive{{Name: "no-cache"}})

// failOrFallBack responds to a request that has found no file, with status or else with the fallback. That is not kept in
// memory, where a file that appears at the path would go unnoticed.
func (h *Handler) failOrFallBack(w http.ResponseWriter, r *http.Request, t target, status int) {
	if h.fallback == "" || status != http.StatusNotFound || t.hidden || t.isWellKnown() {
		h.fail(w, r, status)
		return
	}
	w.Header().Add("Vary", fetchDest+", Accept")
	if !h.isPage(t.name, r.Header) {
		h.fail(w, r, status)
		return
	}
	opened, info, status := h.open(h.fallback)
	if status != 0 {
		h.fail(w, r, status)
		return
	}
	defer opened.Close()
	if info.IsDir() {
		h.fail(w, r, http.StatusNotFound)
		return
	}
	f := h.describe(h.fallback, info)
	if f.policy == nil {
		f.policy = revalidated
	}
	h.serveVariant(w, r, variant{file: f, name: h.fallback, opened: opened})
}

// isPage reports whether a request is for a route of an application, rather than for a script, an image or another asset.
// A dot alone does not tell: /users/jane.doe is a route.
func (h *Handler) isPage(name string, request http.Header) bool {
	switch request.Get(fetchDest) {
	case "document", "iframe", "frame":
		return true
	case "", "empty": // no browser, one without TLS, or a script's fetch
		media := h.mediaType(name)
		return media == "" || strings.HasPrefix(media, "text/html") || strings.HasPrefix(request.Get("Accept"), "text/html")
	}
	return false
}

package nethttp

import (
	"net/http"
	"net/url"
	"strings"
)

// Bridge returns the handler of the bridge pages, `/?.kr=NAME`, whose files pages serves.
func Bridge(pages http.Handler) http.Handler { return bridge{pages} }

// A bridge serves NAME.html of its directory for `.kr=NAME`.
type bridge struct{ pages http.Handler }

// ServeHTTP implements [http.Handler].
func (b bridge) ServeHTTP(rw http.ResponseWriter, r *http.Request) {
	name := r.URL.Query().Get(".kr")
	if name == "" || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789") != "" {
		Page(rw, http.StatusNotFound)
		return
	}
	if name == "xsc" || name == "xsp" {
		rw.Header().Set("Cache-Control", "private, must-revalidate")
	}
	page := *r
	page.URL = &url.URL{Path: "/" + name + ".html"}
	b.pages.ServeHTTP(rw, &page)
}

package directory

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/kzfast/kzfast/internal/httpadapter"
	"github.com/kzfast/kzfast/internal/session"
)

// BridgePages returns the site that serves NAME.html of the directory for `/?.kr=NAME` (protocol.md §1.9).
func (h *Handler) BridgePages() session.Site {
	return httpadapter.New(bridgePages{h}, httpadapter.Options{MaxConcurrent: maxConcurrent, Header: conditional, NoClient: true})
}

type bridgePages struct{ files *Handler }

// ServeHTTP implements [http.Handler].
func (b bridgePages) ServeHTTP(rw http.ResponseWriter, r *http.Request) {
	name := r.URL.Query().Get(".kr")
	if name == "" || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789") != "" {
		b.files.fail(rw, r, http.StatusNotFound)
		return
	}
	if name == "xsc" || name == "xsp" {
		rw.Header().Set("Cache-Control", "private, must-revalidate")
	}
	page := *r
	page.URL = &url.URL{Path: "/" + name + ".html"}
	b.files.ServeHTTP(rw, &page)
}

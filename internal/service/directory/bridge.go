package directory

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/service/httpadapter"
	"github.com/kzfast/kzfast/internal/session/loophttp"
)

// BridgePages returns the handler that serves NAME.html from the directory for `/?.kr=NAME` (protocol.md §1.9).
func (h *Handler) BridgePages() loophttp.Handler {
	b := &bridgePages{files: h}
	b.disk = httpadapter.New(b, httpadapter.Options{MaxConcurrent: maxConcurrent, Header: conditional, NoClient: true})
	return b
}

type bridgePages struct {
	files *Handler
	disk  *httpadapter.Adapter // disk runs ServeHTTP in a goroutine.
}

// Serve implements [loophttp.Handler].
func (b *bridgePages) Serve(rc loophttp.RequestContext) loophttp.RequestHandler {
	if _, ok := pageName(&url.URL{RawQuery: string(rc.Request().Query)}); !ok {
		return b.disk.ServeWithLayout(rc, http1.LayoutDateLast)
	}
	return b.disk.ServeWithLayout(rc, http1.LayoutCloseLast)
}

// pageName returns the NAME of `?.kr=NAME`, and whether it is a valid page name.
func pageName(u *url.URL) (name string, ok bool) {
	name = u.Query().Get(".kr")
	return name, name != "" && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789") == ""
}

// ServeHTTP implements [http.Handler].
func (b *bridgePages) ServeHTTP(rw http.ResponseWriter, r *http.Request) {
	name, ok := pageName(r.URL)
	if !ok {
		rw.Header().Set("Content-Type", "text/html")
		rw.WriteHeader(http.StatusNotFound)
		_, _ = rw.Write(http1.AppendPage(nil, http.StatusNotFound, ""))
		return
	}
	if name == "xsc" || name == "xsp" {
		rw.Header().Set("Cache-Control", "private, must-revalidate")
	}
	page := *r
	page.URL = &url.URL{Path: "/" + name + ".html"}
	b.files.ServeHTTP(rw, &page)
}

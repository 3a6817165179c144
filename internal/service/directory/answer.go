package directory

import (
	"io"
	"net/http"
	"os"
	"strconv"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// maxErrorPage bounds a custom error page in bytes; a longer one is not used.
const maxErrorPage = 1 << 20

// fail answers an error with the page of the error-pages directory or the
// built-in one. Content-Length of the latter is left to the server, which puts
// it last (protocol.md §1.4).
func (h *Handler) fail(w http.ResponseWriter, r *http.Request, code int) {
	head := w.Header()
	if page, ok := h.errorPage(code); ok {
		head["Content-Type"] = nil
		head.Set("Content-Length", strconv.Itoa(len(page)))
		w.WriteHeader(code)
		w.Write(page)
		return
	}
	page := http1.AppendPage(nil, code, "")
	head.Set("Content-Type", "text/html")
	if r.Method == http.MethodHead {
		head.Set("Content-Length", strconv.Itoa(len(page)))
	}
	w.WriteHeader(code)
	w.Write(page)
}

func (h *Handler) errorPage(code int) ([]byte, bool) {
	if h.errorPages == "" {
		return nil, false
	}
	name := strconv.Itoa(code) + ".html"
	f, info, err := h.pageGuard.open(name, func() (*os.File, state, error) { return withState(os.OpenInRoot(h.errorPages, name)) })
	if err != nil {
		return nil, false
	}
	defer f.Close()
	if info.isDir() || info.size > maxErrorPage {
		return nil, false
	}
	page, err := io.ReadAll(io.LimitReader(f, maxErrorPage))
	return page, err == nil
}

// empty answers without a body; the server adds "Content-Length: 0" last, except
// to HEAD.
func (h *Handler) empty(w http.ResponseWriter, r *http.Request, code int) {
	if r.Method == http.MethodHead && code != http.StatusNotModified {
		w.Header().Set("Content-Length", "0")
	}
	w.WriteHeader(code)
}

package directory

import "net/http"

// ServesRoot reports whether a request with that method for the base directory gets a page. Like [Handler.Serve], it
// reads only metadata from the disk.
func (h *Handler) ServesRoot(method []byte) bool {
	if string(method) != http.MethodGet && string(method) != http.MethodHead {
		return false
	}
	return h.indexes && h.has(".", true) || h.has(h.welcome, false) || h.has(h.fallback, false)
}

// has reports whether name can be opened, and is a directory if asDir is set, or a file if it is not.
func (h *Handler) has(name string, asDir bool) bool {
	if name == "" {
		return false
	}
	info, ok := h.peek(name)
	return ok && info.isDir() == asDir
}

// peek returns the state of what open would open. It does not scan the secrets, which a loop may not wait for.
func (h *Handler) peek(name string) (state, bool) {
	f, info, err := withState(h.files.Open(name))
	if err != nil {
		return state{}, false
	}
	_ = f.Close() // Nothing was written.
	return info, info.isDir() || !h.guard.knows(info)
}
